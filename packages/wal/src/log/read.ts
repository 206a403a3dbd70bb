import { assert, type Entry, type LogIndex } from "@quorate/core";
import { roundUp } from "../files/bytes.ts";
import { corrupt } from "../files/damage.ts";
import type { ReadableDisk } from "../files/disk.ts";
import { openStored } from "../files/with-file.ts";
import type { Segment } from "../segments/file.ts";
import { readSegment } from "../segments/reader.ts";
import { sectorBytes } from "../segments/segment.ts";

/** Successive batches of a segment, each of which continues the one before. */
interface Place {
  readonly segment: Segment;
  /** The offsets at which the first batch begins, and the last one ends. */
  readonly start: number;
  readonly end: number;
  /** Entries after this one do not count, or are not there. */
  readonly lastIndex: LogIndex;
}

/**
 * Reads the entry at `from`, and those that follow it up to the next signpost. The log in `segments` must
 * hold that entry, and end at `lastIndex`. Rejects with `corrupt`, or with what the disk rejects with.
 */
export async function readEntries(
  disk: ReadableDisk,
  segments: readonly Segment[],
  from: LogIndex,
  lastIndex: LogIndex,
): Promise<Entry[]> {
  const place = placeOf(segments, from, lastIndex);
  const { name, header } = place.segment;
  const size = Math.min(place.segment.size, roundUp(place.end, sectorBytes));
  const stored = { open: () => openStored(disk, name) };
  return await readSegment(stored, { name, header, size }, async (reader) => {
    const entries: Entry[] = [];
    for (let offset = place.start; from + entries.length <= place.lastIndex;) {
      const read = offset < place.end ? await reader.readBatch(offset) : undefined;
      if (read?.kind !== "batch") {
        const detail = read?.kind === "corrupt" ? read.detail : "a batch is damaged or gone";
        throw corrupt(name, offset, detail);
      }
      for (const entry of read.batch.entries) {
        const { index } = entry;
        if (index === from + entries.length && index <= place.lastIndex) entries.push(entry);
      }
      offset = read.next;
    }
    return entries;
  });
}

/**
 * Finds the batches from the last signpost before `index` to the next. Any batch that replaces entries has
 * a signpost, so the last one that was written before `index` leads to the entry that counts.
 */
function placeOf(segments: readonly Segment[], index: LogIndex, logEnd: LogIndex): Place {
  let lastIndex = logEnd;
  let found: Place | undefined;
  for (const segment of segments.toReversed()) {
    let { end } = segment;
    for (const { offset: start, prevIndex } of segment.signposts.toReversed()) {
      if (prevIndex < index) {
        found = { segment, start, end, lastIndex };
        break;
      }
      lastIndex = Math.min(lastIndex, prevIndex);
      end = start;
    }
    if (found !== undefined) break;
  }
  assert(found !== undefined, "a signpost leads to every entry of the log");
  return found;
}
