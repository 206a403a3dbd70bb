import { at } from "@quorate/core";
import { viewOf, withItem } from "./protobuf.ts";

/** What a `ByteReader` needs to know about the format that it reads. */
export interface ByteFormat {
  /** The longest varint, in bytes. The default is 10, as in protobuf. */
  readonly varintBytesMax?: number;
  /** Makes the error for bytes that break the format. `problem` is a sentence such as "it is cut short". */
  readonly malformed: (problem: string) => Error;
}

/**
 * Reads a format whose fields have a fixed order and no tags; `ProtoReader` is for protobuf. Every method
 * throws the error of the format if the bytes end too soon, or if a value is out of range.
 *
 * A format adds its own kinds of fields as functions of a reader, and keeps what they need in `format`.
 * Subclasses would make these methods polymorphic, and the store reads every command through them.
 */
export class ByteReader<Format extends ByteFormat = ByteFormat> {
  /** All the bytes, including those that have been read. */
  readonly source: Uint8Array;
  readonly format: Format;
  #offset = 0;

  constructor(bytes: Uint8Array, format: Format) {
    this.source = bytes;
    this.format = format;
  }

  /** The offset of the next byte to read. */
  get offset(): number {
    return this.#offset;
  }

  /** How many bytes have not been read. */
  get left(): number {
    return this.source.length - this.#offset;
  }

  /** Reads a varint of at most `most`: seven bits in each byte, the lowest first. */
  number(most: number = Number.MAX_SAFE_INTEGER): number {
    const first = this.source[this.#offset];
    if (first === undefined || first > 0x7f || first > most) return this.#longNumber(most);
    this.#offset += 1;
    return first;
  }

  #longNumber(most: number): number {
    const bytes = this.source;
    const end = this.#offset + (this.format.varintBytesMax ?? 10);
    let value = 0;
    for (let offset = this.#offset, factor = 1; offset < end; factor *= 0x80) {
      const byte = bytes[offset++];
      if (byte === undefined) throw this.format.malformed("it is cut short");
      value += (byte & 0x7f) * factor;
      if (byte > 0x7f) continue;
      this.#offset = offset;
      return this.#within(value, most);
    }
    throw this.format.malformed("a number is too long");
  }

  /** Reads a varint of at least `least` and at most `most`. */
  numberFrom(least: number, most?: number): number {
    const value = this.number(most);
    if (value >= least) return value;
    throw this.format.malformed(`a number is ${value}, must be at least ${least}`);
  }

  /** Reads a big-endian number of `size` bytes, which is at most `most`. */
  fixed(size: number, most: number = Number.MAX_SAFE_INTEGER): number {
    const bytes = this.source;
    const start = this.skip(size);
    let value = 0;
    for (let offset = start; offset < start + size; offset++) {
      value = value * 0x100 + (bytes[offset] ?? 0);
    }
    return this.#within(value, most);
  }

  /** Reads 0 as false and 1 as true. */
  flag(): boolean {
    return this.number(1) === 1;
  }

  /** Reads a position in `choices`, and returns the choice there. */
  choice<Choice>(choices: readonly Choice[]): Choice {
    return at(choices, this.number(choices.length - 1));
  }

  /** Returns a view of the next `length` bytes. By default, a varint before them gives their length. */
  bytes(length: number = this.number()): Uint8Array {
    return viewOf(this.source, this.skip(length), this.#offset);
  }

  /** Reads a count, and that many items with `next`. The default limit allows for one byte per item. */
  list<Item>(next: () => Item, countMax: number = this.left): Item[] {
    let items: Item[] | undefined;
    for (let count = this.number(countMax); count > 0; count--) items = withItem(items, next());
    return items ?? [];
  }

  /** Reads items with `next` up to the end of the bytes. */
  rest<Item>(next: () => Item): Item[] {
    let items: Item[] | undefined;
    while (this.left > 0) items = withItem(items, next());
    return items ?? [];
  }

  /** Passes over `count` bytes, and returns the offset at which they begin. */
  skip(count: number): number {
    const start = this.#offset;
    if (count > this.source.length - start) throw this.format.malformed("it is cut short");
    this.#offset = start + count;
    return start;
  }

  #within(value: number, most: number): number {
    if (value > most) throw this.format.malformed(`a number is ${value}, must be at most ${most}`);
    // `| 0` makes a small integer. In V8, a field that has held a float takes more memory in every object.
    return value <= 0x7fff_ffff ? value | 0 : value;
  }
}
