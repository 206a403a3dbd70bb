// How a group slows down while nothing happens. Each member works it out for itself.
//
// An idle process spends its time on waking up and on frames, so there are few of both. In a group that
// forms itself, learners connect only to voters. Such a group is calm while all members are healthy and
// none is leaving, and large with more than four learners. With an election timeout of one second,
// these are the periods while nothing is written:
//
//                                             usually   calm            large and calm
//   the leader's ticks, heartbeats to voters  100 ms    200 ms          200 ms
//   heartbeats to a learner, none for reads   500 ms    400 to 600 ms   3 s
//   a learner's ticks                         100 ms    100 ms          500 ms
//   a member's reports                        2 s       2 s             10 s, after two without news
//   the autopilot's polls                     250 ms    1 s             2 s
//   confirming a learner's connections        1.5 s     1.5 s           9 s
//
// With `leaseReads`, ticks are always taken one by one. Failover is no slower for this: a voter asks
// whether its silent leader's machine answers after 400 ms, and waits 200 ms for that, where a fixed
// member has 300 ms for each. A learner never asks. But the leader of a large group takes up to 6 s to
// miss a learner that is cut off, and that learner gives up its leader 3 s later than others would,
// unless it is asked for its vote.
import type { ConfState, Message, NodeId, Ticks } from "@quorate/core";
import type { ReplicaStatus } from "../api/status.ts";

/** When a replica takes its ticks. Without one, it takes each as it comes. */
export interface TickSchedule {
  /**
   * How many ticks to take at a time; infinitely many to set no timer. Asked after each loop iteration. `isCalm`: the
   * group forms itself, all members are well, and no change of them waits.
   */
  stride(isCalm: boolean): Ticks;
  /** `count` ticks have passed. Returns how many the core is to get. */
  onTicks(count: Ticks): Ticks;
  /** The core has taken `message`. */
  onMessage?(message: Message): void;
  onConnected?(): void;
}

/** With more learners than this, a group is large. */
const learnerCountMax = 4;

/** After how many election timeouts an idle learner of a large group gets its next heartbeat. */
export const idleLearnerTimeouts = 3;

/** Whether a group has so many learners that to look after them is most of an idle leader's work. */
export function isLarge({ learners }: ConfState): boolean {
  return learners.length > learnerCountMax;
}

/** Whether `id` is a learner of a large group. */
export function isOneOfMany(confState: ConfState, id: NodeId): boolean {
  return isLarge(confState) && confState.learners.includes(id);
}

/** For how long `id` and its leader may hear nothing of each other while all is well, in milliseconds. */
export function usualSilenceMs(
  { confState, electionTimeoutMs }: Pick<ReplicaStatus, "confState" | "electionTimeoutMs">,
  id: NodeId,
): number {
  return isOneOfMany(confState, id) ? idleLearnerTimeouts * electionTimeoutMs : 0;
}

/** The options that say how a replica counts time. */
export interface TickOptions {
  readonly electionTimeoutTicks: Ticks;
  readonly leaseReads: boolean;
}

/** How many ticks an idle leader takes at a time. Leases are counted in ticks, so with them none may wait. */
export function leaderStride({ electionTimeoutTicks, leaseReads }: TickOptions): Ticks {
  return leaseReads ? 1 : Math.max(1, Math.floor(electionTimeoutTicks / 5));
}
