import { assert } from "@quorate/core";
import { viewOf, withItem, writeField, writeRaw, writeVarint } from "./protobuf.ts";

/**
 * The size in bytes from which an encoded entry, a command or a result is referenced by a payload
 * instead of being copied into it. Below this size, a copy costs less than one more chunk to write.
 */
export const referenceBytesMin = 1024;

/** How many bytes of frames share a buffer. */
const sharedBytes = 8192;
/** Frames of up to this many bytes share a buffer. */
const frameBytesMax = sharedBytes / 8;

/**
 * Memory for frames that are sent. Small consecutive ones share a buffer: one for each would have to be
 * allocated outside the heap and tracked by the garbage collector, which costs more than to encode it. No
 * byte is handed out twice.
 */
export class FrameMemory {
  #buffer: ArrayBuffer | undefined;
  #usedBytes = 0;

  /** `length` zeros, which belong to the caller. */
  take(length: number): Uint8Array {
    if (length > frameBytesMax) return new Uint8Array(length);
    if (this.#buffer === undefined || this.#usedBytes + length > sharedBytes) {
      this.#buffer = new ArrayBuffer(sharedBytes);
      this.#usedBytes = 0;
    }
    const bytes = new Uint8Array(this.#buffer, this.#usedBytes, length);
    this.#usedBytes += length;
    return bytes;
  }
}

/**
 * Collects bytes in chunks: small parts are copied into one buffer, large ones become chunks of
 * their own, uncopied. The caller must know the size of the buffer in advance.
 */
export class ChunkWriter {
  readonly #partBytesMin: number;
  readonly #buffer: Uint8Array;
  #chunks: Uint8Array[] | undefined;
  /** What lies between `#start` and `#offset` is written, but not in any chunk yet. */
  #start = 0;
  #offset = 0;

  /**
   * Exactly `copiedBytes` must be copied; parts of `partBytesMin` bytes and more are not. Without `memory`,
   * the buffer is a new one.
   */
  constructor(copiedBytes: number, partBytesMin: number, memory?: FrameMemory) {
    this.#buffer = memory?.take(copiedBytes) ?? new Uint8Array(copiedBytes);
    this.#partBytesMin = partBytesMin;
  }

  /** Adds `count` zeros, which the caller may replace afterwards. */
  leaveFree(count: number): void {
    this.#offset += count;
  }

  /** Adds a one-byte tag and a varint. */
  field(tag: number, value: number): void {
    this.#offset = writeField(this.#buffer, this.#offset, tag, value);
  }

  /** Adds the length of `part` and its bytes. */
  prefixed(part: Uint8Array): void {
    this.#offset = writeVarint(this.#buffer, this.#offset, part.length);
    this.raw(part);
  }

  /** Adds the bytes of `part`. If it is large, it must not be changed from now on. */
  raw(part: Uint8Array): void {
    if (part.length < this.#partBytesMin) {
      this.#offset = writeRaw(this.#buffer, this.#offset, part);
    } else {
      this.#cut();
      this.#chunks = withItem(this.#chunks, part);
    }
  }

  /** The chunks, in order. Nothing may be added afterwards. */
  finish(): Uint8Array[] {
    this.#cut();
    assert(this.#offset === this.#buffer.length, "the chunks take the bytes that were counted");
    return this.#chunks ?? [];
  }

  #cut(): void {
    if (this.#start === this.#offset) return;
    // A view of the whole would cost more than the buffer itself, if that is small.
    const isWhole = this.#start === 0 && this.#offset === this.#buffer.length;
    const chunk = isWhole ? this.#buffer : viewOf(this.#buffer, this.#start, this.#offset);
    this.#chunks = withItem(this.#chunks, chunk);
    this.#start = this.#offset;
  }
}
