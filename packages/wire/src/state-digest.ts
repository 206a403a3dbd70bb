import { isSafe, type LogIndex, none, RaftError, type Term } from "@quorate/core";
import { ChunkWriter } from "./chunk-writer.ts";
import { malformed, prefixedBytes, type ProtoReader, tagOf, wireBytes } from "./protobuf.ts";
import { decodeRecord, encodeRecord } from "./record.ts";

/** The maximum length of the digest of a state, in bytes. The minimum is one byte. */
export const digestBytesMax = 64;

/** The most digests that are sent at a time. */
export const digestCountMax = 64;

/** A state machine's digest of its state, taken after it had applied the log up to an entry. */
export interface StateDigest {
  /** The index of the entry, at least 1. */
  readonly index: LogIndex;
  /** The term of the entry at `index`, at least 1. */
  readonly term: Term;
  /** The digest, of 1 to `digestBytesMax` bytes. This package never interprets it. */
  readonly digest: Uint8Array;
}

const tagDigest = tagOf(1, wireBytes);

/**
 * The bytes of `digests`, which must be in ascending order of index, and at most `digestCountMax`.
 * Throws `invalid_argument` if they are not, or if one of them is out of range.
 */
export function encodeDigests(digests: readonly StateDigest[]): Uint8Array {
  const problem = problemOf(digests);
  if (problem !== undefined) throw new RaftError("invalid_argument", problem);
  const records = digests.map(encodeDigest);
  const size = records.reduce((sum, { length }) => sum + 1 + prefixedBytes(length), 0);
  const writer = new ChunkWriter(size, Number.POSITIVE_INFINITY);
  for (const record of records) {
    writer.field(tagDigest, record.length);
    writer.raw(record);
  }
  return writer.finish()[0] ?? new Uint8Array(0);
}

/**
 * Decodes a list of digests. The result does not refer to `bytes`, so the caller may change them.
 * Throws `malformed` if they are invalid.
 */
export function decodeDigests(bytes: Uint8Array): readonly StateDigest[] {
  const digests: StateDigest[] = [];
  decodeRecord(bytes, [(reader) => digests.push(readDigest(reader))]);
  const problem = problemOf(digests);
  if (problem !== undefined) throw malformed(problem);
  return digests;
}

function encodeDigest({ index, term, digest }: StateDigest): Uint8Array {
  return encodeRecord([index, term, digest])[0] ?? new Uint8Array(0);
}

/** Reads the fields of the open digest, up to its end. */
function readDigest(reader: ProtoReader): StateDigest {
  const fields = decodeRecord(reader.bytes(), ["number", "number", "bytes"]);
  const [index = none, term = none, digest = new Uint8Array(0)] = fields;
  return { index, term, digest: digest.slice() };
}

function problemOf(digests: readonly StateDigest[]): string | undefined {
  if (digests.length > digestCountMax) return `${digests.length} digests are told at once`;
  let before: LogIndex = none;
  for (const { index, term, digest } of digests) {
    if (!isSafe(index) || index <= before) return "the indexes of digests ascend, from 1 at least";
    if (!isSafe(term) || term === none) return `the digest at ${index} is of no term`;
    const { length } = digest;
    if (length === 0 || length > digestBytesMax) {
      return `the digest at ${index} has ${length} bytes`;
    }
    before = index;
  }
  return undefined;
}
