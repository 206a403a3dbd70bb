// Where the bytes of batches lie in a segment. Layout: FORMAT.md, "Sectors".
import { sameBytes, viewOf } from "@quorate/core";
import { repeatInto, roundUp } from "../files/bytes.ts";
import {
  alignmentBytes,
  isEarlierFill,
  pageBytes,
  sectorBytes,
  type SegmentHeader,
} from "./segment.ts";

/** The least share of a segment that is for batches, and not for stamps. */
export const contentShare: number = (sectorBytes - alignmentBytes) / sectorBytes;

/** How much of a sector is for batches: all but its stamp, which version 3 does not have. */
export function sectorContentBytes({ version }: Pick<SegmentHeader, "version">): number {
  return version === 3 ? sectorBytes : sectorBytes - alignmentBytes;
}

/** How many bytes of the file before `offset` are not stamps. */
export function positionOf(header: SegmentHeader, offset: number): number {
  const content = sectorContentBytes(header);
  return Math.floor(offset / sectorBytes) * content + Math.min(offset % sectorBytes, content);
}

/** The offset of the byte that follows `length` bytes of content from `offset` on. Never that of a stamp. */
export function offsetAfter(
  header: Pick<SegmentHeader, "version">,
  offset: number,
  length: number,
): number {
  const content = sectorContentBytes(header);
  const inside = offset % sectorBytes;
  const reach = Math.min(inside, content) + length;
  return offset - inside + Math.floor(reach / content) * sectorBytes + (reach % content);
}

/** How much is written for `length` bytes of content at `offset`: up to the stamp of their last sector. */
export function writtenBytes(
  header: Pick<SegmentHeader, "version">,
  offset: number,
  length: number,
): number {
  return roundUp(offsetAfter(header, offset, length), sectorBytes) - offset;
}

/**
 * Makes `bytes`, which begin with `length` bytes of content, what the file must hold at `offset`: moves the
 * content apart for the stamps, and fills what is left, which is at most a sector. `offset` and `length` are
 * aligned.
 */
export function stamp(
  header: SegmentHeader,
  offset: number,
  bytes: Uint8Array,
  length: number,
): void {
  const { fill } = header;
  const content = sectorContentBytes(header);
  const first = content - (offset % sectorBytes);
  const count = content === sectorBytes ? 0 : Math.max(0, Math.ceil((length - first) / content));
  for (let sector = count, end = length; sector > 0; sector--) {
    const start = first + (sector - 1) * content;
    const target = start + sector * alignmentBytes;
    bytes.copyWithin(target, start, end);
    bytes.set(fill, target - alignmentBytes);
    end = start;
  }
  const usedBytes = length + count * alignmentBytes;
  bytes.set(repeated(fill, bytes.length - usedBytes), usedBytes);
}

/** A sector that has nothing but one fill, and views of its beginning by their numbers of fills. */
interface FilledSector {
  readonly buffer: ArrayBuffer;
  readonly views: (Uint8Array | undefined)[];
}

/** One copy from these costs less than to repeat the fill after every batch, or even to make a view. */
const filledSectors = new WeakMap<Uint8Array, FilledSector>();

/** Returns `length` bytes of `fill` over and over: at most a sector, and aligned. They must not be changed. */
function repeated(fill: Uint8Array, length: number): Uint8Array {
  let sector = filledSectors.get(fill);
  if (sector === undefined) {
    sector = { buffer: new ArrayBuffer(sectorBytes), views: [] };
    repeatInto(new Uint8Array(sector.buffer), 0, fill);
    filledSectors.set(fill, sector);
  }
  return (sector.views[length / alignmentBytes] ??= new Uint8Array(sector.buffer, 0, length));
}

/**
 * The content of `bytes`, which were read from the sector at `offset` on, in their own memory. A sector with
 * the stamp of an earlier segment, or in the hole of a sparse file, was never written in this segment:
 * whatever it holds, its content is fill.
 */
export function unstamp(header: SegmentHeader, offset: number, bytes: Uint8Array): Uint8Array {
  const content = sectorContentBytes(header);
  if (content === sectorBytes) return bytes;
  const unwritten = new Uint8Array(content);
  repeatInto(unwritten, 0, header.fill);
  const isStale = newStaleTest(header, bytes);
  for (let start = 0, target = 0; start < bytes.length; start += sectorBytes, target += content) {
    const hasStamp = start + sectorBytes <= bytes.length;
    const mayBeHole = header.isSparse && offset + start >= pageBytes;
    const isHole = mayBeHole && hasStamp && endsInZeros(bytes, start + sectorBytes);
    if (isHole || (hasStamp && isStale(start + content))) bytes.set(unwritten, target);
    else bytes.copyWithin(target, start, start + content);
  }
  return bytes.subarray(0, positionOf(header, bytes.length));
}

/** Whether any sector of `bytes` has the stamp of `header`, or of an earlier segment. */
export function hasStamps(header: SegmentHeader, bytes: Uint8Array): boolean {
  for (let end = sectorBytes; end <= bytes.length; end += sectorBytes) {
    const found = bytes.subarray(end - alignmentBytes, end);
    if (sameBytes(found, header.fill) || isEarlierFill(header, found)) return true;
  }
  return false;
}

/** Tells whether the stamp at an offset of `bytes` is stale. Most are like the one before, which is quick. */
function newStaleTest(header: SegmentHeader, bytes: Uint8Array): (offset: number) => boolean {
  const view = viewOf(bytes);
  const last = Uint8Array.from(header.fill);
  const lastView = viewOf(last);
  let isStale = false;
  return (offset) => {
    for (let word = 0; word < alignmentBytes; word += 4) {
      if (view.getInt32(offset + word) === lastView.getInt32(word)) continue;
      last.set(bytes.subarray(offset, offset + alignmentBytes));
      isStale = isEarlierFill(header, last);
      break;
    }
    return isStale;
  };
}

/** Whether the stamp before `end` is zeros, and the byte before it too: otherwise all content was written. */
function endsInZeros(bytes: Uint8Array, end: number): boolean {
  for (let at = end - alignmentBytes - 1; at < end; at++) if (bytes[at] !== 0) return false;
  return true;
}
