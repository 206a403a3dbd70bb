import type { Timer } from "../api/ports.ts";

/**
 * What a timer does again and again, only to keep things as they are. While a group is calm, the clock of a
 * test skips such work: it goes straight to the next other timer, and fires this one there, late.
 */
export interface Routine {
  /** When there is more to do than that, by the monotonic clock. @default never */
  until?(): number;
  /** Called after `ms` were skipped, before any timer fires. Acts as if the work had been done meanwhile. */
  onSkipped?(ms: number): void;
  /** The lease that it renews. It is routine only while that would succeed. */
  readonly lease?: string;
  /** Whether it asks the group. Without a majority, it is not skipped, but may come less often. */
  readonly asks?: boolean;
}

/** A timer of a clock that can skip time. */
export interface SkippableTimer extends Timer {
  setRoutine?(routine: Routine): void;
}

const plain: Routine = {};

/** That of another attempt after a failure: nothing to skip, but in vain without a majority. */
export const retrying: Routine = { asks: true, until: () => 0 };

/** Says that `timer` is routine, and returns it. Real clocks ignore that. */
export function routinely(timer: SkippableTimer, routine: Routine = plain): Timer {
  timer.setRoutine?.(routine);
  return timer;
}
