import type { Job, Store } from "@quorate/coordinate";
import { hasCode, RaftError } from "@quorate/core";
import { UnfakedClock } from "@quorate/node";
import { Alerts, Scope, whenChanged } from "@quorate/runtime";
import { claimWaitMs, tryDefaultStore } from "./default-store.ts";
import { onError, shared } from "./shared.ts";

/** A job that waits for the default store. */
export interface WaitingJob {
  start(store: Store): Job;
  /** Never throws. */
  report(error: unknown): void;
  /**
   * Whether the job has its own `onError`. Of the jobs that have none, only one reports each
   * failure to open the store.
   */
  readonly hasOnError: boolean;
}

interface Waiter {
  readonly job: WaitingJob;
  readonly end: (started?: Job) => void;
  readonly failures: Alerts;
}

const waiters = new Set<Waiter>();
/** Ends the one loop that tries to open the store for all waiting jobs. */
let trying: AbortController | undefined;

/** Starts `job` on the default store, however long that takes to open. Undefined if it is too late. */
export function onceOpen(job: WaitingJob, signal: AbortSignal): Promise<Job | undefined> {
  return new Promise((resolve) => {
    const end = (started?: Job): void => {
      resolve(started);
      if (!waiters.delete(waiter) || waiters.size > 0) return;
      trying?.abort();
      trying = undefined;
    };
    const waiter = { job, end, failures: new Alerts(whenChanged) };
    if (signal.aborted) return end();
    signal.addEventListener("abort", () => end());
    waiters.add(waiter);
    if (trying === undefined) void keepTrying((trying = new AbortController()).signal);
  });
}

async function keepTrying(signal: AbortSignal): Promise<void> {
  const quietUntil = performance.now() + claimWaitMs;
  const printed = new Alerts(whenChanged);
  const scope = new Scope(new UnfakedClock(), signal);
  while (!signal.aborted) {
    let pauseMs = 5000;
    try {
      const store = await tryDefaultStore();
      if (!signal.aborted) startAll(store);
    } catch (error) {
      if (error instanceof RaftError && error.code === "locked") {
        if (performance.now() > quietUntil) standBy(error);
        pauseMs = 500;
      } else if (!signal.aborted) {
        for (const waiter of waiters) {
          const isPrinted = !waiter.job.hasOnError && !printed.note(String(error));
          fail(waiter, error, isPrinted);
        }
      }
    }
    await scope.sleep(pauseMs);
  }
}

function startAll(store: Store): void {
  for (const waiter of waiters) {
    try {
      waiter.end(waiter.job.start(store));
    } catch (error) {
      fail(waiter, error, false);
    }
  }
}

function fail(waiter: Waiter, error: unknown, isPrinted: boolean): void {
  if (hasCode(error, "closed")) return waiter.end();
  if (waiter.failures.note(String(error)) && !isPrinted) waiter.job.report(error);
}

function standBy({ reason }: RaftError): void {
  // A plain flag, and not `Alerts`: all loaded instances of the library share it, and may be of different
  // versions.
  if (shared.standsBy === true) return;
  shared.standsBy = true;
  onError(
    new RaftError(
      "locked",
      `this process runs no jobs until it gets a data directory. It keeps trying, but ${reason}`,
    ),
  );
}
