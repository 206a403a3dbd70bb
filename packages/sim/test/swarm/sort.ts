import { type Frequency, isClearlyMoreFrequent } from "../../../../scripts/suite/frequency.ts";
import { type PatientEnd, runPatiently } from "../../src/engine/patience.ts";
import type { WholeStall } from "../../src/whole/checks/liveness.ts";
import type { Stall } from "../../src/world/liveness.ts";
import { SimFailure } from "../../src/world/simulate.ts";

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
  return met.length > 0 && isRepeatable(failure) ? met : [];
}

function isRepeatable(failure: FailedSeed): boolean {
  const report = failure.report();
  return report.startsWith(`${failure.line}\n`) && !unrepeatable.test(report);
}

/** Gives each seed that has failed for its liveness a patient run. `run` runs a seed, and throws if it fails. */
export async function followUp(
  failures: readonly FailedSeed[],
  run: (seed: number) => Promise<unknown>,
): Promise<ReadonlyMap<number, PatientEnd>> {
  const ends = new Map<number, PatientEnd>();
  for (const { seed, line } of failures) {
    if (liveness.test(line)) ends.set(seed, await runPatiently(() => run(seed)));
  }
  return ends;
}

/** Whether the patient run has gone past the very failure of the seed, and has then passed every check. */
function isOnlySlow(failed: FailedSeed, end: PatientEnd | undefined): boolean {
  if (end?.missed === undefined || end.failure !== undefined) return false;
  return failed.line === lineOf(failed.seed, end.missed) && isRepeatable(failed);
}

/** The first line of the report for a seed that fails with `error`. */
function lineOf(seed: number, error: Error): string {
  const [line = ""] = error.message.split("\n");
  return error instanceof SimFailure ? line : `seed ${seed}: ${error.name}: ${line}`;
}

/** Sorts the failures of `campaign` by the known `causes` of its service, and by the `ends` of their patient runs. */
export function judgeCampaign(
  { seedCount, failures }: Campaign,
  causes: readonly KnownCause[],
  ends: ReadonlyMap<number, PatientEnd> = new Map(),
): Verdict {
  const sorted = failures.map((failure) => ({ failure, met: causesOf(failure, causes) }));
  const counted: string[] = [];
  const problems: string[] = [];
  let slowCount = 0;
  for (const { failure, met } of sorted) {
    const end = ends.get(failure.seed);
    const later = end?.failure && lineOf(failure.seed, end.failure);
    if (met.length === 0 && isOnlySlow(failure, end)) {
      slowCount += 1;
      counted.push(`Only slow: ${failure.line}`);
      continue;
    }
    if (met.length === 0) problems.push(`No known cause explains ${failure.line}`);
    // A known cause excuses a group that stays stalled, but nothing else that a patient run finds.
    if (later !== undefined && (met.length === 0 || !liveness.test(later))) {
      problems.push(`A patient run fails with ${later}`);
    }
  }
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
  const slow = slowCount === 0 ? "" : `, ${slowCount} of them only slow`;
  const end = `The swarm ${passes ? "passes" : "fails"}: ${seedCount} seeds, ${failures.length} failed${slow}.`;
  return { passes, lines: [...counted, ...problems, end] };
}
