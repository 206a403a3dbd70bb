import { at, type Entry, type EntryId, type LogIndex, newEntry } from "@quorate/core";
import { entryCountMax, readStretches } from "./entry-code.ts";
import { type FlightReader, malformed, placeholder } from "./reader.ts";

/** Recorded lengths of older entries: `times` entries, starting at `index`. */
interface KnownLengths {
  readonly index: LogIndex;
  readonly length: number;
  readonly times: number;
}

/** How many lengths a recording may contain in total. */
const knownCountMax = 4 * entryCountMax;

/**
 * The entries that an image leaves out. Their contents are unknown. Their lengths are known only if they
 * were recorded later, because the node sent them: nothing depends on the lengths of others.
 */
export class OlderEntries {
  readonly #known: KnownLengths[] = [];
  #knownCount = 0;

  /** Reads lengths from `stream`. Throws `malformed`. */
  learn(stream: FlightReader): void {
    let index = stream.number();
    for (const { length, times } of readStretches(stream)) {
      this.#known.push({ index, length, times });
      this.#knownCount += times;
      if (this.#knownCount > knownCountMax) throw malformed("it tells too many lengths");
      index += times;
    }
  }

  /**
   * The entries after `base` and before `from`; `terms` lists the first entry of each term. Throws
   * `malformed` if this cannot be a log, or is one that is too long to be created here.
   */
  fill(base: EntryId, terms: readonly EntryId[], from: LogIndex, stream: FlightReader): Entry[] {
    const firstIndex = base.index + 1;
    const count = from - firstIndex;
    if (count < 0 || count > entryCountMax) throw malformed(`it leaves out ${count} entries`);
    if (count > 0 && terms[0]?.index !== firstIndex) throw malformed("the log has no beginning");
    const lengths = this.#lengths(firstIndex, count);
    const entries: Entry[] = [];
    for (const [place, { term, index }] of terms.entries()) {
      const end = terms[place + 1]?.index ?? from;
      if (index !== firstIndex + entries.length || end <= index || end > from) {
        throw malformed("the terms of the log are out of order");
      }
      while (firstIndex + entries.length < end) {
        const data = placeholder(stream, at(lengths, entries.length));
        entries.push(newEntry({ term, index: firstIndex + entries.length }, "command", data));
      }
    }
    return entries;
  }

  /** The lengths of `count` entries from `firstIndex`, as far as they are known. */
  #lengths(firstIndex: LogIndex, count: number): number[] {
    const lengths = Array.from({ length: count }, () => 0);
    for (const { index, length, times } of this.#known) {
      const start = Math.max(index, firstIndex);
      const end = Math.min(index + times, firstIndex + count);
      if (start < end) lengths.fill(length, start - firstIndex, end - firstIndex);
    }
    return lengths;
  }
}
