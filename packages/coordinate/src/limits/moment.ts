import type { Clock } from "@quorate/runtime";

/** A time by both of a process's clocks. Only the time of day shows that a machine was suspended. */
export interface Moment {
  readonly nowMs: number;
  readonly wallMs: number;
}

/** The moment of something that has never happened. */
export const never: Moment = { nowMs: -Infinity, wallMs: -Infinity };

/** The present moment. */
export function momentOf(clock: Clock): Moment {
  return { nowMs: clock.now(), wallMs: clock.wall() };
}

/** The milliseconds from `earlier` to `later`, by whichever clock is faster. */
export function msBetween(earlier: Moment, later: Moment): number {
  return Math.max(later.nowMs - earlier.nowMs, later.wallMs - earlier.wallMs);
}
