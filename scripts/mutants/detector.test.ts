import { expect, test } from "vitest";
import { detectorOf, isDeliberate } from "./detector.ts";
import type { FailureReport } from "./seeds-process.ts";

const failure = (name: string, message = "", label?: string): FailureReport => ({
  name,
  message,
  label,
});

test("detectorOf names who saw a failure", () => {
  const cases: readonly (readonly [FailureReport, string])[] = [
    [failure("Violation", "I7: two votes", "I7"), "I7"],
    [failure("Violation", "contract: rude", "contract"), "contract"],
    [failure("AssertionError", "I10: only what was handed out"), "assertion I10"],
    [failure("AssertionError", "an entry is appended"), "assertion: an entry is appended"],
    [failure("LivenessFailure", "", "no-leader"), "liveness no-leader"],
    [failure("WholeLivenessFailure", "", "no-leader"), "liveness no-leader"],
    [failure("AppDefect", "the answer was 1"), "clients"],
    [failure("RaftError", "", "stale_ready"), "refusal stale_ready"],
  ];
  for (const [report, detector] of cases) {
    expect(detectorOf(report)).toBe(detector);
    expect(isDeliberate(report)).toBe(true);
  }
});

test("an error that nobody meant catches nothing", () => {
  expect(isDeliberate(failure("ReferenceError", "x is not defined"))).toBe(false);
  expect(isDeliberate(failure("TypeError"))).toBe(false);
});
