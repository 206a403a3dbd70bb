import type { LogIndex } from "@quorate/core";
import type { Bytes, ByteString } from "./bytes.ts";

/**
 * A number that counts the changes of a store. An empty store is at revision 1, and every
 * transaction that changes something adds 1.
 */
export type Revision = number;

/** The id of a lease: 16 lowercase hexadecimal digits, not all of them 0. */
export type LeaseId = string;

/** The lease of a key that has none. */
export const noLease: LeaseId = "";

/** A key with its value and metadata, as they were at some revision. */
export interface KeyValue {
  readonly key: ByteString;
  readonly value: Bytes;
  /**
   * The revision at which the key was created: its first put, or its first put since it was last
   * deleted.
   */
  readonly createRevision: Revision;
  /** The revision at which the key was last put. */
  readonly modRevision: Revision;
  /**
   * How many times the key has been put since it was created, including the put that created it.
   */
  readonly version: number;
  readonly lease: LeaseId;
  /** The index of the log entry that last put the key. */
  readonly index: LogIndex;
}

/**
 * One key, or all keys from `key` up to but not including `end`, in the order of their bytes. The
 * range is empty if `end` is not greater than `key`.
 */
export interface KeyRange {
  readonly key: ByteString;
  /** The first key after the range. @default the range consists of `key` alone */
  readonly end?: ByteString | undefined;
}

/** The `end` of a range that has none: it comes after every key. */
export const endOfKeys: ByteString = "\u0100";

/** The keys that begin with `prefix`. */
export function prefixRange(prefix: ByteString): { key: ByteString; end: ByteString } {
  let last = prefix.length - 1;
  while (prefix[last] === "\xff") last -= 1;
  if (last < 0) return { key: prefix, end: endOfKeys };
  const next = String.fromCharCode(prefix.charCodeAt(last) + 1);
  return { key: prefix, end: prefix.slice(0, last) + next };
}

/** The first key after `range`. */
export function endOf({ key, end }: KeyRange): ByteString {
  return end ?? `${key}\0`;
}

/** Whether `range` has `key`. */
export function isInRange(range: KeyRange, key: ByteString): boolean {
  return range.end === undefined ? key === range.key : key >= range.key && key < range.end;
}
