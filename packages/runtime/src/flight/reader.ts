import { type ConfState, decodeConfState, type EntryId, RaftError } from "@quorate/core";
import { type ByteFormat, ByteReader } from "@quorate/wire";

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

interface FlightFormat extends ByteFormat {
  readonly placeholders: Placeholders;
}

/** A reader of what a `FlightWriter` wrote. It throws `malformed`, and so do the functions in this file. */
export type FlightReader = ByteReader<FlightFormat>;

/** Returns a reader of `bytes`, which takes the commands that it restores from `placeholders`. */
export function readerOf(
  bytes: Uint8Array,
  placeholders: Placeholders = new Placeholders(),
): FlightReader {
  return new ByteReader(bytes, { malformed, placeholders });
}

/** Reads the length of a command. */
export function readLength(stream: FlightReader): number {
  return stream.number(commandBytesMax);
}

/** Returns a placeholder for a command of `length` bytes: see `Placeholders`. */
export function placeholder(stream: FlightReader, length: number): Uint8Array {
  return stream.format.placeholders.of(length);
}

/** Reads the term and the index of an entry. */
export function readEntryId(stream: FlightReader): EntryId {
  return { term: stream.number(), index: stream.number() };
}

/** Reads a configuration. */
export function readConfState(stream: FlightReader): ConfState {
  return decodeConfState(stream.bytes());
}
