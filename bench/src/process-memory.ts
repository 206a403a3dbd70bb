import { readFileSync, writeFileSync } from "node:fs";

/** The kernel's information about a process's memory. Only available on Linux. */

/** The peak memory of process `pid` since it started, or since `forgetPeak`, in bytes; NaN if unknown. */
export function peakBytesOf(pid: number): number {
  return readStatus(pid, "VmHWM");
}

/** The current memory of process `pid`, in bytes; NaN if unknown. */
export function residentBytesOf(pid: number): number {
  return readStatus(pid, "VmRSS");
}

/** The memory of process `pid` that no file backs and no other process shares, in bytes; NaN if unknown. */
export function privateBytesOf(pid: number): number {
  return readStatus(pid, "RssAnon");
}

/** Resets the peak memory of process `pid` to its current memory. */
export function forgetPeak(pid: number): void {
  if (process.platform === "linux") writeFileSync(`/proc/${pid}/clear_refs`, "5");
}

function readStatus(pid: number, field: string): number {
  if (process.platform !== "linux") return Number.NaN;
  return parseStatus(readFileSync(`/proc/${pid}/status`, "utf8"), field);
}

/** The value of `field` in the text of `/proc/PID/status`, in bytes; NaN if it is missing. */
export function parseStatus(text: string, field: string): number {
  const line = text.split("\n").find((candidate) => candidate.startsWith(`${field}:`));
  const kibi = /^\S+\s+(\d+) kB$/.exec(line ?? "")?.[1];
  return kibi === undefined ? Number.NaN : Number(kibi) * 1024;
}
