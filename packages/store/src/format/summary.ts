import type { Revision } from "../model/keys.ts";
import { keyBytesMax, valueBytesMax } from "../model/limits.ts";
import { adminFrom } from "./admin.ts";
import { implicitHeadFrom, implicitLeaseFrom, leaseFrom } from "./lease.ts";
import { entryFrom, malformed, type Reader, readerOf, stringFrom, valueFrom } from "./reader.ts";
import { formatFrom, recordBytesMax } from "./restorer.ts";
import { tagMaxOf, tags } from "./snapshot.ts";
import { Writer } from "./writer.ts";

/** A summary of what a snapshot of the store holds. A snapshot of format 1 has only keys. */
export interface SnapshotSummary {
  format: number;
  revision: Revision;
  compactedRevision: Revision;
  keyCount: number;
  leaseCount: number;
}

/**
 * Summarizes a snapshot by reading all its records without keeping any, so a backup can be
 * inspected with less memory than its store needs. Throws `malformed` or `unsupported_version`.
 */
export async function summarizeSnapshot(
  chunks: AsyncIterable<Uint8Array>,
): Promise<SnapshotSummary> {
  const summary = { format: 0, revision: 0, compactedRevision: 0, keyCount: 0, leaseCount: 0 };
  const unread = new Writer();
  let isOver = false;
  const takeDownTo = (leftMin: number): void => {
    const bytes = unread.take();
    const reader = readerOf(bytes, "views");
    if (summary.format === 0) takeHead(reader, summary);
    const take = summary.format === 1 ? takePlainRecord : takeRecord;
    while (!isOver && reader.left >= leftMin) isOver = take(reader, summary);
    if (isOver && reader.left > 0) throw malformed("bytes follow the end of the snapshot");
    unread.raw(bytes.subarray(bytes.length - reader.left));
  };
  for await (const chunk of chunks) {
    if (unread.raw(chunk).length >= 2 * recordBytesMax) takeDownTo(recordBytesMax);
  }
  takeDownTo(0);
  return summary;
}

function takeHead(reader: Reader, summary: SnapshotSummary): void {
  summary.format = formatFrom(reader);
  if (summary.format === 1) return;
  summary.revision = reader.number();
  summary.compactedRevision = reader.number(summary.revision);
  // The number of grants, and the two limits of the history.
  for (let left = 3; left > 0; left--) reader.number();
  if (summary.format > 3) implicitHeadFrom(reader);
}

/** Returns whether it was the last one. */
function takePlainRecord(reader: Reader, summary: SnapshotSummary): boolean {
  const keyBytes = reader.fixed(2, keyBytesMax);
  if (keyBytes === 0) {
    if (reader.fixed(8) !== summary.keyCount) throw malformed("the count of keys is wrong");
    return true;
  }
  const valueBytes = reader.fixed(4, valueBytesMax);
  reader.fixed(8);
  stringFrom(reader, keyBytes);
  valueFrom(reader, valueBytes);
  summary.keyCount += 1;
  return false;
}

/** Returns whether it was the last one. */
function takeRecord(reader: Reader, summary: SnapshotSummary): boolean {
  const tag = reader.number(tagMaxOf(summary.format));
  if (tag === tags.end) summary.keyCount = reader.number();
  else if (tag === tags.key || tag === tags.change) entryFrom(reader);
  else if (tag === tags.admin) adminFrom(reader);
  else {
    if (tag === tags.implicit) implicitLeaseFrom(reader);
    else leaseFrom(reader, summary.format);
    summary.leaseCount += 1;
  }
  return tag === tags.end;
}
