import { processWide } from "@quorate/core";
import type { Hooks } from "../front/hooks.ts";
import type { SlotAfter } from "../front/platform.ts";
import { attemptOfPast, historyWith, lastSuccessOf } from "./history.ts";
import { type JobState, never } from "./records.ts";

/** What the group's record says of a job, in milliseconds since 1970. */
export interface JobSuccess {
  /** When its last successful run ended. */
  readonly at: number;
  /** When the next should have ended. Undefined while the job is paused, or has no further slot. */
  readonly dueAt: number | undefined;
}

/** Returns the record of a job and its schedule, if this process knows them without asking the group. */
type RecordReader = (name: string) => readonly [JobState, SlotAfter] | undefined;

/**
 * A store is known by its hooks, which its views share. Another loaded instance of the library may have opened
 * it.
 */
function readers(): WeakMap<Hooks, RecordReader> {
  return processWide("jobRecordReaders", () => new WeakMap());
}

/** Lets `knownSuccess` read the records of the store with these `hooks`. */
export function offerRecords(hooks: Hooks, read: RecordReader): void {
  readers().set(hooks, read);
}

/** Returns `successOf` for a job that the store with these `hooks` schedules. */
export function knownSuccess(hooks: Hooks, name: string): JobSuccess | undefined {
  const record = readers().get(hooks)?.(name);
  return record && successOf(...record);
}

/** Returns when a job has last succeeded, and when it should again. Undefined if no success is on record. */
export function successOf(state: JobState, slotAfter: SlotAfter): JobSuccess | undefined {
  const at = lastSuccessOf(state);
  if (at === undefined) return undefined;
  const recent = historyWith(state).map(attemptOfPast);
  const place = recent.findIndex(({ outcome }) => outcome === "succeeded");
  // The schedule alone does not tell the first slot that counts, since the job may have been paused or had
  // another schedule. But only the schedule is left once the attempts since the success no longer fit into the
  // history.
  const later = [...recent.slice(0, Math.max(0, place)), ...state.open];
  const slots = [
    ...later.filter(({ isManual }) => isManual !== true).map(({ slot }) => slot),
    state.missedSlot !== undefined && state.missedSlot > at ? state.missedSlot : never,
    place < 0 ? (slotAfter(at) ?? never) : never,
    state.nextSlot,
  ];
  const slot = Math.min(...slots);
  if (state.paused !== undefined || slot === never) return { at, dueAt: undefined };
  const runMs = recent.map(({ outcome, durationMs = 0 }) =>
    outcome === "succeeded" ? durationMs : 0,
  );
  return { at, dueAt: Math.max(slot, at) + Math.max(0, ...runMs) };
}
