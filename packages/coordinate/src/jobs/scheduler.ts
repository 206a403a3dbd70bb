import { hasCode, ignoreError, RaftError, shown } from "@quorate/core";
import { currentContext, type Routine, routinely, Scope, type Timer } from "@quorate/runtime";
import type { ByteString, LeaseId, Operation } from "@quorate/store";
import { invalid } from "../front/checks.ts";
import type { Connection } from "../front/connection.ts";
import type { Hooks } from "../front/hooks.ts";
import { LeasePool, SharedLease } from "../front/lease-pool.ts";
import { partingMs, relinquish } from "../front/lease.ts";
import { disposable, type StorePlatform } from "../front/platform.ts";
import { JobCaches } from "./caches.ts";
import type { Job } from "./job.ts";
import { JobLease, type JobLeaseDeps } from "./lease.ts";
import { type ParticipantDeps, JobParticipant } from "./participant.ts";
import { jobKey, type SeenHeartbeat } from "./records.ts";
import { refusal, Reports } from "./reports.ts";
import { type JobDefinition, type JobSettings, jobSettingsOf } from "./settings.ts";
import { slotsOf } from "./status.ts";
import { offerRecords } from "./success.ts";
import { extentOf, type JobWrite, operationOf, transaction } from "./writes.ts";

/** How many jobs, or bytes, share one iteration of the event loop and one transaction. */
const batchCountMax = 64;
const batchBytesMax = 256 * 1024;
/** How many transactions may be in flight. */
const inFlightCountMax = 8;
/**
 * How often the scheduler polls the wall clock and whether other processes have ended. Neither
 * needs a call to the group.
 */
const tickMs = 1000;
/**
 * If the wall clock jumps by more than this against the monotonic clock, it is taken to have been
 * set.
 */
const stepMsMin = 250;
const revokedCountMax = 1024;

/** The participants that share a lease. */
interface Cohort {
  readonly name: string;
  readonly lease: JobLease;
  readonly participants: Set<JobParticipant>;
  /**
   * For each participant that has not stopped, the function that resolves its `stop`. The cohort
   * ends with the last of them.
   */
  readonly endings: Map<JobParticipant, (over: Promise<void> | undefined) => void>;
}

interface Planned {
  readonly participant: JobParticipant;
  readonly write: JobWrite;
  readonly operation: Operation;
}

/**
 * Drives the participants of all jobs of a store. They share a watch, a timer, their transactions,
 * and a lease for each `ttlMs`.
 */
export class Scheduler implements ParticipantDeps {
  readonly platform: StorePlatform;
  readonly hooks: Hooks;
  readonly caches: JobCaches;
  readonly reports: Reports;
  callMs = 0;
  readonly #connection: Connection;
  readonly #leases: LeasePool;
  readonly #cohorts = new Map<string, Cohort>();
  /**
   * The participants by the key of their job. A job has several if it was scheduled again before
   * the stopped one had left.
   */
  readonly #byKey = new Map<ByteString, readonly JobParticipant[]>();
  readonly #cohortOf = new Map<JobParticipant, Cohort>();
  readonly #woken = new Set<JobParticipant>();
  /** Whether the process behind each lease has ended. The answers are kept for one iteration of the event loop. */
  readonly #gone = new Map<LeaseId, boolean>();
  /**
   * The leases of ended processes that have been revoked from here. The cache may show them for a
   * moment longer.
   */
  readonly #revoked = new Set<LeaseId>();
  #isDeferred = false;
  #inFlightCount = 0;
  #lastCallMs = Infinity;
  #timer: { readonly at: number; readonly timer: Timer } | undefined;
  /** How far the wall clock was ahead of the monotonic clock at the last tick. */
  #wallAheadMs: number | undefined;
  readonly #routine: Routine = {
    until: () =>
      [...this.#cohortOf.keys()].reduce((at, one) => Math.min(at, this.#wakeAtOf(one)), Infinity),
  };

