import { isError } from "@quorate/core";
import { type Clock, type RetryPolicy, Scope } from "@quorate/runtime";
import { systemCode } from "../system/system-code.ts";
import { UnfakedClock } from "../system/unfaked-clock.ts";

/** The eight pauses between attempts take 2.55 s in all. */
const whileBusy: RetryPolicy = {
  firstMs: 10,
  longestMs: 1280,
  shouldRetry: (error, failureCount) => failureCount <= 8 && isBusy(error),
};

/** How Windows refuses a file that somebody has open, or has had open since it was removed. */
function isBusy(error: unknown): boolean {
  return process.platform === "win32" && ["EPERM", "EBUSY"].includes(systemCode(error));
}

/**
 * Renames or removes a file by `change`, which rejects with the error of the system. On Windows, that fails
 * while another process has the file open, as a virus scanner or `quorate log` may for a moment. Nothing has
 * happened then, so it is tried again.
 */
export function despiteReaders(
  change: () => Promise<void>,
  clock: Pick<Clock, "now" | "setTimer"> = new UnfakedClock(),
): Promise<void> {
  return new Scope(clock).retry(change, whileBusy);
}

/** Whether `error`, from `storageError`, may be that of opening a file which was removed a moment ago. */
export function isRemoved(error: unknown): boolean {
  return isError(error) && (systemCode(error.cause) === "ENOENT" || isBusy(error.cause));
}
