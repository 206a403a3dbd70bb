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
