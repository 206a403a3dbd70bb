import { assert, at, sliceOf } from "./assert.ts";
import {
  type Entry,
  entryBytes,
  type EntryKind,
  entryOverheadBytes,
  newEntry,
  origin,
} from "./entry.ts";
import { type LogIndex, none, type Term } from "./ids.ts";
import type { Outline } from "./outline.ts";

/** How many entries a chunk holds. */
export const chunkLength = 256;

/** So many applied entries stay unpacked. A driver that evicts entries has usually done so by then. */
export const looseCount: number = 16 * chunkLength;

/** The most data that is packed, in bytes: the objects of longer commands matter less than copying them. */
const packedBytesMax = 512 * chunkLength;

/** The most entries that one call packs: a node may start with millions that are applied. */
export const packedCountMax: number = 1024 * chunkLength;

/** Sums of bytes start again beyond this, so that they stay small integers. */
const sumMax = 2 ** 28;

/** A full chunk of commands of one term, without an object for each. Never changes. */
class Pack {
  readonly term: Term;
  /** Where each command begins in `#data`, and where the last one ends. */
  readonly #starts: Uint32Array;
  readonly #data: ArrayBuffer;

  /** Undefined if the entries are not all plain commands of one term, or are long. */
  static of(entries: readonly Entry[]): Pack | undefined {
    const { term } = at(entries, 0);
    let bytes = 0;
    for (const entry of entries) {
      if (entry.kind !== "command" || entry.term !== term || entry.encoded !== undefined) {
        return undefined;
      }
      bytes += entry.data.length;
    }
    return bytes > packedBytesMax ? undefined : new Pack(term, entries, bytes);
  }

  private constructor(term: Term, entries: readonly Entry[], bytes: number) {
    let end = (entries.length + 1) * Uint32Array.BYTES_PER_ELEMENT;
    const all = new Uint8Array(end + bytes);
    const starts = new Uint32Array(all.buffer, 0, entries.length + 1);
    starts[0] = end;
    let place = 0;
    for (const { data } of entries) {
      all.set(data, end);
      end += data.length;
      starts[++place] = end;
    }
    this.term = term;
    this.#starts = starts;
    this.#data = all.buffer;
  }

