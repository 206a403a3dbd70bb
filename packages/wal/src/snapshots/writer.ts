import { assert, ignoreError, isDiskFull, RaftError, viewOf } from "@quorate/core";
import { crc32c } from "@quorate/wire";
import type { Disk, DiskFile } from "../files/disk.ts";
import { errorOfDiscarded, FatalDiskError, syncNames } from "../files/failure.ts";
import type { FileHeader } from "../files/header.ts";
import { temporaryName } from "../files/name.ts";
import type { Leftovers } from "../files/removal.ts";
import { closeUnneeded } from "../files/with-file.ts";
import {
  blockBytes,
  blockHeadBytes,
  blockSeed,
  encodeSnapshotHead,
  encodeSnapshotTrailer,
  reseeded,
  type SnapshotFile,
  snapshotName,
  snapshotSeed,
} from "./file.ts";
import type { SnapshotMetadata, SnapshotWriter, StoredSnapshot } from "./store.ts";
import { SerialQueue } from "../files/serial-queue.ts";

/** What a writer needs from its store. */
export interface WriterDeps {
  readonly disk: Disk;
  /** Does `work`, freeing space for it if there is none. */
  lend<T>(work: () => Promise<T>): Promise<T>;
  /** Throws if the store accepts no more work. */
  checkOpen(): void;
  /** The files of the store that are to be removed. */
  readonly leftovers: Leftovers;
  /** Ends the store for good, unless `error` is a full disk or a passing one; returns what to reject with. */
  fail(error: unknown, what: string): RaftError;
  /** The snapshot in `file` is durable and has its name. */
  onStored(file: SnapshotFile): void;
  /** The writer no longer holds anything. */
  onOver(writer: FileSnapshotWriter): void;
}

/**
 * How much is synced at once, so that the log's own syncs never wait for a whole snapshot that the
 * system has buffered.
 */
const syncBytes = 4 * 1024 * 1024;
/**
 * How many blocks are written at once. Each write waits for a thread: with one block at a time, a
 * follower that received 1 GiB spent a sixth of its time handing over blocks.
 */
const groupBlockCount = 4;
const groupBytes: number = groupBlockCount * blockBytes;
/** How many groups of blocks may wait for the disk: as much as one sync takes, so that the next is ready. */
const waitingCountMax = 16;

/**
 * Writes one snapshot under a temporary name, several blocks at a time, and takes more content while the
 * disk is busy. Created by a store.
 */
export class FileSnapshotWriter implements SnapshotWriter {
  readonly #deps: WriterDeps;
  readonly #header: FileHeader;
  readonly #metadata: SnapshotMetadata;
  readonly #name: string;
  readonly #temporary: string;
  readonly #seed: number;
  readonly #serial = new SerialQueue();
  /** The blocks that are being filled, one after the other. Empty until there is content. */
  #blocks: Uint8Array = new Uint8Array(0);
  /** Whole groups that are not written yet, in order; and memory of those that are. */
  readonly #waiting: Uint8Array[] = [];
  readonly #unused: Uint8Array[] = [];
  /** What the disk is doing for them, if anything. Never rejects. */
  #step: Promise<void> | undefined;
  /** What a step failed with. None follows it. */
  #stepFailure: { readonly error: unknown } | undefined;
  /** Where the block being filled begins, and how far `#blocks` is filled. */
  #blockStart = 0;
  #filled = blockHeadBytes;
  #blockCount = 0;
  #blocksOffset = 0;
  /** The length of the file. */
  #end = 0;
  #syncedEnd = 0;
  #written = 0;
  #checksum = 0;
  /** The checksum of the content before the block being filled. */
  #checksumBefore = 0;
  #file: DiskFile | undefined;
  /** The names that the file may have. Even a call that fails may have created or renamed it. */
  readonly #names: string[] = [];
  /** Why no more calls are accepted; undefined while they are. */
  #over: RaftError | undefined;

  constructor(deps: WriterDeps, header: FileHeader, metadata: SnapshotMetadata) {
    this.#deps = deps;
    this.#header = header;
    this.#metadata = metadata;
    this.#name = snapshotName(header.sequence);
    this.#temporary = temporaryName(this.#name);
    this.#seed = snapshotSeed(header);
  }

