import { assert, at } from "./assert.ts";
import { type Entry, type EntryId, entryOverheadBytes, newEntry } from "./entry.ts";
import type { LogIndex, Term } from "./ids.ts";

/** How many lengths a block holds. */
const blockLength = 1024;

/** The `encoded` of a hollow entry. It is no valid encoding, so no peer would accept one that slipped out. */
const hollowMark = new Uint8Array(1);

/** Whether `entry` only stands for a command of its length, whose data must be read from the disk. */
export function isHollow(entry: Entry): boolean {
  return entry.encoded === hollowMark;
}

/** The data of hollow entries are views of this, which nobody reads or writes. */
let zeros = new ArrayBuffer(0);

/** Short commands of equal length share a view, which would cost more than the rest of their entry. */
const sharedViews = new Map<number, Uint8Array>();
const sharedLengthMax = 512;

function hollowData(length: number): Uint8Array {
  const shared = sharedViews.get(length);
  if (shared !== undefined) return shared;
  if (length > zeros.byteLength) {
    zeros = new ArrayBuffer(length);
    sharedViews.clear();
  }
  const data = new Uint8Array(zeros, 0, length);
  if (length <= sharedLengthMax) sharedViews.set(length, data);
  return data;
}

function hollowEntry(term: Term, index: LogIndex, length: number): Entry {
  return { term, index, kind: "command", data: hollowData(length), encoded: hollowMark };
}

/**
 * Successive committed entries without the data of their commands, in four bytes each. It has all that the
 * protocol looks at: their terms, their lengths, and the few entries that are not commands. A command comes
 * back as a *hollow* entry: see `isHollow`.
 *
 * A follower refuses an append that repeats one of its entries with other data, since that shows two
 * different histories. Of a command in here, it can compare only the length.
 */
export class Outline {
  /** The index of the last entry, or the one before the first. Only the outline changes it. */
  lastIndex: LogIndex;
  #firstIndex: LogIndex;
  /** The first entry of each term. The first of these may have been dropped. */
  #terms: EntryId[] = [];
  #others = new Map<LogIndex, Entry>();
  /** The lengths of the entries from `#blockStart` on. */
  #blocks: Uint32Array[] = [];
  #blockStart: LogIndex;

  /** An empty outline, whose first entry will have this index. */
  constructor(firstIndex: LogIndex) {
    this.lastIndex = firstIndex - 1;
    this.#firstIndex = firstIndex;
    this.#blockStart = firstIndex;
  }

  /** An independent copy. Shares the full blocks, which never change. */
  copy(): Outline {
    const copy = new Outline(this.#firstIndex);
    copy.lastIndex = this.lastIndex;
    copy.#terms = this.#terms.slice();
    copy.#others = new Map(this.#others);
    copy.#blocks = this.#blocks.map((block, place, { length }) =>
      place === length - 1 ? block.slice() : block,
    );
    copy.#blockStart = this.#blockStart;
    return copy;
  }

  get firstIndex(): LogIndex {
    return this.#firstIndex;
  }

  /** Adds the entry after the last. Keeps nothing of the memory that it is in. */
  push(entry: Entry): void {
    const { term, index, kind, data, encoded } = entry;
    assert(index === this.lastIndex + 1, "an outline has no holes");
    if (kind !== "command") {
      const own = newEntry(entry, kind, new Uint8Array(data), encoded && new Uint8Array(encoded));
      this.#others.set(index, own);
    }
    this.pushCommands(term, [0, data.length]);
  }

  /** Adds commands of `term` after the last entry. Each ends `gapBytes` before the next of `offsets`. */
  pushCommands(term: Term, offsets: ArrayLike<number>, gapBytes = 0): void {
    const count = offsets.length - 1;
    const index = this.lastIndex + 1;
    if (this.#terms[this.#terms.length - 1]?.term !== term) this.#terms.push({ term, index });
    const blocks = this.#blocks;
    for (let done = 0; done < count;) {
      let place = (index + done - this.#blockStart) % blockLength;
      if (place === 0) blocks.push(new Uint32Array(blockLength));
      const block = at(blocks, blocks.length - 1);
      for (; done < count && place < blockLength; done++) {
        block[place++] = (offsets[done + 1] ?? 0) - (offsets[done] ?? 0) - gapBytes;
      }
    }
    this.lastIndex += count;
  }

  /** Removes the entries up to and including `index`. If that is beyond the last, the next one follows it. */
  drop(index: LogIndex): void {
    this.#firstIndex = index + 1;
    if (index >= this.lastIndex) {
      this.lastIndex = index;
      this.#terms = [];
      this.#blocks = [];
      this.#blockStart = index + 1;
    } else {
      const count = Math.floor((index + 1 - this.#blockStart) / blockLength);
      this.#terms = this.#terms.slice(this.#termPlaceOf(index + 1));
      this.#blocks = this.#blocks.slice(count);
      this.#blockStart += count * blockLength;
    }
    for (const other of this.#others.keys()) {
      if (other <= index) this.#others.delete(other);
    }
  }

  /** The entry at `index`, which must exist. It is hollow if it is a command. */
  at(index: LogIndex): Entry {
    return this.#others.get(index) ?? hollowEntry(this.termAt(index), index, this.#lengthAt(index));
  }

  /** The term of the entry at `index`, which must exist. */
  termAt(index: LogIndex): Term {
    return at(this.#terms, this.#termPlaceOf(index)).term;
  }

  /** The `entryBytes` of the entry at `index`, which must exist. */
  bytesAt(index: LogIndex): number {
    return this.#lengthAt(index) + entryOverheadBytes;
  }

  /** Whether a change of members is among the entries after `after` up to and including `to`. */
  hasChange(after: LogIndex, to: LogIndex): boolean {
    for (const { kind, index } of this.#others.values()) {
      if (kind === "conf-change" && after < index && index <= to) return true;
    }
    return false;
  }

  #lengthAt(index: LogIndex): number {
    assert(this.#firstIndex <= index && index <= this.lastIndex, "the entry is in the outline");
    const offset = index - this.#blockStart;
    return at(this.#blocks, Math.floor(offset / blockLength))[offset % blockLength] ?? 0;
  }

  #termPlaceOf(index: LogIndex): number {
    let low = 0;
    let high = this.#terms.length - 1;
    while (low < high) {
      const middle = Math.ceil((low + high) / 2);
      if (at(this.#terms, middle).index <= index) low = middle;
      else high = middle - 1;
    }
    return low;
  }
}
