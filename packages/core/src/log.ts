import { assert, at, dropFirst } from "./assert.ts";
import { type Entry, type EntryId, idOf } from "./entry.ts";
import { EntryList } from "./entry-list.ts";
import type { LogIndex, Term } from "./ids.ts";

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
 */
export class Log {
  #base: EntryId;
  #entries: EntryList;
  #handedIndex: LogIndex;
  #persistedIndex: LogIndex;
  #writes: Write[] = [];

  /** A log whose `entries` follow `base` and are durable. */
  constructor(base: EntryId, entries: readonly Entry[]) {
    this.#base = idOf(base);
    this.#entries = new EntryList(base.index + 1, entries);
    this.#handedIndex = this.lastIndex;
    this.#persistedIndex = this.lastIndex;
  }

  /** An independent copy of this log. Shares the entries, which never change. */
  copy(): Log {
    const copy = new Log(this.base, []);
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
      entries: this.#entries.slice(start, this.lastIndex),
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
    return lastIndex === this.#base.index ? this.#base : this.#entries.at(lastIndex);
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
    if (index === this.base.index) return this.base.term;
    if (index < this.base.index || index > this.lastIndex) return undefined;
    return this.#entries.termAt(index);
  }

  /** Whether the log holds the entry that `id` names. */
  holds(id: EntryId): boolean {
    return this.termAt(id.index) === id.term;
  }

  /** The entry at `index`, which must exist. */
  entryAt(index: LogIndex): Entry {
    return this.#entries.at(index);
  }

  /**
   * The entries from `from` up to and including `to`, or only as many as fit into `bytesMax`, but
   * at least one.
   */
  slice(from: LogIndex, to: LogIndex, bytesMax: number = Number.POSITIVE_INFINITY): Entry[] {
    assert(from >= this.firstIndex && to <= this.lastIndex, "the slice is inside the log");
    if (from > to) return [];
    return this.#entries.slice(from, this.#entries.lastFitting(from, to, bytesMax));
  }

  /** The bytes of the entries after `after` up to and including `to`, as far as the log has them. */
  bytesBetween(after: LogIndex, to: LogIndex): number {
    return this.#entries.bytesOf(Math.max(after, this.base.index) + 1, to);
  }

  /** Whether a change of members is among the entries after `after` up to and including `to`. */
  hasChange(after: LogIndex, to: LogIndex): boolean {
    // Changes are rare, but are looked for all the time, also among millions of entries yet to be applied.
    const end = Math.min(to, this.#entries.changeIndexMax);
    for (let index = Math.max(after, this.base.index) + 1; index <= end; index++) {
      if (this.#entries.kindAt(index) === "conf-change") return true;
    }
    return false;
  }

  /** Drops the entries up to and including `index`, which are durable here and in a snapshot (§7). */
  compact(index: LogIndex): void {
    if (index <= this.base.index) return;
    assert(index <= this.#persistedIndex, "only durable entries are compacted");
    const base = idOf(this.entryAt(index));
    this.#entries.drop(index);
    this.#base = base;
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
      if (this.#entries.termAt(middle) <= term) low = middle;
      else high = middle - 1;
    }
    return low === this.base.index ? this.base : this.entryAt(low);
  }

  /** Adds one entry at the end. */
  append(entry: Entry): void {
    const last = this.last;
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
    for (let offset = fresh; offset < entries.length; offset++) this.append(at(entries, offset));
  }

  /** Removes the entry at `from` and all after it. Writes of them that are under way no longer count. */
  #truncate(from: LogIndex): void {
    assert(from >= this.firstIndex, "only what is in the log is removed");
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
