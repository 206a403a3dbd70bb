import { RaftError, shown } from "@quorate/core";
import { CallDeadline, type Clock } from "@quorate/runtime";
import {
  type ByteString,
  Connection,
  disposable,
  holdLease,
  invalid,
  type KeyValue,
  type Lease,
  prefixRange,
  type Revision,
} from "@quorate/store";
import type { Job } from "./job.ts";
import { ending, idOf, isMissed, isSameSchedule, type Move, nextMove } from "./moves.ts";
import {
  type Claim,
  type Heartbeat,
  jobKey,
  type JobState,
  jsonOf,
  never,
  recordsOf,
} from "./records.ts";
import { Run } from "./run.ts";
import { type JobDefinition, type JobSettings, jobSettingsOf } from "./settings.ts";

/** How long a store that closes waits for aborted runs to end and be recorded. */
const partingMs = 1000;
/** How often it is reported that the store fails. */
const reportGapMs = 60_000;

const namesInUse = new WeakMap<Connection, Set<string>>();

/** Takes part in a job, until it is stopped or the store is closed. Throws `invalid_argument` or `closed`. */
export function scheduleJob(connection: Connection, definition: JobDefinition): Job {
  const { jobs } = connection.platform;
  if (jobs === undefined) throw invalid("the platform of this store cannot schedule jobs");
  const settings = jobSettingsOf(jobs, definition);
  const { name } = settings;
  const names = namesInUse.get(connection) ?? new Set();
  if (names.has(name)) throw invalid(`job ${shown(name)} is scheduled already: use another name`);
  const scheduler = new Scheduler(connection, settings);
  namesInUse.set(connection, names.add(name));
  let stopping: Promise<void> | undefined;
  const stop = (): Promise<void> => {
    if (stopping === undefined) names.delete(name);
    return (stopping ??= scheduler.stop());
  };
  return disposable({ name, stop }, stop);
}

/**
 * Reads the keys of a job, makes at most one write, and reads again. It acts only on what it has read, so a
 * write with an unknown outcome needs no care: a claim that went through is found, and then run.
 */
class Scheduler {
  /** Not the store's own, whose closing would revoke the lease before the last runs are recorded. */
  readonly #connection: Connection;
  readonly #clock: Clock;
  readonly #job: JobSettings;
  readonly #key: ByteString;
  /** How often to look while something is due or runs. */
  readonly #pollMs: number;
  /** The runs here whose end is not known to be recorded. */
  readonly #runs = new Map<string, Run>();
  readonly #over: Promise<void>;
  /** When each attempt that waits for a retry was first seen. */
  #failedAt = new Map<string, number>();
  #lease: Lease | undefined;
  #phase: "active" | "stopping" | "closed" = "active";
  #reportedAt = -Infinity;
  #hasNews = false;
  #endRest: (() => void) | undefined;

