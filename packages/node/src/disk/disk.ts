import fs from "node:fs";
import { rm } from "node:fs/promises";
import { dirname, join, resolve } from "node:path";
import { assert, ignoreError, isError } from "@quorate/core";
import type { Disk, DiskFile } from "@quorate/runtime";
import { type FileLinks, isPlainName, parseFileName, type SavedFile } from "@quorate/wal";
import { isDeno } from "../system/host.ts";
import { fatalIfGone, storageError, syncError, unbegunSyncError } from "../system/storage-error.ts";
import { systemCode } from "../system/system-code.ts";
import { despiteReaders } from "./busy-files.ts";
import { DenoWriter } from "./deno-writer.ts";
import { DirectWriter, fillBufferBytes, repeated, takesDirectWrites } from "./direct.ts";
import { type DirectoryLock, lockDirectory } from "./directory-lock.ts";
import {
  called,
  dataCalls,
  type FileCalls,
  logCalls,
  poolCalls,
  poolWatch,
  type ResultOf,
  withCallsOfFile,
} from "./file-calls.ts";
import { hideFromGit } from "./git-ignore.ts";
import { listDirectory } from "./listing.ts";
import { giveNewFile } from "./owner.ts";
import {
  giveNewFolder,
  makePrivateFolder,
  privateFileMode,
  restrictData,
} from "./private-files.ts";
import { SegmentFile } from "./segment-file.ts";
import { newRescueName, isGone, rescuedFileIn, writeSnapshotFile } from "./snapshot-file.ts";

/**
 * Opens `directory` as a disk, and creates it durably if it is missing. Regular files whose names start with
 * a letter or digit belong to the disk; anything else in the directory is left alone.
 *
 * Only this user can read the files that the disk creates, and the directory if it is new. The files of a log
 * that is already there become private too.
 *
 * Fails with `disk_full` or `storage_failed`. This call takes no lock: `openReplica` locks the directory for as
 * long as its replica runs.
 */
export async function openNodeDisk(directory: string): Promise<NodeDisk> {
  const disk = await openDirectory(directory);
  await restrictData(directory);
  return disk;
}

/** Like `openDirectory`, and makes git pass over a directory that is new. */
export async function openDataDirectory(directory: string): Promise<NodeDisk> {
  const disk = await openDirectory(directory);
  await hideFromGit(directory);
  return disk;
}

/** Like `openNodeDisk`, but changes no file that is already in `directory`. */
export async function openDirectory(directory: string): Promise<NodeDisk> {
  const path = resolve(directory);
  const firstCreated = await mkdir(path).catch((error: unknown) => {
    throw storageError(`create the directory ${path}`, error);
  });
  // A name is durable once its parent directory is synced. The parent is synced even if the directory
  // already existed: an earlier run may have crashed between creating it and syncing.
  for (let made = path; ; made = dirname(made)) {
    await syncDirectory(dirname(made), firstCreated === undefined).catch(unlessConfined);
    if (firstCreated === undefined || made === firstCreated || made === dirname(made)) break;
  }
  return new NodeDisk(path);
}

/**
 * Deno may be allowed nothing but the data directory. A log syncs that directory before it is used, and on the
 * usual file systems of Linux, that makes the name of a new directory durable too.
 */
function unlessConfined(error: unknown): void {
  const cause = isError(error) ? error.cause : undefined;
  if (!isError(cause) || cause.name !== "NotCapable") throw error;
}

/**
 * The `Disk` port over one directory of files. It uses the callbacks of `node:fs`: wrapped in
 * promises here, they took 0.8 to 0.9 times as long as `fs/promises`.
 *
 * No call blocks the event loop, `sync` included. `fdatasyncSync` finished a small write in 0.55 to
 * 0.7 times the time of `fdatasync`, but it blocks the loop for as long as the disk takes, so
 * heartbeats are not sent, and elections follow. A whole batch shares the cost of a sync; an
 * election costs everybody.
 */
export class NodeDisk implements Disk {
  /** @internal */
  readonly opensTwice: boolean = true;
  readonly #directory: string;
  #takesDirectWrites: Promise<boolean> | undefined;

  /** Use `openNodeDisk`, which also creates the directory. */
  constructor(directory: string) {
    this.#directory = directory;
  }

