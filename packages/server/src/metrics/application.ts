import { codeOf, type Observed } from "@quorate/coordinate";
import type { ReplicaObserver } from "@quorate/runtime";
import type { StoreStatus } from "@quorate/store";
import { Counter, Histogram, Registry } from "prom-client";
import { DeferredValues, type RecordValue } from "./deferred.ts";
import { secondsBuckets } from "./observer.ts";
import { type MeasuredReplica, ReplicaMetrics } from "./replica.ts";

/** How many jobs get a label of their own. A program may make a job for each of its customers. */
const jobCountMax = 100;
const otherJobs = "(other)";

/** Calls and locks wait for up to a minute by default. */
const callBuckets = [...secondsBuckets, 30, 60];
const runBuckets = [0.01, 0.1, 0.5, 1, 5, 15, 60, 300, 900, 3600];

/** How a call, a wait, a held lock or a run has ended. */
export type Ending =
  | { readonly decision: "allowed" | "refused" | undefined }
  | { readonly error: unknown };

/** The metrics of what an application asks of its store, and those of its member if it has one. */
export class ApplicationMetrics {
  readonly #registry = new Registry();
  readonly #deferred = new DeferredValues();
  readonly #scheduled: ReadonlySet<string>;
  readonly #labelledJobs = new Set<string>();
  /** The functions that record the times of calls, by the name of the call. */
  readonly #calls = new Map<string, RecordValue>();
  #member: ReplicaMetrics | undefined;

  readonly #callSeconds = this.#histogram(
    "quorate_call_seconds",
    "Time of the calls that this process has made to the store, by method.",
    ["method"],
  );
  readonly #callErrors = this.#counter(
    "quorate_call_errors_total",
    "Calls that have rejected, by method and code. The code other stands for errors of the application.",
    ["method", "code"],
  );
  readonly #lockWaitSeconds = this.#histogram(
    "quorate_lock_wait_seconds",
    "Time for which lock and withLock have waited, by whether they have acquired the lock.",
    ["outcome"],
  );
  readonly #lockHeldSeconds = this.#histogram(
    "quorate_lock_held_seconds",
    "Time for which locks were held.",
    [],
  );
  readonly #decisions = this.#counter(
    "quorate_rate_limit_decisions_total",
    "Decisions of rate limits in this process.",
    ["decision"],
  );
  readonly #runs = this.#counter(
    "quorate_job_runs_total",
    "Runs of jobs that have ended in this process, including failures and retries.",
    ["job_name"],
  );
  readonly #failures = this.#counter(
    "quorate_job_failures_total",
    "Runs of jobs in this process that have thrown or timed out.",
    ["job_name"],
  );
  readonly #runSeconds = this.#histogram(
    "quorate_job_run_seconds",
    "Time of the runs of jobs in this process.",
    ["job_name"],
    runBuckets,
  );

  /** `scheduled` has the names of the store's jobs, and stays current. */
  constructor(scheduled: ReadonlySet<string>) {
    this.#scheduled = scheduled;
    // Prometheus sees no increase in a series that was not there before.
    for (const decision of ["allowed", "refused"]) this.#decisions.inc({ decision }, 0);
    for (const outcome of ["acquired", "failed"]) this.#lockWaitSeconds.zero({ outcome });
  }

  /** Adds the metrics of a member. Returns the observer that its replica is to get. */
  watch(replica: MeasuredReplica, store: { status(): StoreStatus }): ReplicaObserver {
    this.#member = new ReplicaMetrics(this.#registry);
    this.#member.watch(replica, store);
    return this.#member.observer;
  }

  count(observed: Observed, ms: number, ending: Ending): void {
    const seconds = ms / 1000;
    const hasFailed = "error" in ending;
    switch (observed.kind) {
      case "call":
        return this.#countCall(observed.name, seconds, ending);
      case "lock-wait":
        return this.#lockWaitSeconds.observe(
          { outcome: hasFailed ? "failed" : "acquired" },
          seconds,
        );
      case "lock-held":
        return this.#lockHeldSeconds.observe(seconds);
      case "run": {
        const labels = this.#labelsOf(observed.job);
        this.#runs.inc(labels);
        this.#failures.inc(labels, Number(hasFailed));
        return this.#runSeconds.observe(labels, seconds);
      }
    }
  }

  text(): Promise<string> {
    // An alert on the first failure of a job needs the series to begin at 0.
    for (const job of this.#scheduled) {
      for (const counter of [this.#runs, this.#failures]) counter.inc(this.#labelsOf(job), 0);
    }
    this.#deferred.collect();
    return this.#member?.text() ?? this.#registry.metrics();
  }

  #countCall(method: string, seconds: number, ending: Ending): void {
    let record = this.#calls.get(method);
    if (record === undefined) {
      record = this.#deferred.defer((value) => this.#callSeconds.observe({ method }, value));
      this.#calls.set(method, record);
    }
    record(seconds);
    if ("error" in ending) this.#callErrors.inc({ method, code: codeOf(ending.error) ?? "other" });
    else if (ending.decision !== undefined) this.#decisions.inc({ decision: ending.decision });
  }

  /** Prometheus itself sets the label `job`. */
  #labelsOf(job: string): { readonly job_name: string } {
    if (this.#labelledJobs.size < jobCountMax) this.#labelledJobs.add(job);
    return { job_name: this.#labelledJobs.has(job) ? job : otherJobs };
  }

  #counter(name: string, help: string, labelNames: readonly string[]): Counter {
    return new Counter({ name, help, labelNames, registers: [this.#registry] });
  }

  #histogram(
    name: string,
    help: string,
    labelNames: readonly string[],
    buckets: number[] = callBuckets,
  ): Histogram {
    return new Histogram({ name, help, labelNames, buckets, registers: [this.#registry] });
  }
}
