// The rules that keep every entry on enough machines, although a witness has no snapshot to give.
import { type ConfState, type LogIndex, type NodeId, none, quorum } from "@quorate/core";

/** What a leader knows of the voters. */
export interface Holdings {
  isWitness(id: NodeId): boolean;
  /** The index up to which the log of `id` is known to be durable. */
  matchIndexOf(id: NodeId): LogIndex;
}

/**
 * The index up to which a witness may drop its log: in both halves of all `configurations`, every majority
 * has those entries on a voter with state. Among three voters, both members must have them.
 */
export function droppableIndex(
  configurations: readonly ConfState[],
  commitIndex: LogIndex,
  holdings: Holdings,
): LogIndex {
  const halves = configurations.flatMap((each) => [each.voters, each.votersOutgoing]);
  return Math.min(commitIndex, ...halves.map((voters) => heldIndex(voters, holdings)));
}

/** The last index for which `votersLacking` is empty. */
function heldIndex(voters: readonly NodeId[], holdings: Holdings): LogIndex {
  const withState = voters.filter((id) => !holdings.isWitness(id));
  const witnessCount = voters.length - withState.length;
  if (witnessCount === 0) return Infinity;
  const matchIndexes = withState.map((id) => holdings.matchIndexOf(id)).sort((a, b) => a - b);
  const lackingCountMax = Math.max(0, quorum(voters.length) - witnessCount - 1);
  return matchIndexes[lackingCountMax] ?? none;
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

/**
 * The voters without which `witness`, a new voter of `joint`, cannot do without the committed entry at `index`. If
 * it is an old voter too and lacks the entry, the entry was committed without it. So each majority of the old
 * voters has a voter with state that holds the entry, even if this leader has never heard from that voter.
 */
export function awaitedInJoint(
  { voters, votersOutgoing }: ConfState,
  witness: NodeId,
  index: LogIndex,
  holdings: Holdings,
): NodeId[] {
  if (!voters.includes(witness)) return [];
  const lacking = votersLacking(voters, index, holdings);
  if (!votersOutgoing.includes(witness)) return lacking;
  const oldCount = lacking.filter((id) => votersOutgoing.includes(id)).length;
  // A majority of the old voters has room for this many besides the witness and one that holds the entry.
  const oldCountMax = quorum(votersOutgoing.length) - 2;
  const lackingCount = lacking.length - oldCount + Math.min(oldCount, oldCountMax);
  return lackingCount + 1 < quorum(voters.length) ? [] : lacking;
}

/**
 * The members that must hold the committed entry at `index` before `witness` can do without it, whatever joint
 * change a leader that does not pause has proposed after `confState`. Any member may be among the new voters.
 */
export function awaitedUnderAnyChange(
  { voters, learners }: ConfState,
  witness: NodeId,
  index: LogIndex,
  holdings: Holdings,
): NodeId[] {
  // Among up to four voters, nothing is committed without the witness unless all the others have it.
  const allHold = voters.includes(witness) && voters.length - 1 <= quorum(voters.length);
  return (allHold ? learners : [...voters, ...learners]).filter(
    (id) => !holdings.isWitness(id) && holdings.matchIndexOf(id) < index,
  );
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
