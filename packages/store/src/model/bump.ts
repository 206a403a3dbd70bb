import type { Revision } from "./keys.ts";

/** The times of day that are believed, in milliseconds: from 2020 to 2200. */
const wallMsMin = 1_577_836_800_000;
const wallMsMax = 7_258_118_400_000;
/** More revisions than a group makes in four months, at 100,000 a second. */
const step = 2 ** 40;

/**
 * A revision beyond all that a group can have reached from `revision` by the time of day `wallMs`: that time
 * in microseconds, since no group makes a million revisions a second. It is part of the format.
 *
 * The step is only for a clock that must be wrong. If it were always added, revisions would run ahead of the
 * time, and two restores of one backup would begin alike.
 *
 * Microseconds stay below 2⁵³ until the year 2255.
 */
export function bumpedRevision(revision: Revision, wallMs: number): Revision {
  const micros = 1000 * wallMs;
  if (wallMs >= wallMsMin && wallMs < wallMsMax && micros > revision) return micros;
  // A wrong clock still runs, and so orders two restores.
  return revision + step + 1000 * (wallMs % 2 ** 30);
}
