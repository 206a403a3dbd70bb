import type { LogIndex, Term } from "./ids.ts";

/** Identifies one entry. Two logs that both hold it agree on everything up to it (§5.3). */
export interface EntryId {
  readonly term: Term;
  readonly index: LogIndex;
}

/** The id of the position before the first entry of a log. */
export const origin: EntryId = { term: 0, index: 0 };

/** Just the id, even if given a whole entry. */
export function idOf({ term, index }: EntryId): EntryId {
  return { term, index };
}

/**
 * What an entry is for:
 *
 * - `command`: bytes for the state machine.
 * - `no-op`: the empty entry with which a new leader finds out what is committed (§8).
 * - `conf-change`: a new configuration (§6).
 */
export type EntryKind = "command" | "no-op" | "conf-change";

/**
 * One position of the replicated log. Immutable once created: the same object goes to the log, to
 * the messages for every follower, and to the state machine.
 *
 * Invariant: along a log, `index` grows by one and `term` never decreases.
 */
export interface Entry extends EntryId {
  readonly kind: EntryKind;
  /**
   * The command or the configuration change, or no bytes for a no-op. The core does not interpret
   * commands. Never modify the bytes.
   */
  readonly data: Uint8Array;
  /**
   * The bytes that the codec decoded this entry from, kept if they hold more than the entry does, so that
   * nothing is lost when it is passed on. For the codec only: the core neither reads nor changes them.
   */
  readonly encoded?: Uint8Array | undefined;
}

const nothing = new Uint8Array(0);

/**
 * Creates an entry of `kind`. All entries have these fields in this order, so that they share one
 * shape.
 */
export function newEntry(
  id: EntryId,
  kind: EntryKind,
  data: Uint8Array = nothing,
  encoded?: Uint8Array,
): Entry {
  return { term: id.term, index: id.index, kind, data, encoded };
}

/** Whether a log that ends at `candidate` is at least as up-to-date as one that ends at `own` (§5.4.1). */
export function isUpToDate(candidate: EntryId, own: EntryId): boolean {
  if (candidate.term !== own.term) return candidate.term > own.term;
  return candidate.index >= own.index;
}

/**
 * How many bytes an entry counts towards any limit: its data plus a fixed allowance for the rest,
 * so that empty entries are not free.
 */
export function entryBytes(entry: Entry): number {
  return entry.data.length + entryOverheadBytes;
}

/** The sum of `entryBytes` over `entries`. */
export function totalEntryBytes(entries: readonly Entry[]): number {
  let bytes = 0;
  for (const entry of entries) bytes += entryBytes(entry);
  return bytes;
}

/** The allowance for an entry's term, index and framing, in bytes. */
export const entryOverheadBytes = 16;

/** What an entry takes in memory in addition to its data, in bytes: measured with V8, and rounded up. */
export const entryMemoryBytes = 256;
