// What the operating system tells about this machine. A sandbox may refuse any of these questions: a filter
// of system calls, Android, or the permissions of Deno. So each answer may be missing.
import { readFileSync } from "node:fs";
import os from "node:os";
import { unlessRefused } from "./unless-refused.ts";

/** An address of this machine. */
export type NetworkInterface = Pick<os.NetworkInterfaceInfo, "address" | "internal">;

/** The name of this machine. */
export function hostName(): string | undefined {
  return unlessRefused(() => os.hostname());
}

/** The name of this process, as `host:pid`. Jobs, locks and the list of instances all show this name. */
export function processName(): string {
  return `${hostName() ?? "unknown"}:${process.pid}`;
}

/** The addresses of this machine. */
export function networkInterfaces(): readonly NetworkInterface[] | undefined {
  return unlessRefused(() => Object.values(os.networkInterfaces()).flatMap((all = []) => all));
}

/** How many bytes of memory this machine has. */
export function machineMemoryBytes(): number | undefined {
  return unlessRefused(() => os.totalmem()) || undefined;
}

/** What Node.js takes for the limit on memory of this process, in bytes. `cgroups.ts` says where it errs. */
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

/** The text of a file of the system; empty if there is none, or it may not be read. */
export function contentOf(path: string): string {
  return unlessRefused(() => readFileSync(path, "latin1")) ?? "";
}

/** How many files the system lets this process have open; infinite where it does not say. */
export function openFileCountMax(): number {
  // The report of Deno has no limits.
  const [, count] = /^Max open files\s+(\d+)/m.exec(contentOf("/proc/self/limits")) ?? [];
  if (count !== undefined) return Number(count);
  const report: { readonly userLimits?: { readonly open_files?: { readonly soft?: unknown } } } =
    unlessRefused(() => process.report.getReport()) ?? {};
  const soft = report.userLimits?.open_files?.soft;
  return typeof soft === "number" ? soft : Number.POSITIVE_INFINITY;
}
