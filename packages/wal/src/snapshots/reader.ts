import { assert, ignoreError, RaftError, viewOf } from "@quorate/core";
import { crc32c } from "@quorate/wire";
import { corrupt, remedied } from "../files/damage.ts";
import type { Disk, DiskFile } from "../files/disk.ts";
import {
  blockBytes,
  blockContentBytes,
  blockHeadBytes,
  blocksBytes,
  blockSeed,
  reseeded,
  type SnapshotFile,
} from "./file.ts";
import type { SnapshotReader, StoredSnapshot } from "./store.ts";
import { SerialQueue } from "../files/serial-queue.ts";
import { closeUnneeded } from "../files/with-file.ts";

/** How many blocks are read from the file at once, and how much content is handed out as one chunk. */
const groupBlockCount = 16;

/** The content of some blocks, and the checksum of all content up to their end. */
interface Chunk {
  readonly content: Uint8Array;
  readonly checksum: number;
}

/** What a reader needs from its owner. */
export interface ReaderDeps {
  /** What to do about damage. */
  readonly remedy: string;
  /** Called when the file is no longer needed. */
  onClosed(): void;
}

/** Reads the content of one snapshot. Made by a store. */
export class FileSnapshotReader implements SnapshotReader {
  readonly #disk: Pick<Disk, "open">;
  readonly #place: SnapshotFile;
  readonly #deps: ReaderDeps;
  readonly #serial = new SerialQueue();
  #file: DiskFile | undefined;

  /** Reads the snapshot in `place`. */
  constructor(disk: Pick<Disk, "open">, place: SnapshotFile, deps: ReaderDeps) {
    this.#disk = disk;
    this.#place = place;
    this.#deps = deps;
  }

  /** Opens the file. Must be called first. Rejects with what the disk rejects with. */
  async begin(): Promise<void> {
    await this.#serial.take(async () => {
      try {
        this.#file = await this.#disk.open(this.#place.name);
      } catch (error) {
        this.#deps.onClosed();
        throw error;
      }
    });
  }

  get stored(): StoredSnapshot {
    return this.#place.stored;
  }

  async read(offset: number, lengthMax: number, spare?: Uint8Array): Promise<Uint8Array> {
    assert(offset >= 0 && lengthMax >= 0, "a piece of content lies after its start");
    return await this.#serial.take(async () => {
      const file = this.#openFile();
      const end = Math.min(offset + lengthMax, this.stored.contentBytes);
      if (end <= offset) return new Uint8Array(0);
      const last = Math.ceil(end / blockContentBytes);
      let bytes: Uint8Array | undefined;
      for (let first = Math.floor(offset / blockContentBytes); first < last;) {
        const until = Math.min(first + groupBlockCount, last);
        const { content } = await this.#readBlocks(file, first, until, undefined, spare);
        const start = first * blockContentBytes;
        if (start === offset && start + content.length === end) return content;
        bytes ??= new Uint8Array(end - offset);
        const from = Math.max(0, offset - start);
        bytes.set(content.subarray(from, end - start), start + from - offset);
        first = until;
      }
      assert(bytes !== undefined, "a piece of content lies in a block");
      return bytes;
    });
  }

  async *chunks(): AsyncGenerator<Uint8Array> {
    const { contentBytes, checksum } = this.stored;
    const count = Math.ceil(contentBytes / blockContentBytes);
    let found = 0;
    let ahead: Promise<Chunk> | undefined;
    for (let first = 0; first < count; first += groupBlockCount) {
      const chunk = await (ahead ?? this.#readChunk(first, found));
      this.#openFile();
      found = chunk.checksum;
      // The next chunk is read while this one is used. If that fails, it is told when its turn has come.
      const next = first + groupBlockCount;
      ahead = next < count ? this.#readChunk(next, found) : undefined;
      ahead?.catch(ignoreError);
      yield chunk.content;
    }
    if (found === checksum) return;
    const end = this.#place.blocksOffset + blocksBytes(contentBytes);
    throw this.#damaged(end);
  }

  async close(): Promise<void> {
    await this.#serial.take(async () => {
      const file = this.#file;
      if (file === undefined) return;
      this.#file = undefined;
      try {
        await closeUnneeded(file);
      } finally {
        // Not before: a file that is removed while it is open keeps its space.
        this.#deps.onClosed();
      }
    });
  }

  #openFile(): DiskFile {
    if (this.#file === undefined) throw new RaftError("closed", "the reader is closed");
    return this.#file;
  }

  /** Reads a group of blocks from `first` on, when its turn has come. */
  #readChunk(first: number, before: number): Promise<Chunk> {
    const count = Math.ceil(this.stored.contentBytes / blockContentBytes);
    const last = Math.min(first + groupBlockCount, count);
    return this.#serial.take(() => this.#readBlocks(this.#openFile(), first, last, before));
  }

  /**
   * Reads and verifies the blocks from `first` up to but not including `last`, and moves their content
   * together. `before` is the checksum of all content before them, if that with them is wanted.
   */
  async #readBlocks(
    file: DiskFile,
    first: number,
    last: number,
    before: number | undefined,
    spare?: Uint8Array,
  ): Promise<Chunk> {
    const { seed, blocksOffset } = this.#place;
    const contentEnd = Math.min(last * blockContentBytes, this.stored.contentBytes);
    const start = first * blockBytes;
    const length = blocksBytes(contentEnd) - start;
    const isLongEnough = spare !== undefined && spare.length >= length;
    const group = await file.read(blocksOffset + start, length, isLongEnough ? spare : undefined);
    if (group.length !== length) throw this.#damaged(blocksOffset + start);
    const view = viewOf(group);
    let checksum = before ?? 0;
    let end = 0;
    for (let number = first; number < last; number++) {
      const at = number * blockBytes - start;
      const content = group.subarray(at + blockHeadBytes, at + blockBytes);
      const ownSeed = blockSeed(number, seed);
      const own = crc32c(content, ownSeed);
      if (view.getUint32(at, true) !== own) throw this.#damaged(blocksOffset + start + at);
      if (before !== undefined) checksum = reseeded(content, checksum, own, ownSeed);
      group.copyWithin(end, at + blockHeadBytes, at + blockBytes);
      end += content.length;
    }
    return { content: group.subarray(0, end), checksum };
  }

  /** The error for content that is not what was written, noticed at `offset` of the file. */
  #damaged(offset: number): unknown {
    const error = corrupt(this.#place.name, offset, "the content does not match its checksum");
    return remedied(error, this.#deps.remedy);
  }
}
