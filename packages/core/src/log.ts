import { assert, at, dropFirst } from "./assert.ts";
import { type Entry, entryBytes, type EntryId, idOf } from "./entry.ts";
import { EntryList } from "./entry-list.ts";
import { type LogIndex, none, type Term } from "./ids.ts";
import { Outline } from "./outline.ts";

/** Entries handed out for writing, but not yet reported durable. */
interface Write {
  readonly number: number;
  /** The last entry of the write that has not been overwritten since. */
  lastIndex: LogIndex;
}

/** A log as a plain value. */
export interface LogImage {
  readonly base: EntryId;
  /** The index of the first entry that the image includes. It also includes all later entries. */
  readonly from: LogIndex;
  /** The first entry of each term among the entries that the image leaves out, oldest first. */
  readonly terms: readonly EntryId[];
  readonly entries: readonly Entry[];
  readonly handedIndex: LogIndex;
  readonly persistedIndex: LogIndex;
  /** The writes under way, oldest first. */
  readonly writes: readonly Readonly<Write>[];
}

/**
 * A node's log, which also tracks how far it was handed out for writing and how far it is durable.
 *
 *     base        persistedIndex     handedIndex      lastIndex
 *      │  durable  │  being written   │  to be written  │
 *
 * Invariants: base.index ≤ persistedIndex ≤ handedIndex ≤ lastIndex; indexes grow by one from
 * `base`, terms never decrease.
 *
 * The oldest entries may have been *evicted*: only their outline is left, and their commands come back
 * hollow. They are committed and durable, so they are never replaced.
 */
export class Log {
  #base: EntryId;
  #outline: Outline;
  /** The entries after those of the outline. */
  #entries: EntryList;
  #handedIndex: LogIndex;
  #persistedIndex: LogIndex;
  #writes: Write[] = [];

  /** A log whose `entries` follow `base` and are durable. */
  constructor(base: EntryId, entries: readonly Entry[]) {
    this.#base = idOf(base);
    this.#outline = new Outline(base.index + 1);
    this.#entries = new EntryList(base.index + 1, entries);
    this.#handedIndex = this.lastIndex;
    this.#persistedIndex = this.lastIndex;
  }

  /** Like the constructor, with the evicted entries of `outline` between `base` and `entries`. @internal */
  static withOutline(base: EntryId, outline: Outline | undefined, entries: readonly Entry[]): Log {
    if (outline === undefined) return new Log(base, entries);
    const log = new Log(outline.at(outline.lastIndex), entries);
    log.#base = idOf(base);
    log.#outline = outline.copy();
    return log;
  }

  /** An independent copy of this log. Shares the entries, which never change. */
  copy(): Log {
    const copy = new Log(this.base, []);
    copy.#outline = this.#outline.copy();
    copy.#entries = this.#entries.copy();
    copy.#handedIndex = this.#handedIndex;
    copy.#persistedIndex = this.#persistedIndex;
    for (const { number, lastIndex } of this.#writes) copy.#writes.push({ number, lastIndex });
    return copy;
  }

  /**
   * Returns the log as a plain value, with the entries from `from` on. Of the earlier entries, only
   * the terms are included.
   */
  image(from: LogIndex): LogImage {
    const start = Math.max(from, this.firstIndex);
    const terms: EntryId[] = [];
    for (let next = this.firstIndex; next < start;) {
      const first = this.entryAt(next);
      terms.push(idOf(first));
      next = this.lastAtMost(start - 1, first.term).index + 1;
    }
    return {
      base: this.base,
      from: start,
      terms,
      entries: this.slice(start, this.lastIndex),
      handedIndex: this.#handedIndex,
      persistedIndex: this.#persistedIndex,
      writes: this.#writes.map((write) => ({ ...write })),
    };
  }

  /** The log that `image` describes, which must be complete. */
  static fromImage({ base, terms, entries, handedIndex, persistedIndex, writes }: LogImage): Log {
    assert(terms.length === 0, "a log is made of all its entries");
    const log = new Log(base, entries);
    log.#handedIndex = handedIndex;
    log.#persistedIndex = persistedIndex;
    log.#writes = writes.map((write) => ({ ...write }));
    return log;
  }

  /** The entry before the first: the last one that a snapshot has replaced, or `origin`. */
  get base(): EntryId {
    return this.#base;
  }

  get firstIndex(): LogIndex {
    return this.#base.index + 1;
  }

  get lastIndex(): LogIndex {
    return this.#entries.lastIndex;
  }

  /** The id of the last entry, or `base`. */
  get last(): EntryId {
    const { lastIndex } = this;
    return lastIndex === this.#base.index ? this.#base : this.entryAt(lastIndex);
  }

  /** The index of the last entry that was evicted, or `none` if the log holds no such entry. @internal */
  get evictedIndex(): LogIndex {
    const { lastIndex } = this.#outline;
    return lastIndex === this.#base.index ? none : lastIndex;
  }

  get handedIndex(): LogIndex {
    return this.#handedIndex;
  }

  get persistedIndex(): LogIndex {
    return this.#persistedIndex;
  }

  /**
   * Returns the last entry of write `number` that has not been overwritten, or undefined if that
   * write is not under way.
   */
  writeEnd(number: number): LogIndex | undefined {
    return this.#writes.find((write) => write.number === number)?.lastIndex;
  }

  /** The term of the entry at `index`, or undefined if the log does not reach there. */
  termAt(index: LogIndex): Term | undefined {
    const base = this.#base;
    if (index === base.index) return base.term;
    if (index < base.index || index > this.lastIndex) return undefined;
    return this.#termOf(index);
  }

  #termOf(index: LogIndex): Term {
    const outline = this.#outline;
    return index > outline.lastIndex ? this.#entries.termAt(index) : outline.termAt(index);
  }

