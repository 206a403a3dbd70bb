// Writes the backups of a group to files, for `backUpGroup` and the command alike.
import { createHash } from "node:crypto";
import { rm, stat } from "node:fs/promises";
import { join, sep } from "node:path";
import { ignoreError, RaftError, shown } from "@quorate/core";
import type { HostBackups } from "@quorate/host";
import { type CallOptions, type Disk, invalid } from "@quorate/runtime";
import { fileName, openSnapshot, snapshotEnding } from "@quorate/wal";
import { decodeGroupLabel, type GroupLabel } from "@quorate/wire";
import { openDataDirectory } from "../disk/disk.ts";
import { writeSnapshotFile } from "../disk/snapshot-file.ts";
import { storageError } from "../system/storage-error.ts";

/** A name that means the same file on every file system, and that no shell or tool takes for an option. */
const plainName = /^[a-z0-9][a-z0-9._-]{0,99}$/;
/** Windows takes these for devices, with any extension. */
const deviceName = /^(con|prn|aux|nul|com\d|lpt\d)(\.|$)/;

/**
 * The name of the file of the group `name`, or of one of its shards. Different groups have different files, even
 * where case is ignored. The users of an application may choose names, so the hash is too long to be matched.
 */
export function groupFileName(name: string, shard?: number): string {
  const suffix = (shard === undefined ? "" : `@${shard}`) + snapshotEnding;
  if (plainName.test(name) && !deviceName.test(name)) return name + suffix;
  const hint = name.toLowerCase().replaceAll(/^-|[^a-z0-9-]/g, "_");
  const hash = createHash("sha256").update(name).digest("hex");
  return `${hint.slice(0, 40)}~${hash.slice(0, 32)}${suffix}`;
}

/** Whether `path` is a folder, or is written as one. */
export async function isFolderPath(path: string): Promise<boolean> {
  if (path.endsWith("/") || path.endsWith(sep)) return true;
  return (await stat(path).catch(ignoreError))?.isDirectory() === true;
}

/** Writes the backups of `name` as `backUpGroup` describes. `left` returns the options for the next file. */
export async function saveGroupFiles(
  name: string,
  { count, backups }: Awaited<ReturnType<HostBackups["find"]>>,
  path: string,
  left: () => CallOptions,
): Promise<string[]> {
  const isFolder = await isFolderPath(path);
  if (!isFolder && count > 0) {
    throw invalid(
      `${shown(name)} is a set of shards, and each needs a file of its own: give a folder, such as backups/`,
    );
  }
  const paths: string[] = [];
  let firstId: number | undefined;
  const write = async (disk: Disk, backup: (typeof backups)[number]): Promise<void> => {
    const id = (await store(disk, backup.file(left())))?.id;
    firstId ??= id;
    // The command asks for each shard by the name, which may have been given to other shards meanwhile.
    if (id !== firstId) {
      throw new RaftError(
        "group_not_found",
        `${shown(name)} was removed and created again while it was being saved`,
      );
    }
  };
  for (const backup of backups) {
    const shard = count > 0 ? backup.shard : undefined;
    const file = isFolder ? join(path, groupFileName(name, shard)) : path;
    await writeSnapshotFile(file, {
      openDisk: openDataDirectory,
      write: (disk) => write(disk, backup),
    });
    // The file replaces the one that 0.10.0 has saved, since a folder with both could not be restored.
    const earlier = `${file.slice(0, -snapshotEnding.length)}.snap`;
    if (isFolder) {
      await rm(earlier, { force: true }).catch((error: unknown) => {
        throw storageError(`remove ${earlier}`, error);
      });
    }
    paths.push(file);
  }
  return paths;
}

/** Stores `chunks` as the only snapshot on `disk`, verifies it, and resolves with its label. */
async function store(
  disk: Disk,
  chunks: AsyncIterable<Uint8Array>,
): Promise<GroupLabel | undefined> {
  const name = fileName("snap", 1);
  const file = await disk.create(name);
  try {
    let size = 0;
    for await (const chunk of chunks) {
      await file.write(size, [chunk]);
      size += chunk.length;
    }
    await file.sync();
  } finally {
    await file.close();
  }
  const { reader } = await openSnapshot(disk, name);
  try {
    for await (const _ of reader.chunks());
    return decodeGroupLabel(reader.stored.members);
  } finally {
    await reader.close();
  }
}
