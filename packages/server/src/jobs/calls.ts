import {
  checkKey,
  type JobAction,
  type JobAnswer,
  JsonFields,
  type ListAnswer,
  type ListItems,
  listPaths,
  type QueryFields,
  targetOf,
} from "@quorate/client/internal";
import {
  Connection,
  JobControls,
  JobReader,
  oversightOn,
  type StatusPage,
  type StatusPageOptions,
} from "@quorate/coordinate";
import { storePlatform } from "@quorate/node";
import type { CallOptions } from "@quorate/runtime";
import type { RawStore } from "@quorate/store";

/** A request about jobs, locks, leaders, presence or leases. */
export interface CoordinationCall {
  /** As the caller may use it. */
  readonly store: RawStore;
  readonly query: QueryFields;
  readonly body: Uint8Array;
  readonly options: CallOptions;
}

type List = keyof ListItems;

/** A page of `list`. */
export async function listAnswerOf(
  list: List,
  { store, query, options }: CoordinationCall,
): Promise<ListAnswer<List>> {
  const [name, prefix] = [query.bytes("name"), query.bytes("prefix")];
  const [limit, cursor] = [query.integer("limit", 1), query.text("cursor")];
  query.finish();
  const connection = new Connection(store, storePlatform());
  const { platform } = connection;
  const asked: StatusPageOptions = {
    ...options,
    name: name && platform.decodeText(name),
    prefix: prefix && platform.decodeText(prefix),
    limit,
    cursor,
  };
  const page: StatusPage<ListItems[List]> = await (list === "jobs"
    ? new JobReader(connection).page(asked)
    : oversightOn(connection)[list](asked));
  const next = page.more
    ? targetOf(listPaths[list], { name, prefix, limit, cursor: page.cursor })
    : undefined;
  return { atMs: Math.floor(platform.clock.wall()), items: page.items, more: page.more, next };
}

/** Does `action` to the job that the body names. A run that is repeated with its `runId` is requested once. */
export async function actOnJob(
  action: JobAction,
  { store, query, body, options }: CoordinationCall,
  runId: string | undefined,
): Promise<JobAnswer> {
  query.finish();
  const fields = JsonFields.parse(body);
  const name = fields.require("name", fields.text("name"));
  fields.finish();
  const controls = new JobControls(new Connection(store, storePlatform()), name, options);
  if (action === "run") return controls.run(runId ? checkKey(runId) : undefined);
  if (action !== "forget") return { job: await controls[action]() };
  await controls.forget();
  return {};
}
