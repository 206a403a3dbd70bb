import {
  type CallName,
  codeOf,
  decisionOf,
  type Hooks,
  isOwnError,
  type JobSuccess,
  knownSuccess,
  type Observed,
} from "@quorate/coordinate";
import type { ErrorCode } from "@quorate/core";
import { Counter, Histogram, secondsBuckets } from "./instruments.ts";
import {
  familiesOf,
  type Family,
  type FigureMetric,
  gauge,
  type Metric,
  type MetricSource,
} from "./metric.ts";

/** How many jobs get a label of their own. A program may make a job for each of its customers. */
const jobCountMax = 100;
const otherJobs = "(other)";

/** Calls and locks wait for up to a minute by default. */
const callBuckets = [...secondsBuckets, 30, 60];
const runBuckets = [0.01, 0.1, 0.5, 1, 5, 15, 60, 300, 900, 3600];

/** The errors that are counted from 0. With all codes, there would be over a thousand series. */
const outageCodes: readonly ErrorCode[] = [
  "unavailable",
  "deadline_exceeded",
  "leadership_lost",
  "session_expired",
  "stopped",
  "disk_full",
  "busy",
];

/** Every call, so that each is counted from 0. */
const methods: Readonly<Record<CallName, true>> = {
  get: true,
  put: true,
  expire: true,
  delete: true,
  update: true,
  increment: true,
  rateLimit: true,
  refundRateLimit: true,
  list: true,
  count: true,
  transaction: true,
  mirror: true,
  lease: true,
  compact: true,
  limitHistory: true,
  lock: true,
  tryLock: true,
  withLock: true,
  join: true,
  members: true,
  jobs: true,
  job: true,
  runJob: true,
  pauseJob: true,
  resumeJob: true,
  forgetJob: true,
  locks: true,
  leaders: true,
  presence: true,
  leases: true,
};

/** They are read from the group's records of the jobs that this process schedules. */
const jobMetrics: readonly FigureMetric<ReadonlyMap<string, JobSuccess>>[] = [
  gauge(
    "quorate_job_last_success_timestamp_seconds",
    "Time at which the job last succeeded in any process, in seconds since 1970. Aggregate with max.",
    ["job_name"],
    (jobs) => Array.from(jobs, ([name, { at }]) => [at / 1000, name]),
  ),
  gauge(
    "quorate_job_success_interval_seconds",
    "Time from the job's last success until the next is due: its next slot, and the usual time of a run. " +
      "Absent while the job is paused.",
    ["job_name"],
    (jobs) =>
      [...jobs].flatMap(([name, { at, dueAt }]) =>
        dueAt === undefined ? [] : [[Math.max(0, dueAt - at) / 1000, name] as const],
      ),
  ),
];

/** The metrics of what an application asks of its store. */
export class ApplicationMetrics implements MetricSource {
  readonly #labelledJobs = new Set<string>();
  #hooks: Hooks | undefined;

  readonly #callSeconds = new Histogram(
    "quorate_call_seconds",
    "Time of the calls that this process has made to the store, by method.",
    callBuckets,
    ["method"],
  );
  readonly #callErrors = new Counter(
    "quorate_call_errors_total",
    "Calls that have rejected, by method and code, except for what the function of withLock or update has " +
      "thrown. The code other stands for errors that are not Quorate's, such as those of a schema.",
    ["method", "code"],
  );
  readonly #lockWaitSeconds = new Histogram(
    "quorate_lock_wait_seconds",
    "Time for which lock and withLock have waited, by whether they have acquired the lock.",
    callBuckets,
    ["outcome"],
  );
  readonly #lockHeldSeconds = new Histogram(
    "quorate_lock_held_seconds",
    "Time for which locks were held.",
    callBuckets,
  );
  readonly #decisions = new Counter(
    "quorate_rate_limit_decisions_total",
    "Decisions of rate limits in this process.",
    ["decision"],
  );
  // Prometheus itself sets the label `job`.
  readonly #runs = new Counter(
    "quorate_job_runs_total",
    "Runs of jobs that have ended in this process, including failures and retries.",
    ["job_name"],
  );
  readonly #failures = new Counter(
    "quorate_job_failures_total",
    "Runs of jobs in this process that have thrown or timed out.",
    ["job_name"],
  );
  readonly #runSeconds = new Histogram(
    "quorate_job_run_seconds",
    "Time of the runs of jobs in this process.",
    runBuckets,
    ["job_name"],
  );
  readonly #instruments = [
    this.#callSeconds,
    this.#callErrors,
    this.#lockWaitSeconds,
    this.#lockHeldSeconds,
    this.#decisions,
    this.#runs,
    this.#failures,
    this.#runSeconds,
  ];
  readonly metrics: readonly Metric[] = [...this.#instruments, ...jobMetrics];

  /** Counts all that the store with these hooks begins from now on. */
  watch(hooks: Hooks): void {
    this.#hooks = hooks;
    for (const method of Object.keys(methods)) {
      this.#callSeconds.of(method);
      for (const code of outageCodes) this.#callErrors.of(method, code);
    }
    for (const decision of ["allowed", "refused"]) this.#decisions.of(decision);
    for (const outcome of ["acquired", "failed"]) this.#lockWaitSeconds.of(outcome);
    hooks.set("metrics", async (observed, work) => {
      const startMs = performance.now();
      try {
        const result = await work();
        this.#count(observed, startMs, false);
        const decision = decisionOf(observed, result);
        if (decision !== undefined) this.#decisions.of(decision).count++;
        return result;
      } catch (error) {
        this.#count(observed, startMs, true);
        if (observed.kind === "call" && !isOwnError(observed, error)) {
          this.#callErrors.of(observed.name, codeOf(error) ?? "other").count++;
        }
        throw error;
      }
    });
  }

  isClosed(): boolean {
    return this.#hooks?.isClosed === true;
  }

  read(): readonly Family[] {
    const successes = new Map<string, JobSuccess>();
    const hooks = this.#hooks;
    for (const job of hooks?.jobNames ?? []) {
      const label = this.#labelOf(job);
      for (const instrument of [this.#runs, this.#failures, this.#runSeconds]) instrument.of(label);
      const success = hooks && label === job ? knownSuccess(hooks, job) : undefined;
      if (success !== undefined) successes.set(job, success);
    }
    return [...this.#instruments.map((one) => one.read()), ...familiesOf(jobMetrics, successes)];
  }

  async survey(): Promise<readonly Family[]> {
    return [];
  }

  #count(observed: Observed, startMs: number, hasFailed: boolean): void {
    const seconds = (performance.now() - startMs) / 1000;
    switch (observed.kind) {
      case "call":
        return this.#callSeconds.of(observed.name).observe(seconds);
      case "lock-wait":
        return this.#lockWaitSeconds.of(hasFailed ? "failed" : "acquired").observe(seconds);
      case "lock-held":
        return this.#lockHeldSeconds.of().observe(seconds);
      case "run": {
        const label = this.#labelOf(observed.job);
        this.#runs.of(label).count++;
        this.#failures.of(label).count += Number(hasFailed);
        return this.#runSeconds.of(label).observe(seconds);
      }
    }
  }

  #labelOf(job: string): string {
    if (this.#labelledJobs.size < jobCountMax) this.#labelledJobs.add(job);
    return this.#labelledJobs.has(job) ? job : otherJobs;
  }
}
