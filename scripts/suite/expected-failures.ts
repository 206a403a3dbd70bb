import { aroundEach, beforeAll, type RunnerTask, type RunnerTestFile } from "vitest";
import type { FailingTest } from "./known-faults.ts";

const list = "scripts/suite/known-faults.ts";

/** Throws unless a run has failed as `fault` says. `messages` are those of all its errors. */
export function demandFault(
  { failure, cause }: Pick<FailingTest, "failure" | "cause">,
  messages: readonly string[],
): void {
  if (messages.length === 0) {
    throw new Error(
      `This passes, but ${list} lists it as a known fault: ${cause} ` +
        "If that is mended, remove the entry.",
    );
  }
  const other = messages.find((message) => !failure.test(message));
  if (other === undefined) return;
  throw new Error(`This fails in another way than ${failure}, which ${list} expects: ${other}`);
}

/**
 * Lets those tests of `file` that are among `faults` pass if they fail as listed, and fail otherwise.
 * Call this before the file is loaded.
 */
export function expectFailures(file: RunnerTestFile, faults: readonly FailingTest[]): void {
  const own = faults.filter((fault) => fault.file === file.name);
  if (own.length === 0) return;
  beforeAll(() => demandTests(file, own));
  aroundEach(async (run, { task }) => {
    await run();
    const fault = own.find(({ test }) => test === task.fullTestName);
    const { result } = task;
    if (fault === undefined || result === undefined || result.state === "skip") return;
    demandFault(
      fault,
      (result.errors ?? []).map(({ message }) => message),
    );
    // Vitest's own `test.fails` would accept any error.
    Object.assign(result, { state: "pass", errors: undefined });
  });
}

/** Throws unless each of `faults` names a long test of `file`. The second tier would run no other. */
export function demandTests(file: RunnerTestFile, faults: readonly FailingTest[]): void {
  const names = longTestsIn(file).map(({ fullTestName }) => fullTestName);
  const stale = faults.find(({ test }) => !names.includes(test));
  if (stale === undefined) return;
  throw new Error(`${list} lists "${stale.test}", but ${file.name} has no long test of that name`);
}

function longTestsIn(task: RunnerTask): readonly RunnerTask[] {
  if (task.type !== "test") return task.tasks.flatMap(longTestsIn);
  return task.tags?.includes("long") === true ? [task] : [];
}
