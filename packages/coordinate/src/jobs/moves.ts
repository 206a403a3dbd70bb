import { inSection, RaftError } from "@quorate/core";
import type { LeaseId } from "@quorate/store";
import { historyWith, lastSuccessOf } from "./history.ts";
import { type SlotClaim, type Heartbeat, type JobState, never, type Schedule } from "./records.ts";
import type { Trouble } from "./reports.ts";
import type { JobSettings } from "./settings.ts";
import { agreedTime, freeSlotAfter, newestSlot, spend } from "./slots.ts";

/** How many slots may run at once with `overlap: "allow"`. Further slots wait. */
const openCountMax = 64;
/**
 * A process that has not answered is assumed to show this many milliseconds before the slot. So a
 * process whose clock is less than this past the slot wins a tie with it, and need not wait for the
 * answer.
 */
const promptMs = 1000;
/**
 * A clock that is at most this far ahead of the agreed time is trusted. The agreed time comes from
 * heartbeats, so it always lags.
 */
const lagMsMax = 5000;

/** The heartbeats of the other processes that have a vote. Those in `present` count as alive. */
export interface Votes {
  readonly present: readonly Heartbeat[];
  /**
   * The processes that have not answered yet. Each may be dead, or alive with any time on its
   * clock, and a move must be right in either case.
   */
  readonly awaited: readonly Heartbeat[];
}

/** What one process knows when it decides. */
export interface SchedulerView {
  readonly job: JobSettings;
  readonly lease: LeaseId;
  /** The time of this process's wall clock. */
  readonly time: number;
  /** If the expression of this process takes over, its slots after this time are run. */
  readonly since: number;
  /** The leases of the processes that are not known to be lost. */
  readonly living: ReadonlySet<LeaseId>;
  readonly votes: Votes;
  /** The failed attempts whose `retryDelayMs` has passed. */
  readonly retriable: readonly SlotClaim[];
}

/** A change of a job's state, and what the process that makes it reports. */
export interface JobMove {
  readonly state: JobState;
  readonly trouble?: Trouble | undefined;
  /** Whether processes with another clock or expression may reverse the move. */
  readonly overrules?: boolean;
}

/** Returns a string that identifies an attempt within its job. */
export function idOf({ slot, attempt, lease }: SlotClaim): string {
  return `${slot}/${attempt}/${lease}`;
}

/** Whether two schedules have the same expression and time zone. */
export function isSameSchedule(one: Schedule, other: Schedule): boolean {
  return one.cron === other.cron && one.timezone === other.timezone;
}

/** Returns the state of a job that is first scheduled at `time`. */
export function firstState({ cron, timezone, slotAfter }: JobSettings, time: number): JobState {
  return { cron, timezone, nextSlot: slotAfter(time) ?? never, spent: [], open: [] };
}

/**
 * Returns `state` with the outcome of `ended` recorded, even if that attempt was presumed lost.
 * Returns undefined if the state already has an outcome for it, or no longer knows the attempt.
 */
export function ending(job: JobSettings, state: JobState, ended: SlotClaim): JobState | undefined {
  const known = [...state.open, state.last].find((claim) => claim && idOf(claim) === idOf(ended));
  if (known?.outcome !== "running" && known?.outcome !== "lost") return undefined;
  const open = state.open.filter((claim) => claim !== known);
  const isRetried = ended.outcome !== "succeeded" && ended.attempt <= job.retries;
  if (isRetried && state.open.includes(known)) open.push(ended);
  const succeededAt = ended.outcome === "succeeded" ? undefined : lastSuccessOf(state);
  return { ...state, open, last: ended, history: historyWith(state, ended), succeededAt };
}

/**
 * Returns the next change to a job's state, if one is due. Lost runs, retries and manual runs come
 * first, then a change of the expression, and then the next slot.
 */
export function nextMove(state: JobState, here: SchedulerView): JobMove | undefined {
  const recovery = recover(state, here) ?? startRequested(state, here);
  if (recovery !== undefined) return recovery;
  if (!isSameSchedule(state, here.job)) return takeOver(state, here);
  return here.time < state.nextSlot ? turnBack(state, here) : advance(state, here);
}

/**
 * Returns the time that the job's processes agree on, if those that have not answered show
 * `assumed`.
 */
export function jobTime(
  { nextSlot }: JobState,
  { job, time, votes }: SchedulerView,
  assumed: number,
): number {
  const times = alike(votes.present, job).map((one) => one.time);
  const unknown = alike(votes.awaited, job).map(() => assumed);
  return agreedTime([time, ...times, ...unknown], nextSlot);
}

/** Whether it is too late for `slot` at `time`. */
export function isMissed(job: JobSettings, slot: number, time: number): boolean {
  return time - slot >= job.lateMsMax && !(job.catchUp && (job.slotAfter(slot) ?? never) > time);
}

function alike(heartbeats: readonly Heartbeat[], schedule: Schedule): readonly Heartbeat[] {
  return heartbeats.filter((one) => isSameSchedule(one, schedule));
}

