import { inSection, RaftError } from "@quorate/core";
import type { Revision } from "@quorate/store";
import { isSameSchedule, type JobMove } from "./moves.ts";
import type { JobState } from "./records.ts";
import type { JobSettings } from "./settings.ts";
import { freeSlotAfter } from "./slots.ts";

// After a restore or a recovery, the store may have forgotten runs that the earlier group had
// started. This file finds the slots for which that is possible.
//
// A group that replaces another starts its revisions at the wall time in microseconds, and they
// never overtake that clock. A revision divided by 1000 therefore approximates the group's start. A
// slot predates the group if it lies between that value for the revision of the job's state and
// that value for the current revision. Clients can compute this as well as members, without a call.

/** What a process knows about the history of a job's state. */
export interface Lineage {
  /** The revision at which the job's state was written, and the current revision of the store. */
  readonly written: Revision;
  readonly current: Revision;
}

/** Whether `slot` came after the state of its job was written, and before this group began. */
export function predatesGroup(slot: number, { written, current }: Lineage, time: number): boolean {
  return slot > written / 1000 && slot <= groupStartOf(current, time);
}

/**
 * Returns the move that forfeits the slots which were due before this group began, since the
 * earlier group may have run them, or undefined if there is nothing to forfeit. Requests for
 * manual runs from before the start are dropped too.
 */
export function skipToGroupStart(
  job: JobSettings,
  state: JobState,
  lineage: Lineage,
  time: number,
): JobMove | undefined {
  const slot = state.nextSlot;
  const skips = predatesGroup(slot, lineage, time) && isSameSchedule(state, job);
  const request = state.requested?.find((one) => predatesGroup(one, lineage, time));
  if (!skips && request === undefined) return undefined;
  const error = inSection(
    "a-job-did-not-run",
    new RaftError(
      "unavailable",
      `${skips ? "slots from this one on" : "runs that were asked for"} are left out: the store was ` +
        "restored, recovered or replaced by another group since, and they may have run before that",
    ),
  );
  const nextSlot = skips
    ? freeSlotAfter(job.slotAfter, state.spent, groupStartOf(lineage.current, time))
    : slot;
  return {
    state: { ...state, nextSlot, requested: undefined },
    trouble: { kind: "missed", error, slot: skips ? slot : request },
  };
}

function groupStartOf(current: Revision, time: number): number {
  return Math.min(Math.floor(current / 1000), time);
}