  /** Whether the log holds the entry that `id` names. */
  holds(id: EntryId): boolean {
    return this.termAt(id.index) === id.term;
  }

  /** The entry at `index`, which must exist. */
  entryAt(index: LogIndex): Entry {
    return index > this.#outline.lastIndex ? this.#entries.at(index) : this.#outline.at(index);
  }

  /**
   * The entries from `from` up to and including `to`, or only as many as fit into `bytesMax`, but
   * at least one.
   */
  slice(from: LogIndex, to: LogIndex, bytesMax: number = Number.POSITIVE_INFINITY): Entry[] {
    assert(from >= this.firstIndex && to <= this.lastIndex, "the slice is inside the log");
    if (from > to) return [];
    if (from <= this.#outline.lastIndex) return this.#sliceFromOutline(from, to, bytesMax);
    return this.#entries.slice(from, this.#entries.lastFitting(from, to, bytesMax));
  }

  #sliceFromOutline(from: LogIndex, to: LogIndex, bytesMax: number): Entry[] {
    const entries: Entry[] = [];
    for (let index = from, bytes = 0; index <= to; index++) {
      const entry = this.entryAt(index);
      bytes += entryBytes(entry);
      if (bytes > bytesMax && index > from) break;
      entries.push(entry);
    }
    return entries;
  }

  /** The bytes of the entries after `after` up to and including `to`, as far as the log has them. */
  bytesBetween(after: LogIndex, to: LogIndex): number {
    const outline = this.#outline;
    let bytes = 0;
    let next = Math.max(after, this.base.index) + 1;
    for (; next <= to && next <= outline.lastIndex; next++) bytes += outline.bytesAt(next);
    return bytes + this.#entries.bytesOf(next, to);
  }

