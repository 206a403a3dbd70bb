import { type ErrorCode, RaftError } from "@quorate/core";
import { CommandError, exitStatus } from "./exit-status.ts";

/** Errors that the user can fix by changing the command line. */
const usageCodes: readonly ErrorCode[] = ["invalid_options", "locked"];

/**
 * The error to show to the user when a data directory or a snapshot cannot be read, created, or used. Errors
 * of `moreUsageCodes` can also be fixed by changing the command line. An error that is not the user's fault
 * is returned unchanged.
 */
export function dataDirError(error: unknown, moreUsageCodes: readonly ErrorCode[] = []): unknown {
  if (error instanceof RaftError) {
    const isUsage = usageCodes.includes(error.code) || moreUsageCodes.includes(error.code);
    return new CommandError(error.reason, isUsage ? exitStatus.usage : exitStatus.failed);
  }
  if (error instanceof Error && "syscall" in error) return new CommandError(error.message);
  return error;
}
