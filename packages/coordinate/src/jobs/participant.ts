import { RaftError } from "@quorate/core";
import type { Timer } from "@quorate/runtime";
import type { ByteString, Revision } from "@quorate/store";
import { type Lease, partingMs } from "../front/lease.ts";
import type { StorePlatform } from "../front/platform.ts";
import type { JobLease } from "./lease.ts";
import type { Mirror } from "./mirror.ts";
import type { Mirrors } from "./mirrors.ts";
import { ending, firstState, idOf, isMissed, isSameSchedule, type Move } from "./moves.ts";
import { skipToOrigin } from "./origins.ts";
import {
  type Claim,
  type Heartbeat,
  jobKey,
  type JobRecords,
  type JobState,
  never,
  type SeenHeartbeat,
} from "./records.ts";
import { isLasting, pauseMsAfter } from "./repeat.ts";
import { refusal, type Reports, type Trouble } from "./reports.ts";
import { isAsked } from "./roll-call.ts";
import { Runs } from "./runs.ts";
import type { JobSettings } from "./settings.ts";
import { Voter } from "./voter.ts";
import type { Done, JobWrite } from "./writes.ts";

/** How long the mirror may take to show a write, before its watch counts as broken. */
const mirrorMs = 5000;
/** How long `stop` tries to record the last runs, unless the lease is shorter. */
const recordMsMax = 10_000;
/** How often a lasting trouble is looked at, so that it does not become news again. */
const troubleMs = 60_000;

/** What the jobs of a store share. */
export interface Host {
  readonly platform: StorePlatform;
  readonly mirrors: Mirrors;
  readonly reports: Reports;
  /** How long its calls take, in whole milliseconds. */
  readonly callMs: number;
  isGone(heartbeat: SeenHeartbeat): boolean;
  /** Calls `step` soon. */
  wake(participant: Participant): void;
  /** Nobody waits for it any longer. It may still have to remove its heartbeat. */
  onStopped(participant: Participant): void;
  /** Nothing of it is left in the store. */
  onLeft(participant: Participant): void;
}

interface Plan extends JobWrite, Pick<Move, "overrules"> {
  /** What to report once it is done. */
  readonly trouble?: Trouble | undefined;
  /** Whether it removes the heartbeat of this process. */
  readonly isLast?: boolean;
}

/**
 * This process in one job. It looks at the mirror, makes one write, and waits until the mirror shows that. It
 * acts only on what it has read, so a write with an unknown outcome needs no care: a claim that went through
 * is found, and then run.
 */
export class Participant {
  readonly key: ByteString;
  readonly lease: JobLease;
  /** When to call `step` at the latest: by the monotonic clock, and by the time of day. */
  wakeAt: number = Infinity;
  wakeTime: number = Infinity;
  /** The processes whose end would change what it does. */
  watched: readonly SeenHeartbeat[] = [];
  readonly #host: Host;
  readonly #job: JobSettings;
  readonly #runs: Runs;
  #phase: "active" | "stopping" | "stopped" = "active";
  #voter: Voter | undefined;
  /** The write on its way, and what the mirror showed when it was planned. */
  #sent: { readonly plan: Plan; readonly revision: Revision } | undefined;
  /** The revision that the mirror must reach before the next write, and by when. */
  #awaited: { readonly revision: Revision; readonly until: number } | undefined;
  /** The revision of the state that a claim would replace, which may still go through. */
  #claimedOn: Revision | undefined;
  #hasWritten = false;
  #isEndChecked = false;
  #failureCount = 0;
  #pausedUntil = 0;
  #unsure: Trouble | undefined;
  #succeededSlot: number | undefined;
  /** When each attempt that waits for a retry was first seen. */
  #failedAt: ReadonlyMap<string, number> | undefined;
  #endWork: (() => void) | undefined;
  #stopTimer: Timer | undefined;

