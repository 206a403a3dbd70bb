import { type EntryId, type HardState, none, type Snapshot } from "@quorate/core";
import { corrupt } from "../files/damage.ts";
import { newestOf, type FoundSnapshots } from "../snapshots/disk-store.ts";
import type { LogState } from "./shape.ts";
import type { FoundLog } from "./recovery.ts";
import { segmentHeaderBytes, segmentName } from "../segments/segment.ts";

/**
 * Checks whether a log and its newest snapshot, each of them intact, fit together. If the log does
 * not hold the snapshot's entry, returns that entry: the log must start afresh after it, since a
 * crash came after the snapshot was stored and before the log was reset.
 *
 * A log that begins after a hole is the one that a compaction would have left, provided that the snapshot
 * reaches its beginning: its first batch has the whole hard state, and the snapshot has the earlier entries.
 *
 * Throws `corrupt` if no sequence of runs can have left the two like this.
 */
export function reconcile(
  log: Pick<FoundLog, "segments" | "replay" | "hole">,
  snapshots: Pick<FoundSnapshots, "files">,
): EntryId | undefined {
  const newest = newestOf(snapshots.files);
  const { shape, hardState } = log.replay;
  const [first] = log.segments;
  const isCovered = newest !== undefined && shape.base.index <= newest.stored.snapshot.index;
  if (log.hole !== undefined && !isCovered) throw log.hole;
  if (newest === undefined) {
    if (first === undefined || shape.base.index === 0) return undefined;
    const detail = `the log begins after ${describe(shape.base)}, but there is no snapshot`;
    throw corrupt(first.name, segmentHeaderBytes, detail);
  }
  const { term, index } = newest.stored.snapshot;
  // The first segment exists before the first snapshot, and one always remains.
  if (first === undefined) throw corrupt(segmentName(1), 0, `the log of ${newest.name} is gone`);
  if (shape.base.index > index) {
    const detail = `the snapshot ends at ${term}/${index}, but the log begins after`;
    throw corrupt(newest.name, 0, `${detail} ${describe(shape.base)}`);
  }
  if (shape.has(index) && shape.idAt(index).term === term) return undefined;
  if (hardState.commitIndex < index) return { term, index };
  const detail = `the snapshot ends at ${term}/${index}, but the log has committed`;
  throw corrupt(newest.name, 0, `${detail} ${describe(shape.idAt(index))}`);
}

/**
 * The hard state of a log with `snapshot` beside it. What a snapshot covers was committed, even if
 * the log does not say so yet. A log that does not hold the snapshot's entry is about to be reset,
 * and will say so then.
 */
export function committedBy(
  snapshot: Snapshot | undefined,
  { shape, hardState }: LogState,
): HardState {
  if (snapshot === undefined || !shape.has(snapshot.index)) return hardState;
  if (shape.idAt(snapshot.index).term !== snapshot.term) return hardState;
  return { ...hardState, commitIndex: Math.max(hardState.commitIndex, snapshot.index) };
}

/** The hard state of a log that starts afresh after `base`, the last entry of a stored snapshot. */
export function hardStateAfterReset({ term, vote }: HardState, base: EntryId): HardState {
  const isNewer = base.term > term;
  return {
    term: isNewer ? base.term : term,
    vote: isNewer ? none : vote,
    commitIndex: base.index,
  };
}

function describe({ term, index }: EntryId): string {
  return `${term}/${index}`;
}
