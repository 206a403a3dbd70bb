import { at, type EntryId, isDiskFull, lastOf, type LogIndex, none } from "@quorate/core";
import type { Batch } from "./batch.ts";
import { repeatInto, roundUp } from "../files/bytes.ts";
import type { Disk, DiskFile } from "../files/disk.ts";
import { ignorePassingDiskError } from "../files/failure.ts";
import { fileSeed } from "../files/header.ts";
import { makeFile } from "../files/new-file.ts";
import { closeUnneeded } from "../files/with-file.ts";
import { chunkBytesMax, type FillPace } from "./fill-pace.ts";
import { writtenBytes } from "./sectors.ts";
import {
  encodeSegmentHeader,
  pageBytes,
  sectorBytes,
  segmentHeaderBytes,
  segmentName,
  type SegmentHeader,
} from "./segment.ts";

/** Where a batch begins in its segment, and the index of the entry before its first. */
export interface Signpost {
  readonly offset: number;
  readonly prevIndex: LogIndex;
}

/** How many bytes of batches may follow a signpost before the next batch gets one. */
const signpostBytes = 512 * 1024;

/** One segment of a log in use: what its file holds. Invariant: `segmentHeaderBytes <= end <= size`. */
export interface Segment {
  readonly header: SegmentHeader;
  readonly name: string;
  /** The seed of the segment's checksums. */
  readonly seed: number;
  /** The length of the file, without what a crash left at its end. */
  size: number;
  /** The offset at which the next batch is written. */
  end: number;
  /**
   * The earliest `prev` of the segment's batches, from the last reset on. Undefined while it holds
   * no batch.
   */
  lowest: EntryId | undefined;
  /**
   * The highest index among the segment's entries since the last reset, even if that entry was
   * replaced later. `none` if there is no such entry.
   */
  highestIndex: LogIndex;
  /**
   * Whether a later segment may reuse this segment's file. That is so only if it is certain which
   * sectors have a stamp, which is not known of a file that was found at the start.
   */
  readonly isReusable: boolean;
  /**
   * Where to begin to read an entry. The first batch has a signpost, and so does each that does not
   * continue the one before it. @internal
   */
  readonly signposts: Signpost[];
  /** The index at which the log ended after the segment's last batch. @internal */
  endIndex: LogIndex;
}

/** The file of a compacted segment, under its temporary name. */
export interface KeptFile {
  readonly name: string;
  /** Up to here, every sector has a stamp. What follows takes no space. */
  readonly size: number;
}

/** A segment without batches, of a file of `size` bytes. */
export function newSegment(header: SegmentHeader, size: number, isReusable = false): Segment {
  return {
    header,
    name: segmentName(header.sequence),
    seed: fileSeed(header),
    size,
    end: segmentHeaderBytes,
    lowest: undefined,
    highestIndex: none,
    isReusable,
    signposts: [],
    endIndex: none,
  };
}

/**
 * Records that `batch` was written to the last of `segments`, and ends at `end`. What came before a
 * reset no longer counts, neither in this segment nor in earlier ones.
 */
export function noteBatch(segments: readonly Segment[], batch: Batch, end: number): void {
  const { prev, entries, isReset } = batch;
  const segment = at(segments, segments.length - 1);
  if (segment.lowest === undefined || prev.index < segment.lowest.index) segment.lowest = prev;
  if (isReset) for (const before of segments) forget(before, prev);
  segment.highestIndex = Math.max(segment.highestIndex, lastOf(entries)?.index ?? none);
  const last = lastOf(segment.signposts);
  const continues = last !== undefined && !isReset && prev.index === segment.endIndex;
  if (!continues || segment.end - last.offset >= signpostBytes) {
    segment.signposts.push({ offset: segment.end, prevIndex: prev.index });
  }
  segment.endIndex = prev.index + entries.length;
  segment.end = end;
}

/** How much of the file of a reusable `segment` a later one can use, in bytes. */
export function reusableBytes({ header, end, size }: Segment): number {
  return header.isSparse ? end - (end % pageBytes) : size;
}

/** Whether `segment` takes a batch of `length` bytes. */
export function hasSpace({ header, end, size }: Segment, length: number): boolean {
  return end + writtenBytes(header, end, length) <= size;
}

/** Records that the log starts afresh after `base`, so that what `segment` holds so far no longer counts. */
function forget(segment: Segment, base: EntryId): void {
  if (segment.lowest === undefined) return;
  segment.lowest = base;
  segment.highestIndex = none;
}

/** Up to this length, a file is filled with a single sync. */
const atOnceBytesMax = 64 * 1024;

/**
 * Creates a segment of `size` bytes, all of them allocated on the disk unless it is sparse. It gets its name
 * only once it is complete and durable. Replaces any segment of that name, which must hold no batches.
 * A `pace` may make it shorter.
 *
 * Throws `disk_full` if there is no space: nothing has happened then, and it may be tried again. For
 * other errors, see `makeFile`.
 */
