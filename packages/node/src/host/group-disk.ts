// A file of a `NodeDisk` has three descriptors on Linux, and memory for direct writes. A thousand logs cannot
// have that, and few of them are busy at once: so a file here has one descriptor, and the rest while it is.

import { join } from "node:path";
import { assert, ignoreError } from "@quorate/core";
import { allEnded, type Clock, type DiskFile } from "@quorate/runtime";
import { type FileLinks, isPlainName } from "@quorate/wal";
import { NodeDisk, openFile } from "../disk/disk.ts";
import { fatalIfGone } from "../system/storage-error.ts";
import { openLocalFile, syncLocalDirectory } from "./local-directory.ts";

/** A disk is busy after this many synced writes within `busyMs`, until it makes none for `restMs`. */
const busyWriteCount = 8;
const busyMs = 1000;
const restMs = 5000;
/** A file up to this length is read whole, since a log reads its header and the rest one after the other. */
const smallBytesMax = 64 * 1024;

/** The disks of a host that are busy. If there are too many, the others write and sync in two steps. */
export class BusyDisks {
  readonly clock: Clock;
  readonly #countMax: number;
  readonly #disks = new Set<GroupDisk>();
  #isWatching = false;

  constructor(clock: Clock, countMax: number) {
    this.clock = clock;
    this.#countMax = countMax;
  }

