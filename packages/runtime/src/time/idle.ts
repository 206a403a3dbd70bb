// How a group slows down while nothing happens. Each member works it out for itself.
import type { ConfState, Message, NodeId, Ticks } from "@quorate/core";
import type { ReplicaStatus } from "../api/status.ts";

/** When a replica takes its ticks. Without one, it takes each as it comes. */
export interface TickSchedule {
  /**
   * How many ticks to take at a time; infinitely many to set no timer. Asked after every pump. `isCalm`: the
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
