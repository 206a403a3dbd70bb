import { RaftError, shown } from "@quorate/core";
import {
  type Bytes,
  type ByteString,
  compareBytes,
  type KeyValue,
  type Revision,
} from "@quorate/store";
import type { Entries } from "../front/entries.ts";

/** What a key costs besides its bytes and those of its value. */
const keyBytes = 128;

/** A key that has been decoded. */
export interface Decoded {
  /** The key without the mirror's prefix. */
  readonly name: string;
  readonly bytes: Bytes;
  readonly revision: Revision;
  readonly value: unknown;
  /** The reason why the key is hidden from readers, if it cannot be decoded. */
  readonly error: RaftError | undefined;
}

/** The new state of some keys. Undefined stands for a deleted key. */
export type Changes = Map<ByteString, Decoded | undefined>;

/** Returns how many bytes a key counts against `bytesMax`. */
export function bytesOf(key: ByteString, decoded: Decoded | undefined): number {
  return decoded === undefined ? 0 : keyBytes + key.length + decoded.bytes.length;
}

/** The keys of a mirror. They go from one revision to another in a single step, which runs no user's code. */
export class MirrorContents {
  revision: Revision = 0;
  /** The keys that are hidden from readers, each with its reason. */
  readonly errors: Map<ByteString, RaftError> = new Map();
  readonly #entries: Entries;
  readonly #prefix: string;
  readonly #bytesMax: number;
  readonly #keys = new Map<ByteString, Decoded>();
  readonly #values = new Map<string, unknown>();
  #bytes = 0;
  #isOutgrown = false;
  /** The cached value of `newest`. */
  #newest: Revision | undefined;
  #sorted: ReadonlyMap<string, unknown> | undefined;

  constructor(entries: Entries, prefix: string, bytesMax: number) {
    this.#entries = entries;
    this.#prefix = prefix;
    this.#bytesMax = bytesMax;
  }

  /** The number of keys, including those that are hidden from readers. */
  get count(): number {
    return this.#keys.size;
  }

  /** The revision of the key that was put last; 0 if there is none. */
  get newest(): Revision {
    if (this.#newest !== undefined) return this.#newest;
    let newest = 0;
    for (const { revision } of this.#keys.values()) newest = Math.max(newest, revision);
    return (this.#newest = newest);
  }

  /** Whether the store's keys did not fit when they were last seen, so that these are out of date. */
  get isOutgrown(): boolean {
    return this.#isOutgrown;
  }

  /** The decoded values that readers see, by key without the prefix. Throws `too_large` while outgrown. */
  get values(): ReadonlyMap<string, unknown> {
    if (this.#isOutgrown) throw this.#tooLarge();
    return this.#values;
  }

  /** `values` in the order of their keys. No later change alters this map. */
  get sorted(): ReadonlyMap<string, unknown> {
    const { values } = this;
    this.#sorted ??= new Map([...values].sort(([one], [other]) => (one < other ? -1 : 1)));
    return this.#sorted;
  }

  /** The changes that delete all keys. */
  clearing(): Changes {
    return new Map(Array.from(this.#keys.keys(), (key) => [key, undefined]));
  }

  /**
   * Decodes a key. If its bytes are unchanged, the old value is reused, so that readers can compare
   * by identity.
   */
  decode(raw: KeyValue): Decoded {
    const { value: bytes, modRevision: revision } = raw;
    const known = this.#keys.get(raw.key);
    if (known !== undefined && isSame(known.bytes, bytes)) return { ...known, revision };
    const entry = this.#entries.entry(raw);
    const name = entry.key.slice(this.#prefix.length);
    const error =
      entry.keyBytes === undefined
        ? entry.error
        : new RaftError(
            "malformed",
            `the key ${this.#entries.shown(raw.key)} is not UTF-8: delete it`,
          );
    const value = error === undefined ? frozen(entry.value) : undefined;
    return { name, bytes, revision, value, error };
  }

  /** Unless keys of so many bytes fit, marks the contents as outgrown, and throws `too_large`. */
  checkSize(bytes: number): void {
    if (bytes <= this.#bytesMax) return;
    this.#isOutgrown = true;
    throw this.#tooLarge();
  }

  /** Call this when a scan has found that all keys fit, just before they are applied. */
  onFitting(): void {
    this.#isOutgrown = false;
  }

  #tooLarge(): RaftError {
    const size = `more than ${this.#bytesMax} bytes`;
    const message = `the keys with the prefix ${shown(this.#prefix)} take ${size}`;
    return new RaftError("too_large", `${message}: delete some, or raise bytesMax of the mirror`);
  }

  /** Returns the names whose values differ now. Throws `too_large`, and has then changed no key. */
  apply(changes: Changes, revision: Revision): string[] {
    let bytes = this.#bytes;
    for (const [key, after] of changes) {
      bytes += bytesOf(key, after) - bytesOf(key, this.#keys.get(key));
    }
    this.checkSize(bytes);
    this.#bytes = bytes;
    this.revision = revision;
    const names = [...changes].flatMap(([key, after]) => this.#set(key, after) ?? []);
    if (names.length > 0) this.#sorted = undefined;
    return names;
  }

  /** Returns the name of the key, if readers see a difference. */
  #set(key: ByteString, after: Decoded | undefined): string | undefined {
    const before = this.#keys.get(key);
    if (after === undefined) this.#keys.delete(key);
    else this.#keys.set(key, after);
    if (after !== undefined && after.revision >= (this.#newest ?? Infinity)) {
      this.#newest = after.revision;
    } else if (before?.revision === this.#newest) this.#newest = undefined;
    if (after?.error === undefined) this.errors.delete(key);
    else this.errors.set(key, after.error);

    const wasSeen = before !== undefined && before.error === undefined;
    if (after === undefined || after.error !== undefined) {
      return wasSeen && this.#values.delete(before.name) ? before.name : undefined;
    }
    if (wasSeen && Object.is(before.value, after.value)) return undefined;
    this.#values.set(after.name, after.value);
    return after.name;
  }
}

function isSame(one: Bytes, other: Bytes): boolean {
  return one === other || (one.length === other.length && compareBytes(one, other) === 0);
}

/** Freezes the plain objects and arrays of `value`, however deep they lie. */
function frozen(value: unknown): unknown {
  const open = [value];
  while (open.length > 0) {
    const part = open.pop();
    if (typeof part !== "object" || part === null || Object.isFrozen(part)) continue;
    // Not a comparison with `Object.prototype`, of which a test runner may have two.
    const isPlain = Reflect.getPrototypeOf(Reflect.getPrototypeOf(part) ?? part) === null;
    if (!isPlain && !Array.isArray(part)) continue;
    for (const inner of Object.values(Object.freeze(part))) open.push(inner);
  }
  return value;
}
