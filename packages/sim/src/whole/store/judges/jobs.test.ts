import { expect, test } from "vitest";
import { JobJudge } from "./jobs.ts";

function again(attempt: number, hasFailed: boolean, forgottenCount = 0): void {
  const judge = new JobJudge(1);
  judge.started({ slot: 5, attempt: 1, mayBeRepeated: () => hasFailed }, 0);
  judge.started({ slot: 5, attempt, mayBeRepeated: () => false }, forgottenCount);
}

test("JobJudge lets a slot start again only as a retry, or if its job was deleted", () => {
  expect(() => again(2, true)).not.toThrow();
  expect(() => again(1, false, 1)).not.toThrow();
  expect(() => again(1, true)).toThrow(/twice/);
  expect(() => again(2, false)).toThrow(/neither failed nor been lost/);
  expect(() => again(3, true)).toThrow(/only 1 retries/);
});
