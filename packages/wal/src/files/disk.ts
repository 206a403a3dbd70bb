/**
 * The disk as the log sees it: one flat directory of files. Every call may fail with a `RaftError` of code
 * `disk_full` or `storage_failed`; anything else that an implementation throws is a defect in it.
 *
 * A name has at most 200 characters. It begins with an ASCII letter or a digit, and may go on with those,
 * dots, hyphens and underscores.
 *
 * The assumed model, which the simulated disk exploits to the full: what was written but not synced
 * may be lost, or survive in part, sector by sector (512 bytes, aligned) and in any order; what was
 * synced stays; a name that was created, renamed or removed is durable only after `syncDirectory`.
 * After a failed `sync`, nothing is known about the file's unsynced bytes: it is never retried.
 *
 * A replica stops only if a write to its log or a sync of the directory fails. After any other failure, it
 * tries again later, and starts a file that it was creating over.
 */
export interface Disk {
  /** The names of all files, in no particular order. */
  list(): Promise<readonly string[]>;
  /** Creates an empty file. Fails if the name is taken. */
  create(name: string): Promise<DiskFile>;
  /** Opens an existing file for reading and writing. Fails if there is none. */
  open(name: string): Promise<DiskFile>;
  /**
   * Gives `from` the name `to`, atomically replacing any file of that name. Fails if `from` does not exist.
   * `from` may be open, and then stays usable; `to` must not be.
   */
  rename(from: string, to: string): Promise<void>;
  /**
   * Removes a file. If it is open, its name and its space may stay taken until it is closed. Fails if there
   * is no such file.
   */
  remove(name: string): Promise<void>;
  /**
   * Makes all names durable. If the sync cannot even begin, as for want of a file descriptor, reject with a
   * `storage_failed` whose `outcome` is "not-applied". Only then is it tried again.
   */
  syncDirectory(): Promise<void>;
  /**
   * Whether the file system holds as many files as it can, whatever space it has. A disk that cannot tell
   * leaves this out.
   */
  isOutOfFiles?(): Promise<boolean>;
  /**
   * Roughly how many more bytes the file system can take, or `Infinity` if it does not say. This is
   * only a hint, which lets files that grow with use leave space for a snapshot. A disk that cannot
   * tell leaves this method out.
   */
  freeBytes?(): Promise<number>;
  /**
   * Whether a file that is open may be opened again, and read and closed through that second handle while
   * the first one writes. The second handle must see all writes that had resolved before it was opened.
   *
   * Set this if you can. A replica then keeps only the end of its log in memory, and reads older entries
   * from the disk. Otherwise it keeps its whole log in memory.
   */
  readonly opensTwice?: boolean;
  /**
   * Lets `write` store one snapshot on an empty disk, and makes that a new file which is no part of this disk.
   * A replica saves its state there if its log was deleted. It watches for that only on a disk that has this
   * method. The call may first wait behind those of other logs, but not for ever. It then calls `onTurn`, which
   * throws if the file is no longer wanted.
   *
   * @internal
   */
  saveOutside?(write: (disk: Disk) => Promise<unknown>, onTurn: () => void): Promise<SavedFile>;
  /**
   * Takes the lock that `openReplica` holds unless it is given `lockDisk`.
   *
   * @internal
   */
  lockForReplica?(): Promise<{ release(): Promise<void> }>;
}

/** The file that `Disk.saveOutside` has made. */
export interface SavedFile {
  readonly path: string;
  /** Whether the file is certainly no longer at its path. */
  isGone(): Promise<boolean>;
  remove(): Promise<void>;
}

/** What the file system knows about the names of an open file. */
export interface FileLinks {
  /** How many names the file has: 0 once it is deleted, and always on some file systems. */
  readonly count: number;
  /** Is the same for two handles of one file at the same time. */
  readonly inode: string;
}

/** Whether a file of a `Disk`, or the directory of a host's log, may have this name. */
export function isPlainName(name: string): boolean {
  return /^[A-Za-z0-9][A-Za-z0-9._-]{0,199}$/.test(name);
}

/** A disk that is only read. */
export type ReadableDisk = Pick<Disk, "list" | "open">;

/** One open file. Calls on one file are made one at a time. */
export interface DiskFile {
  /** The length of the file, in bytes. */
  size(): Promise<number>;
  /**
   * Reads `length` bytes at `offset`, or fewer at the end of the file. The caller owns the result.
   * The result may be a part of `spare`, a buffer of at least `length` bytes whose contents the
   * caller no longer needs.
   */
  read(offset: number, length: number, spare?: Uint8Array): Promise<Uint8Array>;
  /**
   * Writes all of `chunks`, one after the other, at `offset`; the file grows as needed. A gap is filled
   * with zeros.
   */
  write(offset: number, chunks: readonly Uint8Array[]): Promise<void>;
  /** Makes all writes so far durable (data sync). If it fails, the file is lost: close it. */
  sync(): Promise<void>;
  /**
   * Like `write` followed by `sync`, in one step where the system can do that. Promises nothing
   * about earlier writes. If it fails, the file is lost, unless it fails with `disk_full`: the same bytes
   * may then be written again.
   *
   * With `fill`, the caller vouches that whatever follows the write in the file may be replaced with these 16
   * bytes over and over, and that the write begins and ends at multiples of 16. A file that writes whole
   * blocks may pad with them; any other ignores them. The write may begin inside the one before it.
   */
  writeSynced(offset: number, chunks: readonly Uint8Array[], fill?: Uint8Array): Promise<void>;
  /**
   * Returns `length` bytes of the file's own memory, with arbitrary contents, which the next
   * `writeSynced` at `offset` can write without copying. The bytes belong to the caller until that
   * write has succeeded. A file that has no such memory leaves this method out.
   */
  memoryFor?(offset: number, length: number): Uint8Array | undefined;
  /**
   * Writes `length` bytes that repeat the 16 bytes of `fill`, and syncs them. A file that has no
   * cheaper way than `write` and `sync` leaves this method out.
   */
  fillSynced?(offset: number, length: number, fill: Uint8Array): Promise<void>;
  /**
   * Cuts the file to `size` bytes. The cut is durable after `sync`. After a crash before that,
   * zeros may take the place of the bytes that were cut.
   */
  truncate(size: number): Promise<void>;
  /**
   * Resolves with undefined if the file is closed, or if the system does not tell. Unlike the other calls, this
   * one may be made at any time, and none of them waits for it.
   *
   * @internal
   */
  statLinks?(): Promise<FileLinks | undefined>;
  close(): Promise<void>;
}