  constructor(host: Host, job: JobSettings, lease: JobLease) {
    this.key = jobKey(job.name);
    this.lease = lease;
    this.#host = host;
    this.#job = job;
    this.#runs = new Runs(host.platform, job, this.#report, () => {
      this.#awaitStop();
      host.wake(this);
    });
  }

  /** Claims no more, and leaves once its runs are recorded. */
  stop(): void {
    if (this.#phase !== "active") return;
    this.#phase = "stopping";
    if (!this.#hasWritten) return this.#leave();
    this.#awaitStop();
    this.#host.wake(this);
  }

  abortRuns(reason: unknown): void {
    for (const run of this.#runs.all) run.aborter.abort(reason);
  }

  /** Waits no longer for what `stop` has begun. */
  giveUp(): void {
    if (this.#phase === "stopped") return;
    this.#phase = "stopped";
    this.#stopTimer?.cancel();
    this.#holdWhileWorking();
    this.#host.onStopped(this);
  }

  /** The keys were read anew, or the time of day was set: what it has concluded may no longer hold. */
  reset(): void {
    this.#voter = undefined;
  }

  /** A call that all jobs need has failed. */
  onFailure(trouble: Trouble): void {
    if (this.#phase === "active") this.#report(trouble);
  }

  /** Does what is due. After a write is returned, `onWritten` or `onUnwritten` must follow. */
  step(): JobWrite | undefined {
    const mirror = this.#mirror;
    const now = this.#host.platform.clock.now();
    [this.wakeAt, this.wakeTime] = [Infinity, Infinity];
    const records = mirror.recordsOf(this.key);
    if (records === undefined) return undefined;
    const { problem } = records;
    let plan: Plan | undefined;
    if (problem === undefined) {
      this.#follow(records);
      this.#checkEnd(records);
      if (this.#mayWrite(now)) plan = this.#plan(records, now);
    } else {
      this.onFailure({ kind: "malformed", error: problem });
      this.wakeAt = now + troubleMs;
    }
    if (plan !== undefined) {
      this.#sent = { plan, revision: mirror.revision };
      this.#hasWritten = true;
    }
    this.#holdWhileWorking();
    return plan;
  }

  /** The group has answered, at `revision`. */
  onWritten(done: Done, revision: Revision): void {
    const { plan, revision: known = 0 } = this.#sent ?? {};
    this.#sent = undefined;
    this.#failureCount = 0;
    const until = this.#host.platform.clock.now() + mirrorMs;
    this.#awaited = { revision: done === "nothing" ? known + 1 : revision, until };
    if (done === "all") {
      this.#reportMove(plan?.trouble, true);
      // Whoever disagrees has spoken since these votes, so they must not overrule it a second time.
      if (plan?.overrules === true) this.#voter?.rollCall.forget();
      if (plan?.isLast === true) this.#leave();
    } else {
      this.#claimedOn = undefined;
      for (const run of this.#runs.all) run.isOvertaken = run.ended !== undefined;
    }
  }

  /** The write has failed, or nobody knows. */
  onUnwritten(error: unknown): void {
    const isRefused = error instanceof RaftError && error.outcome === "not-applied";
    if (!isRefused) this.#reportMove(this.#sent?.plan.trouble, false);
    this.#sent = undefined;
    const pauseMs = Math.min(pauseMsAfter(++this.#failureCount), this.#job.ttlMs / 10);
    this.#pausedUntil = this.#host.platform.clock.now() + pauseMs;
    if (isLasting(error, this.#failureCount)) this.onFailure(refusal(error));
  }

  get #mirror(): Mirror {
    return this.#host.mirrors.of(this.key);
  }

  readonly #report = (trouble: Trouble): void => this.#host.reports.tell(this.#job, trouble);

  /** A move with an unknown outcome is reported, and may be made again. */
  #reportMove(trouble: Trouble | undefined, isSure: boolean): void {
    if (trouble === undefined) return;
    const { kind, slot } = this.#unsure ?? {};
    if (trouble.kind !== kind || trouble.slot !== slot) this.#report(trouble);
    this.#unsure = isSure ? undefined : trouble;
  }

  #follow({ state, revision }: JobRecords): void {
    if (this.#phase !== "stopped") this.#runs.begin(state, this.lease.held);
    this.#runs.forgetRecorded(state);
    const { outcome, slot } = state?.last ?? {};
    if (outcome === "succeeded" && slot !== this.#succeededSlot) {
      this.#succeededSlot = slot;
      this.#host.reports.onSuccess(this.#job);
    }
    if (this.#claimedOn !== revision || !this.lease.held) this.#claimedOn = undefined;
  }

  /** Says once if the expression has no slot left, unless it has had one: then the job is simply done. */
  #checkEnd({ state }: JobRecords): void {
    const job = this.#job;
    if (this.#isEndChecked || state?.nextSlot !== never || this.#phase !== "active") return;
    if (state.paused !== undefined || !isSameSchedule(state, job)) return;
    // A clock that was ahead may have left the job without a slot, and this process will turn it back.
    if (job.slotAfter(this.#host.platform.clock.wall()) !== undefined) return;
    this.#isEndChecked = true;
    const handled = [...state.spent.map(([, last]) => last), state.missedSlot ?? []].flat();
    if (handled.some((slot) => job.slotAfter(slot - 1) === slot)) return;
    this.#host.reports.onNoSlot(job);
  }

  #mayWrite(now: number): boolean {
    if (this.#sent !== undefined) return false;
    const mirror = this.#mirror;
    if (this.#awaited !== undefined && mirror.revision < this.#awaited.revision) {
      if (now < this.#awaited.until) this.wakeAt = this.#awaited.until;
      else {
        this.#awaited = undefined;
        mirror.reload();
      }
      return false;
    }
    this.#awaited = undefined;
    if (now < this.#pausedUntil) this.wakeAt = this.#pausedUntil;
    return now >= this.#pausedUntil;
  }

  #plan(records: JobRecords, now: number): Plan | undefined {
    const { key } = this;
    const { revision } = records;
    const lease = this.lease.held?.lease;
    const own = lease && records.heartbeats.get(lease.id);
    const living = [...records.heartbeats.values()].filter(
      (one) => one === own || !this.#host.isGone(one),
    );
    const time = Math.floor(this.#host.platform.clock.wall());
    // Part of any write of the state, after which the change of origin no longer shows.
    const skip = records.state && this.#skip(records.state, revision, time);
    const state = this.#withEndings(skip?.state ?? records.state, living);
    const recording = state === records.state ? undefined : { ...skip, key, revision, state };
    if (this.#phase !== "active" && (own === undefined || this.#runs.count === 0)) {
      if (this.#runs.count > 0) return recording;
      // Either this goes through, or the claim.
      if (own !== undefined) return { key, revision: this.#claimedOn, removed: own, isLast: true };
      this.#leave();
      return undefined;
    }
    if (lease === undefined) return recording;
    const others = living.filter((one) => one !== own);
    let move: Move | undefined;
    if (this.#phase === "active") {
      this.#voter ??= new Voter(this.#mirror.revision, time, this.#report);
      if (state === undefined) move = { state: firstState(this.#job, time) };
      else if (own !== undefined) move = this.#decide(this.#voter, state, own, others, now, time);
      if (move?.overrules === true) move = { ...move, ...this.#skip(move.state, revision, time) };
    }
    this.#wakeFor(state, others, time);
    const isOutdated = own === undefined || this.#isOutdated(own, others, state, time);
    const plan = {
      key,
      own: { lease, createRevision: own?.createRevision ?? 0 },
      heartbeat: isOutdated ? this.#heartbeat(time) : undefined,
      ...recording,
      ...(move && { revision, ...move }),
    };
    if (move?.state.open.some((one) => isClaimedBy(one, lease))) this.#claimedOn = revision;
    if (plan.heartbeat !== undefined || plan.state !== undefined) return plan;
    // Then no other process waits for it, and no list shows it. If it is alive, it comes back.
    const removed = others.find(
      (one) =>
        this.#voter?.rollCall.isSilent(one) &&
        !state?.open.some((claim) => isClaimedBy(claim, { id: one.lease })),
    );
    return removed && this.#phase === "active" ? { key, revision, removed } : undefined;
  }

  #skip(state: JobState, written: Revision, time: number): Move | undefined {
    const isInstance = this.#host.platform.instance !== undefined;
    const lineage = { written, current: this.#mirror.revision, isInstance };
    return skipToOrigin(this.#job, state, lineage, time);
  }

  #withEndings(
    state: JobState | undefined,
    living: readonly SeenHeartbeat[],
  ): JobState | undefined {
    const all = [...this.#runs.ended(), ...living.flatMap(({ ended }) => ended ?? [])];
    return all.reduce((known, ended) => known && (ending(this.#job, known, ended) ?? known), state);
  }

  #decide(
    voter: Voter,
    state: JobState,
    own: SeenHeartbeat,
    others: readonly SeenHeartbeat[],
    now: number,
    time: number,
  ): Move | undefined {
    const job = this.#job;
    const failed = state.open.filter(({ outcome }) => outcome !== "running");
    const since = (claim: Claim): number => this.#failedAt?.get(idOf(claim)) ?? now;
    const dueAt = (claim: Claim): number => since(claim) + job.retryDelayMs;
    this.#failedAt =
      failed.length > 0 ? new Map(failed.map((one) => [idOf(one), since(one)])) : undefined;
    const move = voter.decide({
      job,
      state,
      own,
      lease: own.lease,
      others: others.filter(({ isLeaving }) => isLeaving !== true),
      living: new Set([own, ...others].map(({ lease }) => lease)),
      rested: failed.filter((claim) => dueAt(claim) <= now),
      revision: this.#mirror.revision,
      now,
      time,
    });
    this.wakeAt = Math.min(voter.wakeAt, ...failed.map(dueAt).filter((at) => at > now));
    return move;
  }

  #wakeFor(state: JobState | undefined, others: readonly SeenHeartbeat[], time: number): void {
    const job = this.#job;
    const slot = state?.nextSlot ?? never;
    const times = [job.slotAfter(time) ?? never, slot, slot + job.lateMsMax];
    this.wakeTime = Math.min(...times.filter((one) => one > time));
    const isIdle = state?.open.length === 0 && slot > time && isSameSchedule(state, job);
    this.watched = isIdle ? [] : others;
  }

  /** Whether the others would decide differently if they heard from this process now. */
  #isOutdated(
    said: SeenHeartbeat,
    others: readonly SeenHeartbeat[],
    state: JobState | undefined,
    time: number,
  ): boolean {
    const job = this.#job;
    const fresh = this.#heartbeat(time);
    if (time < said.time || isAsked(said, others)) return true;
    if (said.asks !== fresh.asks || said.isLeaving !== fresh.isLeaving) return true;
    const told = new Set(said.ended?.map(idOf));
    if (fresh.ended?.some((one) => !told.has(idOf(one)))) return true;
    if (state === undefined || !isSameSchedule(state, job)) return false;
    const slot = state.nextSlot;
    if (isMissed(job, slot, time) !== isMissed(job, slot, said.time)) return true;
    return said.time < slot && Math.min(slot, job.slotAfter(said.time) ?? never) <= time;
  }

  #heartbeat(time: number): Heartbeat {
    const { cron, timezone, process, timeoutMs, overlap } = this.#job;
    const ended = this.#runs.ended((run) => run.isOvertaken);
    return {
      cron,
      timezone,
      process,
      time,
      asks: this.#voter?.rollCall.asks ?? 0,
      callMs: this.#host.callMs,
      timeoutMs,
      skips: overlap === "skip" || undefined,
      self: this.#host.platform.processes?.self,
      isLeaving: this.#phase === "active" ? undefined : true,
      ended: ended.length > 0 ? ended : undefined,
    };
  }

  #holdWhileWorking(): void {
    const isWorking = this.#phase !== "stopped" && this.#hasDuty;
    if (isWorking) this.#endWork ??= this.#host.platform.hold?.("working");
    else {
      const end = this.#endWork;
      this.#endWork = undefined;
      end?.();
    }
  }

  get #hasDuty(): boolean {
    return this.#runs.count > 0 || this.#claimedOn !== undefined;
  }

  /** `stop` waits for work as long as that takes, but not for the group. */
  #awaitStop(): void {
    if (this.#phase !== "stopping") return;
    this.#stopTimer?.cancel();
    const waitMs = this.#hasDuty ? Math.min(this.#job.ttlMs, recordMsMax) : 0;
    this.#stopTimer = this.#host.platform.clock.setTimer(Math.max(waitMs, partingMs), () => {
      if (this.#runs.all.every(({ ended }) => ended !== undefined)) this.giveUp();
    });
  }

  #leave(): void {
    this.#claimedOn = undefined;
    this.giveUp();
    this.#host.onLeft(this);
  }
}

function isClaimedBy({ outcome, lease }: Claim, { id }: Pick<Lease, "id">): boolean {
  return outcome === "running" && lease === id;
}