  constructor(connection: Connection, job: JobSettings) {
    this.#connection = new Connection(connection.raw, connection.platform);
    this.#clock = connection.platform.clock;
    this.#job = job;
    this.#key = jobKey(job.name);
    this.#pollMs = Math.min(job.ttlMs / 10, 1000);
    const leave = connection.onClose(() => this.#close());
    this.#over = this.#loop().finally(leave);
  }

  stop(): Promise<void> {
    if (this.#phase === "active") this.#phase = "stopping";
    this.#wake();
    return this.#over;
  }

  async #close(): Promise<void> {
    const reason = new RaftError("closed", "the store of this job was closed");
    for (const run of this.#runs.values()) run.aborter.abort(reason);
    await new CallDeadline(this.#clock, {}, partingMs).wait("runs", this.stop()).catch(() => {});
    this.#phase = "closed";
    this.#wake();
  }

  async #loop(): Promise<void> {
    while (this.#phase !== "closed") {
      let restMs = this.#pollMs;
      this.#hasNews = false;
      try {
        restMs = await this.#step();
        if (restMs > 0 && this.#phase !== "active" && this.#runs.size === 0) break;
      } catch (error) {
        if (this.#givesUp(error)) break;
      }
      if (restMs > 0) await this.#rest(restMs);
    }
    await this.#lease?.revoke({ timeoutMs: partingMs }).catch(() => {});
  }

  #givesUp(error: unknown): boolean {
    if (this.#phase !== "active") return [...this.#runs.values()].every((run) => run.ended);
    if (this.#clock.now() - this.#reportedAt >= reportGapMs) {
      this.#reportedAt = this.#clock.now();
      this.#job.report(error);
    }
    return false;
  }

  /** Returns how long to rest: 0 after a write. */
  async #step(): Promise<number> {
    const job = this.#job;
    if (this.#phase === "active" && this.#lease?.signal.aborted !== false) {
      this.#lease = await holdLease(this.#connection, { ttlMs: job.ttlMs });
    }
    const entries: KeyValue[] = [];
    for await (const page of this.#connection.raw.scan(prefixRange(this.#key))) {
      entries.push(...page.entries);
    }
    const { state, revision, heartbeats } = recordsOf(entries);
    for (const claim of state?.open ?? []) this.#begin(claim);
    for (const [id, { ended }] of this.#runs) {
      if (ended === undefined) continue;
      const recorded = state && ending(job, state, ended);
      if (recorded !== undefined) return this.#make({ state: recorded }, revision);
      this.#runs.delete(id);
    }
    if (this.#lease?.signal.aborted !== false) return this.#pollMs;
    const lease = this.#lease.id;
    const time = Math.floor(this.#clock.wall());
    if (this.#isOutdated(heartbeats.get(lease), state, time)) {
      const value = jsonOf({ cron: job.cron, timezone: job.timezone, process: job.process, time });
      await this.#connection.raw.write({ kind: "put", key: this.#key + lease, value, lease });
      return 0;
    }
    if (this.#phase !== "active") return this.#pollMs;
    const move = nextMove(state, { job, lease, time, heartbeats, rested: this.#rested(state) });
    if (move !== undefined) return this.#make(move, revision);
    const isQuiet = state?.open.length === 0 && state.nextSlot > time;
    return Math.min(
      isQuiet ? 10 * this.#pollMs : this.#pollMs,
      (job.slotAfter(time) ?? never) - time,
    );
  }

  /** Whether the others would decide differently if they knew what this clock shows now. */
  #isOutdated(said: Heartbeat | undefined, state: JobState | undefined, time: number): boolean {
    if (said === undefined || time < said.time) return true;
    const job = this.#job;
    if (state === undefined || !isSameSchedule(state, job)) return false;
    const slot = state.nextSlot;
    if (isMissed(job, slot, time) !== isMissed(job, slot, said.time)) return true;
    // With a backlog, a process that spoke at every slot might never get to anything else.
    return said.time < slot && Math.min(slot, job.slotAfter(said.time) ?? never) <= time;
  }

  #begin(claim: Claim): void {
    const lease = this.#lease;
    if (claim.outcome !== "running" || claim.lease !== lease?.id) return;
    if (this.#runs.has(idOf(claim)) || lease.signal.aborted || this.#phase === "closed") return;
    const run = new Run(this.#connection.platform, lease);
    this.#runs.set(idOf(claim), run);
    void run.perform(this.#job, claim).then(() => this.#wake());
  }

  #rested(state: JobState | undefined): readonly Claim[] {
    const now = this.#clock.now();
    const failed = state?.open.filter(({ outcome }) => outcome !== "running") ?? [];
    const since = (claim: Claim): number => this.#failedAt.get(idOf(claim)) ?? now;
    this.#failedAt = new Map(failed.map((claim) => [idOf(claim), since(claim)]));
    return failed.filter((claim) => now - since(claim) >= this.#job.retryDelayMs);
  }

  async #make({ state, trouble }: Move, revision: Revision): Promise<0> {
    const key = this.#key;
    const { result } = await this.#connection.raw.write({
      kind: "transaction",
      comparisons: [{ key, target: "modRevision", is: "=", operand: revision }],
      success: [{ kind: "put", key, value: jsonOf(state) }],
      failure: [],
    });
    if (result.kind !== "transaction" || !result.succeeded) return 0;
    if (trouble !== undefined) this.#job.report(trouble.error, trouble.slot);
    for (const claim of state.open) this.#begin(claim);
    return 0;
  }

  #rest(ms: number): Promise<void> {
    if (this.#hasNews) return Promise.resolve();
    return new Promise((resolve) => {
      const timer = this.#clock.setTimer(ms, resolve);
      this.#endRest = () => {
        timer.cancel();
        resolve();
      };
    });
  }

  #wake(): void {
    this.#hasNews = true;
    this.#endRest?.();
  }
}
