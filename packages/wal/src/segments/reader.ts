import { type LogIndex, RaftError } from "@quorate/core";
import { crc32c } from "@quorate/wire";
import {
  type Batch,
  batchBytes,
  batchHeaderBytes,
  type BatchHeader,
  decodeBatch,
  decodeBatchHeader,
  isMarker,
  numberAt,
  trailerBytes,
} from "./batch.ts";
import { repeats, roundUp } from "../files/bytes.ts";
import type { DiskFile, ReadableDisk } from "../files/disk.ts";
import { fileSeed } from "../files/header.ts";
import type { Segment } from "./file.ts";
import { offsetAfter, positionOf, sectorContentBytes, unstamp } from "./sectors.ts";
import { alignmentBytes, sectorBytes, type SegmentHeader } from "./segment.ts";
import { withFile } from "../files/with-file.ts";

/** One attempt to read a batch at `offset` bytes. Each case calls for a different recovery. */
export type BatchRead =
  /** A complete batch, with its checksums verified, and its bytes without stamps. Continue at `next`. */
  | {
      readonly kind: "batch";
      readonly batch: Batch;
      readonly bytes: Uint8Array;
      readonly next: number;
    }
  /** Nothing was written from here to the end of the segment. */
  | { readonly kind: "end"; readonly offset: number }
  /**
   * Part of this reads as unwritten, as after a crash (`doubt.ts` has the exceptions). Cut at
   * `offset`, unless something from `resume` on shows that more was written later. `header` is set
   * if the batch's head is intact; the batch then ends at `resume`.
   */
  | {
      readonly kind: "torn";
      readonly offset: number;
      readonly resume: number;
      readonly header: BatchHeader | undefined;
    }
  /**
   * All of this was written once, but it no longer matches its checksum. Refuse to start. `header`
   * is set if only the payload has changed; the batch then ends at `resume`.
   */
  | {
      readonly kind: "corrupt";
      readonly offset: number;
      readonly resume: number;
      readonly detail: string;
      readonly header: BatchHeader | undefined;
    };

/** An intact head, whatever became of what follows it. */
export interface FoundHead {
  readonly offset: number;
  readonly header: BatchHeader;
}

/** The least that is read from a file at once, in bytes. */
const windowBytes = 1024 * 1024;

/**
 * Reads one segment, through a window of bounded size. Offsets are those in the file; lengths, and the bytes
 * that are read, leave out the stamps.
 */
export class SegmentReader {
  readonly #file: DiskFile;
  readonly #header: SegmentHeader;
  readonly #seed: number;
  /** The length of the file. */
  readonly size: number;
  #window: Uint8Array = new Uint8Array(0);
  /** Where the window begins, as `positionOf` counts. */
  #windowPosition = 0;

  /** Reads `file`, which starts with `header` and is `size` bytes long. */
  constructor(file: DiskFile, header: SegmentHeader, size: number) {
    this.#file = file;
    this.#header = header;
    this.#seed = fileSeed(header);
    this.size = size;
  }

  /** What is at `offset`, a multiple of `alignmentBytes`. */
  async readBatch(offset: number): Promise<BatchRead> {
    const head = await this.read(offset, batchHeaderBytes + trailerBytes);
    const header = decodeBatchHeader(head, 0, this.#seed);
    if (header === undefined) return await this.#classifyHeader(offset, head);

    const length = batchBytes(header.payloadBytes);
    const bytes = await this.read(offset, length);
    const resume = this.#after(offset, length);
    const payload = bytes.subarray(batchHeaderBytes, batchHeaderBytes + header.payloadBytes);
    if (payload.length < header.payloadBytes || crc32c(payload, this.#seed) !== header.payloadCrc) {
      const torn =
        this.#hasUnwrittenSector(bytes, offset, length) ||
        this.#isUnwritten(bytes, length - trailerBytes, length);
      if (torn) return { kind: "torn", offset, resume, header };
      const detail = "the payload does not match its checksum";
      return { kind: "corrupt", offset, resume, detail, header };
    }
    return decoded(header, payload, { bytes, offset, next: resume });
  }

  /** The head of the batch at `offset`, if it is intact, and the trailer is cut off or reads as fill. */
  async headIfEndIsUnwritten(offset: number): Promise<BatchHeader | undefined> {
    const header = decodeBatchHeader(await this.read(offset, batchHeaderBytes), 0, this.#seed);
    if (header === undefined) return undefined;
    const at = this.#after(offset, batchBytes(header.payloadBytes) - trailerBytes);
    const trailer = await this.read(at, trailerBytes);
    const isCutOff = trailer.length < trailerBytes;
    return isCutOff || this.#isUnwritten(trailer, 0, trailerBytes) ? header : undefined;
  }

  /** The first batch number above `number` in an intact head or trailer from `offset` on. */
  async findBatchAfter(offset: number, number: number): Promise<number | undefined> {
    return await this.#search(offset, (bytes, inside) => {
      const found = numberAt(bytes, inside, this.#seed);
      return found !== undefined && found > number ? found : undefined;
    });
  }

  /**
   * The first head from `offset` on with a number above `number` that follows an entry before
   * `prevBefore`.
   */
  async findHeadAfter(
    offset: number,
    number: number,
    prevBefore: LogIndex = Number.POSITIVE_INFINITY,
  ): Promise<FoundHead | undefined> {
    return await this.#search(offset, (bytes, inside, at) => {
      const header = isMarker(bytes, inside)
        ? decodeBatchHeader(bytes, inside, this.#seed)
        : undefined;
      if (header === undefined || header.number <= number) return undefined;
      return header.prev.index < prevBefore
        ? { offset: this.#after(at, inside), header }
        : undefined;
    });
  }

  /**
   * The first thing that `look` finds at a multiple of `alignmentBytes` from `offset` on. It looks `inside`
   * of `bytes` that were read `at` an offset.
   */
  async #search<Found>(
    offset: number,
    look: (bytes: Uint8Array, inside: number, at: number) => Found | undefined,
  ): Promise<Found | undefined> {
    for (let at = offset; at < this.size;) {
      const bytes = await this.read(at, windowBytes);
      // A head may reach into the next window, which starts where none fits into this one any more.
      const isLast = bytes.length < windowBytes;
      const end = isLast ? bytes.length : bytes.length - batchHeaderBytes + 1;
      let inside = 0;
      for (; inside < end; inside += alignmentBytes) {
        const found = look(bytes, inside, at);
        if (found !== undefined) return found;
      }
      if (isLast) break;
      at = this.#after(at, inside);
    }
    return undefined;
  }

  /**
   * Classifies a place where no header can be read. Sectors reach the disk whole, so a partly written
   * header shows nothing but fill in its share of some sector. A file cut elsewhere shows fill
   * right after the header, where a complete batch has an entry or its trailer.
   */
  async #classifyHeader(offset: number, head: Uint8Array): Promise<BatchRead> {
    const resume = this.#after(offset, alignmentBytes);
    const headUnwritten = this.#isUnwritten(head, 0, batchHeaderBytes);
    if (headUnwritten && (await this.isUnwrittenFrom(offset))) return { kind: "end", offset };
    const torn =
      this.#hasUnwrittenSector(head, offset, batchHeaderBytes) ||
      this.#isUnwritten(head, batchHeaderBytes, batchHeaderBytes + trailerBytes);
    if (torn) return { kind: "torn", offset, resume, header: undefined };
    const detail = "the batch header does not match its checksum";
    return { kind: "corrupt", offset, resume, detail, header: undefined };
  }