  constructor(connection: Connection) {
    const { platform } = connection;
    this.#connection = connection;
    this.#leases = new LeasePool(connection, (lease) => new SharedLease(platform.clock, lease, 0));
    this.platform = platform;
    this.hooks = connection.hooks;
    offerRecords(this.hooks, (name) => {
      const key = jobKey(name);
      const state = this.caches.of(key).recordsOf(key)?.state;
      return state && [state, slotsOf(platform, state)];
    });
    this.reports = new Reports(platform);
    this.caches = new JobCaches(this.#connection, {
      onLoaded: (callMs, key) => {
        this.#noteCall(callMs);
        this.#reset(key);
      },
      onChanged: (key) => this.#wakeAll(this.#participantsOf(key)),
      onFailure: (error, key) => reportToAll(this.#participantsOf(key), error),
    });
  }

  /**
   * Takes part in a job, until the job is stopped or the store is closed. Throws `invalid_argument`
   * or `closed`.
   */
  schedule(definition: JobDefinition): Job {
    const { jobs } = this.platform;
    if (jobs === undefined) throw invalid("the platform of this store cannot schedule jobs");
    const job = jobSettingsOf(jobs, definition, currentContext(this.platform.clock));
    const { name } = job;
    if (this.hooks.jobNames.has(name)) {
      throw invalid(`job ${shown(name)} is scheduled already: use another name`);
    }
    const unlisten = this.#connection.onClose(() => close());
    for (const warning of job.warnings) this.reports.warn(job, warning);
    const endWait = this.platform.hold?.("waiting");
    const cohort = this.#cohortFor(job);
    const participant = new JobParticipant(this, job, cohort.lease);
    const over = new Promise<void>((resolve) => void cohort.endings.set(participant, resolve)).then(
      () => {
        unlisten();
        endWait?.();
      },
    );
    let isScheduled = true;
    const stop = (): Promise<void> => {
      if (isScheduled) {
        this.hooks.jobNames.delete(name);
        void over.finally(this.platform.hold?.("stopping"));
      }
      isScheduled = false;
      participant.stop();
      return over;
    };
    const close = async (): Promise<void> => {
      participant.abortRuns(new RaftError("closed", "the store of this job was closed"));
      const scope = new Scope(this.platform.clock, undefined, partingMs);
      await scope.wait("runs", stop()).catch((error: unknown) => {
        ignoreError(error);
        participant.giveUp();
      });
      await over;
    };
    const { key } = participant;
    this.hooks.jobNames.add(name);
    cohort.participants.add(participant);
    this.#cohortOf.set(participant, cohort);
    this.#byKey.set(key, [...(this.#byKey.get(key) ?? []), participant]);
    this.caches.of(key);
    this.wake(participant);
    // An instance that is about to exit stops its jobs, since a slot that it claimed then would be
    // lost.
    void over.finally(this.platform.instance?.onEnding(stop));
    void over.finally(this.platform.onExit?.("work", () => this.#retract(participant)));
    return disposable({ name, stop }, stop);
  }

  isGone({ lease, self }: SeenHeartbeat): boolean {
    const { processes } = this.platform;
    if (processes === undefined || self === undefined) return false;
    let isGone = this.#gone.get(lease);
    if (isGone === undefined) this.#gone.set(lease, (isGone = processes.isGone(self)));
    if (isGone && !this.#revoked.has(lease)) void this.#revoke(lease);
    return isGone;
  }

  wake(participant: JobParticipant): void {
    if (this.#cohortOf.has(participant)) this.#woken.add(participant);
    this.#defer();
  }

  onStopped(participant: JobParticipant): void {
    const cohort = this.#cohortOf.get(participant);
    const end = cohort?.endings.get(participant);
    if (cohort === undefined || end === undefined) return;
    cohort.endings.delete(participant);
    if (cohort.endings.size > 0) return end(undefined);
    this.#cohorts.delete(cohort.name);
    for (const other of cohort.participants) this.onLeft(other);
    if (this.#cohorts.size === 0) {
      this.#timer?.timer.cancel();
      this.#timer = undefined;
    }
    end(cohort.lease.end());
  }

  onLeft(participant: JobParticipant): void {
    this.#cohortOf.get(participant)?.participants.delete(participant);
    this.#cohortOf.delete(participant);
    this.#woken.delete(participant);
    const rest = this.#byKey.get(participant.key)?.filter((one) => one !== participant) ?? [];
    if (rest.length > 0) return void this.#byKey.set(participant.key, rest);
    this.#byKey.delete(participant.key);
    this.caches.drop(participant.key);
  }

  #retract(participant: JobParticipant): void {
    for (const retraction of participant.retractions()) {
      // An instance that has left has closed its session, so the write identifies itself.
      const key = `exit/${this.#connection.leaseIds.next()}`;
      this.#connection.raw
        .write(retraction, { idempotency: { kind: "once", key } })
        .catch(ignoreError);
    }
  }

  /**
   * Returns the cohort for a new participant. Within a job, the lease identifies the participant,
   * so a job that is scheduled again while its former participant drains needs another lease.
   */
  #cohortFor({ name: job, ttlMs }: JobSettings): Cohort {
    const taken = this.#byKey.get(jobKey(job))?.map((one) => this.#cohortOf.get(one)?.name);
    let name = String(ttlMs);
    while (taken?.includes(name)) name += "+";
    let cohort = this.#cohorts.get(name);
    if (cohort === undefined) {
      const participants = new Set<JobParticipant>();
      const deps: JobLeaseDeps = {
        platform: this.platform,
        pool: this.#leases,
        onGranted: () => this.#wakeAll(participants),
        onFailure: (error) => reportToAll(participants, error),
      };
      const lease = new JobLease(deps, ttlMs);
      this.#cohorts.set(name, (cohort = { name, lease, participants, endings: new Map() }));
    }
    return cohort;
  }

  /**
   * Revokes the lease of a process that has ended, so that processes on other machines learn of it
   * too. If the call fails, the lease expires.
   */
  async #revoke(lease: LeaseId): Promise<void> {
    if (this.#revoked.size >= revokedCountMax) this.#revoked.clear();
    this.#revoked.add(lease);
    await this.#connection.raw.revoke(lease, { timeoutMs: partingMs }).catch(ignoreError);
  }

  /**
   * Estimates the latency as the faster of the last two calls, since a single slow call may have
   * waited for an election.
   */
  #noteCall(callMs: number): void {
    this.callMs = Math.round(Math.min(callMs, this.#lastCallMs));
    this.#lastCallMs = callMs;
    this.reports.onAnswer();
  }

  #wakeAll(participants: Iterable<JobParticipant>): void {
    for (const participant of participants) this.wake(participant);
  }

  /** Returns the participants of the job with `key`, or all participants if there is no key. */
  #participantsOf(key?: ByteString): Iterable<JobParticipant> {
    return key === undefined ? this.#cohortOf.keys() : (this.#byKey.get(key) ?? []);
  }

  #reset(key?: ByteString): void {
    for (const participant of this.#participantsOf(key)) {
      participant.reset();
      this.wake(participant);
    }
  }

