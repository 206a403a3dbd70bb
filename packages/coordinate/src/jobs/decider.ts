import { inSection, RaftError, shown } from "@quorate/core";
import type { Revision } from "@quorate/store";
import { isSameSchedule, jobTime, type JobMove, nextMove, type SchedulerView } from "./moves.ts";
import { type JobState, never, type Schedule, type SeenHeartbeat } from "./records.ts";
import type { Trouble } from "./reports.ts";
import { RollCall } from "./roll-call.ts";

/** A process whose clock differs from the job's agreed time by more than this is warned. */
const skewMsMax = 10_000;
/**
 * How long a process's cron expression may be outvoted without a warning. Every deploy that changes
 * the expression outvotes some process for a moment.
 */
const outvotedMsMax = 10_000;
/** The first and the longest interval between roll calls for a move that stays blocked. */
const gapMsMin = 1000;
const gapMsMax = 30_000;
/** How long after a slot a healthy process is ready to run it, at the latest. */
const readyMs = 1000;

/** What a process has read about a job, and when it did. */
export interface Observation extends Omit<SchedulerView, "votes" | "since"> {
  readonly state: JobState;
  readonly own: SeenHeartbeat;
  /** The heartbeats of the other processes, except those that have ended or are draining. */
  readonly others: readonly SeenHeartbeat[];
  readonly revision: Revision;
  /** The time of the monotonic clock. */
  readonly now: number;
}

/** The record of a move that this process would make alone, but that the votes do not allow. */
interface BlockedMove {
  /**
   * The roll call is repeated when the monotonic clock reaches `askAt`, when the wall clock reaches
   * `slot`, or when the leases of the other processes differ from `peers`.
   */
  askAt: number;
  readonly slot: number;
  readonly peers: string;
  readonly gapMs: number;
}

/**
 * Decides the moves of one process in one job. The processes of a job may disagree about the time
 * and about the cron expression, so a move that depends on either needs the votes of those that are
 * alive. These votes are heartbeats in the store, and are unrelated to Raft's.
 *
 * If votes are missing, the decider starts a roll call. It also warns a process that is outvoted.
 */
export class Decider {
  readonly rollCall: RollCall;
  /** When to call `decide` again, by the monotonic clock. */
  wakeAt: number = Infinity;
  readonly #report: (trouble: Trouble) => void;
  readonly #firstTime: number;
  #blocked: BlockedMove | undefined;
  /** When this process last started a roll call, by the monotonic clock and by the wall clock. */
  #asked: { readonly now: number; readonly time: number } | undefined;
  /** Since when the cron expression of this process has been outvoted, by the monotonic clock. */
  #outvotedAt: number | undefined;

  constructor(revision: Revision, time: number, report: (trouble: Trouble) => void) {
    this.rollCall = new RollCall(revision);
    this.#firstTime = time;
    this.#report = report;
  }