  /** Whether a change of members is among the entries after `after` up to and including `to`. */
  hasChange(after: LogIndex, to: LogIndex): boolean {
    // Changes are rare, but are looked for all the time, also among millions of entries yet to be applied.
    const outline = this.#outline;
    if (after < outline.lastIndex && outline.hasChange(after, to)) return true;
    const { changeIndexMax } = this.#entries;
    if (after >= changeIndexMax) return false;
    const end = Math.min(to, changeIndexMax);
    for (let index = Math.max(after, outline.lastIndex) + 1; index <= end; index++) {
      if (this.#entries.kindAt(index) === "conf-change") return true;
    }
    return false;
  }

  /** Drops the entries up to and including `index`, which are durable here and in a snapshot (§7). */
  compact(index: LogIndex): void {
    if (index <= this.base.index) return;
    assert(index <= this.#persistedIndex, "only durable entries are compacted");
    const base = idOf(this.entryAt(index));
    if (index > this.#outline.lastIndex) this.#entries.drop(index);
    this.#outline.drop(index);
    this.#base = base;
  }

  /** Keeps only the outline of the entries up to and including `index`, which are applied. @internal */
  evict(index: LogIndex): void {
    const outline = this.#outline;
    if (index <= outline.lastIndex) return;
    assert(index <= this.#persistedIndex, "only durable entries are evicted");
    this.#entries.addTo(outline, index);
    this.#entries.drop(index);
  }

  /**
   * Notes that the entries up to `index` are applied. They will never be overwritten and are seldom
   * read, so they may be packed.
   */
  applied(index: LogIndex): void {
    // The last one is read all the time.
    this.#entries.pack(Math.min(index, this.lastIndex - 1));
  }

  /** Starts afresh after `base`, where a durable snapshot ends. Writes under way no longer count. */
  restore(base: EntryId): void {
    this.#base = idOf(base);
    this.#outline = new Outline(base.index + 1);
    this.#entries = new EntryList(base.index + 1);
    this.#handedIndex = base.index;
    this.#persistedIndex = base.index;
    this.#writes = [];
  }

  /**
   * The last entry at or before `index` whose term is at most `term`: the last place where this log can
   * still match one that has `term` at `index` (§5.3). Terms never decrease, so this is a binary search.
   */
  lastAtMost(index: LogIndex, term: Term): EntryId {
    let low = this.base.index;
    let high = Math.min(index, this.lastIndex);
    if (high <= low) return this.base;
    while (low < high) {
      const middle = Math.ceil((low + high) / 2);
      if (this.#termOf(middle) <= term) low = middle;
      else high = middle - 1;
    }
    return low === this.base.index ? this.base : this.entryAt(low);
  }

  /** Adds one entry at the end. */
  append(entry: Entry): void {
    this.#appendAfter(this.last, entry);
  }

  #appendAfter(last: EntryId, entry: Entry): void {
    assert(entry.index === last.index + 1, "an entry is appended right after the last");
    assert(entry.term >= last.term, "terms never decrease along the log");
    this.#entries.push(entry);
  }

  /**
   * Makes the log hold `entries`, which follow an entry that it already holds. Removes its own entries only
   * from the first conflict on, where an entry has the same index but another term (§5.3). Without a
   * conflict, entries after the last of `entries` stay, since a shorter message may merely be late.
   */
  merge(entries: readonly Entry[]): void {
    let fresh = 0;
    while (fresh < entries.length && this.holds(at(entries, fresh))) fresh += 1;
    if (fresh === entries.length) return;
    const first = at(entries, fresh);
    if (first.index <= this.lastIndex) this.#truncate(first.index);
    for (let offset = fresh, { last } = this; offset < entries.length; offset++) {
      const entry = at(entries, offset);
      this.#appendAfter(last, entry);
      last = entry;
    }
  }

  /** Removes the entry at `from` and all after it. Writes of them that are under way no longer count. */
  #truncate(from: LogIndex): void {
    assert(from >= this.firstIndex, "only what is in the log is removed");
    assert(from > this.#outline.lastIndex, "what is evicted is never removed");
    this.#entries.truncate(from);
    const end = from - 1;
    this.#handedIndex = Math.min(this.#handedIndex, end);
    this.#persistedIndex = Math.min(this.#persistedIndex, end);
    // A report that arrives later for an overwritten entry must not count (the ABA problem).
    for (const write of this.#writes) write.lastIndex = Math.min(write.lastIndex, end);
  }

  /** The entries that have not been handed out yet. */
  unhanded(): readonly Entry[] {
    return this.#entries.slice(this.#handedIndex + 1, this.lastIndex);
  }

  /**
   * `entries`, which `unhanded` returned, were handed out as write `number`. Those overwritten in
   * the meantime are no longer in the log; what replaced them is handed out next.
   */
  handedOver(number: number, entries: readonly Entry[]): void {
    if (entries.length === 0) return;
    let count = entries.length;
    while (count > 0 && !this.#has(at(entries, count - 1))) count -= 1;
    const keptIndex = count === 0 ? this.base.index : at(entries, count - 1).index;
    const end = Math.max(this.#handedIndex, keptIndex);
    this.#handedIndex = end;
    this.#writes.push({ number, lastIndex: end });
  }

  /** Whether this very object is in the log. */
  #has(entry: Entry): boolean {
    const { index } = entry;
    return index > this.base.index && index <= this.lastIndex && this.entryAt(index) === entry;
  }

  /** Notes that all writes up to `number` are durable. */
  persisted(number: number): void {
    let done = 0;
    for (; done < this.#writes.length; done++) {
      const write = at(this.#writes, done);
      if (write.number > number) break;
      this.#persistedIndex = Math.max(this.#persistedIndex, write.lastIndex);
    }
    dropFirst(this.#writes, done);
  }
}
