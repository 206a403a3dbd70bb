import { type ConfState, decodeConfState, type EntryId, RaftError } from "@quorate/core";
import { ProtoReader } from "@quorate/wire";

/** The error for data that cannot be in a flight record. */
export function malformed(detail: string): RaftError {
  return new RaftError("malformed", `a flight record cannot be read: ${detail}`);
}

/**
 * The longest command that a recording may contain, in bytes. Commands are restored with their lengths, but
 * contain zeros.
 */
const commandBytesMax = 2 ** 28;

/** Placeholders for commands: as many zeros as the command had bytes. All share one buffer. */
export class Placeholders {
  #zeros = new Uint8Array(4096);

  /** A command of `length` zeros. It must never be changed. */
  of(length: number): Uint8Array {
    if (this.#zeros.length < length) this.#zeros = new Uint8Array(length);
    return this.#zeros.subarray(0, length);
  }
}

/** Reads what a `FlightWriter` wrote. Every method throws `malformed` for impossible data. */
export class FlightReader {
  readonly #bytes: Uint8Array;
  readonly #reader: ProtoReader;
  readonly #placeholders: Placeholders;

  constructor(bytes: Uint8Array, placeholders: Placeholders = new Placeholders()) {
    this.#bytes = bytes;
    this.#reader = new ProtoReader(bytes);
    this.#placeholders = placeholders;
  }

  get more(): boolean {
    return this.#reader.more;
  }

  /** The offset of the next byte to read. */
  get offset(): number {
    return this.#reader.offset;
  }

  /** How many bytes are left. */
  get leftBytes(): number {
    return this.#bytes.length - this.#reader.offset;
  }

  number(): number {
    return this.#reader.number();
  }

  flag(): boolean {
    return this.choice([false, true]);
  }

  /** One of `choices`, by its position. */
  choice<T>(choices: readonly T[]): T {
    const place = this.number();
    const choice = choices[place];
    if (choice === undefined) throw malformed(`${place} stands where there are ${choices.length}`);
    return choice;
  }

  /** The length of a command. */
  length(): number {
    const length = this.number();
    if (length <= commandBytesMax) return length;
    throw malformed(`a command of ${length} bytes`);
  }

  /** A placeholder for a command of `length` bytes: see `Placeholders`. */
  blank(length: number): Uint8Array {
    return this.#placeholders.of(length);
  }

  /** Reads a count, and then as many items with `read`, each of which takes at least one byte. */
  list<T>(read: () => T): T[] {
    const count = this.number();
    if (count > this.leftBytes) throw malformed("a list is longer than what is left");
    return Array.from({ length: count }, read);
  }

  /** Bytes: a view, not a copy. */
  bytes(): Uint8Array {
    return this.#reader.bytes();
  }

  id(): EntryId {
    return { term: this.number(), index: this.number() };
  }

  confState(): ConfState {
    return decodeConfState(this.bytes());
  }
}
