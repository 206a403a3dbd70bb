import { randomBytes } from "node:crypto";
import { mkdtemp, rename, rm, stat } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { assert } from "@quorate/core";
import type { Disk } from "@quorate/runtime";
import { newestSnapshotName, snapshotEnding } from "@quorate/wal";
import { storageError } from "../system/storage-error.ts";
import { systemCode } from "../system/system-code.ts";
import { despiteReaders } from "./busy-files.ts";

/** What a snapshot file is made with. */
interface SnapshotFileDeps<Result> {
  /** Opens a directory, and creates it durably if it is missing. */
  readonly openDisk: (directory: string) => Promise<Disk>;
  /** Stores one snapshot on an empty disk. */
  readonly write: (disk: Disk) => Promise<Result>;
  /** Is called with the temporary folder, before anything is in it. */
  readonly onNewFolder?: (folder: string) => Promise<void>;
}

/**
 * Makes the file `path` from the snapshot that `write` stores. The file appears, or replaces an older one,
 * only once it is complete and synced. A crash can leave a folder `path.part-…` behind.
 */
export async function writeSnapshotFile<Result>(
  path: string,
  { openDisk, write, onNewFolder }: SnapshotFileDeps<Result>,
): Promise<Result> {
  const fail = (error: unknown): never => {
    throw storageError(`write the backup ${path}`, error);
  };
  const parent = await openDisk(dirname(path));
  const folder = await mkdtemp(`${path}.part-`).catch(fail);
  try {
    await onNewFolder?.(folder);
    const disk = await openDisk(folder);
    const result = await write(disk);
    const name = await newestSnapshotName(disk);
    assert(name !== undefined, "the backup was just written");
    await despiteReaders(() => rename(join(folder, name), path)).catch(fail);
    await parent.syncDirectory();
    return result;
  } finally {
    // A backup that was aborted may still be closing its file. A folder that stays changes no outcome.
    await rm(folder, { recursive: true, force: true, maxRetries: 5 }).catch(() => {});
  }
}

/** Whether there is certainly no file at `path`. */
export function isGone(path: string): Promise<boolean> {
  return stat(path).then(
    () => false,
    (error: unknown) => systemCode(error) === "ENOENT" || systemCode(error) === "ENOTDIR",
  );
}

/**
 * Returns a new name for the folder of the state that is rescued from the deleted `dataDir`. On a host, `log`
 * names the directory of the copy.
 */
export function newRescueName(dataDir: string, log?: string): string {
  const time = new Date().toISOString().replaceAll(/[-:]|\.\d+/g, "");
  const parts = [...(log === undefined ? [] : [log]), time, randomBytes(4).toString("hex")];
  return `${rescuePrefixOf(dataDir)}${parts.join("-")}`;
}

/** The file of the state in `folder`. Neither a log nor a backup target takes its name for one of its own. */
export function rescuedFileIn(folder: string): string {
  return join(folder, basename(folder) + snapshotEnding);
}

/** Whether `name` is that of a state that was rescued from `dataDir`, or of its folder. */
export function isRescueName(dataDir: string, name: string): boolean {
  return name.startsWith(rescuePrefixOf(dataDir));
}

/** Whether `newRescueName` has made `name` for any numbered folder of a data directory. */
export function isRescueNameOfFolder(name: string): boolean {
  const [folder] = /^\d+/.exec(name) ?? [];
  return folder !== undefined && isRescueName(folder, name);
}

function rescuePrefixOf(dataDir: string): string {
  return `${basename(dataDir).slice(0, 64)}.rescued-`;
}
