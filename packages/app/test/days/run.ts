// The verdict on a whole run of days.
import { harmOf, type Verdict } from "./check.ts";
import { describeSum, sumsOf } from "./sum.ts";

/** A day that was checked. */
export interface Checked extends Verdict {
  readonly key: string;
}

/** What a run has shown, in words. It has passed if there is no failure. */
export interface Conclusion {
  readonly lines: readonly string[];
  readonly failures: readonly string[];
}

/** Judges the days of a run together. */
export function conclude(days: readonly Checked[]): Conclusion {
  const harmed = days.filter((day) => harmOf(day).length > 0);
  const replayed = days.filter(({ candidates }) => candidates.some(({ score }) => score));
  const sums = sumsOf(days.map(({ differences }) => differences));
  const worse = sums.filter(({ isWorse }) => isWorse);
  return {
    lines: [
      `${replayed.length} of ${days.length} days were replayed, and ${harmed.length} show harm.`,
      ...sums.map((sum) => `  ${describeSum(sum)}`),
    ],
    failures: [
      ...harmed.map(({ key }) => `Day ${key} shows harm.`),
      ...worse.map((sum) => `The sum is worse than in the release: ${describeSum(sum)}.`),
    ],
  };
}
