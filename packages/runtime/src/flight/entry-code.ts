import { type Entry, type EntryKind, type LogIndex, newEntry, type Term } from "@quorate/core";
import { type FlightReader, malformed, placeholder, readLength } from "./reader.ts";
import type { FlightWriter } from "./writer.ts";

/**
 * Consecutive entries are encoded as stretches of equal ones: their term, their kind, the length of their
 * data, and their number. Nothing else about commands is recorded, neither here nor elsewhere. Configuration
 * changes, which the core reads, are recorded in full.
 */

const kinds: readonly EntryKind[] = ["command", "no-op", "conf-change"];
const changeCode = 2;
/** A configuration change of which only the length is recorded: nobody will read it again. */
const oldChangeCode = 3;

/** The most entries that one list may hold. */
export const entryCountMax: number = 2 ** 22;

/** Writes consecutive `entries`; configuration changes up to `oldIndex` without their data. */
export function writeEntries(
  stream: FlightWriter,
  entries: readonly Entry[],
  oldIndex: LogIndex,
): void {
  stream.number(entries.length);
  let start = 0;
  while (start < entries.length) start = writeStretch(stream, entries, start, oldIndex);
}

/** Writes the stretch that starts at offset `start`, and returns where it ends. */
function writeStretch(
  stream: FlightWriter,
  entries: readonly Entry[],
  start: number,
  oldIndex: LogIndex,
): number {
  const first = entries[start];
  if (first === undefined) return entries.length;
  const { term, kind, index, data } = first;
  if (kind === "conf-change" && index > oldIndex) {
    stream.number(changeCode);
    stream.number(term);
    stream.prefixed(data);
    return start + 1;
  }
  const { length } = data;
  let end = start + 1;
  // A configuration change is always a stretch of its own, so that none is merged with another.
  while (kind !== "conf-change" && end < entries.length) {
    const next = entries[end];
    if (next?.term !== term || next.kind !== kind || next.data.length !== length) break;
    end += 1;
  }
  stream.number(kind === "conf-change" ? oldChangeCode : kinds.indexOf(kind));
  stream.number(term);
  stream.number(length);
  stream.number(end - start);
  return end;
}

/** Consecutive entries that are equal except for their index. */
export interface EntryRun {
  readonly kind: EntryKind;
  readonly term: Term;
  readonly length: number;
  /** The data of each entry in the run, if it was recorded. */
  readonly data: Uint8Array | undefined;
  readonly times: number;
}

/** Reads entries, the first of which has `index`; if `isBuilt` is false, only skips them. */
export function readEntries(stream: FlightReader, index: LogIndex, isBuilt: boolean): Entry[] {
  const entries: Entry[] = [];
  for (const { kind, term, length, data, times } of readStretches(stream)) {
    for (let each = 0; isBuilt && each < times; each++) {
      const id = { term, index: index + entries.length };
      entries.push(newEntry(id, kind, data ?? placeholder(stream, length)));
    }
  }
  return entries;
}

/** Reads a list of entries as stretches. Throws `malformed`. */
export function* readStretches(stream: FlightReader): Generator<EntryRun, void, undefined> {
  const count = stream.number();
  if (count > entryCountMax) throw malformed(`${count} entries in a row`);
  for (let done = 0; done < count;) {
    const stretch = readStretch(stream);
    if (stretch.times === 0 || stretch.times > count - done) {
      throw malformed("a stretch is longer than its list");
    }
    yield stretch;
    done += stretch.times;
  }
}

function readStretch(stream: FlightReader): EntryRun {
  const code = stream.number();
  const term = stream.number();
  if (code === changeCode) {
    const data = stream.bytes();
    return { kind: "conf-change", term, length: data.length, data, times: 1 };
  }
  const kind = code === oldChangeCode ? "conf-change" : kinds[code];
  if (kind === undefined) throw malformed(`entries of kind ${code}`);
  return { kind, term, length: readLength(stream), data: undefined, times: stream.number() };
}
