// A node that may have lost entries which it had acknowledged. See `Storage.doubted`.
import { type EntryId, isUpToDate } from "./entry.ts";
import type { NodeId, Term } from "./ids.ts";
import { allVoters } from "./quorum.ts";
import type { RaftState } from "./state.ts";

/**
 * The entry that a candidate's log must reach for this node's vote, if that lies beyond the node's own log.
 *
 * A lost entry matters only if it was committed, and then another voter holds it too. So once all the other
 * voters have shown their logs, it is enough to reach the best of these. Otherwise a group whose members
 * all lost power in the middle of a write could never elect a leader again.
 */
export function doubtedEntry({ id, doubt, log, voters }: RaftState): EntryId | undefined {
  if (doubt === undefined || isUpToDate(log.last, doubt.last)) return undefined;
  let best: EntryId = log.last;
  for (const voter of allVoters(voters)) {
    const last = voter === id ? log.last : doubt.otherLogs.get(voter);
    if (last === undefined) return doubt.last;
    if (!isUpToDate(best, last)) best = last;
  }
  // A node that has just joined knows no voters, and so cannot tell whether it has heard from them all.
  if (voters.incoming.size === 0 || isUpToDate(best, doubt.last)) return doubt.last;
  return best === log.last ? undefined : best;
}

/**
 * Notes that the log of `from` reaches no further than `last`, while that node is in `term`. Only a term
 * after the doubted entry counts: until then, the node could still receive that entry, or commit it.
 */
export function noteOtherLog(state: RaftState, from: NodeId, term: Term, last: EntryId): void {
  const { doubt, log, peers } = state;
  if (doubt === undefined || isUpToDate(log.last, doubt.last)) return;
  if (term <= doubt.last.term || !peers.includes(from)) return;
  state.doubt = { last: doubt.last, otherLogs: new Map(doubt.otherLogs).set(from, last) };
}