export async function createSegment(
  disk: Disk,
  header: SegmentHeader,
  size: number,
  pace?: FillPace,
): Promise<{ readonly segment: Segment; readonly file: DiskFile }> {
  const segment = newSegment(header, roundUp(size, sectorBytes), header.version !== 3);
  const file = await makeFile(disk, segment.name, (made) =>
    header.isSparse ? leaveSparse(made, header, segment.size) : preallocate(made, segment, pace),
  );
  return { segment, file };
}

/** Like `createSegment`, in a `kept` file. Only the header is written: with that, all sectors are stale. */
export async function reuseSegment(
  disk: Disk,
  header: SegmentHeader,
  kept: KeptFile,
): Promise<{ readonly segment: Segment; readonly file: DiskFile }> {
  const segment = newSegment(header, kept.size, true);
  const writeHeader = async (file: DiskFile): Promise<void> => {
    // Where directories cannot be synced, only this makes sure that the old name is gone for good.
    await file.sync();
    if ((await file.size()) > kept.size) {
      await file.truncate(kept.size);
      await file.sync();
    }
    await file.writeSynced(0, [encodeSegmentHeader(header)]);
  };
  return { segment, file: await makeFile(disk, segment.name, writeHeader, kept.name) };
}

/** The stamps of the first page tell what kind of file it is, should the header be damaged. */
async function leaveSparse(file: DiskFile, header: SegmentHeader, size: number): Promise<void> {
  const page = new Uint8Array(pageBytes);
  repeatInto(page, 0, header.fill);
  await file.write(0, [encodeSegmentHeader(header), page.subarray(segmentHeaderBytes)]);
  await file.write(size - sectorBytes, [page.subarray(0, sectorBytes)]);
  await file.sync();
}

/** Lowers the size of `segment` if `pace` ends the file early. */
async function preallocate(file: DiskFile, segment: Segment, pace?: FillPace): Promise<void> {
  const { header, size } = segment;
  const filled = (length: number): Uint8Array => {
    const bytes = new Uint8Array(length);
    repeatInto(bytes, 0, header.fill);
    return bytes;
  };
  const head = encodeSegmentHeader(header);
  let offset = size <= atOnceBytesMax ? size : pageBytes;
  pace?.begin();
  await file.write(0, [head, filled(offset).subarray(head.length)]);
  await file.sync();
  for (;;) {
    // The pace learns from the last chunk too, for the next file.
    const chunkBytes = pace?.next(offset) ?? chunkBytesMax;
    if (chunkBytes === 0 || offset === size) break;
    const length = Math.min(chunkBytes - (offset % chunkBytes), size - offset);
    if (file.fillSynced === undefined) {
      await file.write(offset, [filled(length)]);
      await file.sync();
    } else {
      await file.fillSynced(offset, length, header.fill);
    }
    offset += length;
  }
  segment.size = offset;
}

/**
 * Closes the file of a segment once the next one has a batch, and cuts off what a crash left at its end. If
 * the power fails on the way, zeros may be left there; but now nothing depends on that any more. For the
 * same reason, the cut may fail: that leaves the file as a crash just before it would.
 */
export async function finishSegment(file: DiskFile, { header, size }: Segment): Promise<void> {
  // In a sparse file, zeros in a stamp would take the end of the last batch with them.
  const length = header.isSparse ? roundUp(size, sectorBytes) : size;
  try {
    if ((await file.size()) > length) await file.truncate(length);
  } catch (error) {
    if (!isDiskFull(error)) ignorePassingDiskError(error);
  } finally {
    await closeUnneeded(file);
  }
}

/** How much of `segments` is written, in bytes. */
export function usedBytesOf(segments: readonly Segment[]): number {
  return segments.reduce((bytes, { end }) => bytes + end, 0);
}

/** About how much of `segments` is for entries after `index`, in bytes. */
export function bytesAfter(segments: readonly Segment[], index: LogIndex): number {
  let bytes = 0;
  for (const { end, lowest, highestIndex } of segments) {
    if (lowest === undefined || highestIndex <= index) continue;
    bytes += end * Math.min(1, (highestIndex - index) / (highestIndex - lowest.index));
  }
  return bytes;
}

/** Whether the segment at `place` is not the last, and has no entry beyond `index` that still counts. */
export function isCovered(segments: readonly Segment[], place: number, index: LogIndex): boolean {
  const [first, ...later] = segments.slice(place);
  if (first === undefined || later.length === 0) return false;
  // Entries that a later segment replaces are of no use, however far they reach.
  return Math.min(first.highestIndex, lowestOf(later)) <= index;
}

/** The earliest base among the batches of `segments`. */
export function lowestOf(segments: readonly Segment[]): LogIndex {
  let lowest = Number.POSITIVE_INFINITY;
  for (const segment of segments) lowest = Math.min(lowest, segment.lowest?.index ?? lowest);
  return lowest;
}
