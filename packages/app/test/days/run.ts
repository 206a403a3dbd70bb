// The verdict on a whole run of days.
import { isClearlyMoreFrequent } from "../../../../scripts/suite/frequency.ts";
import { harmOf, type Verdict } from "./check.ts";
import { knownCauses } from "./known-causes.ts";
import { describeSum, sumsOf } from "./sum.ts";
import type { KnownCause } from "./suspect.ts";

/** A day that was checked. */
export interface Checked extends Verdict {
  readonly key: string;
  /** Whether the day is part of a random sample. Days that somebody has chosen would bias sums and counts. */
  readonly isSampled: boolean;
}

/** What a run has shown, in words. It has passed if there is no failure. */
export interface Conclusion {
  readonly lines: readonly string[];
  readonly failures: readonly string[];
}

/** Judges the days of a run together. */
export function conclude(
  days: readonly Checked[],
  causes: readonly KnownCause[] = knownCauses,
): Conclusion {
  const sample = days.filter(({ isSampled }) => isSampled);
  const parts = [harmIn(days), causesIn(sample, causes), sumsOver(sample)];
  return {
    lines: parts.flatMap(({ lines }) => lines),
    failures: parts.flatMap(({ failures }) => failures),
  };
}

function harmIn(days: readonly Checked[]): Conclusion {
  const harmed = days.filter((day) => harmOf(day).length > 0).map(({ key }) => key);
  const replayed = days.filter(({ candidates }) => candidates.some(({ score }) => score));
  const line = `${replayed.length} of ${days.length} days were replayed, and ${harmed.length} show harm.`;
  return { lines: [line], failures: harmed.map((key) => `Day ${key} shows harm.`) };
}

function causesIn(sample: readonly Checked[], causes: readonly KnownCause[]): Conclusion {
  const [lines, failures]: [string[], string[]] = [[], []];
  for (const { name, frequency } of causes) {
    const met = sample.filter(({ candidates }) => candidates.some(({ cause }) => cause === name));
    if (met.length === 0) continue;
    const counts = `${met.length} of ${sample.length} days, and is listed with ${frequency.count} of ${frequency.among}`;
    lines.push(`The known cause ${name} was met on ${counts}.`);
    if (isClearlyMoreFrequent({ count: met.length, among: sample.length }, frequency)) {
      failures.push(`The known cause ${name} has become more frequent.`);
    }
  }
  return { lines, failures };
}

function sumsOver(sample: readonly Checked[]): Conclusion {
  const [lines, failures]: [string[], string[]] = [[], []];
  for (const release of new Set(sample.flatMap(({ differences }) => Object.keys(differences)))) {
    const sums = sumsOf(sample.map(({ differences }) => differences[release] ?? {}));
    lines.push(`Over all days, beside ${release}:`, ...sums.map((sum) => `  ${describeSum(sum)}`));
    const worse = sums.filter(({ isWorse }) => isWorse);
    failures.push(
      ...worse.map((sum) => `The sum is worse than in ${release}: ${describeSum(sum)}.`),
    );
  }
  return { lines, failures };
}
