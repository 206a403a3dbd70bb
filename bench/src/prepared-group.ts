import type { Term } from "@quorate/core";
import { endOf, type EntryRun, extendLog } from "./prepared-log.ts";
import type { ReplicaGroup } from "./replica-group.ts";

/** What to append to the log of one replica. */
export interface Tail {
  readonly stretches: readonly EntryRun[];
  /** Whether its node knows that the entries are committed; a majority must then get the same ones. */
  readonly isCommitted: boolean;
}

/**
 * Stops `group`, and appends to the log of each replica what `tailOf` returns for it, given the latest term,
 * on which all of them agree. Returns the index after which the tails start.
 */
export async function extendLogs(
  group: ReplicaGroup,
  tailOf: (id: number, term: Term) => Tail | undefined,
): Promise<number> {
  await group.settled();
  await group.close();
  const logs = group.ids.map((id) => ({ id, directory: group.directoryOf(id) }));
  const ends = await Promise.all(logs.map(endOf));
  const indexes = new Set(ends.map(({ lastIndex }) => lastIndex));
  const [lastIndex, ...others] = indexes;
  if (lastIndex === undefined || others.length > 0) throw new Error("the logs differ");
  const term = Math.max(...ends.map((end) => end.term));
  for (const log of logs) {
    const tail = tailOf(log.id, term);
    if (tail !== undefined) await extendLog(log, tail.stretches, tail.isCommitted);
  }
  return lastIndex;
}
