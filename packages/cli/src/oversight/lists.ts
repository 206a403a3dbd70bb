import type {
  LeaseStatus,
  LockPlace,
  LockStatus,
  PresenceStatus,
  StatusPage,
  StatusPageOptions,
  Store,
} from "@quorate/coordinate";
import type { Command } from "commander";
import { type StoreSettings, withStore } from "../keys/with-store.ts";
import { callTimeoutMs } from "../shell/client.ts";
import { CommandError, type Done, exitStatus } from "../shell/exit-status.ts";
import { addClientOptions, integer } from "../shell/options.ts";
import { Output } from "../shell/output.ts";
import { printable, printableJson } from "../shell/printable.ts";
import { timeText } from "./text.ts";

interface Settings extends StoreSettings {
  readonly prefix?: string;
  readonly limit: number;
}

interface List<Item> {
  readonly usage: string;
  readonly description: string;
  /** What to say if it is empty. */
  readonly none: string;
  read(store: Store<Uint8Array>, options: StatusPageOptions): Promise<StatusPage<Item>>;
  linesOf(item: Item): string[];
}

const pageLimit = 1000;

/** Adds the commands that list locks, leaders, presence and leases. */
export function addLists(program: Command, done: Done): void {
  addList(program, done, {
    usage: "locks [name]",
    description: "show who holds locks, and who waits",
    none: "no such lock is held",
    read: (store, options) => store.locks(options),
    linesOf: (lock) => queueLines(lock, "holds"),
  });
  addList(program, done, {
    usage: "leaders [name]",
    description: "show who leads the tasks of applications, and who waits to take over",
    none: "no such task has a leader",
    read: (store, options) => store.leaders(options),
    linesOf: (lead) => queueLines(lead, "leads"),
  });
  addList(program, done, {
    usage: "presence [name]",
    description: "show the processes that have joined a name",
    none: "no process has joined such a name",
    read: (store, options) => store.presence(options),
    linesOf: presenceLines,
  });
  addList(program, done, {
    usage: "leases [id]",
    description: "show the leases, and the time that they have left",
    none: "there is no such lease",
    read: (store, options) => store.leases(options),
    linesOf: ({ id, ttlMs, leftMs }: LeaseStatus) => [
      `${id}  ${Math.round(leftMs)} of ${ttlMs} ms left`,
    ],
  });
}

function addList<Item>(program: Command, done: Done, list: List<Item>): void {
  addClientOptions(program.command(list.usage), callTimeoutMs)
    .description(list.description)
    .option("--prefix <prefix>", "list only names that begin with this prefix")
    .option("--limit <count>", "list at most this many", integer(1, Number.MAX_SAFE_INTEGER), 100)
    .option("--json", "print one line of JSON for each item", false)
    .action(async (name: string | undefined, settings: Settings) => {
      const count = await withStore(settings, (store) => print(store, list, name, settings));
      if (count === 0 && name !== undefined) throw new CommandError(list.none, exitStatus.notFound);
      done(exitStatus.ok);
    });
}

/** Returns how many it has printed. */
async function print<Item>(
  store: Store<Uint8Array>,
  list: List<Item>,
  name: string | undefined,
  { prefix, limit, json }: Settings,
): Promise<number> {
  const output = new Output();
  let count = 0;
  let cursor: string | undefined;
  do {
    const page = await list.read(store, {
      name,
      prefix,
      cursor,
      limit: Math.min(limit - count, pageLimit),
    });
    for (const item of page.items) {
      await output.line(json ? printableJson(item) : list.linesOf(item).join("\n"));
    }
    count += page.items.length;
    ({ cursor } = page);
  } while (cursor !== undefined && count < limit && output.isOpen);
  if (count === 0 && !json && name === undefined) await output.line("none");
  await output.flush();
  if (cursor !== undefined && output.isOpen) {
    process.stderr.write(
      `quorate: there are more than ${limit}: raise --limit, or give --prefix\n`,
    );
  }
  return count;
}

function queueLines(status: LockStatus, verb: string): string[] {
  const { name, holders, holderCount, waiters, waiterCount } = status;
  const lines = (word: string, places: readonly LockPlace[], count: number): string[] => [
    ...places.map((place) => {
      const { fence, priority = 0 } = place;
      return `  ${word}  ${whoText(place)}, fence ${fence}${priority > 0 ? `, priority ${priority}` : ""}`;
    }),
    ...(count > places.length ? [`  ${word}  and ${count - places.length} more`] : []),
  ];
  return [
    printable(name),
    ...lines(verb, holders, holderCount),
    ...lines("waits", waiters, waiterCount),
  ];
}

function presenceLines({ name, members, memberCount }: PresenceStatus): string[] {
  return [
    printable(name),
    ...members.map((member) => {
      const value: unknown = member.value;
      const shown = value === undefined || value === null ? "" : `: ${printableJson(value)}`;
      return `  ${printable(member.id)}  ${whoText(member)}${shown}`;
    }),
    ...(memberCount > members.length ? [`  and ${memberCount - members.length} more`] : []),
  ];
}

function whoText({
  process,
  since,
  lease,
}: Pick<LockPlace, "process" | "since" | "lease">): string {
  const unnamed = lease === "" ? "a key without a lease" : `the holder of lease ${lease}`;
  const who = process === undefined ? unnamed : printable(process);
  return since === undefined ? who : `${who} since ${timeText(since)}`;
}
