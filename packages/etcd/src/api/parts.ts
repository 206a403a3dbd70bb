import type { KeyValue } from "@quorate/store";
import { entryToWire } from "./bytes.ts";

/** The most keys in a part, and the most bytes unless it has only one. */
const partCountMax = 1000;
const partBytesMax = 1024 * 1024;

/** Messages that are encoded in one iteration of the event loop; or a single one that has `parts` itself. */
type Part = readonly Readonly<Record<string, unknown>>[];

/**
 * The messages in the last field of an answer, if they are too much for one iteration of the event loop. A
 * handler leaves that field empty, and gives this as the field `parts` instead.
 */
export class Parts {
  /** The name of the field in JavaScript. */
  readonly field: string;
  /** Is read once, a part in each iteration. */
  readonly each: Iterable<Part>;

  constructor(field: string, each: Iterable<Part>) {
    this.field = field;
    this.each = each;
  }

  /** The `kvs` of a range. Each part is converted only when it is about to be encoded. */
  static ofKeys(entries: readonly KeyValue[]): Parts {
    return new Parts("kvs", converted(entries));
  }
}

/** Whether the keys of `ranges` are more than one part together. */
export function areLong(ranges: readonly (readonly KeyValue[])[]): boolean {
  if (ranges.reduce((count, { length }) => count + length, 0) > partCountMax) return true;
  const entries = ranges.length === 1 ? (ranges[0] ?? []) : ranges.flat();
  return endOfPart(entries, 0) < entries.length;
}

function* converted(entries: readonly KeyValue[]): Generator<Part, undefined> {
  for (let start = 0; start < entries.length;) {
    const end = endOfPart(entries, start);
    yield entries.slice(start, end).map(entryToWire);
    start = end;
  }
}

function endOfPart(entries: readonly KeyValue[], start: number): number {
  let end = start;
  let bytes = 0;
  for (let entry = entries[end]; entry !== undefined; entry = entries[++end]) {
    bytes += entry.key.length + entry.value.length;
    if (end - start >= partCountMax || (end > start && bytes > partBytesMax)) break;
  }
  return end;
}
