import { readdirSync, readFileSync } from "node:fs";

/** The processor time so far of all threads of the process `pid`. NaN on other systems than Linux. */
export function processorSecondsOf(pid: number): number {
  if (process.platform !== "linux") return Number.NaN;
  const nanosecondsOf = (thread: string): number =>
    Number.parseInt(readFileSync(`/proc/${pid}/task/${thread}/schedstat`, "utf8"), 10);
  return readdirSync(`/proc/${pid}/task`).reduce((sum, id) => sum + nanosecondsOf(id), 0) / 1e9;
}
