import { readlinkSync } from "node:fs";
import { contentOf, hostName, secondsSinceBoot, temporaryDirectory } from "./machine.ts";
import { unlessRefused } from "./unless-refused.ts";
import { systemCode } from "./system-code.ts";

/** The processes that this one can see. */
export interface ProcessTable {
  /** Differs wherever a process id or a start time means something else, except in a clone of the machine. */
  readonly scope: string;
  /** A directory that no other machine shares. */
  readonly directory: string;
  /** When this process began, in the system's own unit; 0 if it does not tell. */
  readonly start: number;
  /** Whether the process that began at `start` has ended. False if that cannot be seen. */
  hasEnded(pid: number, start: number): boolean;
}

/** Undefined where a process that cannot be found may still run, as outside a jail of FreeBSD. */
export function processTable(): ProcessTable | undefined {
  if (process.platform === "linux") return linuxTable();
  if (process.platform !== "darwin" && process.platform !== "win32") return undefined;
  const [name, seconds, directory] = [hostName(), secondsSinceBoot(), temporaryDirectory()];
  if (name === undefined || seconds === undefined || directory === undefined) return undefined;
  // Two processes that disagree about the minute only know less about each other.
  const bootMinute = Math.round((Date.now() / 1000 - seconds) / 60);
  return { scope: `${name} ${bootMinute}`, directory, start: 0, hasEnded: isUnused };
}

/** Whether no process has the id `pid` or, if it is negative, is in that process group. */
export function isUnused(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return false;
  } catch (error) {
    return systemCode(error) === "ESRCH";
  }
}

/**
 * Containers share the boot id, so the scope includes the namespace of process ids, and that of time, which
 * shifts start times. A namespace passes its number on only after all its processes have ended.
 */
function linuxTable(): ProcessTable | undefined {
  const boot = contentOf("/proc/sys/kernel/random/boot_id");
  const pids = targetOf("/proc/self/ns/pid");
  const own = statOf("self");
  // A /proc that was mounted in an outer namespace has other numbers, and lists those of each level.
  const isOuter =
    targetOf("/proc/self") !== String(process.pid) ||
    /^NSpid:\t\d+\t/m.test(contentOf("/proc/self/status"));
  if (boot === "" || pids === "" || own === undefined || isOuter) return undefined;
  return {
    scope: `${boot} ${pids} ${targetOf("/proc/self/ns/time")}`,
    directory: "/dev/shm",
    start: own.start,
    hasEnded(pid, start) {
      const stat = statOf(pid);
      // /proc may hide a process, which a signal still finds.
      return stat === undefined ? isUnused(pid) : stat.start !== start || stat.isZombie;
    },
  };
}

function statOf(pid: number | "self"): { start: number; isZombie: boolean } | undefined {
  const text = contentOf(`/proc/${pid}/stat`);
  // The name of the program is in parentheses, and may contain any character.
  const fields = text.slice(text.lastIndexOf(")") + 2).split(" ");
  const [state, threadCount, start] = [fields[0], Number(fields[17]), Number(fields[19])];
  if (!Number.isSafeInteger(start)) return undefined;
  // The first thread may end before the others.
  return { start, isZombie: state === "Z" && threadCount === 1 };
}

function targetOf(path: string): string {
  return unlessRefused(() => readlinkSync(path)) ?? "";
}
