// Which errors of a disk end a log, and which only fail one attempt. See FORMAT.md, "Errors of the disk".
import { hasCode, RaftError } from "@quorate/core";
import type { Disk } from "./disk.ts";

/**
 * A failure that no further attempt of this process can mend. Mostly it is unknown afterwards what the log
 * has on the disk, and only a restart can find that out.
 */
export class FatalDiskError extends RaftError {
  /** Takes the message of `error` if that is a `storage_failed`. Otherwise `what` says what has failed. */
  constructor(error: unknown, what: string) {
    const isCoded = error instanceof RaftError && error.code === "storage_failed";
    super("storage_failed", isCoded ? error.reason : what, {
      cause: isCoded ? error.cause : error,
    });
  }
}

/**
 * A sync of a file that has failed for want of space, as on NFS or under some quotas. Its code is not
 * `disk_full`, since the file has lost its unsynced bytes, and more space does not bring them back.
 */
export class NoRoomToSyncError extends RaftError {
  constructor(message: string, cause: unknown) {
    super("storage_failed", message, { cause });
  }
}

/** What `error` means for a file that is discarded after it: a sync without space is then just a full disk. */
export function errorOfDiscarded(error: unknown): unknown {
  if (!(error instanceof NoRoomToSyncError)) return error;
  return new RaftError("disk_full", error.reason, { cause: error.cause });
}

/**
 * Whether `error` is a failure of the disk that has left the log intact, so that the work may be tried again.
 * The process may have had no file descriptor left, for example. A full disk has a code of its own.
 *
 * This happens until the next attempt:
 *
 * - A write that needs a segment stays pending, and `/readyz` fails once the task counts as failing.
 * - A snapshot that was being taken or received is begun anew, and `restore` waits for its next chunk.
 * - Writes go on if files could not be removed, or the reserve could not be adjusted.
 * - An instance that was changing its log goes on from what its directory holds, as after a crash.
 * - A host that cannot open or remove a copy sends calls to the other copies. If it has declined a new copy,
 *   it asks for one again after a pause, which doubles each time.
 *
 * Nothing is tried again by `openReplica`, or by an instance that has never been ready: they reject.
 */
export function isPassingDiskError(error: unknown): error is RaftError {
  return hasCode(error, "storage_failed") && !(error instanceof FatalDiskError);
}

/** Handles the error of work that may be left undone: ignores a transient error, and throws any other. */
export function ignorePassingDiskError(error: unknown): undefined {
  if (!isPassingDiskError(error)) throw error;
}

/**
 * Syncs the directory of a log. The failure is passing only if the sync has not begun. A sync that has failed
 * may have dropped any change of a name, also of the log's segments, and a second sync would not say so.
 */
export async function syncNames(disk: Pick<Disk, "syncDirectory">): Promise<void> {
  try {
    await disk.syncDirectory();
  } catch (error) {
    if (isPassingDiskError(error) && error.outcome === "not-applied") throw error;
    throw new FatalDiskError(error, "syncing the directory failed");
  }
}