  #defer(): void {
    if (this.#isDeferred || this.#woken.size === 0 || this.#inFlightCount >= inFlightCountMax) {
      return;
    }
    this.#isDeferred = true;
    this.platform.clock.defer(() => {
      this.#isDeferred = false;
      this.#stepSome();
      this.#defer();
    });
  }

  /**
   * Steps a batch of the woken participants, and sends their writes. Writes are planned only when
   * they can be sent at once, so none becomes outdated in a queue.
   */
  #stepSome(): void {
    // Each lease gets its own transaction, because one expired lease fails a whole transaction.
    const batches = new Map<JobLease, Planned[]>();
    // A key that the user may not write also fails a whole transaction, so after a denial each job
    // writes alone.
    const countMax = this.caches.isShared ? batchCountMax : 1;
    let [count, batchBytes] = [0, 0];
    this.#gone.clear();
    for (const participant of this.#woken) {
      if (++count > countMax || batchBytes >= batchBytesMax) break;
      this.#woken.delete(participant);
      const write = participant.step();
      this.#tickBy(this.#wakeAtOf(participant));
      if (write === undefined) continue;
      const { operation, bytes } = operationOf(write);
      const batch = batches.get(participant.lease) ?? [];
      batch.push({ participant, write, operation });
      batches.set(participant.lease, batch);
      batchBytes += bytes;
    }
    for (const [lease, batch] of batches) void this.#send(lease, batch);
  }

  async #send({ signal }: JobLease, batch: readonly Planned[]): Promise<void> {
    const { clock } = this.platform;
    const startMs = clock.now();
    const whole = { ...transaction(), success: batch.map(({ operation }) => operation) };
    this.#inFlightCount += 1;
    const write = async () => this.#connection.raw.write(whole, { signal });
    const outcome = await write().catch((error: unknown) => ({ error }));
    this.#inFlightCount -= 1;
    if ("error" in outcome) {
      // A lease that the group no longer has is given up now. Its next renewal may be minutes away.
      const used = batch.find((one) => one.write.own !== undefined)?.write.own?.lease;
      if (hasCode(outcome.error, "lease_not_found")) void relinquish(used);
      let { error } = outcome;
      if (hasCode(error, "permission_denied") && batch.length > 1) {
        this.caches.separate();
        error = new RaftError("superseded", "each job tries alone", { outcome: "not-applied" });
      }
      for (const { participant } of batch) participant.onUnwritten(error);
    } else {
      this.#noteCall(clock.now() - startMs);
      const results = outcome.result.kind === "transaction" ? outcome.result.results : [];
      for (const [place, one] of batch.entries()) {
        one.participant.onWritten(extentOf(one.write, results[place]), outcome.revision);
      }
    }
    for (const { participant } of batch) this.wake(participant);
  }

  #wakeAtOf({ wakeAt, wakeTime }: JobParticipant): number {
    const { clock } = this.platform;
    return Math.min(wakeAt, clock.now() + wakeTime - clock.wall());
  }

  #tickBy(latest: number): void {
    const { clock } = this.platform;
    const now = clock.now();
    const at = Math.min(latest, now + tickMs);
    if (this.#cohorts.size === 0 || (this.#timer !== undefined && this.#timer.at <= at)) return;
    this.#wallAheadMs ??= clock.wall() - now;
    this.#timer?.timer.cancel();
    this.#timer = { at, timer: clock.setTimer(Math.max(at - now, 1), () => this.#tick()) };
    routinely(this.#timer.timer, this.#routine);
  }

  #tick(): void {
    const { clock } = this.platform;
    const [now, time] = [clock.now(), clock.wall()];
    if (Math.abs(time - now - (this.#wallAheadMs ?? 0)) > stepMsMin) this.#reset();
    this.#wallAheadMs = time - now;
    this.#timer = undefined;
    this.#gone.clear();
    let leftMsMin = Infinity;
    for (const participant of this.#cohortOf.keys()) {
      const leftMs = Math.min(participant.wakeAt - now, participant.wakeTime - time);
      const isDue = leftMs <= 0 || participant.watched.some((one) => this.isGone(one));
      if (isDue) this.wake(participant);
      else leftMsMin = Math.min(leftMsMin, leftMs);
    }
    this.#tickBy(now + leftMsMin);
  }
}

function reportToAll(participants: Iterable<JobParticipant>, error: unknown): void {
  const trouble = refusal(error);
  for (const participant of participants) participant.onFailure(trouble);
}
