import { assert, at, type Entry, entryBytes, lastOf, type LogIndex } from "@quorate/core";

/** The total size of the log up to an entry. */
interface Mark {
  index: LogIndex;
  /** The size of all counted entries up to this one, in bytes. */
  bytes: number;
}

/**
 * Measures the log in bytes. It does not keep the size of each entry, but a mark every `markBytes`, and
 * answers as if entries came in portions that end at marks.
 */
export class LogMeter {
  readonly #markBytes: number;
  /** Ascending. The first one is where counting started, and always exists. */
  #marks: Mark[];
  /** The size up to the last mark. */
  #markedBytes = 0;
  #lastIndex: LogIndex;
  #bytes = 0;

  /** Counts the entries after `index`. */
  constructor(markBytes: number, index: LogIndex) {
    this.#markBytes = markBytes;
    this.#marks = [{ index, bytes: 0 }];
    this.#lastIndex = index;
  }

  /** The size of all that was counted since the last restart, in bytes. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Counts the next entry. */
  add(index: LogIndex, bytes: number): void {
    assert(index > this.#lastIndex, "entries are counted in order");
    this.#lastIndex = index;
    this.#bytes += bytes;
    if (this.#bytes - this.#markedBytes < this.#markBytes) return;
    this.#markedBytes = this.#bytes;
    this.#marks.push({ index, bytes: this.#bytes });
  }

  /** Counts the next entries, whose `totalEntryBytes` is `bytes`, with the same result as one by one. */
  addEntries(entries: readonly Entry[], bytes: number): void {
    const last = lastOf(entries);
    if (last === undefined) return;
    if (this.#bytes + bytes - this.#markedBytes < this.#markBytes) this.add(last.index, bytes);
    else for (const entry of entries) this.add(entry.index, entryBytes(entry));
  }

  /** The size of the entries after `index`, in bytes: never too low, and at most a portion too high. */
  bytesAfter(index: LogIndex): number {
    if (index >= this.#lastIndex) return 0;
    const offset = this.#offsetOf(index);
    return this.#bytes - (offset < 0 ? 0 : at(this.#marks, offset).bytes);
  }

  /**
   * An index after which the entries have at most `bytesMax` bytes: the lowest such index, or up to a
   * portion later.
   */
  indexLeaving(bytesMax: number): LogIndex {
    const mark = this.#marks.find(({ bytes }) => this.#bytes - bytes <= bytesMax);
    return mark?.index ?? this.#lastIndex;
  }

  /** Forgets what is needed only to measure entries before `index`. */
  forget(index: LogIndex): void {
    const kept = this.#offsetOf(index);
    if (kept > 0) this.#marks = this.#marks.slice(kept);
  }

  /** Counts only the entries after `index`, which `indexLeaving` has returned. */
  restartAfter(index: LogIndex): void {
    assert(index <= this.#lastIndex, "counting restarts at an entry that was counted");
    const bytes = this.#bytes - this.bytesAfter(index);
    const later = this.#marks.filter((mark) => mark.index > index);
    for (const mark of later) mark.bytes -= bytes;
    this.#marks = [{ index, bytes: 0 }, ...later];
    this.#bytes -= bytes;
    this.#markedBytes = later.at(-1)?.bytes ?? 0;
    assert(this.#markedBytes <= this.#bytes, "no mark lies beyond what is counted");
  }

  /** Starts counting again, after `index`. */
  reset(index: LogIndex): void {
    const first = at(this.#marks, 0);
    first.index = index;
    first.bytes = 0;
    if (this.#marks.length > 1) this.#marks = [first];
    this.#lastIndex = index;
    this.#bytes = 0;
    this.#markedBytes = 0;
  }

  /** Which mark is the last at or before `index`; -1 if none is. */
  #offsetOf(index: LogIndex): number {
    // This runs after every batch, and there may be thousands of marks, so it is a binary search.
    let low = 0;
    let high = this.#marks.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (at(this.#marks, middle).index > index) high = middle;
      else low = middle + 1;
    }
    return low - 1;
  }
}
