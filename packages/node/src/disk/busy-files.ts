import { setTimeout as sleep } from "node:timers/promises";
import { isError } from "@quorate/core";
import { systemCode } from "../system/system-code.ts";

/** The pauses between attempts, in milliseconds: 2.55 s in all. */
const pausesMs = [10, 20, 40, 80, 160, 320, 640, 1280];

/** How Windows refuses a file that somebody has open, or has had open since it was removed. */
function isBusy(error: unknown): boolean {
  return process.platform === "win32" && ["EPERM", "EBUSY"].includes(systemCode(error));
}

/**
 * Renames or removes a file by `change`, which rejects with the error of the system. On Windows, that fails
 * while another process has the file open, as a virus scanner or `quorate log` may for a moment. Nothing has
 * happened then, so it is tried again.
 */
export async function despiteReaders(
  change: () => Promise<void>,
  pause: (ms: number) => Promise<void> = sleep,
): Promise<void> {
  for (const ms of pausesMs) {
    try {
      return await change();
    } catch (error) {
      if (!isBusy(error)) throw error;
    }
    await pause(ms);
  }
  await change();
}

/** Whether `error`, from `storageError`, may be that of opening a file which was removed a moment ago. */
export function isRemoved(error: unknown): boolean {
  return isError(error) && (systemCode(error.cause) === "ENOENT" || isBusy(error.cause));
}
