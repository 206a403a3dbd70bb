import { RaftError } from "@quorate/core";
import type { Timer } from "@quorate/runtime";
import type { ByteString, Operation, Revision } from "@quorate/store";
import { type Lease, partingMs } from "../front/lease.ts";
import type { Hooks } from "../front/hooks.ts";
import type { StorePlatform } from "../front/platform.ts";
import type { JobCache } from "./cache.ts";
import type { JobCaches } from "./caches.ts";
import { Decider } from "./decider.ts";
import { skipToGroupStart } from "./group-start.ts";
import { HeadStart } from "./head-start.ts";
import { isOutdated } from "./heartbeats.ts";
import type { JobLease } from "./lease.ts";
import { ending, firstState, idOf, isSameSchedule, type JobMove } from "./moves.ts";
import {
  type SlotClaim,
  type Heartbeat,
  jobKey,
  type JobRecords,
  type JobState,
  never,
  type SeenHeartbeat,
} from "./records.ts";
import { refusal, type Reports, type Trouble } from "./reports.ts";
import { isLasting } from "./retries.ts";
import { isAsked } from "./roll-call.ts";
import { LocalRuns } from "./runs.ts";
import type { JobSettings } from "./settings.ts";
import { WriteCycle } from "./write-cycle.ts";
import { type JobWrite, retractionOf, type WriteExtent } from "./writes.ts";

/** How long `stop` tries to record the last runs, in milliseconds, unless the lease is shorter. */
const recordMsMax = 10_000;
/**
 * How often a malformed key is noted again, so that `Reports` sees one lasting trouble and does not
 * warn anew.
 */
const troubleMs = 60_000;

/** What a participant needs from its scheduler. */
export interface ParticipantDeps {
  readonly platform: StorePlatform;
  readonly hooks: Hooks;
  readonly caches: JobCaches;
  readonly reports: Reports;
  /** How long calls to the group currently take, in whole milliseconds. */
  readonly callMs: number;
  isGone(heartbeat: SeenHeartbeat): boolean;
  /** Arranges for the participant's `step` to be called soon. */
  wake(participant: JobParticipant): void;
  /** Called when `stop` may resolve. The participant may still have to remove its heartbeat. */
  onStopped(participant: JobParticipant): void;
  /** Called when the participant has nothing left to do in the store. */
  onLeft(participant: JobParticipant): void;
}

interface Plan extends JobWrite, Pick<JobMove, "overrules"> {
  /** The trouble to report once the write is applied. */
  readonly trouble?: Trouble | undefined;
  /** Whether the write removes the heartbeat of this process. */
  readonly isLast?: boolean;
}

/**
 * Where a participant is in its life. It only moves down this list, and may skip phases.
 *
 * - `new`: it has planned no write, so the store has nothing of it. Its first write leads to
 *   `active`, and `stop` straight to `left`.
 * - `active`: it keeps a heartbeat, votes and claims slots. `stop` leads to `draining`.
 * - `draining`: it claims nothing more and has no vote, but finishes and records its runs. That
 *   includes the run of a claim which was in flight. Removing its heartbeat leads to `left`. If the
 *   group takes too long, or the store closes, `giveUp` leads to `abandoned`.
 * - `abandoned`: the caller of `stop` no longer waits, and no run starts. While other jobs keep its
 *   lease alive, it still tries to record its runs and remove its heartbeat, which leads to `left`.
 * - `left`: the scheduler has forgotten it.
 */
type Phase = "new" | "active" | "draining" | "abandoned" | "left";

/** What a participant knows when it plans a write. */
interface Situation {
  /** The job's state with the changes of `recording`, and the revision of the stored state. */
  readonly state: JobState | undefined;
  readonly revision: Revision;
  /** The write that records ended runs and forfeited slots, if the stored state lacks any. */
  readonly recording: Plan | undefined;
  readonly own: SeenHeartbeat | undefined;
  /** The heartbeats of the other processes, except those that are known to have ended. */
  readonly others: readonly SeenHeartbeat[];
  /** The monotonic clock and the wall clock. */
  readonly now: number;
  readonly time: number;
}

