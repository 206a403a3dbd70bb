import { assert, at, type EntryId, type HardState, lastOf, type LogIndex } from "@quorate/core";

/** Which entries a log holds, without the entries themselves: small, yet enough to identify each one. */
export class LogShape {
  #base: EntryId;
  #lastIndex: LogIndex;
  /** The first entry of each stretch with the same term, after the base's stretch. Indexes and terms grow. */
  #stretches: EntryId[] = [];

  /** An empty log after `base`. */
  constructor(base: EntryId) {
    this.#base = base;
    this.#lastIndex = base.index;
  }

  /** The entry before the first. Other entries may follow it, but it cannot be replaced. */
  get base(): EntryId {
    return this.#base;
  }

  /** The last entry, or the base of an empty log. */
  get last(): EntryId {
    return this.idAt(this.#lastIndex);
  }

  /** The index of `last`. */
  get lastIndex(): LogIndex {
    return this.#lastIndex;
  }

  /** Whether `index` is the base's or that of an entry. */
  has(index: LogIndex): boolean {
    return this.#base.index <= index && index <= this.#lastIndex;
  }

  /** The id of the entry at `index`, which the log must have. */
  idAt(index: LogIndex): EntryId {
    return { term: this.termAt(index), index };
  }

  /** The term of the entry at `index`, which the log must have. */
  termAt(index: LogIndex): number {
    assert(this.has(index), "the index is inside the log");
    for (let place = this.#stretches.length - 1; place >= 0; place--) {
      const first = at(this.#stretches, place);
      if (first.index <= index) return first.term;
    }
    return this.#base.term;
  }

  /** The last entry of each term from the base on: they give the term of every index in the log. */
  termEnds(): EntryId[] {
    const starts = [this.#base, ...this.#stretches];
    return starts.map(({ term }, place) => {
      const next = starts[place + 1]?.index ?? this.#lastIndex + 1;
      return { term, index: next - 1 };
    });
  }

  /** Replaces everything after `prev`, which the log must have, with `entries`, which must follow it. */
  replace(prev: EntryId, entries: readonly EntryId[]): void {
    assert(this.termAt(prev.index) === prev.term, "what is replaced follows an entry of the log");
    while (
      this.#stretches.length > 0 &&
      at(this.#stretches, this.#stretches.length - 1).index > prev.index
    ) {
      this.#stretches.pop();
    }
    const last = lastOf(entries) ?? prev;
    // Nearly every batch stays in its term, and `contradiction` has checked each of its entries.
    if (last.term === prev.term && last.index === prev.index + entries.length) {
      this.#lastIndex = last.index;
      return;
    }
    this.#lastIndex = prev.index;
    let term = prev.term;
    for (let place = 0; place < entries.length; place++) {
      const entry = at(entries, place);
      assert(entry.index === this.#lastIndex + 1, "indexes grow by one");
      assert(entry.term >= term, "terms never decrease");
      if (entry.term > term) this.#stretches.push({ term: entry.term, index: entry.index });
      term = entry.term;
      this.#lastIndex = entry.index;
    }
  }

  /** Forgets all entries: the log is empty after `base`. */
  reset(base: EntryId): void {
    this.#base = base;
    this.#lastIndex = base.index;
    this.#stretches = [];
  }

  /** Forgets the entries up to `index`, which becomes the base. */
  compact(index: LogIndex): void {
    this.#base = this.idAt(index);
    this.#stretches = this.#stretches.filter((first) => first.index > index);
  }
}

/** The state of a log, which the next batch adds to or contradicts. */
export interface LogState {
  readonly shape: LogShape;
  readonly hardState: HardState;
}

/** What is added to a log: entries after `prev`, and the hard state with them. */
export interface Addition {
  readonly prev: EntryId;
  readonly entries: readonly EntryId[];
  readonly hardState: HardState;
  /** Whether the log starts afresh after `prev`. */
  readonly isReset: boolean;
}

/**
 * How `addition` contradicts `log`, or undefined if it may follow. The same rules apply to
 * appending, where breaking one is a defect, and to reading back, where it is corruption.
 */
export function contradiction(log: LogState, addition: Addition): string | undefined {
  const { prev, entries, hardState, isReset } = addition;
  const shape = isReset ? new LogShape(prev) : log.shape;
  if (!shape.has(prev.index)) return "the entries leave a hole, or reach before the log's base";
  if (shape.termAt(prev.index) !== prev.term) {
    return "the entries follow one that the log does not hold";
  }
  let { index, term } = prev;
  for (const entry of entries) {
    if (entry.index !== index + 1) return "the indexes of the entries do not grow by one";
    if (entry.term < term) return "the terms of the entries decrease";
    index += 1;
    term = entry.term;
  }
  if (entries.length === 0 && prev.index !== shape.lastIndex) {
    return "entries are removed, not replaced";
  }
  if (entries.length > 0 && prev.index < log.hardState.commitIndex) {
    return "a committed entry is replaced";
  }
  if (isReset && hardState.commitIndex < prev.index) {
    return "the log begins anew after an entry that is not committed";
  }
  if (hardState.commitIndex > index) return "the commit index lies beyond the log";
  if (term > hardState.term) return "an entry is of a later term than the hard state";
  return regression(log.hardState, hardState);
}

function regression(before: HardState, after: HardState): string | undefined {
  if (after.term < before.term) return "the term of the hard state goes back";
  if (after.commitIndex < before.commitIndex) return "the commit index goes back";
  const changed = before.vote !== 0 && before.vote !== after.vote;
  if (after.term === before.term && changed) return "the vote changes within a term";
  return undefined;
}
