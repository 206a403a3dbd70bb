/** The maximum size of a number, in bytes: 53 bits in groups of seven. */
export const numberBytesMax = 8;

/** The size of the count that `padded` writes, in bytes. */
export const paddedBytes = 3;

/** The largest count that `padded` can write. */
export const paddedMax: number = 2 ** 21 - 1;

/**
 * Writes numbers and bytes into a buffer, one after the other, without allocating memory. Anything beyond
 * its end is lost, and only `fits` shows that. So the size need not be known in advance.
 */
export class FlightWriter {
  readonly bytes: Uint8Array;
  /** The offset of the next byte. */
  offset = 0;

  constructor(bytes: Uint8Array) {
    this.bytes = bytes;
  }

  /** Whether everything that was written is in the buffer. */
  get fits(): boolean {
    return this.offset <= this.bytes.length;
  }

  /** Writes a varint. Anything but a safe integer of at least 0 is written as the largest one. */
  number(value: number): void {
    if (value >= 0 && value < 0x80) this.bytes[this.offset++] = value;
    else if ((value & 0x7fff_ffff) === value) this.word(value);
    else this.#longNumber(value);
  }

  #longNumber(value: number): void {
    let rest = Number.isSafeInteger(value) && value >= 0 ? value : Number.MAX_SAFE_INTEGER;
    while (rest > 0x7fff_ffff) {
      this.bytes[this.offset++] = (rest & 0x7f) | 0x80;
      rest = Math.floor(rest / 0x80);
    }
    this.word(rest);
  }

  /** Writes the varint of the lowest 32 bits of `value`. Unlike `number`, it never computes with floats. */
  word(value: number): void {
    const { bytes } = this;
    let { offset } = this;
    let rest = value | 0;
    for (; rest >>> 7 !== 0; rest >>>= 7) bytes[offset++] = (rest & 0x7f) | 0x80;
    bytes[offset] = rest;
    this.offset = offset + 1;
  }

  /** Writes a varint of three bytes at `offset`, whatever its value, so that it can be overwritten later. */
  padded(offset: number, value: number): void {
    const { bytes } = this;
    bytes[offset] = (value & 0x7f) | 0x80;
    bytes[offset + 1] = ((value >>> 7) & 0x7f) | 0x80;
    bytes[offset + 2] = (value >>> 14) & 0x7f;
  }

  flag(value: boolean): void {
    this.number(value ? 1 : 0);
  }

  /** Writes the length of `source` and its bytes. */
  prefixed(source: Uint8Array): void {
    this.number(source.length);
    if (this.offset + source.length <= this.bytes.length) this.bytes.set(source, this.offset);
    this.offset += source.length;
  }
}
