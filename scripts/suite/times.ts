import { appendFileSync, readFileSync } from "node:fs";
import { afterAll, beforeAll, beforeEach, TestRunner } from "vitest";

/**
 * Appends to the file at `path` what the test file that is about to be loaded costs: a line for its imports,
 * for each test, and for the whole file. The columns are the processor time and the wall time in
 * milliseconds, the file, and the part. Tests that run concurrently include each other's time.
 */
export function recordTimes(path: string): void {
  const { file } = TestRunner.getCurrentSuite();
  const stopwatch = (part: string): (() => void) => {
    const [processorStartMs, wallStartMs] = [processorMs(), wallMs()];
    return () => {
      const times = [processorMs() - processorStartMs, wallMs() - wallStartMs];
      appendFileSync(path, `${[...times.map(Math.round), file.name, part].join("\t")}\n`);
    };
  };
  beforeAll(stopwatch("(imports)"));
  beforeEach(({ task, onTestFinished }) => onTestFinished(stopwatch(JSON.stringify(task.name))));
  afterAll(stopwatch("(file)"));
}

/** Fake timers leave this clock alone. */
function wallMs(): number {
  return 1000 * process.uptime();
}

/** The processor time of this process so far. On Linux it includes that of the children that have ended. */
function processorMs(): number {
  const { user, system } = process.cpuUsage();
  const ownMs = (user + system) / 1000;
  if (process.platform !== "linux") return ownMs;
  const stat = readFileSync("/proc/self/stat", "utf8");
  // These are the fields `cutime` and `cstime`, in hundredths of a second.
  const [childUser, childSystem] = stat.slice(stat.lastIndexOf(")")).split(" ").slice(14);
  return ownMs + 10 * (Number(childUser) + Number(childSystem));
}
