import { RaftError } from "@quorate/core";
import type { LeaseId } from "@quorate/store";
import { type Claim, type Heartbeat, type JobState, never, type Schedule } from "./records.ts";
import type { JobSettings } from "./settings.ts";
import { agreedTime, freeSlotAfter, newestSlot, spend } from "./slots.ts";

/** How many slots may run at once with `overlap: "allow"`. Further ones wait. */
const openCountMax = 64;

/** What one process knows when it decides. */
export interface SchedulerView {
  readonly job: JobSettings;
  readonly lease: LeaseId;
  /** Its wall clock. */
  readonly time: number;
  readonly heartbeats: ReadonlyMap<LeaseId, Heartbeat>;
  /** The failed attempts whose delay is over. */
  readonly rested: readonly Claim[];
}

/** A change of a job's state, and what the process that makes it reports. */
export interface Move {
  readonly state: JobState;
  readonly trouble?: { readonly error: RaftError; readonly slot: number };
}

/** Names an attempt. */
export function idOf({ slot, attempt, lease }: Claim): string {
  return `${slot}/${attempt}/${lease}`;
}

/** Whether two run at the same times. */
export function isSameSchedule(one: Schedule, other: Schedule): boolean {
  return one.cron === other.cron && one.timezone === other.timezone;
}

/** Records how an attempt has ended, also if it was taken for lost; undefined if that is no news. */
export function ending(job: JobSettings, state: JobState, ended: Claim): JobState | undefined {
  const known = [...state.open, state.last].find((claim) => claim && idOf(claim) === idOf(ended));
  if (known?.outcome !== "running" && known?.outcome !== "lost") return undefined;
  const open = state.open.filter((claim) => claim !== known);
  const isRetried = ended.outcome !== "succeeded" && ended.attempt <= job.retries;
  if (isRetried && state.open.includes(known)) open.push(ended);
  return { ...state, open, last: ended };
}

/** What to do next, if anything. */
export function nextMove(state: JobState | undefined, here: SchedulerView): Move | undefined {
  const { job, heartbeats, time } = here;
  const { cron, timezone, slotAfter } = job;
  if (state === undefined) {
    return { state: { cron, timezone, nextSlot: slotAfter(time) ?? never, spent: [], open: [] } };
  }
  const recovery = recover(state, here);
  if (recovery !== undefined) return recovery;
  const timesOf = (schedule: Schedule): number[] =>
    [...heartbeats.values()].filter((one) => isSameSchedule(one, schedule)).map((one) => one.time);
  if (isSameSchedule(state, job)) {
    return advance(state, here, agreedTime(timesOf(job), state.nextSlot));
  }
  if (timesOf(job).length <= timesOf(state).length) return undefined;
  const nextSlot = freeSlotAfter(slotAfter, state.spent, Math.min(time, state.nextSlot - 1));
  return { state: { ...state, cron, timezone, nextSlot } };
}

function recover(state: JobState, here: SchedulerView): Move | undefined {
  const lost = state.open.find(
    (one) => one.outcome === "running" && !here.heartbeats.has(one.lease),
  );
  if (lost !== undefined) {
    const message = `process ${lost.process} was lost during its run, which may be unfinished`;
    const error = new RaftError("lease_not_found", message, { outcome: "unknown" });
    return {
      state: ending(here.job, state, { ...lost, outcome: "lost" }) ?? state,
      trouble: { error, slot: lost.slot },
    };
  }
  const [failed] = here.rested;
  if (failed === undefined) return undefined;
  const again = claimOf(here, failed.slot, failed.attempt + 1);
  return { state: { ...state, open: state.open.map((one) => (one === failed ? again : one)) } };
}

/** Each step needs both this process's clock, which may be wrong, and the agreed time, which may be old. */
function advance(state: JobState, here: SchedulerView, agreed: number): Move | undefined {
  const { slotAfter, overlap } = here.job;
  const slot = state.nextSlot;
  const reached = Math.min(agreed, here.time);
  if (reached < slot) {
    // A clock that was ahead may have left the job in the future.
    const nextSlot = freeSlotAfter(slotAfter, state.spent, Math.max(agreed, here.time));
    return nextSlot < slot ? { state: { ...state, nextSlot } } : undefined;
  }
  if (isMissed(here.job, slot, reached)) return miss(state, here.job, reached);
  if (isMissed(here.job, slot, here.time)) return undefined;
  const spent = spend(slotAfter, state.spent, slot);
  const passed = { ...state, spent, nextSlot: freeSlotAfter(slotAfter, spent, slot) };
  if (state.open.length < (overlap === "allow" ? openCountMax : 1)) {
    return { state: { ...passed, open: [...state.open, claimOf(here, slot, 1)] } };
  }
  return overlap === "skip" ? { state: passed } : undefined;
}

/** Whether it is too late for `slot` at `time`. */
export function isMissed(job: JobSettings, slot: number, time: number): boolean {
  return time - slot >= job.lateMsMax && !(job.catchUp && (job.slotAfter(slot) ?? never) > time);
}

function miss(state: JobState, job: JobSettings, time: number): Move {
  const { slotAfter, lateMsMax } = job;
  const kept = job.catchUp ? newestSlot(slotAfter, state.nextSlot, time) : never;
  const nextSlot = freeSlotAfter(slotAfter, state.spent, Math.min(time - lateMsMax, kept - 1));
  const why =
    state.open.length > 0
      ? "an earlier run has not ended: see the options overlap and timeoutMs"
      : "no process could start them: see the options lateMsMax and catchUp";
  const error = new RaftError("unavailable", `slots from this one on were missed, since ${why}`);
  return { state: { ...state, nextSlot }, trouble: { error, slot: state.nextSlot } };
}

function claimOf({ job, lease, time }: SchedulerView, slot: number, attempt: number): Claim {
  return { slot, attempt, process: job.process, lease, startedAt: time, outcome: "running" };
}
