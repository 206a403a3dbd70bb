import { stat } from "node:fs/promises";
import { join } from "node:path";
import {
  type ConfState,
  type LogIndex,
  type NodeId,
  orElse,
  RaftError,
  type Term,
} from "@quorate/core";
import {
  type DiskFile,
  newestSnapshotName,
  type OpenedSnapshot,
  openSnapshotIn,
} from "@quorate/wal";
import { type GroupOrigin, isOfWitness, readableOrigin } from "@quorate/runtime";
import { decodeGroupLabel, decodeMembers, type MemberTable } from "@quorate/wire";
import { isRemoved } from "../disk/busy-files.ts";
import { openFile } from "../disk/disk.ts";
import { ReadOnlyDisk } from "../disk/read-only.ts";
import { storageError } from "../system/storage-error.ts";

/** A member, as recorded in a snapshot. */
export interface ArchivedMember {
  readonly id: NodeId;
  /** The address at which the member could be reached. Empty if it was not known. */
  readonly address: string;
  /** The member's priority for becoming leader, from 0 to 1000; higher is preferred. */
  readonly priority: number;
  /** Present if the member is known to be a witness. @internal */
  readonly isWitness?: true;
}

/** Describes the members of `table`. */
export function archivedMembers({ members }: MemberTable): ArchivedMember[] {
  return members.map(({ id, address, priority, incarnation }) => {
    const member = { id, address, priority };
    return isOfWitness(incarnation) ? { ...member, isWitness: true } : member;
  });
}

/** Describes a snapshot. */
export interface SnapshotInfo {
  /** The name of the group. */
  readonly clusterId: string;
  /** The id of the node on whose disk the snapshot was stored. */
  readonly nodeId: NodeId;
  /** 16 bytes that identify this snapshot among all that were ever taken; the same wherever it is stored. */
  readonly id: Uint8Array;
  /** The index of the last entry that the snapshot covers. */
  readonly index: LogIndex;
  readonly term: Term;
  /** The configuration at the last entry that the snapshot covers. */
  readonly confState: ConfState;
  /** What the group knew about the members. */
  readonly members: readonly ArchivedMember[];
  /** The ids of removed members. */
  readonly removed: readonly NodeId[];
  /** The origin of the group. Undefined if the snapshot does not record one. */
  readonly origin?: GroupOrigin | undefined;
  /** The group on hosts that the snapshot is a backup of. Only the files of `backUpGroup` and the command have it. */
  readonly group?: {
    /** The name of the group, or of all its shards. */
    readonly name: string;
    /** The id of the group, or of its first shard. A name that is used again has another id. */
    readonly id: number;
    /** How many shards there are, or 0 for a single group. */
    readonly count: number;
    /** The number of this shard, or 0 for a single group. */
    readonly shard: number;
    /** The option `copies` that the group was created with. */
    readonly copies: number;
    /** The option `hosts` that the group was created with. Empty if it had none. */
    readonly hosts: readonly NodeId[];
  };
  /** The length of the state, in bytes. `checksum` is its CRC-32C. */
  readonly contentBytes: number;
  readonly checksum: number;
  /**
   * Whether the state machine keeps the state itself, in which case the snapshot has no content.
   */
  readonly external: boolean;
  /** Present if the snapshot is a witness's, and so has no state. @internal */
  readonly isWitness?: true;
}

/**
 * A snapshot on a file system, open for reading: a copied file, or the latest one in the data directory of a
 * node, which may be running. Changes nothing, and locks nothing.
 */
export interface SnapshotArchive {
  /** The file that is being read. */
  readonly path: string;
  /** The length of the file, in bytes. */
  readonly fileBytes: number;
  readonly info: SnapshotInfo;
  /** The state, in chunks. Rejects with `corrupt` if a part or the whole does not match its checksum. */
  content(): AsyncIterable<Uint8Array>;
  /** The raw bytes of the file, in chunks, for copying it. */
  fileChunks(): AsyncIterable<Uint8Array>;
  /** Closes the file. Call it once, when all reading has finished. */
  close(): Promise<void>;
}

/** How often to retry when the snapshot was removed while it was being opened. */
const attemptMax = 5;
/** How much of a file to read at once, in bytes. */
const chunkBytes = 256 * 1024;

/**
 * Opens the snapshot at `path`: a file, or a data directory. Resolves with undefined if a directory has
 * none. Rejects with `corrupt`, `malformed`, `unsupported_version` or `storage_failed`.
 */
export async function openSnapshotArchive(path: string): Promise<SnapshotArchive | undefined> {
  if (!(await isDirectory(path))) return openFileArchive(path);
  // A running node may take another snapshot, and remove the one that was just found.
  for (let attempt = 1; ; attempt++) {
    try {
      const name = await newestSnapshotName(new ReadOnlyDisk(path));
      return name === undefined ? undefined : await openFileArchive(join(path, name));
    } catch (error) {
      if (!isRemoved(error) || attempt === attemptMax) throw error;
    }
  }
}

async function archiveOf(path: string, file: DiskFile): Promise<SnapshotArchive> {
  // One descriptor for all reads: the file may be removed before it could be opened again.
  const opened = await openSnapshotIn(file, path);
  const fileBytes = await file.size();
  return {
    path,
    fileBytes,
    info: infoOf(opened),
    content: () => opened.reader.chunks(),
    async *fileChunks() {
      for (let offset = 0; offset < fileBytes;) {
        const bytes = await file.read(offset, Math.min(chunkBytes, fileBytes - offset));
        if (bytes.length === 0) throw storageError(`read ${path}`, "it has become shorter");
        offset += bytes.length;
        yield bytes;
      }
    },
    async close() {
      await opened.reader.close();
      await file.close();
    },
  };
}

async function isDirectory(path: string): Promise<boolean> {
  try {
    return (await stat(path)).isDirectory();
  } catch (error) {
    throw storageError(`open ${path}`, error);
  }
}

/** Like `openSnapshotArchive`, for a file. */
export async function openFileArchive(path: string): Promise<SnapshotArchive> {
  const file = await openFile(path, "r", "open");
  try {
    return await archiveOf(path, file);
  } catch (error) {
    const head = Buffer.from(await file.read(0, 4).catch(orElse(new Uint8Array()))).toString("hex");
    await file.close();
    const [tool] = Object.entries(compressions).find(([, mark]) => head.startsWith(mark)) ?? [];
    if (tool === undefined) throw error;
    throw new RaftError("malformed", `${path} is compressed with ${tool}: unpack it first`);
  }
}

/** The bytes with which the files of common compressors begin. */
const compressions = {
  gzip: "1f8b08",
  zstd: "28b52ffd",
  xz: "fd377a58",
  bzip2: "425a68",
  lz4: "04224d18",
  zip: "504b0304",
};

function infoOf({ identity, incarnation, reader }: OpenedSnapshot): SnapshotInfo {
  const { snapshot, id, contentBytes, checksum, external, members: bytes } = reader.stored;
  const { index, term, confState } = snapshot;
  const table = decodeMembers(bytes);
  const { removed, origin } = table;
  const group = decodeGroupLabel(bytes);
  return {
    clusterId: identity.clusterId,
    nodeId: identity.nodeId,
    id,
    index,
    term,
    confState,
    members: archivedMembers(table),
    removed,
    origin: origin && readableOrigin(origin),
    ...(group && { group }),
    contentBytes,
    checksum,
    external,
    ...(isOfWitness(incarnation) && { isWitness: true }),
  };
}
