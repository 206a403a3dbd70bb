import { type Bytes, copyBytes } from "../model/bytes.ts";
import type { KeyValue, LeaseId } from "../model/keys.ts";

/** Writes the fields that FORMAT.md describes into a buffer that grows. */
export class Writer {
  /** How many bytes were written. Lower it to take some back. */
  length = 0;
  #bytes = new Uint8Array(64);

  /** A copy of what was written. The writer is empty afterwards. */
  take(): Uint8Array {
    const bytes = this.#bytes.slice(0, this.length);
    this.length = 0;
    return bytes;
  }

  /** Like `take`, but returns a view, which the next write overwrites. */
  lend(): Uint8Array {
    const bytes = this.#bytes.subarray(0, this.length);
    this.length = 0;
    return bytes;
  }

  /** A varint. Below 128, that is one byte. */
  number(value: number): this {
    this.#reserve(8);
    const bytes = this.#bytes;
    let at = this.length;
    for (; value > 0x7f; value = Math.floor(value / 0x80)) bytes[at++] = value | 0x80;
    bytes[at] = value;
    this.length = at + 1;
    return this;
  }

  /** Whether it is negative, and then its magnitude. */
  signed(value: number): this {
    return this.flag(value < 0).number(Math.abs(value));
  }

  /** Whether there is a number, and then that number with its sign. */
  optionalSigned(value: number | undefined): this {
    return value === undefined ? this.flag(false) : this.flag(true).signed(value);
  }

  /** A big-endian number of `size` bytes. */
  fixed(value: number, size: number): this {
    this.#reserve(size);
    for (let at = size - 1; at >= 0; at--, value = Math.floor(value / 0x100)) {
      this.#bytes[this.length + at] = value & 0xff;
    }
    this.length += size;
    return this;
  }

  flag(value: boolean | undefined): this {
    return this.number(value === true ? 1 : 0);
  }

  /** Bytes without their length. */
  raw(bytes: Bytes): this {
    this.#reserve(bytes.length);
    copyBytes(bytes, this.#bytes, this.length);
    this.length += bytes.length;
    return this;
  }

  bytes(bytes: Bytes): this {
    return this.number(bytes.length).raw(bytes);
  }

  lease(id: LeaseId): this {
    return this.bytes(id);
  }

  list<Item>(items: readonly Item[], write: (item: Item) => unknown): this {
    this.number(items.length);
    for (const item of items) write(item);
    return this;
  }

  entry(entry: Omit<KeyValue, "value">, value: Bytes): this {
    this.bytes(entry.key).bytes(value).number(entry.createRevision).number(entry.modRevision);
    return this.number(entry.version).lease(entry.lease).number(entry.index);
  }

  #reserve(count: number): void {
    if (this.length + count > this.#bytes.length) this.#grow(count);
  }

  #grow(count: number): void {
    const larger = new Uint8Array(2 * this.length + count + 64);
    larger.set(this.#bytes.subarray(0, this.length));
    this.#bytes = larger;
  }
}
