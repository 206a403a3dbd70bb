// A last batch that may have been acknowledged, although it looks torn. See FORMAT.md, "A doubted batch".
import { type EntryId, isUpToDate, none, type Term } from "@quorate/core";
import type { Disk, ReadableDisk } from "../files/disk.ts";
import type { Segment } from "../segments/file.ts";
import { type BatchRead, type FoundHead, readSegment } from "../segments/reader.ts";
import { marksAmong, setMark } from "./marks.ts";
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
  // Without its head, the batch may have had any number of entries, and may have begun the next term.
  if (header === undefined) return { term: term + 1, index: Number.MAX_SAFE_INTEGER };
  return { term: header.hardState.term, index: header.prev.index + header.entryCount };
}

/**
 * Leaves a mark if the last batch of `segment` is to be doubted. This is for a repair of earlier damage,
 * which is about to rewrite the segment without the zeros that show it.
 */
export async function keepDoubtOf(disk: Disk, segment: Segment): Promise<void> {
  const read = await readSegment(disk, segment, async (reader) => {
    let last: FoundHead | undefined;
    for (let next = await reader.findHeadAfter(segmentHeaderBytes, 0); next !== undefined;) {
      last = next;
      next = await reader.findHeadAfter(last.offset, last.header.number);
    }
    return last && (await reader.readBatch(last.offset));
  });
  const reach = read?.kind === "torn" ? await reachOfTorn(disk, segment, read, none) : undefined;
  if (reach === undefined) return;
  const { incarnation } = segment.header;
  const { term, index } = openDoubt(doubtsAmong(await disk.list(), incarnation), reach) ?? reach;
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
