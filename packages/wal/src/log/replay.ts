import {
  assert,
  type Entry,
  type EntryId,
  entryMemoryBytes,
  type HardState,
  initialHardState,
  type LogIndex,
  none,
  origin,
  Outline,
} from "@quorate/core";
import type { Batch } from "../segments/batch.ts";
import { contradiction, LogShape } from "./shape.ts";

/**
 * What to keep of the entries up to `index`, which a snapshot covers: the last ones, as far as they take at
 * most `bytesMax` bytes of memory.
 */
export interface Covered {
  readonly index: LogIndex;
  readonly bytesMax: number;
}

/** Which entries a replay keeps. */
export interface Keeping {
  /**
   * Whether to keep entries at all. Their ids are enough to check a log, which then takes little memory
   * whatever its length.
   *
   * @default true
   */
  readonly keepsEntries?: boolean;
  /**
   * Which entries are covered by a snapshot, and how many bytes of them to keep.
   *
   * @default none are covered, so all are kept
   */
  readonly covered?: Covered | undefined;
  /**
   * How much memory the entries may take, in bytes, before the oldest committed ones go into the outline.
   *
   * @default no limit
   */
  readonly tailBytes?: number | undefined;
}

/** Rebuilds a log from its batches, in the order in which they were written. */
export class Replay {
  #shape = new LogShape(origin);
  readonly #keepsEntries: boolean;
  readonly #covered: Covered;
  readonly #tailBytes: number;
  #outline = new Outline(origin.index + 1);
  /** The entries after those of the outline. */
  #entries: Entry[] = [];
  /** The entry before the first of the outline, or else of `#entries`. */
  #entriesBase: EntryId = origin;
  /** How much memory `#entries` take, and those of them that are covered. */
  #bytes = 0;
  #coveredBytes = 0;
  #hardState: HardState = initialHardState;
  #number: number | undefined;

  constructor({
    keepsEntries = true,
    covered = { index: none, bytesMax: 0 },
    tailBytes = Infinity,
  }: Keeping = {}) {
    this.#tailBytes = tailBytes;
    this.#keepsEntries = keepsEntries;
    this.#covered = covered;
  }

  /** The number of the batch that must come next, or undefined if any may be the first. */
  get nextNumber(): number | undefined {
    return this.#number === undefined ? undefined : this.#number + 1;
  }

  get shape(): LogShape {
    return this.#shape;
  }

  /** The entries of the log, but for the first ones if a snapshot covers them, or `outline` has them. */
  get entries(): readonly Entry[] {
    return this.#entries;
  }

  /** The entries between `entriesBase` and `entries`; undefined if there are none. */
  get outline(): Outline | undefined {
    return this.#outline.lastIndex > this.#entriesBase.index ? this.#outline : undefined;
  }

  /** The entry before the first of `outline`, or else of `entries`. */
  get entriesBase(): EntryId {
    return this.#entriesBase;
  }

  /**
   * The last hard state. What was removed from the front of the log was committed, even if the last
   * batch was written before that was known.
   */
  get hardState(): HardState {
    const commitIndex = Math.max(this.#hardState.commitIndex, this.#shape.base.index);
    return { ...this.#hardState, commitIndex };
  }

  /** Adds the next batch. Returns how it contradicts the earlier ones, or undefined if it does not. */
  apply(batch: Batch): string | undefined {
    const { prev, entries, hardState, number, isReset } = batch;
    assert(
      this.#number === undefined || number === this.#number + 1,
      "batches are replayed in order",
    );
    // A batch that reaches back before the base replaces the whole log: the entry that it follows was in a
    // segment that is gone, and what it replaces had made the base look higher. A reset says so itself.
    const restart = this.#number === undefined || prev.index < this.#shape.base.index;
    const beginsAnew = restart || isReset;
    const shape = beginsAnew ? new LogShape(prev) : this.#shape;
    const problem = contradiction({ shape, hardState: this.#hardState }, batch);
    if (problem !== undefined) return problem;
    this.#shape = shape;
    if (beginsAnew) this.#dropAll(prev);
    shape.replace(prev, entries);
    if (this.#keepsEntries) this.#replaceEntries(prev, entries);
    this.#hardState = hardState;
    this.#number = number;
    if (this.#bytes > this.#tailBytes) this.#evict();
    return undefined;
  }

  #replaceEntries(prev: EntryId, entries: readonly Entry[]): void {
    // What comes before an entry that replaces a covered one is covered, too.
    if (prev.index < this.#entriesBase.index) this.#dropAll(prev);
    const keptCount = prev.index - this.#outline.lastIndex;
    for (const entry of this.#entries.slice(keptCount)) this.#count(entry, -1);
    this.#entries.length = keptCount;
    for (const entry of entries) {
      this.#entries.push(entry);
      this.#count(entry, 1);
    }
    if (this.#coveredBytes > this.#covered.bytesMax) this.#dropCovered();
  }

  #dropAll(base: EntryId): void {
    this.#entries = [];
    this.#outline = new Outline(base.index + 1);
    this.#entriesBase = base;
    this.#bytes = 0;
    this.#coveredBytes = 0;
  }

  #count({ index, data }: Entry, sign: 1 | -1): void {
    this.#bytes += sign * (data.length + entryMemoryBytes);
    if (index <= this.#covered.index) this.#coveredBytes += sign * (data.length + entryMemoryBytes);
  }

  /** Drops covered entries until at most half of the limit is left, so that this is seldom necessary. */
  #dropCovered(): void {
    let count = 0;
    for (const entry of this.#entries) {
      if (this.#coveredBytes <= this.#covered.bytesMax / 2) break;
      this.#count(entry, -1);
      this.#entriesBase = { term: entry.term, index: entry.index };
      count++;
    }
    this.#entries = this.#entries.slice(count);
    this.#outline.drop(this.#entriesBase.index);
  }

  /** Evicts committed entries, which no later batch replaces, until at most half of the limit is left. */
  #evict(): void {
    let count = 0;
    for (const entry of this.#entries) {
      if (this.#bytes <= this.#tailBytes / 2 || entry.index > this.#hardState.commitIndex) break;
      this.#count(entry, -1);
      this.#outline.push(entry);
      count++;
    }
    if (count > 0) this.#entries = this.#entries.slice(count);
  }
}