/**
 * The part that this process plays in one job. Its states are described at `Phase`, and those of its
 * current write at `WriteCycle`.
 *
 * It acts only on what the cache shows, so a write with an unknown outcome needs no special care: if
 * a claim was applied, the participant finds it in the cache, and only then starts the run.
 */
export class JobParticipant {
  readonly key: ByteString;
  readonly lease: JobLease;
  /**
   * When to call `step` at the latest: `wakeAt` by the monotonic clock, and `wakeTime` by the wall
   * clock.
   */
  wakeAt: number = Infinity;
  wakeTime: number = Infinity;
  /** The processes whose end would change the participant's next move. The scheduler polls them. */
  watched: readonly SeenHeartbeat[] = [];
  readonly #deps: ParticipantDeps;
  readonly #job: JobSettings;
  readonly #runs: LocalRuns;
  readonly #headStart: HeadStart;
  readonly #writes: WriteCycle<Plan>;
  #phase: Phase = "new";
  #decider: Decider | undefined;
  /** While a claim may still be applied, the revision of the state that it would replace. */
  #claimedOn: Revision | undefined;
  #isEndChecked = false;
  /** The trouble last reported for a write whose outcome is unknown. */
  #unsure: Trouble | undefined;
  #succeededSlot: number | undefined;
  /** When each attempt that waits for a retry was first seen. */
  #failedAt: ReadonlyMap<string, number> | undefined;
  #endWork: (() => void) | undefined;
  #stopTimer: Timer | undefined;

