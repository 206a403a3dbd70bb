import { RaftError, shown } from "@quorate/core";
import {
  backUpTo,
  type CallOptions,
  type Disk,
  type Replica,
  type SnapshotTaken,
} from "@quorate/runtime";
import { openDataDirectory } from "../disk/disk.ts";
import { writeSnapshotFile } from "../disk/snapshot-file.ts";

/**
 * Saves the state of a running replica in the file `path`, from which `restoreSnapshot` makes a new group.
 * The state machine needs snapshots of either kind. The backup has every write that was acknowledged before
 * this call, so a majority of the group must be running. Writes continue meanwhile.
 *
 * Only this user can read the file. If its folder is missing or empty, that gets a `.gitignore`.
 *
 * The file appears, or replaces an older one, only once it is complete and synced. A crash can leave a
 * folder `path.part-…` behind. `timeoutMs` limits the whole backup. Without it, the replica gets its
 * `callTimeoutMs` to catch up with the group, and the backup gets an hour.
 *
 * Rejects as `read` does, and with `snapshot_failed`, `disk_full`, `storage_failed`, or `busy` during another
 * backup of this replica. An error in writing the file does not affect the replica.
 *
 * For a group on hosts, use `backUpGroup`, which needs no copy on this host. To verify a file, read the `content()` of
 * `openSnapshotArchive`.
 */
export async function backUpReplica(
  replica: Replica<never, unknown>,
  path: string,
  options: CallOptions = {},
): Promise<SnapshotTaken> {
  if (typeof path !== "string" || path === "") {
    throw new RaftError("invalid_argument", `path must name a file: got ${shown(path)}`);
  }
  const write = (disk: Disk): Promise<SnapshotTaken> => backUpTo(replica, disk, options);
  return writeSnapshotFile(path, { openDisk: openDataDirectory, write });
}
