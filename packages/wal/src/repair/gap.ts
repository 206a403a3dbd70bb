import {
  at,
  type Entry,
  type EntryId,
  type HardState,
  type LogIndex,
  none,
  sameBytes,
} from "@quorate/core";
import {
  type Batch,
  batchBytesIn,
  encodeBatch,
  encodeTrailer,
  payloadBytesMax,
  recordBytesIn,
  trailerBytes,
} from "../segments/batch.ts";
import type { Damage, MissingEntries, BatchPosition } from "./damage-kinds.ts";
import type { Disk } from "../files/disk.ts";
import { syncNames } from "../files/failure.ts";
import { fileSeed } from "../files/header.ts";
import type { LogShape } from "../log/shape.ts";
import { rewriteSegment, type SegmentPart } from "./rewrite-segment.ts";
import type { Segment } from "../segments/file.ts";
import { type BatchRead, readSegment, type SegmentReader } from "../segments/reader.ts";
import { segmentHeaderBytes } from "../segments/segment.ts";

/** The first batch after a gap, as described by its head. */
export interface NextBatch extends BatchPosition {
  readonly number: number;
  readonly prev: EntryId;
  readonly entryCount: number;
  readonly isReset: boolean;
  readonly hardState: HardState;
}

/** A part of a log that cannot be read: heads are lost, and with them which batches there were. */
export interface Gap {
  readonly disk: Disk;
  readonly segments: readonly Segment[];
  /** Where the readable part before it ends. */
  readonly start: BatchPosition;
  readonly next: NextBatch;
  /** The number of the first lost batch; undefined if nothing came before. */
  readonly expected: number | undefined;
  /** The log up to the gap. */
  readonly shape: LogShape;
  readonly hardState: HardState;
  /** The last entry that the newest snapshot covers. */
  readonly snapshotIndex: LogIndex | undefined;
}

/**
 * What can be done about `gap`. The batch after it says which entry it follows, and holds the whole
 * hard state, so that only entries can be lost:
 *
 * - None, if the log up to the gap holds that entry, or the log starts afresh after it.
 * - None that count, if a snapshot covers them: the log then begins after the gap, if not in
 *   segment 1.
 * - Otherwise, those from the commit index before the gap up to that entry: what came after the commit
 *   index may have been replaced in the gap. Any log that holds that entry has them (§5.3, Log Matching).
 *
 * The lost batches are replaced by as many new ones.
 */
export async function gapDamage(gap: Gap): Promise<Damage | undefined> {
  const { segments, start, next } = gap;
  const place = `${start.segment.name}, byte ${start.offset}`;
  if (segments.indexOf(next.segment) - segments.indexOf(start.segment) > 1) return undefined;
  const rest = await restAfter(gap);
  if (rest === undefined) return undefined;
  if (needsNothing(gap)) {
    const { expected = next.number, shape } = gap;
    const numbers = { from: expected, to: next.number };
    const batches = fillers(numbers, shape.last, hardStateIn(gap));
    return {
      place,
      missing: undefined,
      mend: async () => await close(gap, rest, batches),
    };
  }
  const isBehind = gap.snapshotIndex !== undefined && next.prev.index <= gap.snapshotIndex;
  // Segment 1 always begins with the first batch, whatever a snapshot covers.
  if (isBehind && next.segment.header.sequence > 1) {
    return { place, missing: undefined, mend: async () => await beginAfter(gap, rest) };
  }
  const missing = missingIn(gap);
  if (missing === undefined) return undefined;
  return { place, missing, mend: async (entries) => await fill(gap, rest, missing, entries) };
}

/** Whether the next batch can follow the log up to the gap, with only empty batches in between. */
function needsNothing({ expected, shape, next }: Gap): boolean {
  if (expected === undefined) return false;
  const { prev, entryCount, isReset } = next;
  if (isReset) return true;
  if (!shape.has(prev.index) || shape.idAt(prev.index).term !== prev.term) return false;
  return entryCount > 0 || prev.index === shape.last.index;
}

function missingIn({ expected, hardState, next }: Gap): MissingEntries | undefined {
  const first = hardState.commitIndex + 1;
  const { index: last, term: lastTerm } = next.prev;
  if (expected === undefined || next.number <= expected || last < first) return undefined;
  return { first, last, lastTerm };
}

/** Puts `entries` into the gap, if they are what is missing. */
async function fill(
  gap: Gap,
  rest: SegmentPart,
  missing: MissingEntries,
  entries: readonly Entry[],
): Promise<boolean> {
  const { shape, next, expected = next.number } = gap;
  const hardState = hardStateIn(gap);
  const prev = shape.idAt(missing.first - 1);
  if (!follow(prev, entries)) return false;
  const last = at(entries, entries.length - 1);
  if (last.index !== missing.last || last.term !== missing.lastTerm) return false;
  if (recordBytesIn(gap.start.segment.header, entries) > payloadBytesMax) return false;
  const isNewer = last.term > hardState.term;
  // A vote in that term, if there was one, is in the next batch.
  const state = isNewer ? { ...hardState, term: last.term, vote: none } : hardState;
  const first = { number: expected, prev, entries, hardState: state, isReset: false };
  const { term, index } = last;
  const others = fillers({ from: expected + 1, to: next.number }, { term, index }, state);
  return await close(gap, rest, [first, ...others]);
}