  /**
   * Returns the next move that the votes allow. The call may start a roll call, in which case the
   * caller must publish `rollCall.asks` in its heartbeat.
   */
  decide(observation: Observation): JobMove | undefined {
    const { rollCall } = this;
    const { state, own, others, revision, now, time } = observation;
    if (this.#outvotedAt !== undefined && isSameSchedule(state, observation.job)) {
      [this.#outvotedAt, rollCall.isOutvoted] = [undefined, false];
    }
    const votes = rollCall.count(own, others, revision, now);
    const askedMs =
      rollCall.stage === "closed" || rollCall.stage === "open"
        ? now - (this.#asked?.now ?? now)
        : 0;
    const here = {
      ...observation,
      votes,
      since: Math.max(this.#firstTime, time - askedMs - readyMs),
    };
    const move = nextMove(state, here);
    const isRefused =
      move === undefined &&
      others.length > 0 &&
      nextMove(state, { ...here, votes: noVotes }) !== undefined;
    if (!isRefused) this.#blocked = undefined;
    else if (rollCall.stage === undefined && votes.awaited.length > 0) this.#ask(observation);
    if (votes.awaited.length === 0) this.#compare(observation, here, isRefused);
    this.wakeAt = Infinity;
    if (rollCall.stage === "open" || isRefused) this.wakeAt = rollCall.wakeAt;
    if (isRefused && this.#blocked !== undefined && this.#blocked.askAt > now) {
      this.wakeAt = Math.min(this.wakeAt, this.#blocked.askAt);
    }
    // A process of version 0.2.0 answers no roll call. Its time is extrapolated, so its vote can
    // change without any write.
    if (isRefused && others.some(isLegacy)) this.wakeAt = Math.min(this.wakeAt, now + readyMs);
    return move;
  }

  #ask({ job, others, revision, now, time }: Observation): void {
    const blocked = this.#blocked;
    const peers = others
      .map(({ lease }) => lease)
      .toSorted()
      .join();
    const isRepeated = blocked?.peers === peers;
    if (isRepeated && now < blocked.askAt && time < blocked.slot) return;
    const gapMs = isRepeated ? Math.min(2 * blocked.gapMs, gapMsMax) : gapMsMin;
    this.#blocked = { askAt: now + gapMs, slot: job.slotAfter(time) ?? never, peers, gapMs };
    this.#asked = { now, time };
    this.rollCall.ask(revision, now);
  }

  /** Warns if the expression or the clock of this process is outvoted. All votes must be in. */
  #compare(
    { state, job, others, now, time }: Observation,
    here: SchedulerView,
    isRefused: boolean,
  ): void {
    const { rollCall } = this;
    const { stage } = rollCall;
    if (!isSameSchedule(state, job)) {
      if (!isRefused) return;
      this.#outvotedAt ??= now;
      if (now - this.#outvotedAt >= outvotedMsMax) this.#report(otherExpression(job, state));
      rollCall.isOutvoted = true;
    } else if (stage !== undefined || others.every(isLegacy)) {
      const agreed = jobTime(state, here, time);
      // The times in heartbeats lag behind their clocks. Only the answers to this process's own
      // roll call are recent enough to prove that its clock is ahead.
      const isFresh = rollCall.isFresh(others) && !others.some(isLegacy);
      const askedTime = this.#asked?.time ?? time;
      const isOff = agreed - time > skewMsMax || (isFresh && askedTime - agreed > skewMsMax);
      if (isOff) this.#report(otherClock(time - agreed, state.nextSlot));
      if (isOff || Math.abs(time - agreed) <= skewMsMax) rollCall.isOutvoted = isOff;
    }
    // An outvoted process discards the poll that it has lost. If it kept the poll, and those who
    // answered were replaced by new processes, it would find itself unopposed.
    if (!rollCall.isOutvoted || stage !== "closed" || !isRefused) return;
    rollCall.forget();
    if (this.#blocked !== undefined) this.#blocked.askAt = now + this.#blocked.gapMs;
  }
}

const noVotes = { present: [], awaited: [] };

function isLegacy({ asks }: SeenHeartbeat): boolean {
  return asks === undefined;
}

function otherExpression(own: Schedule, agreed: Schedule): Trouble {
  const message =
    `this process schedules the job for ${textOf(own)}, but the job runs at ${textOf(agreed)}, ` +
    "because at least as many processes use that schedule: finish the deploy, or give different jobs " +
    "different names";
  return {
    kind: "expression",
    error: inSection("a-job-did-not-run", new RaftError("invalid_options", message)),
  };
}

function textOf({ cron, timezone }: Schedule): string {
  return `${shown(cron)} (${timezone})`;
}

function otherClock(aheadMs: number, slot: number): Trouble {
  const how = `${Math.round(Math.abs(aheadMs) / 1000)} s ${aheadMs > 0 ? "ahead of" : "behind"}`;
  const message =
    `the clock of this process is ${how} that of the job's other processes, which decide when slots ` +
    "are due: synchronize the clocks, as with NTP";
  const error = inSection("a-job-did-not-run", new RaftError("invalid_options", message));
  return { kind: "clock", error, slot: slot === never ? undefined : slot };
}
