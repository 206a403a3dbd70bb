import type { RawChange, Revision, WatchBatch } from "@quorate/store";

/** The changes of one response. */
export interface Piece {
  readonly changes: readonly RawChange[];
  /** For its header. A client that has all of it can resume after this revision. */
  readonly revision: Revision;
  /** Whether the next piece has more of its revision. */
  readonly isFragment: boolean;
}

/** More than an event takes besides its keys and values. */
const eventBytesMax = 128;

/**
 * Cuts `batch` into pieces of at most `bytesMax`. A larger change has a piece to itself, and so has a larger
 * revision unless it `mayFragment`.
 */
export function* piecesOf(
  { changes, revision }: Pick<WatchBatch, "changes" | "revision">,
  bytesMax: number,
  mayFragment: boolean,
): Generator<Piece, undefined> {
  const revisionAt = (place: number): Revision => changes[place]?.entry.modRevision ?? Infinity;
  for (let start = 0, end = 0; start < changes.length; start = end) {
    end = fullAt(changes, start, bytesMax);
    if (revisionAt(start) < revisionAt(end)) {
      while (revisionAt(end - 1) === revisionAt(end)) end -= 1;
    } else if (!mayFragment) {
      while (revisionAt(end - 1) === revisionAt(end)) end += 1;
    }
    yield {
      changes: changes.slice(start, end),
      revision: end === changes.length ? revision : revisionAt(end - 1),
      isFragment: revisionAt(end - 1) === revisionAt(end),
    };
  }
}

/** The place of the first change after `start` that does not fit. */
function fullAt(changes: readonly RawChange[], start: number, bytesMax: number): number {
  let bytes = 0;
  for (let place = start; ; place++) {
    const change = changes[place];
    if (change === undefined) return place;
    const { entry, previous } = change;
    bytes += eventBytesMax + entry.key.length + entry.value.length;
    if (previous !== undefined) bytes += previous.key.length + previous.value.length;
    if (bytes > bytesMax && place > start) return place;
  }
}
