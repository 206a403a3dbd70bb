import type { Disk, DiskFile } from "../files/disk.ts";
import { temporaryName } from "../files/name.ts";
import { repeatInto, roundUp } from "../files/bytes.ts";
import { makeFile } from "../files/new-file.ts";
import { lendReserve } from "../files/reserve.ts";
import type { Segment } from "../segments/file.ts";
import { SegmentReader } from "../segments/reader.ts";
import { offsetAfter, positionOf, stamp } from "../segments/sectors.ts";
import {
  encodeSegmentHeader,
  sectorBytes,
  type SegmentHeader,
  segmentHeaderBytes,
  segmentName,
} from "../segments/segment.ts";
import { withFile } from "../files/with-file.ts";
import { keepDoubtOf } from "../log/doubt.ts";

/** A part of a segment that is rewritten: new bytes without stamps, or `[from, to)` of the old file. */
export type SegmentPart = Uint8Array | { readonly from: number; readonly to: number };

/** How much is copied or filled at once. */
const chunkBytes = 1024 * 1024;

/**
 * Replaces the file of `segment` with one that holds its header, then `parts`, then fill up to the old
 * length, or beyond if the parts need more. Rejects like `replaceFile`.
 */
export async function rewriteSegment(
  disk: Disk,
  segment: Segment,
  parts: readonly SegmentPart[],
): Promise<void> {
  await keepDoubtOf(disk, segment);
  const { name, header } = segment;
  await replaceFile(disk, name, async (old, file) => {
    await file.write(0, [encodeSegmentHeader(header)]);
    const end = await copy(new SegmentReader(old, header, segment.size), file, header, parts);
    await fill(file, header.fill, end, roundUp(Math.max(segment.size, end), sectorBytes));
  });
}

/**
 * Replaces the file of `segment` with one that differs only in `bytes`, which have no stamps, at `offset`.
 * Rejects like `replaceFile`.
 */
export async function patchSegment(
  disk: Disk,
  segment: Segment,
  offset: number,
  bytes: Uint8Array,
): Promise<void> {
  const before = { from: segmentHeaderBytes, to: offset };
  const after = { from: offsetAfter(segment.header, offset, bytes.length), to: segment.size };
  await rewriteSegment(disk, segment, [before, bytes, after]);
}

/** Replaces the file of a segment with one that differs only in its `header`. Rejects like `replaceFile`. */
export async function replaceHeader(disk: Disk, header: SegmentHeader): Promise<void> {
  await replaceFile(disk, segmentName(header.sequence), async (old, file) => {
    await file.write(0, [encodeSegmentHeader(header)]);
    const size = await old.size();
    for (let offset = segmentHeaderBytes; offset < size; offset += chunkBytes) {
      await file.write(offset, [await old.read(offset, Math.min(chunkBytes, size - offset))]);
    }
  });
}

/**
 * Replaces the file `name` with what `write` makes of it. The old file stays until the new one is complete
 * and durable: a write in place that fails could leave bytes that the next start reads, but a power failure
 * takes back.
 *
 * On a full disk, it uses the space of the reserve, which is taken back once the log is open and
 * there is space. Rejects with `disk_full` or `storage_failed`; either way, the old file or the new
 * one is there, complete.
 */
async function replaceFile(
  disk: Disk,
  name: string,
  write: (old: DiskFile, file: DiskFile) => Promise<void>,
): Promise<void> {
  const temporary = temporaryName(name);
  if ((await disk.list()).includes(temporary)) await disk.remove(temporary);
  const make = async (file: DiskFile): Promise<void> => {
    await withFile(disk, name, async (old) => await write(old, file));
    await file.sync();
  };
  const made = await lendReserve(disk, async () => await makeFile(disk, name, make));
  await made.close();
}

/** Writes `parts` after the header, and returns where they end. */
async function copy(
  old: SegmentReader,
  file: DiskFile,
  header: SegmentHeader,
  parts: readonly SegmentPart[],
): Promise<number> {
  let end = segmentHeaderBytes;
  const put = async (content: Uint8Array): Promise<void> => {
    // A file may have been cut at any byte: what is missing counts as fill.
    const length = roundUp(content.length, header.fill.length);
    const bytes = new Uint8Array(offsetAfter(header, end, length) - end);
    repeatInto(bytes, 0, header.fill);
    bytes.set(content);
    stamp(header, end, bytes, length);
    await file.write(end, [bytes]);
    end += bytes.length;
  };
  for (const part of parts) {
    if (part instanceof Uint8Array) {
      await put(part);
      continue;
    }
    const length = positionOf(header, part.to) - positionOf(header, part.from);
    for (let done = 0; done < length; done += chunkBytes) {
      const from = offsetAfter(header, part.from, done);
      await put(await old.read(from, Math.min(chunkBytes, length - done)));
    }
  }
  return end;
}

/** `start` is a multiple of the length of `pattern`. */
async function fill(
  file: DiskFile,
  pattern: Uint8Array,
  start: number,
  end: number,
): Promise<void> {
  const chunk = new Uint8Array(Math.min(chunkBytes, end - start));
  repeatInto(chunk, 0, pattern);
  for (let offset = start; offset < end; offset += chunk.length) {
    await file.write(offset, [chunk.subarray(0, Math.min(chunk.length, end - offset))]);
  }
}
