// This uses no `ByteReader`. It is on the hot path of typed commands, reads 32-bit varints with bit
// operations, and continues a value from one block to the next.
import { RaftError } from "@quorate/core";
import { readAscii } from "./ascii.ts";
import { dateAt, emptyOf, isObject, type Kind, put } from "./plain.ts";
import { tags } from "./tags.ts";

/**
 * The value that `bytes` encode from `start` on. It shares no memory with them. Throws `malformed`.
 * `onKey` gets each key and each item of a set before it is added, and may throw.
 */
export function decodeData(bytes: Uint8Array, start = 0, onKey?: (key: unknown) => void): unknown {
  const decoder = new DataDecoder(onKey);
  decoder.add(bytes, start);
  return decoder.end();
}

const nothing = new Uint8Array(0);

const holderKinds: readonly Kind[] = ["object", "dictionary", "array", "map", "set"];

/** Decodes the blocks of a `DataEncoder` as they come. Its methods throw `malformed`. */
export class DataDecoder {
  readonly #objects: object[] = [];
  /**
   * The decoded objects that have contents. `#begunCount` says how many of them the decoder has
   * begun to fill.
   */
  readonly #holders: object[] = [];
  #begunCount = 0;
  readonly #result: unknown[] = [];
  /** What is being filled, how many values it still lacks, and the key that waits for its value. */
  #target: object = this.#result;
  #lackCount = 1;
  #key: unknown;
  #bytes: Uint8Array = nothing;
  #at = 0;
  readonly #onKey: ((key: unknown) => void) | undefined;

  constructor(onKey?: (key: unknown) => void) {
    this.#onKey = onKey;
  }

  /** Reads the next block, from `start` on. */
  add(block: Uint8Array, start = 0): void {
    this.#bytes = block;
    for (this.#at = start; this.#at < block.length;) {
      if (this.#lackCount > 0) this.#place(this.#value());
      else this.#begin();
    }
  }

  /** The value, once all blocks were added. */
  end(): unknown {
    if (this.#lackCount > 0 || this.#begunCount < this.#holders.length) {
      throw malformed("is cut short");
    }
    return this.#result[0];
  }

  #begin(): void {
    const target = this.#holders[this.#begunCount++];
    if (target === undefined) throw malformed("goes on after its end");
    this.#target = target;
    this.#lackCount = this.#varint();
    const hasPairs = !Array.isArray(target) && !(target instanceof Set);
    if (hasPairs && this.#lackCount % 2 === 1) throw malformed("has a key without a value");
  }

  #place(value: unknown): void {
    const target = this.#target;
    const isSecond = --this.#lackCount % 2 === 0;
    if (Array.isArray(target)) target.push(value);
    else if (isSecond && !(target instanceof Set)) put(target, this.#key, value);
    else if (isObject(value)) throw malformed("has an object as a key");
    else {
      this.#onKey?.(value);
      if (target instanceof Set) target.add(value);
      else this.#key = value;
    }
  }

  #value(): unknown {
    const tag = this.#varint();
    switch (tag) {
      case tags.undefined:
        return undefined;
      case tags.null:
        return null;
      case tags.false:
      case tags.true:
        return tag === tags.true;
      case tags.string:
        return this.#text();
      case tags.bigint: {
        const digits = this.#text();
        if (!/^-?\d+$/.test(digits)) throw malformed("has a bigint that is no number");
        return BigInt(digits);
      }
      case tags.reference: {
        const object = this.#objects[this.#varint()];
        if (object === undefined) throw malformed("refers to an object that it does not have");
        return object;
      }
      case tags.date:
        return this.#numbered(dateAt(this.#number(this.#varint())));
      case tags.bytes:
        return this.#numbered(new Uint8Array(this.#raw(this.#varint())));
      default: {
        const kind = holderKinds[tag - tags.object];
        if (kind === undefined) return this.#number(tag);
        const holder = emptyOf(kind);
        this.#holders.push(holder);
        return this.#numbered(holder);
      }
    }
  }

  #numbered(object: object): object {
    this.#objects.push(object);
    return object;
  }

  #number(tag: number): number {
    if (tag === tags.integer) return this.#varint();
    if (tag === tags.nan) return Number.NaN;
    if (tag !== tags.double) throw malformed(`has a value with the tag ${tag}`);
    const { buffer, byteOffset } = this.#raw(8);
    return new DataView(buffer, byteOffset).getFloat64(0, true);
  }

  #text(): string {
    const length = this.#varint();
    const ascii = readAscii(this.#bytes, this.#at, length);
    if (ascii !== undefined) {
      this.#at += length;
      return ascii;
    }
    let text = "";
    for (let left = length; left > 0;) {
      const units: number[] = [];
      for (; left > 0 && units.length < 4096; left--) units.push(this.#varint());
      text += String.fromCharCode(...units);
    }
    return text;
  }

  #varint(): number {
    let value = 0;
    for (let shift = 0; shift < 35; shift += 7) {
      const byte = this.#bytes[this.#at++];
      if (byte === undefined) throw malformed("is cut short");
      value |= (byte & 0x7f) << shift;
      if (byte < 0x80) return value >>> 0;
    }
    throw malformed("has a number of more than five bytes");
  }

  #raw(count: number): Uint8Array {
    this.#at += count;
    if (this.#at > this.#bytes.length) throw malformed("is cut short");
    return this.#bytes.subarray(this.#at - count, this.#at);
  }
}

function malformed(problem: string): RaftError {
  return new RaftError("malformed", `the data ${problem}`);
}
