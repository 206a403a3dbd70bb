// A day has millions of ticks, heartbeats and renewals, which `testGroup` skips once a group has settled
// after a fault. It then counts as renewed the leases whose holders are in touch with the leader. A periodic
// timer without the mark of `routinely` makes tests slower, never wrong. Longer timeouts instead would end a
// lock at another time than in production.
import type { Timer } from "../api/ports.ts";

/**
 * Describes a timer that does the same work again and again, only to keep things as they are. While
 * a group is calm, the clock of a test skips such work: it goes straight to the next timer that is
 * not routine, and fires the routine timer there, late.
 */
export interface Routine {
  /**
   * Returns the time, on the monotonic clock, at which the timer has more than routine work to do.
   *
   * @default never
   */
  until?(): number;
  /** Called after `ms` were skipped, before any timer fires. Acts as if the work had been done meanwhile. */
  onSkipped?(ms: number): void;
  /**
   * The id of the lease that the timer renews. The timer is routine only while the renewal would
   * succeed.
   */
  readonly lease?: string;
  /**
   * Whether the timer's work asks the group. Without a majority, such a timer is not skipped, but
   * may fire less often.
   */
  readonly asks?: boolean;
}

/** A timer of a clock that can skip time. */
export interface SkippableTimer extends Timer {
  setRoutine?(routine: Routine): void;
}

const plain: Routine = {};

/**
 * Marks the timer of another attempt after a failure. The timer is never skipped, but may fire less
 * often while there is no majority, because the attempt would be in vain.
 */
export const retrying: Routine = { asks: true, until: () => 0 };

/** Says that `timer` is routine, and returns it. Real clocks ignore that. */
export function routinely(timer: SkippableTimer, routine: Routine = plain): Timer {
  timer.setRoutine?.(routine);
  return timer;
}