function recover(state: JobState, here: SchedulerView): JobMove | undefined {
  const lost = state.open.find((one) => one.outcome === "running" && !here.living.has(one.lease));
  if (lost !== undefined) {
    const remedy =
      here.job.retries > 0 ? "" : ": set the option retries to have such a run repeated";
    const message =
      `process ${lost.process} was lost during its run, because it ended or stopped responding, and so no ` +
      "longer renewed the lease that the job holds for each process as its sign of life. " +
      `The work may be unfinished${remedy}`;
    const error = new RaftError("lease_not_found", message, { outcome: "unknown" });
    return {
      state: ending(here.job, state, { ...lost, outcome: "lost" }) ?? state,
      trouble: { kind: "lost", error, slot: lost.slot },
    };
  }
  const [failed] = here.retriable;
  if (failed === undefined) return undefined;
  const again = { ...claimOf(here, failed.slot, failed.attempt + 1), isManual: failed.isManual };
  return { state: { ...state, open: state.open.map((one) => (one === failed ? again : one)) } };
}

/**
 * Claims the oldest manual run. It takes its turn among the scheduled slots, but spends none of
 * them, and is never missed or skipped.
 */
function startRequested(state: JobState, here: SchedulerView): JobMove | undefined {
  const [slot, ...rest] = state.requested ?? [];
  if (slot === undefined || !mayStartAnother(state, here.job)) return undefined;
  if (state.nextSlot <= Math.min(slot, here.time)) return undefined;
  const claim: SlotClaim = { ...claimOf(here, slot, 1), isManual: true };
  const requested = rest.length > 0 ? rest : undefined;
  return { state: { ...state, requested, open: [...state.open, claim] } };
}

function mayStartAnother({ open }: JobState, { overlap }: JobSettings): boolean {
  return open.length < (overlap === "allow" ? openCountMax : 1);
}

function takeOver(state: JobState, { job, votes, since }: SchedulerView): JobMove | undefined {
  const against = alike(votes.present, state).length + alike(votes.awaited, state).length;
  if (1 + alike(votes.present, job).length <= against) return undefined;
  const { cron, timezone, slotAfter } = job;
  const nextSlot = freeSlotAfter(slotAfter, state.spent, Math.min(since, state.nextSlot - 1));
  return { state: { ...state, cron, timezone, nextSlot }, overrules: true };
}

/** Moves the next slot back to the present, if a clock that was ahead has left it in the future. */
function turnBack(state: JobState, here: SchedulerView): JobMove | undefined {
  const slot = state.nextSlot;
  const time = Math.max(jobTime(state, here, slot), here.time);
  const nextSlot = time < slot ? freeSlotAfter(here.job.slotAfter, state.spent, time) : slot;
  return nextSlot < slot ? { state: { ...state, nextSlot }, overrules: true } : undefined;
}

/**
 * Starts the next slot, or records it as missed. Both the local clock and the agreed time must
 * allow that, since the first may be wrong and the second may be outdated.
 */
function advance(state: JobState, here: SchedulerView): JobMove | undefined {
  const slot = state.nextSlot;
  const reached = Math.min(jobTime(state, here, slot - promptMs), here.time);
  if (!isMissed(here.job, slot, reached)) return start(state, here, reached);
  // The oldest remaining slot is about to be missed too, so it is claimed in the same write. A
  // second write would come too late.
  const missed = miss(state, here.job, here.time - reached <= lagMsMax ? here.time : reached);
  return { ...missed, state: start(missed.state, here, reached)?.state ?? missed.state };
}

function start(state: JobState, here: SchedulerView, reached: number): JobMove | undefined {
  const { slotAfter, overlap } = here.job;
  const slot = state.nextSlot;
  if (reached < slot || isMissed(here.job, slot, here.time)) return undefined;
  const isFree = mayStartAnother(state, here.job);
  if (!isFree && overlap !== "skip") return undefined;
  const spent = spend(slotAfter, state.spent, slot);
  const passed = { ...state, spent, nextSlot: freeSlotAfter(slotAfter, spent, slot) };
  if (isFree) return { state: { ...passed, open: [...state.open, claimOf(here, slot, 1)] } };
  const error = inSection(
    "a-job-did-not-run",
    new RaftError("busy", `scheduled runs are skipped, since ${overlapping}`),
  );
  return { state: passed, trouble: { kind: "skipped", error, slot } };
}

const overlapping = "an earlier run has not ended: see the options overlap and timeoutMs";

function miss(state: JobState, job: JobSettings, time: number): JobMove {
  const { slotAfter, lateMsMax } = job;
  const kept = job.catchUp ? newestSlot(slotAfter, state.nextSlot, time) : never;
  const nextSlot = freeSlotAfter(slotAfter, state.spent, Math.min(time - lateMsMax, kept - 1));
  const { open, last } = state;
  // A run that is shorter than the time to the next slot holds up nothing, however late it began.
  const outlasts = ({ slot }: SlotClaim, ms: number): boolean =>
    slot + ms > (slotAfter(slot) ?? never);
  const wasRunning =
    last !== undefined &&
    last.startedAt + (last.durationMs ?? 0) > state.nextSlot &&
    outlasts(last, last.durationMs ?? 0);
  const why =
    wasRunning || open.some((claim) => outlasts(claim, time - claim.startedAt))
      ? overlapping
      : "no process could start them in time: see the options lateMsMax and catchUp";
  const error = inSection(
    "a-job-did-not-run",
    new RaftError(
      "unavailable",
      `this scheduled run, and perhaps later ones, were missed, since ${why}`,
    ),
  );
  return {
    state: { ...state, nextSlot, missedSlot: state.nextSlot },
    trouble: { kind: "missed", error, slot: state.nextSlot },
    overrules: true,
  };
}

function claimOf({ job, lease, time }: SchedulerView, slot: number, attempt: number): SlotClaim {
  return { slot, attempt, process: job.process, lease, startedAt: time, outcome: "running" };
}
