import { type Frequency, isClearlyMoreFrequent } from "../../../../scripts/suite/frequency.ts";
import type { WholeStall } from "../../src/whole/checks/liveness.ts";
import type { Stall } from "../../src/world/liveness.ts";

/** One confirmed cause for which seeds of the simulator fail. */
export interface KnownCause {
  readonly service: string;
  /** What is wrong with Quorate, in a sentence or two. */
  readonly cause: string;
  /** Seeds that show it. */
  readonly seeds: readonly [number, ...number[]];
  /** How many new seeds of the service have met it in a search. */
  readonly frequency: Frequency;
  /** The failure or failures of liveness that it leads to. No other kind of failure can be listed. */
  readonly stall: Stall | WholeStall | readonly (Stall | WholeStall)[];
  /** Whether `seed` has stalled for this cause, and no other. `what` is the first line of the checker's text. */
  isMetBy(seed: number, what: string): boolean;
}

/** The number that `pattern` captures in `text`. Without a match it is NaN, which fails every comparison. */
export function numberIn(text: string, pattern: RegExp): number {
  return Number(pattern.exec(text)?.[1]);
}

/** A seed that has failed. */
export interface FailedSeed {
  readonly seed: number;
  /** The first line of the report. */
  readonly line: string;
  /** Returns the whole report, for which the seed may have to run again. */
  report(): string;
}

/** The result of a search. */
export interface Campaign {
  readonly seedCount: number;
  readonly failures: readonly FailedSeed[];
}

/** Whether a campaign passes, and the lines that say why. */
export interface Verdict {
  readonly passes: boolean;
  readonly lines: readonly string[];
}

/** The report of a seed begins with the class of its error, so no other error's text can pass for these. */
const liveness = /^seed \d+: (?:Whole)?LivenessFailure: liveness: ([a-z-]+): (.*)$/;

/** The simulator repeats each failed seed, and adds such a line if the second run differs. */
const unrepeatable = /^and (not again )?when repeated: /m;

/** Those of `causes` that explain `failure`. None explains anything but a repeatable failure of liveness. */
export function causesOf(
  failure: FailedSeed,
  causes: readonly KnownCause[],
): readonly KnownCause[] {
  const [, stall, what] = liveness.exec(failure.line) ?? [];
  if (what === undefined) return [];
  const met = causes.filter(
    (one) => [one.stall].flat().some((name) => name === stall) && one.isMetBy(failure.seed, what),
  );
  if (met.length === 0) return [];
  const report = failure.report();
  return report.startsWith(`${failure.line}\n`) && !unrepeatable.test(report) ? met : [];
}

/** Sorts the failures of `campaign` by the known `causes` of its service. */
export function judgeCampaign(
  { seedCount, failures }: Campaign,
  causes: readonly KnownCause[],
): Verdict {
  const sorted = failures.map((failure) => ({ failure, met: causesOf(failure, causes) }));
  const counted: string[] = [];
  const problems = sorted
    .filter(({ met }) => met.length === 0)
    .map(({ failure }) => `No known cause explains ${failure.line}`);
  for (const one of causes) {
    const seeds = sorted.flatMap(({ failure, met }) => (met.includes(one) ? failure.seed : []));
    if (seeds.length === 0) continue;
    const share = `${seeds.length} of ${seedCount} seeds (${seeds.join(", ")})`;
    const listed = `listed with ${one.frequency.count} of ${one.frequency.among}`;
    if (isClearlyMoreFrequent({ count: seeds.length, among: seedCount }, one.frequency)) {
      problems.push(`A known cause has become more frequent, in ${share}, ${listed}: ${one.cause}`);
    } else counted.push(`A known cause in ${share}, ${listed}: ${one.cause}`);
  }
  if (seedCount === 0) problems.push("The campaign has run no seed. Give it more time.");
  const passes = problems.length === 0;
  const end = `The swarm ${passes ? "passes" : "fails"}: ${seedCount} seeds, ${failures.length} failed.`;
  return { passes, lines: [...counted, ...problems, end] };
}
