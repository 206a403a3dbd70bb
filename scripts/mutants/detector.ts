import type { FailureReport, StartReport } from "./seeds-process.ts";

/** The result for a mutant, or for the unmodified code. */
export type Verdict =
  /** Seeds were run from several starts; these are all the results. */
  | { readonly kind: "seeds"; readonly starts: readonly StartReport[] }
  /** Tests were run. `failed` is the first one that failed, if any. */
  | { readonly kind: "tests"; readonly failed: string | undefined }
  /** The simulator has no such level. */
  | { readonly kind: "absent" }
  /** There is no result: the mutant does not run, or the process died. */
  | { readonly kind: "broken"; readonly reason: string };

/** The errors by which the code and the simulator report what they detected; any other is accidental. */
const deliberate: ReadonlySet<string> = new Set([
  "Violation",
  "AssertionError",
  "LivenessFailure",
  "WholeLivenessFailure",
  "AppDefect",
  "RaftError",
]);

/** Whether a failure says more than that the patched code does not run. */
export function isDeliberate({ name }: FailureReport): boolean {
  return deliberate.has(name);
}

/** What detected a failure, in short: `I7`, `assertion I10`, `liveness no-leader`, `refusal stale_ready`. */
export function detectorOf({ name, message, label }: FailureReport): string {
  switch (name) {
    case "Violation":
      return label ?? "contract";
    case "AssertionError": {
      const number = /\bI\d+\b/.exec(message)?.[0];
      return number === undefined ? `assertion: ${message}` : `assertion ${number}`;
    }
    case "AppDefect":
      return "clients";
    case "LivenessFailure":
    case "WholeLivenessFailure":
      return `liveness ${label ?? ""}`.trimEnd();
    default:
      return `refusal ${label ?? name}`;
  }
}

/** Whether the mutant was caught: from every start, or by a test. */
export function isCaught(verdict: Verdict): boolean {
  switch (verdict.kind) {
    case "seeds":
      return verdict.starts.every(({ failure }) => failure !== undefined);
    case "tests":
      return verdict.failed !== undefined;
    default:
      return false;
  }
}

/** Whether nothing at all was found. */
export function isClean(verdict: Verdict): boolean {
  switch (verdict.kind) {
    case "seeds":
      return verdict.starts.every(({ failure }) => failure === undefined);
    case "tests":
      return verdict.failed === undefined;
    case "absent":
      return true;
    case "broken":
      return false;
  }
}

/** The median number of seeds over all starts that found something; undefined if none did. */
export function medianSeedCount(starts: readonly StartReport[]): number | undefined {
  const counts = starts.filter(({ failure }) => failure !== undefined);
  const sorted = counts.map(({ seedCount }) => seedCount).sort((a, b) => a - b);
  return sorted[Math.floor((sorted.length - 1) / 2)];
}

/** What detected the failures: each detector once, most frequent first. */
export function detectorsOf(starts: readonly StartReport[]): readonly string[] {
  const counts = new Map<string, number>();
  for (const { failure } of starts) {
    if (failure === undefined) continue;
    const detector = detectorOf(failure);
    counts.set(detector, (counts.get(detector) ?? 0) + 1);
  }
  return [...counts].sort((a, b) => b[1] - a[1]).map(([detector]) => detector);
}
