import { onTestFailed, onTestFinished, type TestContext } from "vitest";
import { ProcessGroup } from "./group.ts";

/**
 * A group that is closed when the running test is over, and whose log is printed if the test has failed.
 * A concurrent test must pass its context.
 */
export function testProcesses(
  context: Pick<TestContext, "onTestFailed" | "onTestFinished"> = { onTestFailed, onTestFinished },
): ProcessGroup {
  const processes = new ProcessGroup();
  context.onTestFinished(() => processes.close());
  context.onTestFailed(() => void process.stderr.write(processes.log));
  return processes;
}
