import { constants } from "node:os";
import { isError, messageOf, punctuated, RaftError } from "@quorate/core";
import { FatalDiskError, NoRoomToSyncError } from "@quorate/wal";
import { systemCode } from "./system-code.ts";

/**
 * Translates a failed file operation: `disk_full` if there is no space left or a quota is exceeded, which
 * may pass; otherwise `storage_failed`. `doing` completes the sentence "cannot …".
 */
export function storageError(doing: string, cause: unknown): RaftError {
  const message = `cannot ${doing}: ${explained(cause)}`;
  return new RaftError(isOutOfSpace(cause) ? "disk_full" : "storage_failed", message, { cause });
}

/**
 * Translates a failed sync: always `storage_failed`, even if there was no space left. The kernel may have
 * dropped the pages that it could not write, and freeing space does not bring them back.
 */
export function syncError(path: string, cause: unknown): RaftError {
  const message = `cannot sync ${path}: ${explained(cause)}`;
  return isOutOfSpace(cause)
    ? new NoRoomToSyncError(message, cause)
    : new RaftError("storage_failed", message, { cause });
}

/**
 * Translates the failure to open a directory for a sync. No sync has begun, so unlike one that has failed, it
 * may be tried again, which the outcome "not-applied" tells the log.
 */
export function unbegunSyncError(path: string, cause: unknown): RaftError {
  const message = `cannot sync ${path}: ${explained(cause)}`;
  return fatalIfGone(new RaftError("storage_failed", message, { cause, outcome: "not-applied" }));
}

/**
 * Judges the `error` of a call that needs only a directory to exist, as listing it or creating a file does.
 * If the directory is gone, the log has gone with it, and waiting would only hide that.
 */
export function fatalIfGone<Failure>(error: Failure): Failure | FatalDiskError {
  const isGone = error instanceof RaftError && systemCode(error.cause) === "ENOENT";
  return isGone ? new FatalDiskError(error, "the directory is gone") : error;
}

function isOutOfSpace(error: unknown): boolean {
  const code = systemCode(error);
  return code === "ENOSPC" || code === "EDQUOT" || isUnnamedQuotaError(error);
}

const remedies: ReadonlyMap<string, string> = new Map([
  ["EMFILE", "Raise the limit on open files (ulimit -n)"],
  ["ENFILE", "Raise the system's limit on open files (fs.file-max on Linux)"],
  [
    "ERR_ACCESS_DENIED",
    "A member must sync its files, which Node.js forbids under --permission and --permission-audit: run it " +
      "without these options, or make this process a client of members that run elsewhere",
  ],
]);

/** The message of `error`, with its remedy if one is known. */
function explained(error: unknown): string {
  const remedy = remedies.get(systemCode(error));
  const message = messageOf(error);
  return remedy === undefined ? message : `${punctuated(message)} ${remedy}`;
}

/** Node.js has no name for `EDQUOT`, only its number. Deno has that only in its message. */
function isUnnamedQuotaError(error: unknown): boolean {
  const { EDQUOT } = constants.errno;
  if (!isError(error)) return false;
  return (
    ("errno" in error && error.errno === -EDQUOT) || error.message.includes(`(os error ${EDQUOT})`)
  );
}
