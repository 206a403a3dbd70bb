import { RaftError } from "@quorate/core";
import type { Revision } from "@quorate/store";
import { isSameSchedule, type JobMove } from "./moves.ts";
import type { JobState } from "./records.ts";
import type { JobSettings } from "./settings.ts";
import { freeSlotAfter } from "./slots.ts";

// A group that takes the place of another begins its revisions at the time of day in microseconds, and they
// never get ahead of it. So a slot is from before that moment if the revision has passed it since the job's
// state was written. A client can tell that as well as a member, and it takes no call.

/** Only a revision that began at a time of day gets this far. */
const timedRevisionMin = 1e15;

/** What a process knows about the history of a job's state. */
export interface Lineage {
  /** The revision of the state, and that of the store. */
  readonly written: Revision;
  readonly current: Revision;
  /** Whether the group is known to form itself. Those that have founded themselves show it by `written`. */
  readonly isInstance: boolean;
}

/** Whether `slot` came after the state of its job was written, and before this group began. */
export function predatesGroup(
  slot: number,
  { written, current }: Omit<Lineage, "isInstance">,
  time: number,
): boolean {
  return slot > written / 1000 && slot <= groupStartOf(current, time);
}

/**
 * Gives up the slots that were due before this group began, since the one before may have run them. Undefined
 * if there are none, and after the first restore of fixed members, where the options of the job decide. Runs
 * that were asked for before are given up in any case.
 */
export function skipToGroupStart(
  job: JobSettings,
  state: JobState,
  lineage: Lineage,
  time: number,
): JobMove | undefined {
  const { written, current, isInstance } = lineage;
  const slot = state.nextSlot;
  const isTimed = isInstance || written >= timedRevisionMin;
  const skips = predatesGroup(slot, lineage, time) && isTimed && isSameSchedule(state, job);
  const request = state.requested?.find((one) => predatesGroup(one, lineage, time));
  if (!skips && request === undefined) return undefined;
  const error = new RaftError(
    "unavailable",
    `${skips ? "slots from this one on" : "runs that were asked for"} are left out: the store was ` +
      "restored, recovered or replaced by another group since, and they may have run before that",
  );
  const nextSlot = skips
    ? freeSlotAfter(job.slotAfter, state.spent, groupStartOf(current, time))
    : slot;
  return {
    state: { ...state, nextSlot, requested: undefined },
    trouble: { kind: "missed", error, slot: skips ? slot : request },
  };
}

function groupStartOf(current: Revision, time: number): number {
  return Math.min(Math.floor(current / 1000), time);
}