  constructor(deps: ParticipantDeps, job: JobSettings, lease: JobLease) {
    this.key = jobKey(job.name);
    this.lease = lease;
    this.#deps = deps;
    this.#job = job;
    this.#headStart = new HeadStart(job);
    this.#writes = new WriteCycle(deps.platform.clock, job.ttlMs / 10);
    this.#runs = new LocalRuns(deps, job, this.#report, () => {
      this.#awaitStop();
      deps.wake(this);
    });
  }

  /** Stops claiming slots. The participant leaves once its runs are recorded. */
  stop(): void {
    if (this.#phase === "new") return this.#leave();
    if (this.#phase !== "active") return;
    this.#phase = "draining";
    this.#awaitStop();
    this.#deps.wake(this);
  }

  abortRuns(reason: unknown): void {
    for (const run of this.#runs.all) run.aborter.abort(reason);
  }

  /**
   * Returns the writes that take back the claims whose work has not been called, so that another process
   * runs their slots. This is for a process that is exiting: it claims and runs nothing from now on.
   */
  retractions(): readonly Operation[] {
    return this.#runs.retract().map((claim) => retractionOf(this.key, claim));
  }

  /** Lets `stop` resolve, even if runs are unrecorded or the heartbeat remains. */
  giveUp(): void {
    if (this.#isStopped) return;
    this.#phase = "abandoned";
    this.#stopTimer?.cancel();
    this.#holdWhileWorking();
    this.#deps.onStopped(this);
  }

  /**
   * Discards all votes. Call this when the keys were reloaded or the wall clock was set, since they
   * may be outdated then.
   */
  reset(): void {
    this.#decider = undefined;
  }

  /** Reports a failure that keeps the job from running, unless the job has been stopped. */
  onFailure(trouble: Trouble): void {
    if (this.#isScheduled) this.#report(trouble);
  }

  /**
   * Starts the runs that this process has claimed, and plans the next write. If it returns one, the
   * caller must send it, and then call `onWritten` or `onUnwritten`.
   */
  step(): JobWrite | undefined {
    const cache = this.#cache;
    const now = this.#deps.platform.clock.now();
    [this.wakeAt, this.wakeTime] = [Infinity, Infinity];
    const records = cache.recordsOf(this.key);
    if (records === undefined || this.#runs.isRetracted) return undefined;
    const { problem } = records;
    let plan: Plan | undefined;
    if (problem === undefined) {
      this.#follow(records);
      this.#checkEnd(records);
      if (this.#writes.poll(cache, now)) plan = this.#plan(records, now);
      else this.wakeAt = this.#writes.wakeAt;
    } else {
      this.onFailure({ kind: "malformed", error: problem });
      this.wakeAt = now + troubleMs;
    }
    if (plan !== undefined) {
      this.#writes.onSent(plan, cache.revision);
      if (this.#phase === "new") this.#phase = "active";
    }
    this.#holdWhileWorking();
    return plan;
  }

  /** Call this when the group has answered the write, at `revision`. */
  onWritten(extent: WriteExtent, revision: Revision): void {
    const plan = this.#writes.onAnswered(extent, revision);
    if (extent === "all") {
      this.#reportMove(plan.trouble, true);
      // Votes may overrule only once. If the move is reversed, a process that disagrees has shown
      // itself alive since they were counted.
      if (plan.overrules === true) this.#decider?.rollCall.forget();
      if (plan.isLast === true) this.#leave();
    } else {
      this.#claimedOn = undefined;
      for (const run of this.#runs.all) run.isOvertaken = run.ended !== undefined;
    }
  }

  /** Call this when the write has failed, or its outcome is unknown. */
  onUnwritten(error: unknown): void {
    const { plan, failureCount } = this.#writes.onFailed();
    const isRefused = error instanceof RaftError && error.outcome === "not-applied";
    if (!isRefused) this.#reportMove(plan.trouble, false);
    if (isLasting(error, failureCount)) this.onFailure(refusal(error));
  }

  get #isScheduled(): boolean {
    return this.#phase === "new" || this.#phase === "active";
  }

  get #isStopped(): boolean {
    return this.#phase === "abandoned" || this.#phase === "left";
  }

  get #cache(): JobCache {
    return this.#deps.caches.of(this.key);
  }

  readonly #report = (trouble: Trouble): void => this.#deps.reports.report(this.#job, trouble);

  /**
   * Reports the trouble of a move. A move with an unknown outcome is reported as well, but not a
   * second time when it is repeated.
   */
  #reportMove(trouble: Trouble | undefined, isSure: boolean): void {
    if (trouble === undefined) return;
    const { kind, slot } = this.#unsure ?? {};
    if (trouble.kind !== kind || trouble.slot !== slot) this.#report(trouble);
    this.#unsure = isSure ? undefined : trouble;
  }

  #follow({ state, revision }: JobRecords): void {
    if (!this.#isStopped) this.#runs.begin(state, this.lease.held);
    this.#runs.forgetRecorded(state);
    const { outcome, slot } = state?.last ?? {};
    if (outcome === "succeeded" && slot !== this.#succeededSlot) {
      this.#succeededSlot = slot;
      this.#deps.reports.onSuccess(this.#job);
    }
    if (this.#claimedOn !== revision || !this.lease.held) this.#claimedOn = undefined;
  }

  /**
   * Warns once if the expression has no slot left and the job has never handled one. A job that has
   * handled one is simply finished.
   */
  #checkEnd({ state }: JobRecords): void {
    const job = this.#job;
    if (this.#isEndChecked || state?.nextSlot !== never || !this.#isScheduled) return;
    if (state.paused !== undefined || !isSameSchedule(state, job)) return;
    // A clock that was ahead may have left the job without a slot, and this process will turn it back.
    if (job.slotAfter(this.#deps.platform.clock.wall()) !== undefined) return;
    this.#isEndChecked = true;
    const handled = [...state.spent.map(([, last]) => last), state.missedSlot ?? []].flat();
    if (handled.some((slot) => job.slotAfter(slot - 1) === slot)) return;
    this.#deps.reports.onNoSlot(job);
  }

  #plan(records: JobRecords, now: number): Plan | undefined {
    const lease = this.lease.held?.lease;
    const situation = this.#situation(records, lease, now);
    if (!this.#isScheduled) return this.#planDraining(situation, lease);
    if (lease === undefined) return situation.recording;
    return (
      this.#planWrite(situation, lease, this.#nextMove(situation)) ?? this.#planEviction(situation)
    );
  }

  #situation(records: JobRecords, lease: Lease | undefined, now: number): Situation {
    const { key } = this;
    const { revision } = records;
    const own = lease && records.heartbeats.get(lease.id);
    const living = [...records.heartbeats.values()].filter(
      (one) => one === own || !this.#deps.isGone(one),
    );
    const time = Math.floor(this.#deps.platform.clock.wall());
    // Every write of the state must include this skip. Afterwards, the state's revision no longer
    // shows that it comes from an earlier group.
    const skip = records.state && this.#skip(records.state, revision, time);
    const state = this.#withEndings(skip?.state ?? records.state, living);
    const recording = state === records.state ? undefined : { ...skip, key, revision, state };
    const others = living.filter((one) => one !== own);
    return { state, revision, recording, own, others, now, time };
  }

  /** Plans to record the remaining runs, and after the last one to remove the heartbeat. */
  #planDraining(situation: Situation, lease: Lease | undefined): Plan | undefined {
    const { own, recording } = situation;
    if (this.#runs.count > 0) return own && lease ? this.#planWrite(situation, lease) : recording;
    if (own === undefined) {
      this.#leave();
      return undefined;
    }
    // A claim may still be in flight. It requires the heartbeat, and this removal requires the state
    // from before the claim, so only one of the two can be applied.
    return { key: this.key, revision: this.#claimedOn, removed: own, isLast: true };
  }

  /** Combines the heartbeat, the recording and `move` in one write, if any of them is needed. */
  #planWrite(situation: Situation, lease: Lease, move?: JobMove): Plan | undefined {
    const { state, revision, recording, own, others, time } = situation;
    this.#wakeFor(situation);
    const fresh = this.#heartbeat(time);
    const isDue =
      own === undefined || isAsked(own, others) || isOutdated(this.#job, state, own, fresh);
    const plan = {
      key: this.key,
      own: { lease, createRevision: own?.createRevision ?? 0 },
      heartbeat: isDue ? fresh : undefined,
      ...recording,
      ...(move && { revision, ...move }),
    };
    if (move?.state.open.some((one) => isClaimedBy(one, lease))) {
      this.#claimedOn = revision;
      if (state !== undefined) this.#runs.onMove({ before: state, after: move.state }, lease.id);
    }
    return isDue || plan.state !== undefined ? plan : undefined;
  }

  /**
   * Plans to delete the heartbeat of a process that answers no roll call and has no run, so that
   * nobody waits for it or lists it. If that process is alive, it writes its heartbeat again.
   */
  #planEviction({ state, revision, others }: Situation): Plan | undefined {
    const removed = others.find(
      (one) =>
        this.#decider?.rollCall.isSilent(one) &&
        !state?.open.some((claim) => isClaimedBy(claim, { id: one.lease })),
    );
    // While the move was decided, a report may have run an `onError` that stopped the job.
    return removed && this.#isScheduled ? { key: this.key, revision, removed } : undefined;
  }

  #nextMove(situation: Situation): JobMove | undefined {
    const { state, revision, own, time } = situation;
    this.#decider ??= new Decider(this.#cache.revision, time, this.#report);
    if (state === undefined) return { state: firstState(this.#job, time) };
    const move = own && this.#decide(this.#decider, state, own, situation);
    return move?.overrules === true ? { ...move, ...this.#skip(move.state, revision, time) } : move;
  }

  #skip(state: JobState, written: Revision, time: number): JobMove | undefined {
    return skipToGroupStart(this.#job, state, { written, current: this.#cache.revision }, time);
  }

  #withEndings(
    state: JobState | undefined,
    living: readonly SeenHeartbeat[],
  ): JobState | undefined {
    const all = [...this.#runs.ended(), ...living.flatMap(({ ended }) => ended ?? [])];
    return all.reduce((known, ended) => known && (ending(this.#job, known, ended) ?? known), state);
  }

  #decide(
    decider: Decider,
    state: JobState,
    own: SeenHeartbeat,
    { others, now, time }: Situation,
  ): JobMove | undefined {
    const job = this.#job;
    const headStart = this.#headStart;
    const staying = others.filter(({ isLeaving }) => isLeaving !== true);
    const [{ rollCall }, { revision }] = [decider, this.#cache];
    const contest = { state, own, others: staying, rollCall, revision, now, time };
    headStart.update(contest);
    const failed = state.open.filter(({ outcome }) => outcome !== "running");
    const since = (claim: SlotClaim): number => this.#failedAt?.get(idOf(claim)) ?? now;
    const retriable = failed.filter(
      (claim) => !headStart.holdsRetry(contest, claim, since(claim) + job.retryDelayMs),
    );
    this.#failedAt =
      failed.length > 0 ? new Map(failed.map((one) => [idOf(one), since(one)])) : undefined;
    const move = decider.decide({
      job,
      state,
      own,
      lease: own.lease,
      others: staying,
      living: new Set([own, ...others].map(({ lease }) => lease)),
      retriable,
      revision,
      now,
      time,
    });
    const isHeld = move !== undefined && headStart.holdsMove(contest, move);
    this.wakeAt = Math.min(decider.wakeAt, headStart.wakeAt);
    return isHeld ? undefined : move;
  }

  #wakeFor({ state, others, time }: Situation): void {
    const job = this.#job;
    const slot = state?.nextSlot ?? never;
    const times = [job.slotAfter(time) ?? never, slot, slot + job.lateMsMax];
    this.wakeTime = Math.min(...times.filter((one) => one > time));
    const isIdle = state?.open.length === 0 && slot > time && isSameSchedule(state, job);
    this.watched = isIdle ? [] : others;
  }

  #heartbeat(time: number): Heartbeat {
    const { cron, timezone, process, timeoutMs, overlap } = this.#job;
    const ended = this.#runs.ended((run) => run.isOvertaken);
    return {
      cron,
      timezone,
      process,
      time,
      asks: this.#decider?.rollCall.asks ?? 0,
      callMs: this.#deps.callMs,
      timeoutMs,
      skips: overlap === "skip" || undefined,
      self: this.#deps.platform.processes?.self,
      isLeaving: this.#isScheduled ? undefined : true,
      ended: ended.length > 0 ? ended : undefined,
    };
  }

  #holdWhileWorking(): void {
    const isWorking = !this.#isStopped && this.#hasDuty;
    if (isWorking) this.#endWork ??= this.#deps.platform.hold?.("working");
    else {
      const end = this.#endWork;
      this.#endWork = undefined;
      end?.();
    }
  }

  get #hasDuty(): boolean {
    return this.#runs.count > 0 || this.#claimedOn !== undefined;
  }

  /**
   * Limits how long `stop` waits for the group. There is no limit while the user's work runs, so
   * the timer starts anew whenever a run ends.
   */
  #awaitStop(): void {
    if (this.#phase !== "draining") return;
    this.#stopTimer?.cancel();
    const waitMs = this.#hasDuty ? Math.min(this.#job.ttlMs, recordMsMax) : 0;
    this.#stopTimer = this.#deps.platform.clock.setTimer(Math.max(waitMs, partingMs), () => {
      if (this.#runs.all.every(({ ended }) => ended !== undefined)) this.giveUp();
    });
  }

  #leave(): void {
    this.#claimedOn = undefined;
    this.giveUp();
    this.#phase = "left";
    this.#deps.onLeft(this);
  }
}

function isClaimedBy({ outcome, lease }: SlotClaim, { id }: Pick<Lease, "id">): boolean {
  return outcome === "running" && lease === id;
}
