// Finds the files of a group, checks that they belong together, and restores them, for `restoreGroup` and
// the command alike. Only what a file says inside counts, and never what it is called.
import { readdir } from "node:fs/promises";
import { join } from "node:path";
import { expected, type NodeId, RaftError, shown } from "@quorate/core";
import type { HostBackups, RestoredName } from "@quorate/host";
import { type CallOptions, invalid } from "@quorate/runtime";
import { hasSnapshotEnding } from "@quorate/wal";
import { noState } from "../recovery/restore-snapshot.ts";
import { openFileArchive, type SnapshotInfo } from "../recovery/snapshot-archive.ts";
import { summarizeStore } from "../recovery/store-summary.ts";
import { storageError } from "../system/storage-error.ts";
import { isFolderPath } from "./save-files.ts";

/** A snapshot file, which is closed: a set of shards can have more files than a process may open. */
export interface GroupFile {
  readonly path: string;
  readonly info: SnapshotInfo;
}

/** A group or a set of shards, with all its files in their order. */
export interface SavedGroup extends RestoredName {
  readonly files: readonly GroupFile[];
}

/** The files of a folder that end in `.qsnap` or `.snap`. */
export interface BackupFolder {
  /** The files by the name of their group. */
  readonly groups: ReadonlyMap<string, readonly GroupFile[]>;
  /** The files that cannot be read, or that name no group. */
  readonly others: readonly { readonly path: string; readonly reason: string }[];
}

/** Reads the heads of the snapshot files in `folder`. Rejects with `storage_failed` if it cannot be listed. */
export async function readBackupFolder(folder: string): Promise<BackupFolder> {
  const names = await readdir(folder).catch((error: unknown) => {
    throw storageError(`list ${folder}`, error);
  });
  const groups = new Map<string, GroupFile[]>();
  const others: { path: string; reason: string }[] = [];
  for (const name of names.filter((found) => hasSnapshotEnding(found)).sort()) {
    const path = join(folder, name);
    const file = await readHead(path).catch(expected);
    if (file instanceof RaftError) others.push({ path, reason: file.reason });
    else if (file.info.group === undefined) others.push({ path, reason: `${path} names no group` });
    else groups.getOrInsert(file.info.group.name, []).push(file);
  }
  return { groups, others };
}

/**
 * Returns the group in `source`, as `restoreGroup` describes. `nameOption` is what messages call the option
 * that gives `name`.
 */
export async function findGroupFiles(
  source: string | readonly string[],
  name: string | undefined,
  nameOption: string,
): Promise<SavedGroup> {
  if (typeof source === "string" && (await isFolderPath(source))) {
    return pickFrom(source, name, nameOption);
  }
  const files: GroupFile[] = [];
  for (const path of [source].flat()) {
    if (await isFolderPath(path)) {
      throw invalid(`${path} is a folder, and an array takes only files`);
    }
    files.push(await readHead(path));
  }
  if (files.some(({ info }) => info.group !== undefined)) {
    const group = savedGroupOf(files);
    const [{ path } = { path: "" }] = files;
    if (name !== undefined && name !== group.name) {
      throw invalid(`${path} is a backup of ${shown(group.name)}, and not of ${shown(name)}`);
    }
    const misplaced = files.find((file, at) => file !== group.files[at]);
    if (misplaced === undefined) return group;
    throw invalid(`the files must be in the order of their shards, and ${misplaced.path} is not`);
  }
  for (const file of files) await checkState(file);
  if (name !== undefined) return { name, count: Array.isArray(source) ? files.length : 0, files };
  throw invalid(
    `${files[0]?.path ?? "the file"} does not say which group it is of: give ${nameOption}`,
  );
}

