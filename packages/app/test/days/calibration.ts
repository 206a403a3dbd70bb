// How often does the check fail by chance? The last release is compared with itself, and the two sides have
// different seeds. Each day is played with five sets of seeds, whose ordered pairs make 20 runs. The runs share
// their plays, so they are not independent, but each of them is as likely to fail as a run of its own.
import { checkDay, type Verdict } from "./check.ts";
import type { Day } from "./day.ts";
import { lastRelease } from "./releases.ts";
import { replayOf } from "./replays.ts";
import { releasedVersion, type Version } from "./version.ts";

const setCount = 5;

/** Of the 20 runs, this many may fail. */
export const chanceFailureCountMax = 1;

/** Checks `day` once for each run of the calibration. */
export async function calibrateOn(day: Day): Promise<Verdict[]> {
  const release = releasedVersion(lastRelease);
  // No alarm gets as far as replay 100, so the sets have no seed in common.
  const sets = Array.from({ length: setCount }, (_, set): Version => {
    return (played) => release(replayOf(played, 100 * set));
  });
  const verdicts = [];
  for (const judged of sets) {
    for (const other of sets.filter((set) => set !== judged)) {
      verdicts.push(await checkDay(day, { judged, release: other, isSummed: true }));
    }
  }
  return verdicts;
}
