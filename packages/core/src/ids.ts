/**
 * The numbers of Raft. All are JavaScript numbers and safe integers: 2^53 entries last 285 years
 * at a million a second. They are checked where they enter, in `validateMessage` and in the
 * decoders, and trusted everywhere else.
 */

/** Identifies a node for the life of the cluster: an integer of at least 1. `none` means no node. */
export type NodeId = number;

/** A logical time in which at most one leader exists (§5.1). Terms start at 1; 0 means none. */
export type Term = number;

/** The position of an entry in the log. The first entry has index 1; 0 is the position before it (§5.3). */
export type LogIndex = number;

/** A span of logical time, in calls of `tick()`. The runtime decides how long a tick is. */
export type Ticks = number;

/** Identifies one linearizable read of one node. Returned by `RaftNode.readIndex`; at least 1. */
export type ReadId = number;

/** No node, no term, no index, no read: the zero of every number above. */
export const none = 0;

/** The highest term that a message may carry, so that the term after it is still a safe integer. */
export const termMax: Term = Number.MAX_SAFE_INTEGER - 1;

/** Whether `value` is a safe integer of at least 0, and so a valid term, index or id, or `none`. */
export function isSafe(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0;
}
