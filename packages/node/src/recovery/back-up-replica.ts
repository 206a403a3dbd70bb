import { mkdtemp, rename, rm } from "node:fs/promises";
import { dirname, join } from "node:path";
import { assert, RaftError, shown } from "@quorate/core";
import { backUpTo, type CallOptions, type Replica, type SnapshotTaken } from "@quorate/runtime";
import { newestSnapshotName } from "@quorate/wal";
import { despiteReaders } from "../disk/busy-files.ts";
import { NodeDisk, openNodeDisk } from "../disk/disk.ts";
import { storageError } from "../system/storage-error.ts";

/**
 * Saves the state of a running replica in the file `path`, from which `restoreSnapshot` makes a new group.
 * The state machine needs snapshots of either kind. The backup has every write that was acknowledged before
 * this call, so a majority of the group must be running. Writes continue meanwhile.
 *
 * The file appears, or replaces an older one, only once it is complete and synced. A crash can leave a
 * folder `path.part-…` behind. `timeoutMs` limits the whole backup. Without it, the replica gets its
 * `callTimeoutMs` to catch up with the group, and the backup gets an hour.
 *
 * Rejects as `read` does, and with `snapshot_failed`, `disk_full`, `storage_failed`, or `busy` during another
 * backup of this replica. An error in writing the file does not affect the replica.
 */
export async function backUpReplica(
  replica: Replica<never, unknown>,
  path: string,
  options: CallOptions = {},
): Promise<SnapshotTaken> {
  if (typeof path !== "string" || path === "") {
    throw new RaftError("invalid_argument", `path must name a file: got ${shown(path)}`);
  }
  const fail = (error: unknown): never => {
    throw storageError(`write the backup ${path}`, error);
  };
  const parent = await openNodeDisk(dirname(path));
  const folder = await mkdtemp(`${path}.part-`).catch(fail);
  try {
    const disk = new NodeDisk(folder);
    const taken = await backUpTo(replica, disk, options);
    const name = await newestSnapshotName(disk);
    assert(name !== undefined, "the backup was just written");
    await despiteReaders(() => rename(join(folder, name), path)).catch(fail);
    await parent.syncDirectory();
    return taken;
  } finally {
    // A backup that was aborted may still be closing its file. A folder that stays changes no outcome.
    await rm(folder, { recursive: true, force: true, maxRetries: 5 }).catch(() => {});
  }
}
