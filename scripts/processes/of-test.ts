import { onTestFailed, onTestFinished, type TestContext } from "vitest";
import { ProcessGroup } from "./group.ts";

/**
 * A group that is closed when the running test is over, and whose log is printed if the test has failed.
 * The test fails if a process has printed a failed assertion. A concurrent test must pass its context.
 */
export function testProcesses(
  context: Pick<TestContext, "onTestFailed" | "onTestFinished"> = { onTestFailed, onTestFinished },
): ProcessGroup {
  const processes = new ProcessGroup();
  context.onTestFinished(async () => {
    await processes.close();
    const defect = /Quorate has found a defect in itself.{0,2000}/s.exec(processes.log);
    if (defect !== null) throw new Error(defect[0]);
  });
  context.onTestFailed(() => void process.stderr.write(processes.log));
  return processes;
}