  get written(): number {
    return this.#written;
  }

  get checksum(): number {
    return this.#checksum;
  }

  /** Creates the file. Must be called first. Rejects like `write`. */
  async begin(): Promise<void> {
    await this.#attempt(async () => {
      const { disk, leftovers } = this.#deps;
      // The next snapshot may need their space.
      if (!leftovers.isEmpty) await leftovers.sweep();
      await this.#named(this.#temporary, async () => {
        this.#file = await this.#deps.lend(() => disk.create(this.#temporary));
      });
      const head = encodeSnapshotHead(this.#header, this.#metadata);
      await this.#append([head]);
      await this.#syncIfDue();
      this.#blocksOffset = head.length;
    });
  }

  async write(chunk: Uint8Array): Promise<void> {
    assert(!this.#metadata.external || chunk.length === 0, "an external snapshot has no content");
    await this.#attempt(async () => {
      for (let offset = 0; offset < chunk.length;) {
        if (this.#blocks.length === 0) this.#blocks = new Uint8Array(groupBytes);
        const freeBytes = this.#blockStart + blockBytes - this.#filled;
        const part = chunk.subarray(offset, offset + freeBytes);
        this.#blocks.set(part, this.#filled);
        this.#filled += part.length;
        offset += part.length;
        this.#written += part.length;
        this.#checksum = crc32c(part, this.#checksum);
        if (part.length < freeBytes) continue;
        this.#endBlock();
        if (this.#blockStart === this.#blocks.length) await this.#flush();
      }
    });
  }

  async commit(): Promise<StoredSnapshot> {
    return await this.#attempt(async () => {
      if (this.#filled > this.#blockStart + blockHeadBytes) this.#endBlock();
      await this.#untilIdle();
      this.#checkSteps();
      if (this.#blockStart > 0) await this.#append([this.#blocks.subarray(0, this.#blockStart)]);
      const content = { contentBytes: this.#written, checksum: this.#checksum };
      await this.#append([encodeSnapshotTrailer(content, this.#seed)]);
      await this.#sync();
      await this.#closeFile();
      await this.#rename();
      const stored: StoredSnapshot = { ...this.#metadata, ...content };
      this.#deps.onStored({
        name: this.#name,
        sequence: this.#header.sequence,
        size: this.#end,
        blocksOffset: this.#blocksOffset,
        seed: this.#seed,
        stored,
      });
      this.#over = new RaftError("closed", "the snapshot is stored already");
      this.#deps.onOver(this);
      return stored;
    });
  }

  async abort(): Promise<void> {
    await this.#serial.take(async () => {
      if (this.#over !== undefined) return;
      this.#over = new RaftError("closed", "the snapshot was abandoned");
      await this.#untilIdle();
      // What ends the store does so even if nobody waits for it.
      const step = this.#stepFailure;
      const failed = step && this.#deps.fail(step.error, `writing ${this.#name} failed`);
      const failure = (await this.#discard()) ?? failed;
      if (failure instanceof FatalDiskError) throw failure;
    });
  }

  /** Seals the block that was filled; the next begins after it. */
  #endBlock(): void {
    const block = this.#blocks.subarray(this.#blockStart, this.#filled);
    const content = block.subarray(blockHeadBytes);
    const seed = blockSeed(this.#blockCount, this.#seed);
    viewOf(block).setUint32(0, reseeded(content, seed, this.#checksum, this.#checksumBefore), true);
    this.#checksumBefore = this.#checksum;
    this.#blockCount++;
    this.#blockStart = this.#filled;
    this.#filled += blockHeadBytes;
  }

  /** Hands the group that was filled to the disk, and waits only if too many are before it. */
  async #flush(): Promise<void> {
    this.#waiting.push(this.#blocks);
    this.#maybeStep();
    // A short snapshot has no sync to overlap with, and makes do with the memory of one group.
    const countMax = this.#end < syncBytes ? 1 : waitingCountMax;
    while (this.#waiting.length >= countMax && this.#step !== undefined) await this.#step;
    this.#checkSteps();
    this.#blocks = this.#unused.pop() ?? new Uint8Array(groupBytes);
    this.#blockStart = 0;
    this.#filled = blockHeadBytes;
  }

  /** Keeps the disk busy, one call at a time, until nothing is left to do or something fails. */
  #maybeStep(): void {
    const isStopped = this.#stepFailure !== undefined || this.#over !== undefined;
    if (isStopped || this.#step !== undefined) return;
    const isSyncDue = this.#end - this.#syncedEnd >= syncBytes;
    if (!isSyncDue && this.#waiting.length === 0) return;
    this.#step = (isSyncDue ? this.#syncIfDue() : this.#writeWaiting()).then(
      () => {
        this.#step = undefined;
        this.#maybeStep();
      },
      (error: unknown) => {
        this.#step = undefined;
        this.#stepFailure = { error };
        // Frees the space now, even if no call follows. If one does, it rejects with the same error.
        this.#attempt(async () => this.#checkSteps()).catch(ignoreError);
      },
    );
  }

  /** Writes the groups that wait, as far as the next sync. */
  async #writeWaiting(): Promise<void> {
    const countMax = Math.ceil((this.#syncedEnd + syncBytes - this.#end) / groupBytes);
    const groups = this.#waiting.slice(0, countMax);
    await this.#append(groups);
    this.#unused.push(...this.#waiting.splice(0, groups.length));
  }

  async #untilIdle(): Promise<void> {
    while (this.#step !== undefined) await this.#step;
  }

  #checkSteps(): void {
    if (this.#stepFailure !== undefined) throw this.#stepFailure.error;
  }

  async #append(chunks: readonly Uint8Array[]): Promise<void> {
    const file = this.#file;
    if (file === undefined) return;
    await this.#deps.lend(() => file.write(this.#end, chunks));
    for (const chunk of chunks) this.#end += chunk.length;
  }

  async #syncIfDue(): Promise<void> {
    if (this.#end - this.#syncedEnd < syncBytes) return;
    await this.#sync();
    this.#syncedEnd = this.#end;
  }

  /** A failed sync is never repeated. If it has lacked space, `lend` frees some for the next snapshot. */
  async #sync(): Promise<void> {
    const syncing = this.#file?.sync().catch((error: unknown) => {
      throw errorOfDiscarded(error);
    });
    if (syncing !== undefined) await this.#deps.lend(() => syncing);
  }

  /** Gives the file, which is complete and synced, its name. */
  async #rename(): Promise<void> {
    const { disk } = this.#deps;
    await this.#named(this.#name, () => disk.rename(this.#temporary, this.#name));
    this.#names.shift();
    await syncNames(disk);
  }

  /** Runs `call`, which gives the file `name`. Only a full disk is sure to have done nothing. */
  async #named(name: string, call: () => Promise<void>): Promise<void> {
    this.#names.push(name);
    try {
      await call();
    } catch (error) {
      if (isDiskFull(error)) this.#names.pop();
      throw error;
    }
  }

  /** Does `work` when its turn has come, and gives up if it fails. */
  async #attempt<T>(work: () => Promise<T>): Promise<T> {
    return await this.#serial.take(async () => {
      if (this.#over !== undefined) throw this.#over;
      this.#deps.checkOpen();
      try {
        this.#checkSteps();
        return await work();
      } catch (error) {
        const failure = this.#deps.fail(error, `writing ${this.#name} failed`);
        this.#over = failure;
        throw (await this.#discard()) ?? failure;
      }
    });
  }

  /** Frees what was taken, or leaves that to the store. Resolves with the error if this ends the store. */
  async #discard(): Promise<RaftError | undefined> {
    try {
      await this.#closeFile();
      for (const name of this.#names) this.#deps.leftovers.add(name);
      await this.#deps.leftovers.sweep();
      return undefined;
    } catch (error) {
      this.#over = this.#deps.fail(error, `removing ${this.#temporary} failed`);
      return this.#over;
    } finally {
      // Not before: a store that is closed waits only for the writers that it knows.
      this.#deps.onOver(this);
    }
  }

  async #closeFile(): Promise<void> {
    await this.#untilIdle();
    const file = this.#file;
    this.#file = undefined;
    if (file !== undefined) await closeUnneeded(file);
  }
}
