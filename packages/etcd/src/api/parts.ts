import type { KeyValue } from "@quorate/store";
import type { KeyValue as WireKeyValue } from "../proto/kv_pb.ts";
import { entryToWire } from "./bytes.ts";

/** The most keys in a part, and the most bytes unless it has only one. */
const partCountMax = 1000;
const partBytesMax = 1024 * 1024;

/**
 * The `kvs` of an answer, if they are too much for one turn of the event loop. A handler gives them as the
 * field `parts` instead, and each part is converted only when it is about to be encoded.
 */
export class Parts implements Iterable<WireKeyValue[]> {
  readonly #entries: readonly KeyValue[];

  private constructor(entries: readonly KeyValue[]) {
    this.#entries = entries;
  }

  /** Undefined if they fit one part. */
  static of(entries: readonly KeyValue[]): Parts | undefined {
    return endOfPart(entries, 0) < entries.length ? new Parts(entries) : undefined;
  }

  *[Symbol.iterator](): Generator<WireKeyValue[], undefined> {
    for (let start = 0; start < this.#entries.length;) {
      const end = endOfPart(this.#entries, start);
      yield this.#entries.slice(start, end).map(entryToWire);
      start = end;
    }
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
