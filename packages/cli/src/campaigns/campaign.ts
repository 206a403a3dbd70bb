import { Worker } from "node:worker_threads";
import { allEnded } from "@quorate/runtime";
import type { WorkerNews, WorkerTask } from "./work.ts";
import type { Subject } from "./settings.ts";

/** Options of a campaign. */
export interface CampaignOptions {
  readonly subject: Subject;
  /** The program of the threads, if they need more than the built-in services. */
  readonly worker: URL | undefined;
  readonly first: number;
  /** May be infinite. */
  readonly last: number;
  /** Seeds to skip. */
  readonly without: ReadonlySet<number>;
  /** How long to continue, in milliseconds; may be infinite. */
  readonly lengthMs: number;
  /** How many seeds to run at a time. */
  readonly jobCount: number;
  /** Whether to look for the smallest scenario of each of the first failures. */
  readonly shrinks: boolean;
  /** Ends the campaign early. */
  readonly signal: AbortSignal;
  /** Called for every seed that fails. */
  readonly onFailure: (seed: number, message: string) => void;
  /** Called with the smallest scenario of a seed that failed. */
  readonly onScenario: (seed: number, text: string) => void;
  /** Called whenever there is progress to report. */
  readonly onProgress: (tally: Tally) => void;
}

/**
 * For how many failures each thread looks for the smallest scenario: if there are more, they all have one
 * cause.
 */
const shrinkCountMax = 5;

/** The results of a campaign so far. */
export interface Tally {
  readonly runCount: number;
  readonly eventCount: number;
  readonly tickCount: number;
  readonly failureCount: number;
  /** Real time, in milliseconds. */
  readonly elapsedMs: number;
  readonly coverage: ReadonlyMap<string, number>;
}

/**
 * Runs seeds on several threads until all are done, the time is up, or the signal is aborted. Throws any
 * error of a callback, or one that ends a thread.
 */
export async function runCampaign(options: CampaignOptions): Promise<Tally> {
  const { subject, first, last, without, lengthMs, jobCount, signal } = options;
  const begin = performance.now();
  const total = { runCount: 0, eventCount: 0, tickCount: 0, failureCount: 0 };
  const coverage = new Map<string, number>();
  const tally = (): Tally => ({ ...total, elapsedMs: performance.now() - begin, coverage });
  const onNews = (news: WorkerNews): void => {
    total.runCount += news.runCount;
    total.eventCount += news.eventCount;
    total.tickCount += news.tickCount;
    total.failureCount += news.failures.length;
    for (const [kind, count] of news.coverage) {
      coverage.set(kind, (coverage.get(kind) ?? 0) + count);
    }
    for (const { seed, message } of news.failures) options.onFailure(seed, message);
    for (const { seed, text } of news.scenarios) options.onScenario(seed, text);
    options.onProgress(tally());
  };
  // If one thread fails, all are stopped.
  const end = new AbortController();
  const both = AbortSignal.any([signal, end.signal]);
  const common = {
    subject,
    last,
    without,
    step: jobCount,
    deadline: Date.now() + lengthMs,
    shrinkCountMax: options.shrinks ? shrinkCountMax : 0,
  };
  const program = options.worker ?? new URL("campaign-worker.cjs", import.meta.url);
  const jobs = Array.from({ length: jobCount }, (_, offset) =>
    runWorker(program, { ...common, first: first + offset }, onNews, both),
  );
  try {
    await Promise.all(jobs);
  } finally {
    end.abort();
    await allEnded(jobs);
  }
  return tally();
}

function runWorker(
  program: URL,
  task: WorkerTask,
  onNews: (news: WorkerNews) => void,
  signal: AbortSignal,
): Promise<void> {
  return new Promise((resolve, reject) => {
    const worker = new Worker(program, { workerData: task });
    const stop = (): void => void worker.terminate();
    if (signal.aborted) stop();
    signal.addEventListener("abort", stop);
    worker.on("message", (news: WorkerNews) => {
      try {
        onNews(news);
      } catch (error) {
        reject(error instanceof Error ? error : new Error(String(error)));
      }
    });
    worker.on("error", reject);
    worker.on("exit", (code) => {
      signal.removeEventListener("abort", stop);
      if (code === 0 || signal.aborted) resolve();
      else reject(new Error(`a simulation thread ended with ${code}`));
    });
  });
}
