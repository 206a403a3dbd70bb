// The quorum arithmetic for groups with a *witness*, a member that stores the log but has no state machine. Raft
// relies on every majority having each committed entry. A witness has no snapshot to give, so it cannot supply an
// entry that it has dropped from its log, or has skipped by a snapshot without state. It may therefore do either only
// if every majority includes a *voter with state* (one that is no witness) that has the entry.
//
// The *halves* of a joint configuration are its new and its outgoing voters. All functions here are pure.
import { type ConfState, type LogIndex, type NodeId, none, quorum } from "@quorate/core";

/** What a leader knows of the members: which are witnesses, and how far the log is replicated to each. */
export interface MatchIndexes {
  isWitness(id: NodeId): boolean;
  /** The index up to which the log of `id` is known to be durable. */
  matchIndexOf(id: NodeId): LogIndex;
}

/**
 * The index up to which a witness may drop its log: in both halves of all `configurations`, every majority
 * has those entries on a voter with state. Among three voters, both voters with state must have them.
 */
export function droppableIndex(
  configurations: readonly ConfState[],
  commitIndex: LogIndex,
  matches: MatchIndexes,
): LogIndex {
  const halves = configurations.flatMap((each) => [each.voters, each.votersOutgoing]);
  return Math.min(commitIndex, ...halves.map((voters) => heldIndex(voters, matches)));
}

/** The last index for which `votersLacking` is empty. */
function heldIndex(voters: readonly NodeId[], matches: MatchIndexes): LogIndex {
  const withState = voters.filter((id) => !matches.isWitness(id));
  const witnessCount = voters.length - withState.length;
  if (witnessCount === 0) return Infinity;
  const matchIndexes = withState.map((id) => matches.matchIndexOf(id)).sort((a, b) => a - b);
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
  matches: MatchIndexes,
): NodeId[] {
  const withState = voters.filter((id) => !matches.isWitness(id));
  const lacking = withState.filter((id) => matches.matchIndexOf(id) < index);
  const witnessCount = voters.length - withState.length;
  return witnessCount > 0 && lacking.length + witnessCount >= quorum(voters.length) ? lacking : [];
}

/**
 * The voters with state that lack the committed entry at `index`, if that keeps `witness`, a new voter of the joint
 * configuration, from skipping the entry. Otherwise the result is empty.
 *
 * If the witness is an old voter too and lacks the entry, the entry was committed without it. So each majority of the
 * old voters has a voter with state that holds the entry, even if this leader has never heard from that voter.
 */
export function awaitedInJoint(
  { voters, votersOutgoing }: ConfState,
  witness: NodeId,
  index: LogIndex,
  matches: MatchIndexes,
): NodeId[] {
  if (!voters.includes(witness)) return [];
  const lacking = votersLacking(voters, index, matches);
  if (!votersOutgoing.includes(witness)) return lacking;
  const oldCount = lacking.filter((id) => votersOutgoing.includes(id)).length;
  // So at most this many old voters lack the entry: a majority, less the witness and one voter that holds it.
  const oldCountMax = quorum(votersOutgoing.length) - 2;
  const lackingCount = lacking.length - oldCount + Math.min(oldCount, oldCountMax);
  return lackingCount + 1 < quorum(voters.length) ? [] : lacking;
}

/**
 * The members with state that must still get the committed entry at `index` before `witness` may skip it, if an
 * unknown joint change may follow the given configuration. Leaders of 0.8.0 and 0.9.0 propose such a change before
 * the new voters have their whole log. Any member may be among those new voters.
 */
export function awaitedUnderAnyChange(
  { voters, learners }: ConfState,
  witness: NodeId,
  index: LogIndex,
  matches: MatchIndexes,
): NodeId[] {
  // Among up to four voters, nothing is committed without the witness unless all the others have it.
  const allHold = voters.includes(witness) && voters.length - 1 <= quorum(voters.length);
  return (allHold ? learners : [...voters, ...learners]).filter(
    (id) => !matches.isWitness(id) && matches.matchIndexOf(id) < index,
  );
}

/** Whether the voters with state for which `keepsUp` holds are no majority, in some half of the configuration. */
export function needsWitness(
  { voters, votersOutgoing }: ConfState,
  keepsUp: (id: NodeId) => boolean,
  { isWitness }: Pick<MatchIndexes, "isWitness">,
): boolean {
  return [voters, votersOutgoing].some(
    (half) =>
      half.some((id) => isWitness(id)) &&
      half.filter((id) => !isWitness(id) && keepsUp(id)).length < quorum(half.length),
  );
}