  /** Whether `disk` is admitted within the limit. It keeps its place until it is idle. */
  admit(disk: GroupDisk): boolean {
    if (this.#disks.size >= this.#countMax) return false;
    this.#disks.add(disk);
    this.#watch();
    return true;
  }

  #watch(): void {
    if (this.#isWatching || this.#disks.size === 0) return;
    this.#isWatching = true;
    const timer = this.clock.setTimer(restMs, () => {
      this.#isWatching = false;
      for (const disk of this.#disks) if (disk.restIfIdle()) this.#disks.delete(disk);
      this.#watch();
    });
    timer.keepAlive?.(false);
  }
}

/** The directory of one copy of a group. */
export class GroupDisk extends NodeDisk {
  readonly #directory: string;
  readonly #busyDisks: BusyDisks;
  readonly #isLocal: boolean;
  readonly #files = new Set<GroupFile>();
  /** Opens the files a second time while the disk is busy, and has their memory. */
  #quick: NodeDisk | undefined;
  /** The names of the files, until one changes. A start asks for them five times. */
  #names: readonly string[] | undefined;
  #changeCount = 0;
  /** How many of those changes are known to be durable; -1 while those of an earlier run may not be. */
  #syncedCount = -1;
  #writeCount = 0;
  #countedSinceMs = -Infinity;

  constructor(directory: string, busyDisks: BusyDisks, isLocal = false) {
    super(directory);
    this.#isLocal = isLocal;
    this.#directory = directory;
    this.#busyDisks = busyDisks;
  }

  /** A log is about to be opened here. A directory that `isMade` just now has no names to list or sync. */
  onOpened(isMade: boolean): void {
    this.#names = isMade ? [] : undefined;
    if (isMade) this.#syncedCount = this.#changeCount;
  }

  override async syncDirectory(): Promise<void> {
    const changeCount = this.#changeCount;
    if (changeCount === this.#syncedCount) return;
    await (this.#isLocal ? syncLocalDirectory(this.#directory) : super.syncDirectory());
    this.#syncedCount = Math.max(this.#syncedCount, changeCount);
  }

  override async list(): Promise<readonly string[]> {
    const changeCount = this.#changeCount;
    const names = this.#names ?? (await super.list());
    if (changeCount === this.#changeCount) this.#names = names;
    return [...names];
  }

  override create(name: string): Promise<DiskFile> {
    return this.#open(name, "wx+", "create")
      .catch((error: unknown) => {
        throw fatalIfGone(error);
      })
      .finally(this.#onChanged);
  }

  override open(name: string): Promise<DiskFile> {
    return this.#open(name, "r+", "open").catch((error: unknown) => {
      // Somebody else may have deleted the file, which the log asks `list` about next.
      this.#names = undefined;
      throw error;
    });
  }

  override async rename(from: string, to: string): Promise<void> {
    const files = this.#unname(from);
    await super.rename(from, to).finally(this.#onChanged);
    for (const file of files) file.name = to;
  }

  override remove(name: string): Promise<void> {
    this.#unname(name);
    return super.remove(name).finally(this.#onChanged);
  }

  /** Gives up what a busy disk has, unless there was a write since the last call. Returns whether it did. */
  restIfIdle(): boolean {
    const isIdle = this.#writeCount === 0;
    this.#writeCount = 0;
    if (!isIdle) return false;
    this.#quick = undefined;
    for (const file of this.#files) void file.rest();
    return true;
  }

  readonly #onChanged = (): void => {
    this.#names = undefined;
    this.#changeCount += 1;
  };

  /** Counts a synced write, and returns the disk for it if this one is busy. */
  #onWrite(): NodeDisk | undefined {
    this.#writeCount += 1;
    if (this.#quick !== undefined) return this.#quick;
    const nowMs = this.#busyDisks.clock.now();
    if (nowMs - this.#countedSinceMs > busyMs) {
      [this.#countedSinceMs, this.#writeCount] = [nowMs, 1];
    }
    if (this.#writeCount >= busyWriteCount && this.#busyDisks.admit(this)) {
      this.#quick = new NodeDisk(this.#directory);
    }
    return this.#quick;
  }

  async #open(name: string, flags: string, verb: string): Promise<DiskFile> {
    assert(isPlainName(name), "a file of a disk has a plain name");
    const path = join(this.#directory, name);
    const plain = await (this.#isLocal ? openLocalFile : openFile)(path, flags, verb);
    const file: GroupFile = new GroupFile(name, plain, {
      isLocal: this.#isLocal,
      onWrite: () => this.#onWrite(),
      onStat: () => (this.#names = undefined),
      onClose: () => this.#files.delete(file),
    });
    this.#files.add(file);
    return file;
  }

  #unname(name: string): GroupFile[] {
    const files = [...this.#files].filter((file) => file.name === name);
    for (const file of files) file.name = undefined;
    return files;
  }
}

interface FileDeps {
  readonly isLocal: boolean;
  onWrite(): NodeDisk | undefined;
  /** Somebody wants to know whether files were deleted, which remembered names would hide. */
  onStat(): void;
  onClose(): void;
}

class GroupFile implements DiskFile {
  /** Undefined while no name is certain to be this file's. */
  name: string | undefined;
  readonly #plain: DiskFile;
  readonly #deps: FileDeps;
  /**
   * A second, quicker handle of the file. While it exists, all changes go through it, because it
   * remembers what the file ends with.
   */
  #quick: DiskFile | undefined;
  /** The latest change through `#quick`. */
  #changing: Promise<void> = Promise.resolve();
  #resting: Promise<void> = Promise.resolve();
  /** All of a small file, from a read of its beginning until one that reaches its end, or a change. */
  #content: Uint8Array | undefined;

  constructor(name: string, plain: DiskFile, deps: FileDeps) {
    this.name = name;
    this.#plain = plain;
    this.#deps = deps;
  }

  size(): Promise<number> {
    return this.#plain.size();
  }

  async read(offset: number, length: number, spare?: Uint8Array): Promise<Uint8Array> {
    if (offset === 0 && this.#deps.isLocal) {
      const size = await this.#plain.size();
      this.#content = size <= smallBytesMax ? await this.#plain.read(0, size) : undefined;
    }
    const content = this.#content;
    if (content === undefined) return this.#plain.read(offset, length, spare);
    if (offset + length >= content.length) this.#content = undefined;
    return content.slice(offset, offset + length);
  }

  sync(): Promise<void> {
    return this.#plain.sync();
  }

  write(offset: number, chunks: readonly Uint8Array[]): Promise<void> {
    return this.#change((file) => file.write(offset, chunks));
  }

  truncate(size: number): Promise<void> {
    return this.#change((file) => file.truncate(size));
  }

  memoryFor(offset: number, length: number): Uint8Array | undefined {
    return this.#quick?.memoryFor?.(offset, length);
  }

  writeSynced(offset: number, chunks: readonly Uint8Array[], fill?: Uint8Array): Promise<void> {
    return this.#changeSynced((file) => file.writeSynced(offset, chunks, fill));
  }

  fillSynced(offset: number, length: number, fill: Uint8Array): Promise<void> {
    return this.#changeSynced(async (file) => file.fillSynced?.(offset, length, fill));
  }

  async statLinks(): Promise<FileLinks | undefined> {
    this.#deps.onStat();
    return this.#plain.statLinks?.();
  }

  /** Closes the further descriptors, once they are no longer in use. Never rejects. */
  async rest(): Promise<void> {
    const [quick, before] = [this.#quick, [this.#changing, this.#resting]];
    this.#quick = undefined;
    // All that was written through them is either durable, or synced through the first one.
    this.#resting = allEnded(before).then(() => quick?.close().catch(ignoreError));
    return this.#resting;
  }

  async close(): Promise<void> {
    this.name = undefined;
    this.#content = undefined;
    this.#deps.onClose();
    await this.rest();
    await this.#plain.close();
  }

  #change(change: (file: DiskFile) => Promise<void>): Promise<void> {
    this.#content = undefined;
    return this.#quick === undefined ? change(this.#plain) : (this.#changing = change(this.#quick));
  }

  #changeSynced(change: (file: DiskFile) => Promise<void>): Promise<void> {
    const { name } = this;
    const disk = this.#deps.onWrite();
    if (disk === undefined || name === undefined || this.#quick !== undefined) {
      return this.#change(change);
    }
    return this.#hasten(disk, name).then(() => this.#change(change));
  }

  /** If this fails, as for want of descriptors, the file works as before. */
  async #hasten(disk: NodeDisk, name: string): Promise<void> {
    this.#quick = await disk.open(name).catch(ignoreError);
    if (this.name !== name) await this.rest();
  }
}