  async list(): Promise<readonly string[]> {
    const found = await listDirectory(dataCalls(), this.#directory).catch((error: unknown) => {
      throw fatalIfGone(storageError(`list ${this.#directory}`, error));
    });
    return found.filter((file) => file.isFile() && isPlainName(file.name)).map((file) => file.name);
  }

  async create(name: string): Promise<DiskFile> {
    return this.#open(name, "wx+", "create").catch((error: unknown) => {
      throw fatalIfGone(error);
    });
  }

  async open(name: string): Promise<DiskFile> {
    return this.#open(name, "r+", "open");
  }

  async rename(from: string, to: string): Promise<void> {
    const [source, target] = [this.#path(from), this.#path(to)];
    return changeName(`rename ${source} to ${target}`, () =>
      withCallsOfFile(from, (calls) => called(calls, "rename", [source, target])),
    );
  }

  async remove(name: string): Promise<void> {
    const path = this.#path(name);
    return changeName(`remove ${path}`, () =>
      withCallsOfFile(name, (calls) => called(calls, "unlink", [path])),
    );
  }

  syncDirectory(): Promise<void> {
    return syncDirectory(this.#directory, false);
  }

  isOutOfFiles(): Promise<boolean> {
    return new Promise((done) => {
      // Some file systems have no limit, and say that there are 0 in total.
      dataCalls().call("statfs", [this.#directory], (error, stats) => {
        done(!error && stats.files > 0 && stats.ffree === 0);
      });
    });
  }

  freeBytes(): Promise<number> {
    return new Promise((done) => {
      dataCalls().call("statfs", [this.#directory], (error, stats) => {
        if (error || !(stats.blocks * stats.bsize > 0)) done(Infinity);
        // Whoever still writes when nothing is available may use the blocks that are kept for root.
        else done((stats.bavail > 0 ? stats.bavail : stats.bfree) * blockBytesOf(stats));
      });
    });
  }

  /** @internal */
  async saveOutside(
    write: (disk: Disk) => Promise<unknown>,
    onTurn: () => void,
  ): Promise<SavedFile> {
    onTurn();
    return saveRescued(resolve(this.#directory), write);
  }

  /** @internal */
  async lockForReplica(): Promise<DirectoryLock> {
    await hideFromGit(this.#directory);
    return lockDirectory(this.#directory);
  }

  async #open(name: string, flags: string, verb: string): Promise<DiskFile> {
    const path = this.#path(name);
    const file = await withCallsOfFile(name, (calls) => this.#openOn(calls, path, flags, verb));
    const parsed = parseFileName(name);
    const ofLog = parsed?.kind === "wal" ? await logCalls() : undefined;
    if (ofLog === undefined) return file;
    const segment = new SegmentFile(file, () => this.#openOn(ofLog, path, "r+", verb));
    // A temporary file has another name by the time of its first batch.
    if (parsed?.isTemporary === true) await segment.openForAppends();
    return segment;
  }

  /** Like `openFile`, for a file that batches are appended to. */
  async #openOn(calls: FileCalls, path: string, flags: string, verb: string): Promise<NodeFile> {
    const isDirect = await (this.#takesDirectWrites ??= takesDirectWrites(this.#directory));
    const fd = await openDescriptor(calls, path, flags, verb);
    try {
      if (isDeno()) return new NodeFile(path, fd, { writer: await openDenoWriter(path, verb) });
      // On other platforms, the flag is unknown, or reaches only the disk's own cache.
      if (process.platform !== "linux") return new NodeFile(path, fd, { calls });
      const { O_WRONLY, O_RDWR, O_DSYNC, O_DIRECT } = fs.constants;
      const directFd = isDirect
        ? await openDescriptor(calls, path, O_RDWR | O_DSYNC | O_DIRECT, verb).catch(ignoreError)
        : undefined;
      if (directFd !== undefined) return new NodeFile(path, fd, { calls, directFd });
      const syncedFd = await openDescriptor(calls, path, O_WRONLY | O_DSYNC, verb);
      return new NodeFile(path, fd, { calls, syncedFd });
    } catch (error) {
      await called(calls, "close", [fd]).catch(ignoreError);
      throw error;
    }
  }

  #path(name: string): string {
    assert(isPlainName(name), "a file of a disk has a plain name");
    return join(this.#directory, name);
  }
}

/**
 * Does what `Disk.saveOutside` describes, for a log in `dataDir`, or for the `log` of a host. The file gets
 * a new private folder, which git passes over. That goes beside the directory, unless the directory still
 * exists: it may then be the root of the only volume that outlasts the process.
 */
export async function saveRescued(
  dataDir: string,
  write: (disk: Disk) => Promise<unknown>,
  log?: string,
): Promise<SavedFile> {
  const place = (await isDirectory(dataDir)) ? dataDir : dirname(dataDir);
  const folder = join(place, newRescueName(dataDir, log));
  const path = rescuedFileIn(folder);
  const remove = (): Promise<void> => rm(folder, { recursive: true, force: true });
  try {
    await openDataDirectory(folder);
    await writeSnapshotFile(path, { openDisk: openDirectory, write, onNewFolder: giveNewFolder });
  } catch (error) {
    await remove().catch(ignoreError);
    throw error;
  }
  return { path, isGone: () => isGone(path), remove };
}

/** The number by which Linux tells FUSE, and so virtiofs. */
const fuseType = 0x65735546;

/**
 * The unit in which `statfs` counts blocks. That is `frsize`, which older runtimes do not give. It equals
 * `bsize` nearly everywhere, but virtiofs gives a mebibyte or more as `bsize`, and mostly counts in 4 KiB.
 */
function blockBytesOf({ type, bsize, frsize = 0 }: ResultOf<"statfs">): number {
  if (frsize > 0) return frsize;
  return type === fuseType && bsize >= 1024 * 1024 ? 4096 : bsize;
}

/** Renames or removes a file by `call`. `doing` is for `storageError`. */
async function changeName(doing: string, call: () => Promise<void>): Promise<void> {
  try {
    await despiteReaders(call);
  } catch (error) {
    throw storageError(doing, error);
  }
}

/** Up to this many bytes, joining many chunks is cheaper than handing each one to the kernel. */
const joinBytesMax = 65_536;

/** Where a file was opened, and its second handle, for writes. There is at most one such handle. */
interface Handles {
  /** @default poolCalls */
  readonly calls?: FileCalls;
  /** Each write is durable when it completes. */
  readonly syncedFd?: number;
  /** A descriptor whose writes are durable when they complete, and bypass the page cache. */
  readonly directFd?: number;
  readonly writer?: DenoWriter;
}

/** An open file. Its reads and writes have explicit positions, so their order does not matter. */
export class NodeFile implements DiskFile {
  readonly #path: string;
  readonly #fd: number;
  readonly #calls: FileCalls;
  /** See `Handles`. */
  readonly #syncedFd: number | undefined;
  readonly #direct: DirectWriter | undefined;
  /** If there is one, it makes all writes. */
  readonly #writer: DenoWriter | undefined;
  #open = true;

  constructor(
    path: string,
    fd: number,
    { calls = poolCalls, syncedFd, directFd, writer }: Handles = {},
  ) {
    this.#calls = calls;
    this.#writer = writer;
    this.#path = path;
    this.#fd = fd;
    this.#syncedFd = syncedFd;
    if (directFd === undefined) return;
    this.#direct = new DirectWriter(directFd, {
      path,
      calls,
      size: () => this.size(),
      readCached: (offset, length) => this.read(offset, length),
      writeCached: (offset, chunks) => this.writeSynced(offset, chunks),
    });
  }

  async size(): Promise<number> {
    const fd = this.#descriptor();
    const { size } = await called(this.#calls, "fstat", [fd], (error) =>
      storageError(`measure ${this.#path}`, error),
    );
    return size;
  }

  async read(offset: number, length: number, spare?: Uint8Array): Promise<Uint8Array> {
    // Not a Buffer, whose `slice` shares memory. It need not be zeroed: only what was read is returned.
    const { buffer, byteOffset } = spare ?? Buffer.allocUnsafeSlow(length);
    const bytes = new Uint8Array(buffer, byteOffset, length);
    let done = 0;
    while (done < length) {
      const count = await this.#readSome(bytes, done, offset + done);
      if (count === 0) break;
      done += count;
    }
    return done === length ? bytes : bytes.slice(0, done);
  }

  /**
   * Joining 1,024 chunks of 100 bytes took 0.5 to 1.0 times as long as `writev`; passing on 64 chunks of 16
   * KiB took 0.6 times as long as joining them.
   */
  write(offset: number, chunks: readonly Uint8Array[]): Promise<void> {
    return this.#write(this.#fd, offset, chunks);
  }

  /**
   * A single call, where the kernel can sync as it writes: a batch of 160 bytes took 0.2 to 0.6 times as
   * long as a separate write and sync, each of which waits for a thread.
   */
  writeSynced(offset: number, chunks: readonly Uint8Array[], fill?: Uint8Array): Promise<void> {
    const onEnded = this.#calls === poolCalls ? poolWatch.beforeWrite() : undefined;
    const writing = this.#writeSynced(offset, chunks, fill);
    return onEnded === undefined ? writing : writing.finally(onEnded);
  }

  #writeSynced(offset: number, chunks: readonly Uint8Array[], fill?: Uint8Array): Promise<void> {
    const bytes = chunks.length === 1 && this.#open ? chunks[0] : undefined;
    if (this.#direct !== undefined && bytes !== undefined && fill !== undefined) {
      return this.#direct.write(offset, bytes, fill);
    }
    if (this.#syncedFd !== undefined) return this.#write(this.#syncedFd, offset, chunks);
    return this.write(offset, chunks).then(() => this.sync());
  }

  memoryFor(offset: number, length: number): Uint8Array | undefined {
    return this.#direct?.memoryFor(offset, length);
  }

  async fillSynced(offset: number, length: number, fill: Uint8Array): Promise<void> {
    assert(this.#open, "the file is open");
    if (!(await this.#direct?.fill(offset, length, fill))) {
      const buffer = Buffer.alloc(Math.min(length, fillBufferBytes), fill);
      await this.write(offset, repeated(buffer, length));
    }
    // Also after a direct write: in some versions of Linux, ext4 syncs that before it notes the new length.
    await this.sync();
  }

  #write(fd: number, offset: number, chunks: readonly Uint8Array[]): Promise<void> {
    return new Promise((done, fail) => {
      assert(this.#open, "the file is open");
      this.#direct?.forget();
      const bytes = chunks.reduce(addLength, 0);
      if (bytes === 0) return done();
      const onWritten = (error: unknown, count: number): void => {
        const problem = error ?? (count === 0 ? new Error("nothing was taken") : undefined);
        if (problem !== undefined) fail(storageError(`write ${this.#path}`, problem));
        else if (count === bytes) done();
        else done(this.#write(fd, offset + count, dropBytes(chunks, count)));
      };
      if (this.#writer !== undefined) return this.#writer.writev(chunks, offset, onWritten);
      const isJoined = chunks.length > 1 && bytes <= joinBytesMax;
      const joined = isJoined ? [Buffer.concat(chunks, bytes)] : chunks;
      this.#calls.call("writev", [fd, joined, offset], onWritten);
    });
  }

  async sync(): Promise<void> {
    const fd = this.#descriptor();
    return called(this.#calls, "fdatasync", [fd], (error) => syncError(this.#path, error));
  }

  async truncate(size: number): Promise<void> {
    const fd = this.#descriptor();
    this.#direct?.forget();
    return called(this.#calls, "ftruncate", [fd, size], (error) =>
      storageError(`truncate ${this.#path}`, error),
    );
  }

  /** This call is not made where the file was opened, since a write would wait behind it there. @internal */
  async statLinks(): Promise<FileLinks | undefined> {
    if (!this.#open) return undefined;
    const stats = await called(dataCalls(), "fstat", [this.#fd]).catch(ignoreError);
    // If the file was closed meanwhile, its number may have gone to another.
    return this.#open && stats !== undefined ? linksOf(stats) : undefined;
  }

  async close(): Promise<void> {
    const fds = [this.#descriptor(), this.#syncedFd, this.#direct?.fd];
    this.#open = false;
    this.#direct?.release();
    await this.#writer?.close();
    await Promise.all(fds.map(async (fd) => fd !== undefined && (await this.#close(fd))));
  }

  #close(fd: number): Promise<void> {
    return called(this.#calls, "close", [fd], (error) =>
      storageError(`close ${this.#path}`, error),
    );
  }

  #readSome(into: Uint8Array, start: number, position: number): Promise<number> {
    const fd = this.#descriptor();
    return called(this.#calls, "read", [fd, into, start, into.length - start, position], (error) =>
      storageError(`read ${this.#path}`, error),
    );
  }

  /** The descriptor, while the file is open: the kernel reuses the numbers of closed files. */
  #descriptor(): number {
    assert(this.#open, "the file is open");
    return this.#fd;
  }
}

/** What the result of `fstat` says about the names of a file. */
export function linksOf({ nlink, dev, ino }: Pick<fs.Stats, "nlink" | "dev" | "ino">): FileLinks {
  return { count: nlink, inode: `${dev} ${ino}` };
}

function addLength(sum: number, chunk: Uint8Array): number {
  return sum + chunk.length;
}

/** The rest of `chunks` after the first `count` bytes. */
export function dropBytes(chunks: readonly Uint8Array[], count: number): Uint8Array[] {
  const rest: Uint8Array[] = [];
  let skip = count;
  for (const chunk of chunks) {
    if (skip < chunk.length) rest.push(skip === 0 ? chunk : chunk.subarray(skip));
    skip = Math.max(0, skip - chunk.length);
  }
  return rest;
}

/** Like `open` of `node:fs`. Fails with `disk_full` or `storage_failed`: "cannot `verb` `path`". */
export async function openFile(path: string, flags: string, verb: string): Promise<DiskFile> {
  const calls = dataCalls();
  return new NodeFile(path, await openDescriptor(calls, path, flags, verb), { calls });
}

function openDenoWriter(path: string, verb: string): Promise<DenoWriter> {
  return DenoWriter.open(path).catch((error: unknown) => {
    throw storageError(`${verb} ${path}`, error);
  });
}

/** Like `openFile`, for the bare descriptor. What root creates with the flags `wx+` goes to the directory's owner. */
export async function openDescriptor(
  calls: FileCalls,
  path: string,
  flags: string | number,
  verb: string,
): Promise<number> {
  const fd = await called(calls, "open", [path, flags, privateFileMode], (error) =>
    storageError(`${verb} ${path}`, error),
  );
  if (flags === "wx+") await giveNewFile(calls, fd, path);
  return fd;
}

/**
 * Creates `path` and any missing parents; resolves to the topmost directory created, if any. The option
 * `recursive` of `node:fs` does so too, but tries for ever if the parent exists and takes no directories.
 */
async function mkdir(path: string): Promise<string | undefined> {
  // The parent is examined only if it is missing, since a sandbox may forbid all but `path`.
  const make = (): Promise<string | undefined> =>
    makePrivateFolder(path).then(
      () => path,
      async (error: unknown) => {
        if (!(await isDirectory(path))) throw error;
        return undefined;
      },
    );
  return make().catch(async (error: unknown) => {
    if (systemCode(error) !== "ENOENT" || dirname(path) === path) throw error;
    const above = await mkdir(dirname(path));
    const made = await make();
    return above ?? made;
  });
}

function isDirectory(path: string): Promise<boolean> {
  return new Promise((done) => {
    fs.stat(path, (error, found) => done(!error && found.isDirectory()));
  });
}

/** Makes the names in `path` durable. If `lenient`, skips a directory that it is not allowed to read. */
export function syncDirectory(
  path: string,
  lenient: boolean,
  calls: FileCalls = dataCalls(),
): Promise<void> {
  // Windows refuses to sync a directory that is open for reading. It makes names durable with the metadata
  // of the volume.
  if (process.platform === "win32") return Promise.resolve();
  return new Promise((done, fail) => {
    calls.call("open", [path, "r", 0], (openError, fd) => {
      if (openError) {
        if (lenient && systemCode(openError) === "EACCES") done();
        else fail(unbegunSyncError(path, openError));
        return;
      }
      calls.call("fsync", [fd], (error) => {
        calls.call("close", [fd], () => {
          if (error) fail(syncError(path, error));
          else done();
        });
      });
    });
  });
}
