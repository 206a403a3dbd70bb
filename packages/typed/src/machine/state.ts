import { ignoreError, RaftError } from "@quorate/core";
import { allEnded } from "@quorate/runtime";
import { crc32c } from "@quorate/wire";
import { put } from "../values/plain.ts";
import { Transaction } from "../drafts/transaction.ts";
import { firstFormat, type Formats, type StateEncoder, type TypedFormat } from "./format.ts";
import { type Image, readSaved, snapshotChunks } from "./snapshot.ts";

/** How many bytes are encoded before yielding to the event loop. */
const blockBytes = 32 * 1024;

/** The most that a digest encodes at a time, however much the commands write meanwhile. */
const digestBlockBytesMax = 1024 * 1024;

/**
 * Digests also measure the state, but a replica takes few of a large one. So the state measures itself once
 * it may have grown by this share. It waits for more commits than lie between two digests by default, so that
 * commands which overwrite large values do not keep it busy.
 */
const unmeasuredShareMax = 1 / 8;
const unmeasuredCommitCountMax = 4096;

/** How much had been written to the state at some moment. */
interface Writes {
  readonly commitCount: number;
  readonly bytes: number;
}

/** Which state an encoder reads. */
interface View {
  readonly image: Image;
  readonly writes: Writes;
}

/** The state of one replica, with its snapshots and its digest. */
export class KeptState {
  readonly #pause: () => Promise<void>;
  #image: Image = [new Set(), {}];
  #format = firstFormat;
  /** The encoder of the snapshot that is being read, if any. */
  #saving: StateEncoder | undefined;
  /** The encoders of the digests that are being computed, with their results. */
  readonly #digesting = new Map<StateEncoder, Promise<unknown>>();
  #memoryBytes = 0;
  #writes: Writes = { commitCount: 0, bytes: 0 };
  /** The writes when the latest digest began. */
  #digestedWrites = this.#writes;
  /** The writes to the state that `#memoryBytes` describes. */
  #measuredWrites = this.#writes;
  #isMeasuring = false;

  /** `pause` lets other work go on between two blocks of a large state. */
  constructor(pause: () => Promise<void>) {
    this.#pause = pause;
  }

  /** The format of its snapshots and digests: the newest that an entry has had. */
  get format(): TypedFormat {
    return this.#format;
  }

  /** An entry of `format` is applied. */
  adopt(format: TypedFormat): void {
    if (format.number > this.#format.number) this.#format = format;
  }

  /** Roughly how much memory it took at the last snapshot, restore, digest or `measure`. */
  get memoryBytes(): number {
    return this.#memoryBytes;
  }

  /** Begins to bring `memoryBytes` up to date. */
  measure(): void {
    if (this.#isMeasuring || this.#writes === this.#digestedWrites) return;
    this.#isMeasuring = true;
    const end = (): void => void (this.#isMeasuring = false);
    void this.digest().catch(ignoreError).then(end);
  }

  /** Whether it has ever been given an initial field of this name. */
  knows(name: unknown): boolean {
    return this.#image[0].has(name);
  }

  /** Takes the `fields` that it does not know, unless a command has set them. Returns their names. */
  introduce(fields: ReadonlyMap<unknown, unknown>): readonly unknown[] {
    const [known, state] = this.#image;
    const names = [...fields.keys()].filter((name) => !known.has(name));
    for (const name of names) {
      this.#image.forEach(this.#preserve);
      known.add(name);
      if (!Object.hasOwn(state, String(name))) put(state, name, fields.get(name));
    }
    return names;
  }

  begin(): Transaction {
    return new Transaction(this.#image[1]);
  }

  /** Makes the changes of a transaction that was prepared. */
  commit(transaction: Transaction): void {
    transaction.commit(this.#preserve);
    const commitCount = this.#writes.commitCount + 1;
    const bytes = this.#writes.bytes + transaction.writtenBytes;
    this.#writes = { commitCount, bytes };
    const digested = this.#digestedWrites;
    const isStale =
      commitCount - digested.commitCount > unmeasuredCommitCountMax &&
      bytes - digested.bytes > unmeasuredShareMax * this.#memoryBytes;
    if (isStale) this.measure();
  }

  /** The state as it is now, which may be read while it changes, until the next call; and `registry`. */
  save(registry: unknown): AsyncIterable<Uint8Array> {
    this.#saving = this.#format.newEncoder([...this.#image, registry]);
    return snapshotChunks(this.#format, this.#savedBlocks(this.#saving, this.#view()));
  }

  /** Resolves with the registry that was saved. */
  async restore(chunks: AsyncIterable<Uint8Array>, formats: Formats): Promise<unknown> {
    // There may not be memory for both states, and a digest keeps the earlier one alive.
    if (this.#digesting.size > 0) await allEnded([...this.#digesting.values()]);
    this.#image = [new Set(), {}];
    const { saved, format } = await readSaved(chunks, formats);
    const [known, state, registry] = saved;
    this.#format = format;
    this.#image = [known, state];
    await this.digest();
    return registry;
  }

  /**
   * The digest of the state as it is now, which may change before the promise resolves. It covers the order
   * of keys too, which commands can see.
   */
  digest(): Promise<Uint8Array> {
    const encoder = this.#format.newEncoder(this.#image);
    this.#digestedWrites = this.#writes;
    const blocks = this.#blocks(encoder, this.#view(), digestBlockBytesMax);
    const digest = checksumOf(blocks).finally(() => this.#digesting.delete(encoder));
    this.#digesting.set(encoder, digest);
    return digest;
  }

  #view(): View {
    return { image: this.#image, writes: this.#writes };
  }

  async *#savedBlocks(encoder: StateEncoder, view: View): AsyncGenerator<Uint8Array> {
    try {
      for await (const block of this.#blocks(encoder, view, blockBytes)) {
        if (encoder !== this.#saving) {
          throw new RaftError("snapshot_failed", "a later snapshot has begun");
        }
        yield block;
      }
    } finally {
      if (encoder === this.#saving) this.#saving = undefined;
    }
  }

  /**
   * Encodes `view`, and takes its size. Blocks grow with what commands write during a pause, up to
   * `blockBytesMax`. Otherwise the state could grow much faster than it is measured.
   */
  async *#blocks(
    encoder: StateEncoder,
    { image, writes }: View,
    blockBytesMax: number,
  ): AsyncGenerator<Uint8Array> {
    for (let bytes = blockBytes; ;) {
      const block = encoder.take(bytes);
      yield block;
      if (block.length < bytes) break;
      const before = this.#writes.bytes;
      await this.#pause();
      bytes = Math.min(blockBytes + this.#writes.bytes - before, blockBytesMax);
    }
    // A later view of a state that has shrunk may have ended first.
    if (image !== this.#image || writes.commitCount < this.#measuredWrites.commitCount) return;
    this.#memoryBytes = encoder.memoryBytes;
    this.#measuredWrites = writes;
  }

  readonly #preserve = (object: object): void => {
    this.#saving?.preserve(object);
    if (this.#digesting.size === 0) return;
    for (const encoder of this.#digesting.keys()) encoder.preserve(object);
  };
}

/** The CRC32C of `blocks`, and their length. */
async function checksumOf(blocks: AsyncIterable<Uint8Array>): Promise<Uint8Array> {
  let sum = 0;
  let length = 0;
  for await (const block of blocks) {
    sum = crc32c(block, sum);
    length += block.length;
  }
  const digest = new DataView(new ArrayBuffer(8));
  digest.setUint32(0, sum, true);
  digest.setUint32(4, length, true);
  return new Uint8Array(digest.buffer);
}
