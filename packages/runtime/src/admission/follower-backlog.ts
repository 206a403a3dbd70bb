import { entryMemoryBytes, type RaftNode } from "@quorate/core";

/**
 * The share of `unappliedBytesMax` that the unapplied entries of a learner may take in memory. The value is
 * empirical.
 */
const learnerShare = 1 / 4;

/** So many entries may wait however low the limits are, since a healthy follower may get them at once. */
const countMin = 32_768;

/** The options that bound the memory of entries. */
interface FollowerBacklogLimits {
  readonly unappliedBytesMax: number;
  readonly logCountMax?: number | undefined;
}

/**
 * Flow control at a follower: whether it should drop appends until it has applied some of its committed entries.
 * Further entries are better left on the leader's disk than in memory here. To Raft, a dropped append is a lost
 * message, which the leader sends again.
 *
 * A small entry takes many times its length, so the number of entries counts too. No commit waits for a learner,
 * which therefore stops earlier.
 */
export function isBacklogFull(
  node: Pick<
    RaftNode,
    "id" | "confState" | "firstIndex" | "evictedIndex" | "appliedIndex" | "commitIndex"
  >,
  unappliedBytes: number,
  { unappliedBytesMax, logCountMax = Infinity }: FollowerBacklogLimits,
): boolean {
  if (unappliedBytes === 0) return false;
  const count =
    node.commitIndex - Math.max(node.appliedIndex, node.evictedIndex, node.firstIndex - 1);
  const countMax = Math.max(countMin, Math.min(logCountMax, unappliedBytesMax / entryMemoryBytes));
  if (unappliedBytes > unappliedBytesMax || count > countMax) return true;
  if (!node.confState.learners.includes(node.id)) return false;
  return unappliedBytes + count * entryMemoryBytes > unappliedBytesMax * learnerShare;
}
