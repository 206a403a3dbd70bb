// A last batch that may have been acknowledged, although it is not whole. See FORMAT.md, "A doubted batch".
import { type EntryId, isUpToDate, none, type Term } from "@quorate/core";
import type { Disk, ReadableDisk } from "../files/disk.ts";
import type { Segment } from "../segments/file.ts";
import { type BatchRead, type FoundHead, readSegment } from "../segments/reader.ts";
import { closedBatchAmong, marksAmong, setMark } from "./marks.ts";
import { lendReserve } from "../files/reserve.ts";
import { batchHeaderBytes } from "../segments/batch.ts";
import { offsetAfter } from "../segments/sectors.ts";
import { segmentHeaderBytes } from "../segments/segment.ts";

/**
 * How far the log may have reached with the torn batch `read`, if damage explains that batch as well as
 * a crash does; otherwise undefined. `term` is that of the hard state before the batch.
 */
export async function reachOfTorn(
  disk: ReadableDisk,
  segment: Segment,
  { offset, resume, header }: BatchRead & { readonly kind: "torn" },
  term: Term,
): Promise<EntryId | undefined> {
  const end = header === undefined ? offsetAfter(segment.header, offset, batchHeaderBytes) : resume;
  const isCutOff = end > segment.size;
  if (!isCutOff && !(await isTornOnlyByZeros(disk, segment, offset))) return undefined;
  if (header === undefined) return reachWithoutHead(term);
  return { term: header.hardState.term, index: header.prev.index + header.entryCount };
}

/**
 * How far the log may have reached after the batch at `offset`, if the close mark names that batch as
 * `closed`, and yet its end reads as unwritten; otherwise undefined. The log may have been opened again, and
 * the damage may then have taken later batches without a trace.
 */
export function reachAfterClosed(
  disk: ReadableDisk,
  segment: Segment,
  offset: number,
  closed: number,
): Promise<EntryId | undefined> {
  return readSegment(disk, segment, async (reader) => {
    const header = await reader.headIfEndIsUnwritten(offset);
    return header?.number === closed ? reachWithoutHead(header.hardState.term) : undefined;
  });
}

/** A batch after one of `term` may have had any number of entries, and may have begun the next term. */
function reachWithoutHead(term: Term): EntryId {
  return { term: term + 1, index: Number.MAX_SAFE_INTEGER };
}

/**
 * Leaves a mark if the last batch of `segment`, or what may have followed it, is to be doubted. This is for a
 * repair, which is about to rewrite the segment without the damage that shows it.
 */
export async function keepDoubtOf(disk: Disk, segment: Segment): Promise<void> {
  const found = await readSegment(disk, segment, async (reader) => {
    let last: FoundHead | undefined;
    for (let next = await reader.findHeadAfter(segmentHeaderBytes, 0); next !== undefined;) {
      last = next;
      next = await reader.findHeadAfter(last.offset, last.header.number);
    }
    return last && { offset: last.offset, read: await reader.readBatch(last.offset) };
  });
  if (found === undefined) return;
  const { offset, read } = found;
  const { incarnation } = segment.header;
  const names = await disk.list();
  const reach =
    (await reachAfterClosed(disk, segment, offset, closedBatchAmong(names, incarnation))) ??
    (read.kind === "torn" ? await reachOfTorn(disk, segment, read, none) : undefined);
  if (reach === undefined) return;
  const { term, index } = openDoubt(doubtsAmong(names, incarnation), reach) ?? reach;
  await lendReserve(disk, () => setMark(disk, "doubted", incarnation, [term, index]));
}

/** What the marks among the files `names` have kept of earlier doubts about the log of `incarnation`. */
export function doubtsAmong(names: readonly string[], incarnation: Uint8Array): EntryId[] {
  return marksAmong(names, "doubted", incarnation).map(([term = 0, index = 0]) => ({
    term,
    index,
  }));
}

/** The furthest of `doubts`, unless a log that ends with `last` has got that far. */
export function openDoubt(doubts: readonly EntryId[], last: EntryId): EntryId | undefined {
  const furthest = doubts.reduce((best, each) => (isUpToDate(best, each) ? best : each), last);
  return furthest === last ? undefined : furthest;
}

/** Whether no sector of the batch at `offset` has fill or a stale stamp, which only a crash leaves there. */
async function isTornOnlyByZeros(
  disk: ReadableDisk,
  segment: Segment,
  offset: number,
): Promise<boolean> {
  if (!segment.header.isSparse) return false;
  const asFilled = { ...segment, header: { ...segment.header, isSparse: false } };
  const { kind } = await readSegment(disk, asFilled, (reader) => reader.readBatch(offset));
  return kind !== "torn";
}
