import type { LogIndex } from "@quorate/core";
import type { Bytes, ByteString } from "./bytes.ts";

/** Counts the changes of a store. An empty one is at 1, and a transaction that changes anything adds 1. */
export type Revision = number;

/** Names a lease: 16 lowercase hexadecimal digits, not all of them 0. */
export type LeaseId = string;

/** The lease of a key that has none. */
export const noLease: LeaseId = "";

/** A key at some revision. */
export interface KeyValue {
  readonly key: ByteString;
  readonly value: Bytes;
  /** When the key was put for the first time, or the first time since it was deleted. */
  readonly createRevision: Revision;
  /** When it was put last. */
  readonly modRevision: Revision;
  /** How often it was put since `createRevision`, including that time. */
  readonly version: number;
  readonly lease: LeaseId;
  /** The entry of the log that put it last. */
  readonly index: LogIndex;
}

/** One key, or all from `key` to before `end`, in the order of their bytes; none if `end` is not greater. */
export interface KeyRange {
  readonly key: ByteString;
  /** @default only `key` is meant */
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