/**
 * The hard state that the batches in `gap` repeat: the one before it. Its commit index may also
 * come from where the log begins, and then exceed what the batch after the gap knew.
 */
function hardStateIn({ hardState, next }: Gap): HardState {
  const commitIndex = Math.min(hardState.commitIndex, next.hardState.commitIndex);
  return { ...hardState, commitIndex };
}

/** Whether `entries` may follow `prev` in a log. */
function follow(prev: EntryId, entries: readonly Entry[]): boolean {
  let last = prev;
  for (const entry of entries) {
    if (entry.index !== last.index + 1 || entry.term < last.term) return false;
    last = entry;
  }
  return entries.length > 0;
}

/** Batches with nothing new in them, numbered `[from, to)`. */
function fillers(
  { from, to }: { readonly from: number; readonly to: number },
  prev: EntryId,
  hardState: HardState,
): Batch[] {
  const count = Math.max(0, to - from);
  return Array.from({ length: count }, (_, place) => {
    return { number: from + place, prev, entries: [], hardState, isReset: false };
  });
}

/** Puts `batches` in place of the gap, so that the log is whole up to what follows the gap. */
async function close(gap: Gap, rest: SegmentPart, batches: readonly Batch[]): Promise<true> {
  const { disk, start, next } = gap;
  const before = { from: segmentHeaderBytes, to: start.offset };
  const middle = batches.map((batch) => encoded(batch, start.segment));
  if (start.segment === next.segment) {
    await rewriteSegment(disk, start.segment, [before, ...middle, rest]);
    return true;
  }
  // The later segment first: until the other is done, the gap stays the same. It is always
  // rewritten, since the log now relies on a batch there that may never have been synced.
  await rewriteSegment(disk, next.segment, [rest]);
  await rewriteSegment(disk, start.segment, [before, ...middle]);
  return true;
}

/**
 * Makes the log begin with the batch after the gap, once that is certainly durable. A crash on the
 * way leaves a gap before it, as now.
 */
async function beginAfter(gap: Gap, rest: SegmentPart): Promise<true> {
  const { disk, segments, next } = gap;
  await rewriteSegment(disk, next.segment, [rest]);
  for (const { name } of segments.slice(0, segments.indexOf(next.segment))) {
    await disk.remove(name);
    await syncNames(disk);
  }
  return true;
}

function encoded(batch: Batch, segment: Segment): Uint8Array {
  const bytes = new Uint8Array(batchBytesIn(segment.header, batch.entries));
  encodeBatch(batch, segment, bytes);
  return bytes;
}

/**
 * What to keep of the next batch's segment from that batch on: batches, whose payloads may be
 * damaged too. What a crash left after them is dropped. Undefined if there is another gap, which
 * could no longer be told from a crash once it was moved to other sectors; or if the next batch
 * itself would be dropped, since it alone knows the hard state.
 */
async function restAfter(gap: Gap): Promise<SegmentPart | undefined> {
  const { segment, offset: from } = gap.next;
  return await readSegment(gap.disk, segment, async (reader) => {
    let to = from;
    let isWhole = false;
    for (;;) {
      const read = await reader.readBatch(to);
      if (read.kind === "end") return to <= reader.size ? { from, to } : undefined;
      if (read.kind === "batch") {
        isWhole = hasTrailer(read, segment);
        to = read.next;
      } else if (read.kind === "corrupt" && read.header !== undefined) {
        isWhole = false;
        to = read.resume;
      } else if (read.kind === "torn" && isWhole && (await isLast(gap, reader, read))) {
        return { from, to };
      } else return undefined;
    }
  });
}

/** Whether a batch that was read has its trailer: no other batch can follow it without one. */
function hasTrailer(
  { batch, bytes }: Extract<BatchRead, { readonly kind: "batch" }>,
  { header }: Segment,
): boolean {
  const trailer = encodeTrailer(batch.number, fileSeed(header));
  return sameBytes(bytes.subarray(bytes.length - trailerBytes), trailer);
}

/** Whether `torn` was the last thing written, judging by what is left. */
async function isLast(
  { disk, segments, next }: Gap,
  reader: SegmentReader,
  torn: Extract<BatchRead, { readonly kind: "torn" }>,
): Promise<boolean> {
  const { header, resume } = torn;
  if (header !== undefined && !(await reader.isUnwrittenFrom(resume))) return false;
  if ((await reader.findBatchAfter(resume, 0)) !== undefined) return false;
  for (const segment of segments.slice(segments.indexOf(next.segment) + 1)) {
    const more = await readSegment(disk, segment, async (later) => {
      return await later.findBatchAfter(segmentHeaderBytes, 0);
    });
    if (more !== undefined) return false;
  }
  return true;
}