  /** The length of the command at `place`. */
  lengthAt(place: number): number {
    return (this.#starts[place + 1] ?? 0) - (this.#starts[place] ?? 0);
  }

  /** Adds `count` commands, from the one at `place` on, to `outline`. */
  addTo(outline: Outline, place: number, count: number): void {
    outline.pushCommands(this.term, this.#starts.subarray(place, place + count + 1));
  }

  /** The entry at `place`, which has this `index`. */
  entryAt(place: number, index: LogIndex): Entry {
    const data = new Uint8Array(this.#data, this.#starts[place], this.lengthAt(place));
    // Not by `newEntry`: V8 has learnt that what is made there lives long, and puts it among old objects.
    return { term: this.term, index, kind: "command", data, encoded: undefined };
  }
}

/** Stands in an array for an entry that is no longer there. */
const gone = newEntry(origin, "no-op");

/**
 * Successive entries, by index. Recent ones are in an array. Old ones are in chunks, which are packed if they
 * can be: the objects of an entry take 250 bytes, and each one that lives long is copied twice by the garbage
 * collector. An entry that was packed comes back as an equal, but new, object.
 *
 *     oldStart   firstIndex                   oldEnd       lastIndex
 *        │  gone  │ chunk │ chunk │ chunk │ chunk │   recent   │
 *
 * Limits on memory count packed entries as unpacked, since the limits must hold for any commands.
 */
export class EntryList {
  /** The index of the last entry. Only the list changes it; it is read too often to be computed. */
  lastIndex: LogIndex;
  #firstIndex: LogIndex;
  #old: (readonly Entry[] | Pack)[] = [];
  /** The index of the first place of the chunks, and the one after their last. */
  #oldStart: LogIndex;
  #oldEnd: LogIndex;
  #recent: Entry[];
  /** The `entryBytes` of all entries before each place of `#recent`, and before its end, from any origin. */
  #sums: number[] = [0];
  /** The index of the first place of `#recent`. Those before `#oldEnd` are `gone`. */
  #recentStart: LogIndex;
  #changeIndexMax: LogIndex;
  /** An upper bound on the index of the last entry that is no command. */
  #otherIndexMax: LogIndex;

  /** A list of `entries`, the first of which has, or will have, this index. */
  constructor(firstIndex: LogIndex, entries: readonly Entry[] = []) {
    this.lastIndex = firstIndex - 1;
    this.#firstIndex = firstIndex;
    this.#oldStart = firstIndex;
    this.#oldEnd = firstIndex;
    this.#recentStart = firstIndex;
    this.#recent = [];
    this.#changeIndexMax = this.#otherIndexMax = none;
    for (const entry of entries) this.push(entry);
  }

  /** An independent copy. Shares the entries, which never change. */
  copy(): EntryList {
    const copy = new EntryList(this.#recentStart);
    copy.lastIndex = this.lastIndex;
    copy.#recent = this.#recent.slice();
    copy.#sums = this.#sums.slice();
    copy.#firstIndex = this.#firstIndex;
    copy.#old = this.#old.slice();
    copy.#oldStart = this.#oldStart;
    copy.#oldEnd = this.#oldEnd;
    copy.#changeIndexMax = this.#changeIndexMax;
    copy.#otherIndexMax = this.#otherIndexMax;
    return copy;
  }

  /** An upper bound on the index of the last `conf-change` entry. */
  get changeIndexMax(): LogIndex {
    return this.#changeIndexMax;
  }

  /** The entry at `index`, which must exist. */
  at(index: LogIndex): Entry {
    if (index >= this.#oldEnd) return at(this.#recent, index - this.#recentStart);
    const chunk = this.#chunkOf(index);
    const place = this.#placeOf(index);
    return chunk instanceof Pack ? chunk.entryAt(place, index) : at(chunk, place);
  }

  /** The term of the entry at `index`, which must exist. */
  termAt(index: LogIndex): Term {
    return (this.#packOf(index) ?? this.at(index)).term;
  }

  /** The kind of the entry at `index`, which must exist. */
  kindAt(index: LogIndex): EntryKind {
    return this.#packOf(index) === undefined ? this.at(index).kind : "command";
  }

  /** The `entryBytes` of the entry at `index`, which must exist. */
  bytesAt(index: LogIndex): number {
    if (index >= this.#oldEnd) return entryBytes(at(this.#recent, index - this.#recentStart));
    const chunk = this.#chunkOf(index);
    const place = this.#placeOf(index);
    if (chunk instanceof Pack) return chunk.lengthAt(place) + entryOverheadBytes;
    return entryBytes(at(chunk, place));
  }

  /** The `entryBytes` of the entries from `from` up to and including `to`, which must exist. */
  bytesOf(from: LogIndex, to: LogIndex): number {
    let bytes = 0;
    let next = from;
    for (; next <= to && next < this.#oldEnd; next++) bytes += this.bytesAt(next);
    if (next > to) return bytes;
    const start = this.#recentStart;
    return bytes + at(this.#sums, to + 1 - start) - at(this.#sums, next - start);
  }

  /**
   * Returns the last index up to `to` for which the entries from `from` on fit into `bytesMax`, but
   * at least `from`.
   */
  lastFitting(from: LogIndex, to: LogIndex, bytesMax: number): LogIndex {
    if (from === to || (from >= this.#oldEnd && this.bytesOf(from, to) <= bytesMax)) return to;
    let end = from;
    for (let bytes = this.bytesAt(from); end < to; end++) {
      bytes += this.bytesAt(end + 1);
      if (bytes > bytesMax) break;
    }
    return end;
  }

  /** The entries from `from` up to and including `to`, which must exist. */
  slice(from: LogIndex, to: LogIndex): Entry[] {
    if (from > to) return [];
    const start = this.#recentStart;
    if (from >= this.#oldEnd) return sliceOf(this.#recent, from - start, to + 1 - start);
    const entries: Entry[] = [];
    for (let index = from; index <= to; index++) entries.push(this.at(index));
    return entries;
  }

  /** Adds the entry after the last. */
  push(entry: Entry): void {
    this.#sums.push((this.#sums[this.#recent.length] ?? 0) + entryBytes(entry));
    this.#recent.push(entry);
    this.lastIndex++;
    if (entry.kind !== "command") this.#otherIndexMax = entry.index;
    if (entry.kind === "conf-change") this.#changeIndexMax = entry.index;
  }

  /** Removes the entry at `from`, which must exist, and all after it. */
  truncate(from: LogIndex): void {
    assert(from >= this.#oldEnd, "what is packed is never removed");
    this.#recent.length = from - this.#recentStart;
    this.lastIndex = from - 1;
    this.#sums.length = this.#recent.length + 1;
  }

  /** Removes the entry at `index`, which must exist, and all before it. */
  drop(index: LogIndex): void {
    const next = index + 1;
    this.#firstIndex = next;
    if (next >= this.#oldEnd) {
      this.#old = [];
      this.#oldStart = next;
      this.#oldEnd = next;
      this.#cutRecent();
      return;
    }
    const [chunk, place] = [this.#chunkOf(next), this.#placeOf(next)];
    this.#old = this.#old.slice(Math.floor((next - this.#oldStart) / chunkLength));
    this.#oldStart = next - place;
    if (!(chunk instanceof Pack)) this.#old[0] = [...chunk].fill(gone, 0, place);
  }

  /** Adds to `outline` the entries after its last, up to `index`. Those that are packed stay so. @internal */
  addTo(outline: Outline, index: LogIndex): void {
    while (outline.lastIndex < index) {
      const next = outline.lastIndex + 1;
      const pack = this.#packOf(next);
      if (pack !== undefined) {
        const start = this.#placeOf(next);
        pack.addTo(outline, start, Math.min(chunkLength - start, index + 1 - next));
      } else if (this.#areRecentCommands(next, index)) {
        // The sums give the lengths without reading the entries, which have left the processor's cache.
        const sums = this.#sums.slice(next - this.#recentStart, index + 2 - this.#recentStart);
        outline.pushCommands(this.termAt(next), sums, entryOverheadBytes);
      } else outline.push(this.at(next));
    }
  }

  /** Whether the entries from `from` up to and including `to` are recent commands of one term. */
  #areRecentCommands(from: LogIndex, to: LogIndex): boolean {
    const isPlain = from >= this.#oldEnd && from > this.#otherIndexMax;
    return isPlain && this.termAt(from) === this.termAt(to);
  }

  /** Moves the entries up to `index`, which must exist, into full chunks; at most `packedCountMax`. */
  pack(index: LogIndex): void {
    const end = Math.min(index + 1, this.#oldEnd + packedCountMax);
    while (this.#oldEnd + chunkLength <= end) {
      const start = this.#oldEnd - this.#recentStart;
      const chunk = this.#recent.slice(start, start + chunkLength);
      this.#old.push(Pack.of(chunk) ?? chunk);
      this.#oldEnd += chunkLength;
      // Cutting only once half of the array is gone keeps the cost per entry constant.
      if (2 * (start + chunkLength) >= this.#recent.length) this.#cutRecent();
      else this.#recent.fill(gone, start, start + chunkLength);
    }
  }

  #cutRecent(): void {
    this.#recent = this.#recent.slice(this.#oldEnd - this.#recentStart);
    this.#sums = this.#sums.slice(this.#oldEnd - this.#recentStart);
    const first = at(this.#sums, 0);
    if (first > sumMax) this.#sums = this.#sums.map((sum) => sum - first);
    this.#recentStart = this.#oldEnd;
  }

  #packOf(index: LogIndex): Pack | undefined {
    const chunk = index < this.#oldEnd ? this.#chunkOf(index) : undefined;
    return chunk instanceof Pack ? chunk : undefined;
  }

  #chunkOf(index: LogIndex): readonly Entry[] | Pack {
    assert(index >= this.#firstIndex, "the entry is in the log");
    return at(this.#old, Math.floor((index - this.#oldStart) / chunkLength));
  }

  #placeOf(index: LogIndex): number {
    return (index - this.#oldStart) % chunkLength;
  }
}
