import { RaftError, shown } from "@quorate/core";
import type { Revision } from "@quorate/store";
import { isSameSchedule, jobTime, type JobMove, nextMove, type SchedulerView } from "./moves.ts";
import { type JobState, never, type Schedule, type SeenHeartbeat } from "./records.ts";
import type { Trouble } from "./reports.ts";
import { RollCall } from "./roll-call.ts";

/** A clock that is further from the time of its job is reported. */
const skewMsMax = 10_000;
/** An expression is reported when it has been outvoted for so long; during a deploy it is for a moment. */
const outvotedMsMax = 10_000;
/** The first and the longest wait before a process asks again what was refused. */
const gapMsMin = 1000;
const gapMsMax = 30_000;
/** A process is ready for its slot this long after it at the latest, unless it is in trouble. */
const readyMs = 1000;

/** What a process has read of a job, and when. */
export interface Observation extends Omit<SchedulerView, "votes" | "since"> {
  readonly state: JobState;
  readonly own: SeenHeartbeat;
  /** The heartbeats of the other processes, unless they are gone or leave. */
  readonly others: readonly SeenHeartbeat[];
  readonly revision: Revision;
  /** The monotonic clock. */
  readonly now: number;
}

/** A move that this process would make if it were alone. */
interface BlockedMove {
  /** When to ask again: by the monotonic clock, at a slot, or when other processes take part. */
  askAt: number;
  readonly slot: number;
  readonly peers: string;
  readonly gapMs: number;
}

/** Makes the moves of one process in one job, and asks the others when it needs their votes. */
export class Decider {
  readonly rollCall: RollCall;
  /** When to call `decide` again, by the monotonic clock. */
  wakeAt: number = Infinity;
  readonly #report: (trouble: Trouble) => void;
  readonly #firstTime: number;
  #blocked: BlockedMove | undefined;
  /** When it last began to ask. */
  #asked: { readonly now: number; readonly time: number } | undefined;
  /** Since when its expression has been outvoted. */
  #outvotedAt: number | undefined;

  constructor(revision: Revision, time: number, report: (trouble: Trouble) => void) {
    this.rollCall = new RollCall(revision);
    this.#firstTime = time;
    this.#report = report;
  }

  /** The next move that the votes allow. Afterwards, `rollCall` may have a question. */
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
    // The vote of a process that does not answer changes with time alone.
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

  /** Compares this process with the living, once all have spoken. */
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
      // The times of others are old. Only those that this process has asked for can prove it ahead.
      const isFresh = rollCall.isFresh(others) && !others.some(isLegacy);
      const askedTime = this.#asked?.time ?? time;
      const isOff = agreed - time > skewMsMax || (isFresh && askedTime - agreed > skewMsMax);
      if (isOff) this.#report(otherClock(time - agreed, state.nextSlot));
      if (isOff || Math.abs(time - agreed) <= skewMsMax) rollCall.isOutvoted = isOff;
    }
    // Otherwise it would win if those who have answered were replaced just now.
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
    `this process has ${textOf(own)}, but the job runs at ${textOf(agreed)}, which at least as many ` +
    "processes have: finish the deploy, or give different jobs different names";
  return { kind: "expression", error: new RaftError("invalid_options", message) };
}

function textOf({ cron, timezone }: Schedule): string {
  return `${shown(cron)} (${timezone})`;
}

function otherClock(aheadMs: number, slot: number): Trouble {
  const how = `${Math.round(Math.abs(aheadMs) / 1000)} s ${aheadMs > 0 ? "ahead of" : "behind"}`;
  const message =
    `the clock of this process is ${how} that of the job's other processes, which decide when slots ` +
    "are due: synchronize the clocks, as with NTP";
  const error = new RaftError("invalid_options", message);
  return { kind: "clock", error, slot: slot === never ? undefined : slot };
}
