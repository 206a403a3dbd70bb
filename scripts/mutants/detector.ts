import type { FailureReport } from "./seeds-process.ts";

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
