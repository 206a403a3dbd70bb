// The rules that keep every entry on enough machines, although a witness has no snapshot to give.
import { type ConfState, type LogIndex, type NodeId, quorum } from "@quorate/core";

/** What a leader knows of the voters. */
export interface Holdings {
  isWitness(id: NodeId): boolean;
  /** The index up to which the log of `id` is known to be durable. */
  matchIndexOf(id: NodeId): LogIndex;
}

/** The voters with state, in both halves of all `configurations`. */
export function votersWithState(
  configurations: readonly ConfState[],
  { isWitness }: Pick<Holdings, "isWitness">,
): NodeId[] {
  const voters = configurations.flatMap((each) => [...each.voters, ...each.votersOutgoing]);
  return [...new Set(voters)].filter((id) => !isWitness(id));
}

/** The index up to which a witness may drop its log: no voter with state will ask it for those entries. */
export function droppableIndex(
  configurations: readonly ConfState[],
  commitIndex: LogIndex,
  holdings: Holdings,
): LogIndex {
  const matchIndexes = votersWithState(configurations, holdings).map((id) =>
    holdings.matchIndexOf(id),
  );
  return Math.min(commitIndex, ...matchIndexes);
}

/**
 * The voters with state that lack the entry at `index`, if some majority of `voters` would have no such voter
 * that has it. Otherwise the result is empty, and a witness among `voters` can do without that entry.
 */
export function votersLacking(
  voters: readonly NodeId[],
  index: LogIndex,
  holdings: Holdings,
): NodeId[] {
  const withState = voters.filter((id) => !holdings.isWitness(id));
  const lacking = withState.filter((id) => holdings.matchIndexOf(id) < index);
  const witnessCount = voters.length - withState.length;
  return witnessCount > 0 && lacking.length + witnessCount >= quorum(voters.length) ? lacking : [];
}

/** Whether the voters with state that `keepUp` are no majority, in some half of the configuration. */
export function needsWitness(
  { voters, votersOutgoing }: ConfState,
  keepsUp: (id: NodeId) => boolean,
  { isWitness }: Pick<Holdings, "isWitness">,
): boolean {
  return [voters, votersOutgoing].some(
    (half) =>
      half.some((id) => isWitness(id)) &&
      half.filter((id) => !isWitness(id) && keepsUp(id)).length < quorum(half.length),
  );
}