async function pickFrom(
  folder: string,
  name: string | undefined,
  nameOption: string,
): Promise<SavedGroup> {
  const { groups, others } = await readBackupFolder(folder);
  if (name === undefined && groups.size > 1) {
    throw invalid(`${folder} has backups of ${groups.size} groups: choose one with ${nameOption}`);
  }
  const files = name === undefined ? [...groups.values()][0] : groups.get(name);
  // The missing file may be one of those.
  const hint = others[0] === undefined ? "" : `. A file was passed over: ${others[0].reason}`;
  if (files !== undefined) return savedGroupOf(files, hint);
  throw invalid(
    `${folder} has no backup of ${name === undefined ? "a group" : shown(name)}${hint}`,
  );
}

/**
 * Puts `files` in the order of their shards. Throws `invalid_argument` unless they are all the files of one
 * group, or of one set of shards. `hint` ends the message about a missing shard.
 */
export function savedGroupOf(files: readonly GroupFile[], hint = ""): SavedGroup {
  const first = files.find(({ info }) => info.group !== undefined);
  if (first?.info.group === undefined) throw invalid("no file names a group");
  const { name, id, count, copies, hosts } = first.info.group;
  const byShard = new Map<number, GroupFile>();
  for (const file of files) {
    const { group } = file.info;
    const pair = `${first.path} and ${file.path}`;
    if (group?.name !== name) throw invalid(`${pair} are not backups of the same group`);
    if (group.id !== id || group.count !== count || clusterOf(file) !== clusterOf(first)) {
      throw invalid(
        `${pair} are backups of different groups that were both called ${shown(name)}: ` +
          "keep only the files of one of them",
      );
    }
    const twin = byShard.get(group.shard);
    if (twin !== undefined) {
      const what = count === 0 ? shown(name) : `shard ${group.shard} of ${shown(name)}`;
      throw invalid(`${twin.path} and ${file.path} are both backups of ${what}: choose one`);
    }
    byShard.set(group.shard, file);
  }
  const ordered: GroupFile[] = [];
  for (let shard = 0; shard < Math.max(1, count); shard++) {
    const file = byShard.get(shard);
    if (file === undefined) {
      throw invalid(
        `${shown(name)} has ${count} shards, and the file of shard ${shard} is missing: ` +
          `shards are restored together, from a folder with all their files${hint}`,
      );
    }
    ordered.push(file);
  }
  return { name, count, copies, hosts, files: ordered };
}

/** A group's cluster id is its number, a slash, and as much of the hosts' cluster id as fits into 255 bytes. */
function clusterOf({ info }: GroupFile): string {
  return Buffer.from(info.clusterId.replace(/^\d+\//, "")).toString("hex", 0, 230);
}

/** Restores `group`, and resolves with the hosts that hold its copies. Rejects as `restoreGroup` does. */
export function restoreGroupFiles(
  backups: Pick<HostBackups, "restore">,
  { files, ...restored }: SavedGroup,
  options: CallOptions,
): Promise<NodeId[]> {
  const states = files.map((file) => {
    const { index, term, contentBytes, checksum } = file.info;
    return { index, term, contentBytes, checksum, content: () => contentOf(file) };
  });
  return backups.restore(restored, states, options);
}

async function readHead(path: string): Promise<GroupFile> {
  const archive = await openFileArchive(path);
  await archive.close();
  return { path, info: archive.info };
}

/** Refuses a file that no host has made, unless it has a state that a group on hosts could have. */
async function checkState(file: GroupFile): Promise<void> {
  const { path, info } = file;
  if (info.isWitness === true || info.external || info.index === 0) throw noState(file);
  if ((await summarizeStore(contentOf(file))) === undefined) return;
  throw new RaftError(
    "snapshot_failed",
    `${path} is a backup of the built-in store, which cannot run on hosts: restore it into a data ` +
      "directory, with restoreSnapshot or quorate snapshot restore --data-dir",
  );
}

async function* contentOf({ path, info }: GroupFile): AsyncGenerator<Uint8Array, void> {
  const archive = await openFileArchive(path);
  try {
    if (Buffer.compare(archive.info.id, info.id) !== 0) {
      throw storageError(`restore ${path}`, "it was replaced meanwhile");
    }
    yield* archive.content();
  } finally {
    await archive.close();
  }
}
