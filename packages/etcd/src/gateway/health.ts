import type { EtcdNode } from "../api/node.ts";
import { statusOf } from "../api/status.ts";
import type { Page } from "./request.ts";

/** What the checks look at. */
export type CheckedNode = Pick<EtcdNode, "store" | "cachedStatus" | "limits">;

/** Gives the reason if something is wrong. */
type Check = () => string | undefined | Promise<string | undefined>;

/** Makes a page, from the query of its request. */
export type PageMaker = (query: URLSearchParams) => Page | Promise<Page>;

const alarmNames = { "no-space": "NOSPACE", corrupt: "CORRUPT" } as const;

/** `/health`, `/livez` and `/readyz`, and a page below the last two for each of their checks. */
export function healthPages(node: CheckedNode): ReadonlyMap<string, PageMaker> {
  const { store, cachedStatus } = node;
  const local = checkOfReads(node, "local");
  const linearizable = checkOfReads(node, "linearizable");
  const alarms = (): string[] => store.admin.alarms.map(({ kind }) => alarmNames[kind]);
  const health: PageMaker = async (query) => {
    const isLocal = query.get("serializable") === "true";
    const alarm = alarms().find((name) => !query.getAll("exclude").includes(name));
    if (alarm !== undefined) return healthPage(`ALARM ${alarm}`);
    if (!isLocal && cachedStatus.leader === 0) return healthPage("RAFT NO LEADER");
    const failure = await (isLocal ? local() : linearizable());
    return healthPage(failure === undefined ? "" : `RANGE ERROR:${failure}`);
  };
  return new Map([
    ["/health", health],
    ...pagesOf("/livez", { serializable_read: local }),
    ...pagesOf("/readyz", {
      data_corruption: () =>
        alarms().includes("CORRUPT") ? "alarm activated: CORRUPT" : undefined,
      serializable_read: local,
      linearizable_read: linearizable,
      non_learner: () => (cachedStatus.isLearner ? "not supported for learner" : undefined),
    }),
  ]);
}

/** Anybody may ask for a page, so all who do so at one time share the work. */
export function shared<Result>(work: () => Promise<Result>): () => Promise<Result> {
  let pending: Promise<Result> | undefined;
  return () => (pending ??= work().finally(() => (pending = undefined)));
}

function checkOfReads(
  { store, limits }: CheckedNode,
  consistency: "local" | "linearizable",
): Check {
  return shared(() =>
    store.range({ key: "\0" }, { consistency, timeoutMs: limits.callTimeoutMs }).then(
      () => undefined,
      (error: unknown) => statusOf(error).message,
    ),
  );
}

function healthPage(reason: string): Page {
  const text = JSON.stringify({ health: String(reason === ""), reason });
  return reason === "" ? { status: 200, text } : { status: 503, text: `${text}\n` };
}

function pagesOf(path: string, checks: Readonly<Record<string, Check>>): [string, PageMaker][] {
  const all = Object.entries(checks);
  const wanted = (query: URLSearchParams): typeof all =>
    all.filter(([name]) => !query.getAll("exclude").includes(name));
  return [
    [path, (query) => report(wanted(query), query)],
    ...all.map((one): [string, PageMaker] => [
      `${path}/${one[0]}`,
      (query) => report([one], query),
    ]),
  ];
}

async function report(checks: readonly [string, Check][], query: URLSearchParams): Promise<Page> {
  const failures = await Promise.all(checks.map(async ([, check]) => check()));
  const lines = checks
    .map(([name], at) =>
      failures[at] === undefined ? `[+]${name} ok\n` : `[-]${name} failed: ${failures[at]}\n`,
    )
    .join("");
  if (failures.some((failure) => failure !== undefined)) return { status: 503, text: `${lines}\n` };
  return { status: 200, text: `${query.has("verbose") ? lines : ""}ok\n` };
}
