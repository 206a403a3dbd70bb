import type { Snapshot } from "@quorate/core";

/** What a snapshot is stored with, besides the state itself. */
export interface SnapshotMetadata {
  /** The last entry that the snapshot covers, and the configuration as of that entry. */
  readonly snapshot: Snapshot;
  /**
   * The encoded table of members as of the last entry that the snapshot covers, at most 16 MiB. The
   * log never interprets it.
   */
  readonly members: Uint8Array;
  /** 16 bytes that identify this snapshot among all ever taken; the same wherever it is stored. */
  readonly id: Uint8Array;
  /**
   * Whether the state machine keeps the state itself, so that there is no content here. The
   * snapshot before the first entry has no content either way, since it has no state.
   */
  readonly external: boolean;
}

/** A complete and durable snapshot, under its final name. A plain value, which outlives the file. */
export interface StoredSnapshot extends SnapshotMetadata {
  /** The length of the content. */
  readonly contentBytes: number;
  /** The CRC-32C of the whole content; 0 if it has none. */
  readonly checksum: number;
}

/**
 * A snapshot being written, whether taken here or received. Calls run one at a time, in the order
 * in which they are made; await each to limit how much is queued. After a failed call, the
 * unfinished file is gone, and every later call except `abort` rejects with the same error.
 */
export interface SnapshotWriter {
  /** How much content was accepted so far, in bytes: where an interrupted transfer resumes. */
  readonly written: number;
  /** The CRC-32C of the content accepted so far. Before `commit`, compare it with what the sender says. */
  readonly checksum: number;
  /**
   * Adds to the content. `chunk` may have any length. The caller owns it again when this resolves.
   * Of a long snapshot, up to 4 MiB wait for the disk, so a failure may be that of an earlier chunk.
   *
   * Rejects with `disk_full` if there is no space: all the space that the attempt took is then free again,
   * and it may start over. Rejects with `storage_failed` if the disk failed, after which it may start over
   * as well, and with `closed` after `abort`, after `commit`, or when the store is closed.
   */
  write(chunk: Uint8Array): Promise<void>;
  /** Ends the content. When this resolves, the snapshot is durable and has its name. Rejects like `write`. */
  commit(): Promise<StoredSnapshot>;
  /**
   * Gives up, and removes what was written. Does nothing after `commit`, after a failure, or the second
   * time. A file that cannot be removed now is removed later. Rejects with `storage_failed` if that ends the
   * store.
   */
  abort(): Promise<void>;
}

/** Reads the content of one snapshot. Its file stays until this is closed. Calls run one at a time. */
export interface SnapshotReader {
  readonly stored: StoredSnapshot;
  /**
   * Reads and verifies the content from `offset` on: `lengthMax` bytes, or whatever is left if that
   * is less, and so no bytes at the end. No more than that is held in memory, and the caller owns
   * the result. The result may be a part of `spare`, if that buffer has 64 bytes more than are read
   * and the caller no longer needs its contents.
   *
   * Rejects with `corrupt` if the file is damaged, with the error of the disk, or with `closed`.
   */
  read(offset: number, lengthMax: number, spare?: Uint8Array): Promise<Uint8Array>;
  /**
   * The whole content in chunks of at most 1 MiB, for restoring a state machine. Reads one chunk ahead.
   * Verifies each chunk, and the whole at the end. Rejects like `read`. Does not close the reader.
   */
  chunks(): AsyncIterable<Uint8Array>;
  /** Releases the file. Closing again does nothing. */
  close(): Promise<void>;
}

/**
 * The snapshots of one node, on the same disk as its log. Created by `openWal`. Several may be
 * written and read at once, also while the log takes appends: no two of them share a file.
 *
 * A failed write or sync ends only the snapshot that it was for. After a failed sync of the directory, the
 * store is dead, as a log would be: every later call rejects with the same `storage_failed`. What was stored
 * before may still be read.
 */
export interface SnapshotStore {
  /**
   * The newest snapshot: the durable one with the highest index or, if there are several, the
   * latest of them.
   */
  readonly newest: StoredSnapshot | undefined;
  /** The name of the file of `newest`. @internal */
  readonly newestName?: string | undefined;
  /** The total length of the files of stored snapshots, in bytes. */
  readonly bytes: number;
  /** How much content the snapshots that are being written have accepted so far, in bytes. */
  readonly unfinishedBytes: number;
  /**
   * Starts writing a snapshot. One that is older than `newest` may be written, but changes nothing.
   *
   * Rejects with `invalid_argument` for invalid metadata, and otherwise like
   * `SnapshotWriter.write`.
   */
  create(metadata: SnapshotMetadata): Promise<SnapshotWriter>;
  /**
   * Opens the content of `stored`. Rejects with `snapshot_failed` if the snapshot was pruned, with `corrupt`
   * if somebody else has deleted its file, with the error of the disk, or with `closed`.
   */
  read(stored: StoredSnapshot): Promise<SnapshotReader>;
  /**
   * Removes all snapshots except the newest and those being read; a later call removes those.
   * Resolves when the removal is durable. Rejects with `closed`, or with `storage_failed`, after which a
   * later call removes what is left.
   */
  prune(): Promise<void>;
  /**
   * Waits for what the disk is busy with, and abandons what is being written or read. All queued
   * and later calls reject with `closed`, except that closing again does nothing.
   */
  close(): Promise<void>;
}
