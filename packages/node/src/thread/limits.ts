// A runtime aborts the whole process if the system refuses it memory for a new thread, and Bun and Deno do
// so if it refuses the thread itself. So the limits are read beforehand. Only Linux shows them.
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { resourceLimits } from "../system/process-memory.ts";
import { contentOf } from "../system/machine.ts";
import { unlessRefused } from "../system/unless-refused.ts";

/** A thread reserves up to a gibibyte of addresses, and at least as much must remain for the application. */
const freeBytesMin = 2 * 2 ** 30;

/** Beside the thread itself, a runtime starts helpers for it, and others later for files and names. */
const threadCountMin = 16;

/** The files of the system. */
export interface SystemFiles {
  /** Returns an empty text if there is no such file. */
  read(path: string): string;
  /** Returns the names in `/proc`. */
  processes(): readonly string[];
}

const ownFiles: SystemFiles = {
  read: contentOf,
  processes: () => unlessRefused(() => readdirSync("/proc")) ?? [],
};

/** Returns the limit that keeps this process from starting another thread, with the remedy, if one does. */
export function threadLimitProblem(files: SystemFiles = ownFiles): string | undefined {
  if (resourceLimits((path) => files.read(path)).some((bytes) => bytes < freeBytesMin)) {
    return "ulimit -v or -d leaves less than 2 GiB: raise it";
  }
  const few = `leaves fewer than ${threadCountMin} threads: raise it`;
  if (isUserAtLimit(files)) return `ulimit -u ${few}`;
  return isContainerAtLimit(files) ? `the container's pids.max ${few}` : undefined;
}

/** `ulimit -u` counts the threads of all processes of a user. */
function isUserAtLimit(files: SystemFiles): boolean {
  const limit = numberIn(files.read("/proc/self/limits"), /^Max processes\s+(\d+)/m);
  // Usually even all threads of the machine are far fewer, and no process needs to be looked at.
  const machineCount = numberIn(files.read("/proc/loadavg"), /\/(\d+)/);
  if (Number.isNaN(limit) || limit - machineCount >= threadCountMin) return false;
  const userOf = (status: string): number => numberIn(status, /^Uid:\s+(\d+)/m);
  const user = userOf(files.read("/proc/self/status"));
  const count = files
    .processes()
    .filter((name) => /^\d+$/.test(name))
    .map((name) => files.read(`/proc/${name}/status`))
    .filter((status) => userOf(status) === user)
    .reduce((sum, status) => sum + numberIn(status, /^Threads:\s+(\d+)/m), 0);
  return limit - count < threadCountMin;
}

function isContainerAtLimit(files: SystemFiles): boolean {
  const [, group] = /^0::(.*)$/m.exec(files.read("/proc/self/cgroup")) ?? [];
  if (group === undefined) return false;
  const valueOf = (name: string): number =>
    numberIn(files.read(join("/sys/fs/cgroup", group, name)), /^(\d+)/);
  return valueOf("pids.max") - valueOf("pids.current") < threadCountMin;
}

/** Returns NaN if `pattern` does not match, so that every comparison fails. */
function numberIn(text: string, pattern: RegExp): number {
  return Number(pattern.exec(text)?.[1]);
}