  /** Whether nothing was written from `offset`, a multiple of `alignmentBytes`, to the end of the segment. */
  async isUnwrittenFrom(offset: number): Promise<boolean> {
    for (let at = offset; at < this.size; at = this.#after(at, windowBytes)) {
      if (!this.#isUnwritten(await this.read(at, windowBytes), 0, windowBytes)) return false;
    }
    return true;
  }

  /** Whether some sector holds nothing but fill in its share of the `length` bytes at `offset`. */
  #hasUnwrittenSector(bytes: Uint8Array, offset: number, length: number): boolean {
    const content = sectorContentBytes(this.#header);
    for (let start = 0; start < length;) {
      const end = Math.min(length, start + content - (((offset % sectorBytes) + start) % content));
      if (this.#isUnwritten(bytes, start, end)) return true;
      start = end;
    }
    return false;
  }

  /** Whether `bytes` hold fill, or have ended, in all of `[start, end)`. `start` is aligned. */
  #isUnwritten(bytes: Uint8Array, start: number, end: number): boolean {
    return repeats(bytes.subarray(start, end), this.#header.fill);
  }

  /** The bytes at `offset`; fewer than `length` only where the file ends. They must not be changed. */
  async read(offset: number, length: number): Promise<Uint8Array> {
    const position = positionOf(this.#header, offset);
    const wanted = Math.min(length, positionOf(this.#header, this.size) - position);
    if (wanted <= 0) return new Uint8Array(0);
    const windowEnd = this.#windowPosition + this.#window.length;
    if (position < this.#windowPosition || position + wanted > windowEnd) {
      // Whole sectors: without its stamp, it is unknown whether a sector was written.
      const from = offset - (offset % sectorBytes);
      const to = roundUp(this.#after(offset, Math.max(wanted, windowBytes)), sectorBytes);
      const bytes = await this.#file.read(from, Math.min(to, this.size) - from);
      this.#window = unstamp(this.#header, from, bytes);
      this.#windowPosition = positionOf(this.#header, from);
    }
    const start = position - this.#windowPosition;
    return this.#window.subarray(start, start + wanted);
  }

  #after(offset: number, length: number): number {
    return offsetAfter(this.#header, offset, length);
  }
}

/** Opens a segment for reading while `use` runs. */
export async function readSegment<T>(
  disk: Pick<ReadableDisk, "open">,
  { name, header, size }: Pick<Segment, "name" | "header" | "size">,
  use: (reader: SegmentReader) => Promise<T>,
): Promise<T> {
  return await withFile(disk, name, async (file) => {
    return await use(new SegmentReader(file, header, size));
  });
}

function decoded(
  header: BatchHeader,
  payload: Uint8Array,
  found: { readonly bytes: Uint8Array; readonly offset: number; readonly next: number },
): BatchRead {
  const { bytes, offset, next } = found;
  try {
    return { kind: "batch", batch: decodeBatch(header, payload), bytes, next };
  } catch (error) {
    if (!(error instanceof RaftError)) throw error;
    return { kind: "corrupt", offset, resume: next, detail: error.message, header: undefined };
  }
}
