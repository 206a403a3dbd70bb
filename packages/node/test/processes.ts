import type { Subprocess } from "../../../scripts/processes/group.ts";
import { testProcesses } from "../../../scripts/processes/of-test.ts";

/** A directory of this test's own, removed when the test is over. */
export async function temporaryDirectory(): Promise<string> {
  return testProcesses().directory();
}

/** Starts `script`, a file beside the tests. It ends with the test. */
export function startChild(script: string, args: readonly string[]): Subprocess {
  return testProcesses().node([new URL(script, import.meta.url), ...args]);
}

/** Starts the program at `path`, by Node.js with `nodeOptions`. It ends with the test. */
export function startProgram(
  path: string,
  args: readonly string[] = [],
  nodeOptions: readonly string[] = [],
): Subprocess {
  return testProcesses().node([...nodeOptions, path, ...args]);
}
