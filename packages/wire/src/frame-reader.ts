import { assert, RaftError } from "@quorate/core";
import {
  decodeHeader,
  type Frame,
  type FrameHeader,
  frameHeaderBytes,
  framePayloadBytesMax,
  verifyFrame,
} from "./frame.ts";
import { allocateOwn } from "./own-buffers.ts";
import { viewOf, withItem, writeRaw } from "./protobuf.ts";

const nothing = new Uint8Array(0);

/** How a `FrameReader` behaves. */
export interface FrameReaderOptions {
  /**
   * The longest frame to accept, header included, in bytes: at least 16, at most 2^32 + 15. A longer
   * one is `too_large` as soon as its header has arrived.
   */
  readonly frameBytesMax: number;
}

/** Up to this many bytes of a frame are allocated as soon as they are announced. */
const eagerCapacityBytes = 1024 * 1024;

/** The beginning of a frame whose end has not arrived. */
interface PartialFrame {
  /** Holds `count` bytes of the frame, and may be longer. */
  buffer: Uint8Array;
  count: number;
  /** Known once `count` reaches 16. */
  header: FrameHeader | undefined;
}

/**
 * Splits a stream of bytes into frames, however the stream is cut into chunks. Holds at most one incomplete
 * frame, in a buffer of at most 1 MiB or twice what has arrived of it, whichever is more.
 */
export class FrameReader {
  readonly #frameBytesMax: number;
  /** Undefined between two frames. */
  #partial: PartialFrame | undefined;
  /** The frames that the current chunk has completed, if any. */
  #frames: Frame[] | undefined;
  #failed = false;

  /** Throws `invalid_options` if the limit is out of range. */
  constructor(options: FrameReaderOptions) {
    const limit = options.frameBytesMax;
    const limitMax = frameHeaderBytes + framePayloadBytesMax;
    if (!Number.isSafeInteger(limit) || limit < frameHeaderBytes || limit > limitMax) {
      const range = `[${frameHeaderBytes}, ${limitMax}]`;
      throw new RaftError(
        "invalid_options",
        `frameBytesMax is ${limit}, not an integer in ${range}`,
      );
    }
    this.#frameBytesMax = limit;
  }

  /**
   * Takes the next bytes of the stream and returns the frames that they complete, in order. The payload of
   * a frame that fills at least half of `chunk` aliases it, so the chunk must not be changed afterwards;
   * smaller ones are copied, so that keeping one does not keep the whole chunk in memory. A payload is a
   * plain `Uint8Array`, whatever the class of `chunk`.
   *
   * Throws `malformed`, `unsupported_version` or `too_large`. The frames before the bad one in this
   * chunk are lost with it: drop the connection. The reader must not be used again.
   */
  push(chunk: Uint8Array): Frame[] {
    assert(!this.#failed, "a reader is not used after it threw");
    this.#failed = true; // Stays true unless the end of the chunk is reached.
    let offset = 0;
    while (offset < chunk.length) {
      offset =
        this.#partial === undefined
          ? this.#begin(chunk, offset)
          : this.#resume(this.#partial, chunk, offset);
    }
    this.#failed = false;
    const frames = this.#frames ?? [];
    this.#frames = undefined;
    return frames;
  }

  /** Reads a frame that begins at `offset`, or what there is of it. Returns the offset after it. */
  #begin(chunk: Uint8Array, offset: number): number {
    const count = chunk.length - offset;
    const header = count < frameHeaderBytes ? undefined : this.#decodeHeader(chunk, offset);
    const end = offset + frameHeaderBytes + (header?.payloadBytes ?? 0);
    if (header !== undefined && end <= chunk.length) {
      const payload = viewOf(chunk, offset + frameHeaderBytes, end);
      const isSmall = 2 * payload.length < payload.buffer.byteLength;
      this.#complete(header, isSmall ? copyOf(payload) : payload);
      return end;
    }
    const partial = { buffer: nothing, count: 0, header };
    const frameBytes = header === undefined ? count : end - offset;
    append(partial, viewOf(chunk, offset, chunk.length), frameBytes);
    this.#partial = partial;
    return chunk.length;
  }

  /** Adds to an incomplete frame what it lacks, as far as `chunk` has it. Returns the offset after that. */
  #resume(partial: PartialFrame, chunk: Uint8Array, offset: number): number {
    const wanted = frameHeaderBytes + (partial.header?.payloadBytes ?? 0);
    const taken = Math.min(wanted - partial.count, chunk.length - offset);
    append(partial, viewOf(chunk, offset, offset + taken), wanted);
    if (partial.header === undefined && partial.count === frameHeaderBytes) {
      partial.header = this.#decodeHeader(partial.buffer, 0);
    }
    const header = partial.header;
    if (header !== undefined && partial.count === frameHeaderBytes + header.payloadBytes) {
      this.#complete(header, viewOf(partial.buffer, frameHeaderBytes, partial.count));
      this.#partial = undefined;
    }
    return offset + taken;
  }

  #complete(header: FrameHeader, payload: Uint8Array): void {
    this.#frames = withItem(this.#frames, verifyFrame(header, payload));
  }

  #decodeHeader(bytes: Uint8Array, offset: number): FrameHeader {
    const header = decodeHeader(bytes, offset);
    const frameBytes = frameHeaderBytes + header.payloadBytes;
    if (frameBytes > this.#frameBytesMax) {
      const limit = `the limit is ${this.#frameBytesMax}`;
      throw new RaftError("too_large", `a frame of ${frameBytes} bytes is announced, ${limit}`);
    }
    return header;
  }
}

function copyOf(payload: Uint8Array): Uint8Array {
  const copy = allocateOwn(payload.length);
  copy.set(payload);
  return copy;
}

/**
 * Adds `chunk` to a frame that will have `frameBytes` bytes, as far as is known. Beyond `eagerCapacityBytes`,
 * the buffer doubles, so that it grows with what has arrived and not with what is announced.
 */
function append(partial: PartialFrame, chunk: Uint8Array, frameBytes: number): void {
  const count = partial.count + chunk.length;
  if (count > partial.buffer.length) {
    const capacity = Math.max(count, 2 * partial.buffer.length, eagerCapacityBytes);
    const grown = allocateOwn(Math.min(frameBytes, capacity));
    writeRaw(grown, 0, viewOf(partial.buffer, 0, partial.count));
    partial.buffer = grown;
  }
  partial.count = writeRaw(partial.buffer, partial.count, chunk);
}
