import { backupTimes } from "./backup/limits.ts";
import { times } from "./rules/limits.ts";

/** Returns how long an exit gives an instance to be replaced, save a last backup and release its claim. */
export function departureMsMax(leaveWaitMs: number = times.leave): number {
  return leaveWaitMs + backupTimes.lastBackup + backupTimes.release;
}
