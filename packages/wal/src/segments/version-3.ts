// The records of version 3, which 0.1.0 and 0.2.0 read and write.
import { type Entry, RaftError, viewOf } from "@quorate/core";
import { decodeEntry, encodedEntryBytes, writeEntry } from "@quorate/wire";

const lengthBytes = 4;

/** The length of `entries` as records. */
export function oldRecordBytesOf(entries: readonly Entry[]): number {
  return entries.reduce((bytes, entry) => bytes + lengthBytes + encodedEntryBytes(entry), 0);
}

/** Writes `entries` at `start`, and returns the offset after them. */
export function writeOldRecords(
  into: Uint8Array,
  start: number,
  entries: readonly Entry[],
): number {
  const view = viewOf(into);
  let offset = start;
  for (const entry of entries) {
    const end = writeEntry(into, offset + lengthBytes, entry);
    view.setUint32(offset, end - offset - lengthBytes, true);
    offset = end;
  }
  return offset;
}

/** The entries in `payload`, which they alias. Throws `malformed`. */
export function readOldRecords(payload: Uint8Array): Entry[] {
  const view = viewOf(payload);
  const entries: Entry[] = [];
  for (let offset = 0; offset < payload.length;) {
    const start = offset + lengthBytes;
    if (start > payload.length) throw new RaftError("malformed", "a length is cut short");
    offset = start + view.getUint32(offset, true);
    if (offset > payload.length) throw new RaftError("malformed", "an entry is cut short");
    entries.push(decodeEntry(payload.subarray(start, offset)));
  }
  return entries;
}
