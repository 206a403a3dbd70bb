import { expect, test } from "vitest";
import { JobChecker } from "./jobs.ts";

function again(attempt: number, hasFailed: boolean, forgottenCount = 0): void {
  const check = new JobChecker(1);
  check.started({ slot: 5, attempt: 1, mayBeRepeated: () => hasFailed }, 0);
  check.started({ slot: 5, attempt, mayBeRepeated: () => false }, forgottenCount);
}

test("JobChecker lets a slot start again only as a retry, or if its job was deleted", () => {
  expect(() => again(2, true)).not.toThrow();
  expect(() => again(1, false, 1)).not.toThrow();
  expect(() => again(1, true)).toThrow(/twice/);
  expect(() => again(2, false)).toThrow(/neither failed nor been lost/);
  expect(() => again(3, true)).toThrow(/only 1 retries/);
});
