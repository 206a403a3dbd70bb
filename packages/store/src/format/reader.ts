import { at, RaftError } from "@quorate/core";
import { type Bytes, type ByteString, byteStringAt, valueAt } from "../model/bytes.ts";
import { type KeyValue, type LeaseId, noLease } from "../model/keys.ts";
import { isLeaseId } from "../model/lease-id.ts";
import { keyBytesMax, storedValueBytesMax } from "../model/limits.ts";
import { small } from "../model/numbers.ts";

/** The error for bytes that break the format. */
export function malformed(reason: string): RaftError {
  return new RaftError("malformed", reason);
}

/** Whether values are copied, or are views of the bytes that they were read from. */
export type ValueMode = "copies" | "views";

/** Reads what a `Writer` wrote. Only views share memory with the input. Throws `malformed`. */
export class Reader {
  readonly #bytes: Uint8Array;
  readonly #mode: ValueMode;
  #offset = 0;

  constructor(bytes: Uint8Array, mode: ValueMode = "copies") {
    // The views of a Buffer are slow to make.
    this.#bytes =
      mode === "views" ? new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length) : bytes;
    this.#mode = mode;
  }

  /** How many bytes have not been read. */
  get left(): number {
    return this.#bytes.length - this.#offset;
  }

  number(most: number = Number.MAX_SAFE_INTEGER): number {
    const first = this.#bytes[this.#offset];
    if (first === undefined || first > 0x7f || first > most) return this.#longNumber(most);
    this.#offset += 1;
    return first;
  }

  #longNumber(most: number): number {
    let value = 0;
    for (let count = 0, factor = 1; count < 8; count++, factor *= 0x80) {
      const byte = this.#bytes[this.#pass(1)] ?? 0;
      value += (byte & 0x7f) * factor;
      if (byte < 0x80) return within(value, most);
    }
    throw malformed("a number is too long");
  }

  signed(): number {
    return this.flag() ? 0 - this.number() : this.number();
  }

  fixed(size: number, most: number = Number.MAX_SAFE_INTEGER): number {
    let value = 0;
    for (let offset = this.#pass(size); offset < this.#offset; offset++) {
      value = value * 0x100 + (this.#bytes[offset] ?? 0);
    }
    return within(value, most);
  }

  flag(): boolean {
    return this.number(1) === 1;
  }

  /** One of `choices`, by its place. */
  choice<Choice>(choices: readonly Choice[]): Choice {
    return at(choices, this.number(choices.length - 1));
  }

  string(length: number = this.number(keyBytesMax + 1)): ByteString {
    return byteStringAt(this.#bytes, this.#pass(length), this.#offset);
  }

  value(length: number = this.number(storedValueBytesMax)): Bytes {
    const start = this.#pass(length);
    if (this.#mode === "views") return this.#bytes.subarray(start, this.#offset);
    return valueAt(this.#bytes, start, this.#offset);
  }

  lease(): LeaseId {
    const id = this.string();
    if (id === noLease || isLeaseId(id)) return id;
    throw malformed("a lease has no valid id");
  }

  list<Item>(next: () => Item, countMax: number = this.left): Item[] {
    const items: Item[] = [];
    for (let count = this.number(countMax); count > 0; count--) items.push(next());
    return items;
  }

  /** Items up to the end of the bytes. */
  rest<Item>(next: () => Item): Item[] {
    const items: Item[] = [];
    while (this.left > 0) items.push(next());
    return items;
  }

  entry(): KeyValue {
    return {
      key: this.string(this.number(keyBytesMax)),
      value: this.value(),
      createRevision: this.number(),
      modRevision: this.number(),
      version: this.number(),
      lease: this.lease(),
      index: this.number(),
    };
  }

  /** Passes over `count` bytes, and returns where they begin. */
  #pass(count: number): number {
    if (count > this.left) throw malformed("it is cut short");
    this.#offset += count;
    return this.#offset - count;
  }
}

function within(value: number, most: number): number {
  if (value > most) throw malformed(`a number is ${value}, must be at most ${most}`);
  return small(value);
}
