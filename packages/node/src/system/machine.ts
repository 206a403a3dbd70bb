// What the operating system tells about this machine. A sandbox may refuse any of these questions: a filter
// of system calls, Android, or the permissions of Deno. So each answer may be undefined.
import os from "node:os";
import { unlessRefused } from "./unless-refused.ts";

/** An address of this machine. */
export type NetworkInterface = Pick<os.NetworkInterfaceInfo, "address" | "internal">;

/** The name of this machine. */
export function hostName(): string | undefined {
  return unlessRefused(() => os.hostname());
}

/** The addresses of this machine. */
export function networkInterfaces(): readonly NetworkInterface[] | undefined {
  return unlessRefused(() => Object.values(os.networkInterfaces()).flatMap((all = []) => all));
}

/** How many bytes of memory this machine has. */
export function machineMemoryBytes(): number | undefined {
  return unlessRefused(() => os.totalmem()) || undefined;
}

/** How many bytes of memory the innermost group of processes (cgroup) may use, if that is limited. */
export function containerMemoryBytes(): number | undefined {
  return unlessRefused(() => process.constrainedMemory()) || undefined;
}

/** For how many seconds this machine has been running. */
export function secondsSinceBoot(): number | undefined {
  return unlessRefused(() => os.uptime());
}

/** The id of the user that runs this process. Windows has none. */
export function userId(): number | undefined {
  return unlessRefused(() => process.getuid?.());
}

/** The directory for temporary files, which the environment names. */
export function temporaryDirectory(): string | undefined {
  return unlessRefused(() => os.tmpdir());
}
