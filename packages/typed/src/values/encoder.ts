import { writeAscii } from "./ascii.ts";
import { contentsOf, isDate, isObject, kindOf, notPlain, shallowCopyOf } from "./plain.ts";
import { tags } from "./tags.ts";

/** `value` as bytes. Throws for what is not plain data. */
export function encodeData(value: unknown): Uint8Array {
  return new DataEncoder(value).take(Infinity);
}

const double = new DataView(new ArrayBuffer(8));

/** Encodes plain data a block at a time, breadth first, so that the caller can do other work in between. */
export class DataEncoder {
  /** The contents that objects had before they changed, and copies of such dates and bytes. */
  #earlierContents: WeakMap<object, readonly unknown[]> | undefined;
  #earlierLeaves: WeakMap<object, object> | undefined;
  /** The number of each object that was met. */
  readonly #numbers = new Map<object, number>();
  /**
   * The objects met so far that have contents. `#begunCount` says how many of them the encoder has
   * begun to write.
   */
  readonly #holders: object[] = [];
  #begunCount = 0;
  #contents: readonly unknown[];
  #at = 0;
  #bytes = new Uint8Array(64);
  #length = 0;
  #memoryBytes = 0;

  /** An object that changes before the end must first be passed to `preserve`. */
  constructor(value: unknown) {
    this.#contents = [value];
  }

  /** Roughly how much memory the data takes that was encoded so far. */
  get memoryBytes(): number {
    return this.#memoryBytes;
  }

  /** `object` is about to change. Keeps what it holds now, unless the encoder has already read that. */
  preserve(object: object): void {
    const kind = kindOf(object);
    if (kind === "date" || kind === "bytes") {
      if (this.#numbers.has(object) || this.#earlierLeaves?.has(object) === true) return;
      (this.#earlierLeaves ??= new WeakMap()).set(object, shallowCopyOf(object));
      return;
    }
    if (this.#hasBegun(object) || this.#earlierContents?.has(object) === true) return;
    // A command may change every object at once, and the copy of a list has no spare capacity.
    (this.#earlierContents ??= new WeakMap()).set(object, contentsOf(object, kind).slice());
  }

  /** The next values: at least `bytesMin` bytes, unless they are the last. Empty after those. */
  take(bytesMin: number): Uint8Array {
    this.#length = 0;
    while (this.#length < bytesMin) {
      if (this.#at < this.#contents.length) {
        this.#value(this.#contents[this.#at++]);
        this.#memoryBytes += 24;
        continue;
      }
      const holder = this.#holders[this.#begunCount];
      if (holder === undefined) break;
      this.#begunCount += 1;
      this.#contents = this.#earlierContents?.get(holder) ?? contentsOf(holder, kindOf(holder));
      this.#at = 0;
      this.#varint(this.#contents.length);
    }
    this.#memoryBytes += this.#length;
    return this.#bytes.slice(0, this.#length);
  }

  /** Whether the contents of `holder` have been listed. Holders are begun in the order of their numbers. */
  #hasBegun(holder: object): boolean {
    const latest = this.#holders[this.#begunCount - 1];
    if (latest === undefined) return false;
    return (this.#numbers.get(holder) ?? Infinity) <= (this.#numbers.get(latest) ?? -1);
  }

  #value(value: unknown): void {
    if (typeof value === "string") this.#text(tags.string, value);
    else if (typeof value === "number") this.#number(value);
    else if (isObject(value)) this.#object(value);
    else if (typeof value === "boolean") this.#varint(value ? tags.true : tags.false);
    else if (typeof value === "bigint") this.#text(tags.bigint, String(value));
    else if (value === undefined) this.#varint(tags.undefined);
    else if (value === null) this.#varint(tags.null);
    else throw notPlain(`a ${typeof value}`);
  }

  #object(object: object): void {
    const number = this.#numbers.get(object);
    if (number !== undefined) {
      this.#varint(tags.reference);
      this.#varint(number);
      return;
    }
    this.#numbers.set(object, this.#numbers.size);
    const kind = kindOf(object);
    this.#memoryBytes += kind === "object" || kind === "array" ? 32 : 160;
    this.#varint(tags[kind]);
    const value = this.#earlierLeaves?.get(object) ?? object;
    if (kind === "date" && isDate(value)) this.#number(value.getTime());
    else if (value instanceof Uint8Array) {
      this.#varint(value.length);
      this.#raw(value);
    } else this.#holders.push(object);
  }

  #number(value: number): void {
    // Processors differ in the bits of NaN.
    if (Number.isNaN(value)) this.#varint(tags.nan);
    else if (Object.is(value >>> 0, value)) {
      this.#varint(tags.integer);
      this.#varint(value);
    } else {
      this.#varint(tags.double);
      double.setFloat64(0, value, true);
      this.#raw(new Uint8Array(double.buffer));
    }
  }

  /** By code units, since UTF-8 cannot hold every string. */
  #text(tag: number, text: string): void {
    this.#varint(tag);
    this.#varint(text.length);
    this.#reserve(text.length);
    if (writeAscii(text, this.#bytes, this.#length)) {
      this.#length += text.length;
      return;
    }
    for (let at = 0; at < text.length; at++) {
      const unit = text.charCodeAt(at);
      if (unit <= 0x7f) this.#bytes[this.#length++] = unit;
      else {
        this.#varint(unit);
        this.#reserve(text.length - at);
      }
    }
  }

  #varint(value: number): void {
    this.#reserve(5);
    for (; value > 0x7f; value >>>= 7) this.#bytes[this.#length++] = value | 0x80;
    this.#bytes[this.#length++] = value;
  }

  #raw(bytes: Uint8Array): void {
    this.#reserve(bytes.length);
    this.#bytes.set(bytes, this.#length);
    this.#length += bytes.length;
  }

  #reserve(count: number): void {
    if (this.#length + count <= this.#bytes.length) return;
    const larger = new Uint8Array(2 * this.#bytes.length + count);
    larger.set(this.#bytes);
    this.#bytes = larger;
  }
}
