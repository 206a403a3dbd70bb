import { at } from "./assert.ts";
import type { LogIndex, NodeId } from "./ids.ts";

/**
 * A set of voters that decide by majority. The empty set agrees with anything, so it has no effect
 * on a joint decision.
 */
export type Majority = ReadonlySet<NodeId>;

/** Two majorities that must both agree (thesis §4.3). If not joint, `outgoing` is empty. */
export interface Voters {
  readonly incoming: Majority;
  readonly outgoing: Majority;
}

/** How many of `size` voters form a majority. */
export function quorum(size: number): number {
  return Math.floor(size / 2) + 1;
}

/** Whether `id` votes in either majority. */
export function isVoter(voters: Voters, id: NodeId): boolean {
  return voters.incoming.has(id) || voters.outgoing.has(id);
}

/** Every voter once, ordered by id, so that nothing depends on which was named first. */
export function allVoters(voters: Voters): NodeId[] {
  const { incoming, outgoing } = voters;
  const ids = outgoing.size === 0 ? [...incoming] : [...new Set([...incoming, ...outgoing])];
  return ids.sort((a, b) => a - b);
}

/** The highest index that both majorities have acknowledged (§5.3, thesis §4.3). */
export function committedIndex(voters: Voters, matchIndex: (id: NodeId) => LogIndex): LogIndex {
  if (voters.outgoing.size === 0) return majorityIndex(voters.incoming, matchIndex);
  return Math.min(
    majorityIndex(voters.incoming, matchIndex),
    majorityIndex(voters.outgoing, matchIndex),
  );
}

function majorityIndex(voters: Majority, matchIndex: (id: NodeId) => LogIndex): LogIndex {
  if (voters.size === 0) return Number.POSITIVE_INFINITY;
  // oxlint-disable-next-line unicorn/no-new-array -- an array that grows allocates 17 slots at once
  const descending = new Array<LogIndex>(voters.size);
  let count = 0;
  for (const id of voters) insertDescending(descending, count++, matchIndex(id));
  return at(descending, quorum(voters.size) - 1);
}

/** There are so few voters that this is faster than a sort. */
function insertDescending(sorted: LogIndex[], count: number, index: LogIndex): void {
  let offset = count;
  for (; offset > 0 && at(sorted, offset - 1) < index; offset--) {
    sorted[offset] = at(sorted, offset - 1);
  }
  sorted[offset] = index;
}

/** The state of an election. Once it is `won` or `lost`, no further vote can change it. */
export type VoteResult = "pending" | "won" | "lost";

/** Counts votes; `undefined` means that a voter has not answered. Only voters count (§5.2). */
export function voteResult(voters: Voters, vote: (id: NodeId) => boolean | undefined): VoteResult {
  const incoming = majorityVote(voters.incoming, vote);
  const outgoing = majorityVote(voters.outgoing, vote);
  if (incoming === "lost" || outgoing === "lost") return "lost";
  return incoming === "won" && outgoing === "won" ? "won" : "pending";
}

function majorityVote(voters: Majority, vote: (id: NodeId) => boolean | undefined): VoteResult {
  if (voters.size === 0) return "won";
  let granted = 0;
  let missing = 0;
  for (const id of voters) {
    const answer = vote(id);
    if (answer === undefined) missing += 1;
    else if (answer) granted += 1;
  }
  const needed = quorum(voters.size);
  if (granted >= needed) return "won";
  return granted + missing >= needed ? "pending" : "lost";
}
