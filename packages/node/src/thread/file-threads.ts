import { asError, ignoreError } from "@quorate/core";
import { type Clock, Scope } from "@quorate/runtime";
import { type FileCalls, type FileThread, useFileThreads } from "../disk/file-calls.ts";
import { isDeno } from "../system/host.ts";
import { FileWorker } from "./file-worker.ts";
import { threadLimitProblem } from "./limits.ts";

/** How long a file waits for a thread that starts, in milliseconds. That usually takes less than fifty. */
const startMsMax = 5000;
/** The least time between two attempts to start a thread, in milliseconds. */
const retryMs = 10_000;
/** That time while descriptors are lacking, which an application may free at any moment. */
const descriptorsRetryMs = 1000;
/** How long a thread is idle before it first ends, in milliseconds. */
const idleMsMin = 10_000;
/**
 * A thread that is needed again within this time after its end is kept for twice as long from then on, in
 * milliseconds. So a steady load starts a thread a few times, or else at most once in this time.
 */
const soonMs = 600_000;

/**
 * Takes the files of the current thread off the thread pool of Node.js, and resolves as `open` does, which
 * opens the member. `hasLog` says whether that has a log. Deno gives each thread a pool of its own anyway.
 */
export async function leaveThreadPool<Member>(
  clock: Clock,
  hasLog: boolean,
  open: () => Promise<Member>,
): Promise<Member> {
  if (isDeno()) return open();
  const [log, data] = [new LazyThread(clock), new LazyThread(clock)];
  const [bulk, backup] = [new LazyThread(clock, true), new LazyThread(clock, true)];
  useFileThreads({ log, data, backup, bulk: undefined });
  if (hasLog) log.current();
  const member = await open();
  useFileThreads({ log, data, backup, bulk });
  return member;
}

/**
 * A thread that is started on demand. That can fail, for example while the process is out of descriptors. Its
 * callers then do without it, and a later one tries again. The log moves to its thread with the next segment.
 *
 * A thread whose call hangs is not idle, so it neither ends nor is replaced.
 */
export class LazyThread implements FileThread {
  readonly #clock: Clock;
  readonly #endsWhenIdle: boolean;
  readonly #start: () => FileWorker | undefined;
  #worker: FileWorker | undefined;
  /** What the last attempt to start has thrown. */
  #thrown: Error | undefined;
  #triedAt = -Infinity;
  #endedAt = -Infinity;
  #idleMs = idleMsMin;
  #usedAt = 0;
  #userCount = 0;

  /** A thread that `endsWhenIdle` must be reached only through `use`. */
  constructor(
    clock: Clock,
    endsWhenIdle = false,
    start: () => FileWorker | undefined = startWithinLimits,
  ) {
    this.#clock = clock;
    this.#endsWhenIdle = endsWhenIdle;
    this.#start = start;
  }

  get lackOfDescriptors(): Error | undefined {
    const failure = this.#thrown ?? this.#worker?.failure;
    return /\bE[MN]FILE\b/.test(failure?.message ?? "") ? failure : undefined;
  }

  current(): FileCalls | undefined {
    const { state = "ended" } = this.#worker ?? {};
    if (state === "running") return this.#worker;
    const pauseMs = this.lackOfDescriptors === undefined ? retryMs : descriptorsRetryMs;
    if (state === "ended" && this.#clock.now() - this.#triedAt >= pauseMs) {
      [this.#triedAt, this.#thrown] = [this.#clock.now(), undefined];
      try {
        this.#worker = this.#start();
        if (this.#endsWhenIdle && this.#worker !== undefined) this.#watch(this.#worker);
      } catch (error) {
        this.#thrown = asError(error);
      }
    }
    return undefined;
  }

  async use<Result>(work: (calls: FileCalls | undefined) => Promise<Result>): Promise<Result> {
    this.#userCount += 1;
    try {
      const running = this.current();
      const worker = this.#worker;
      if (worker?.state !== "starting") return await work(running);
      await new Scope(this.#clock).within(startMsMax, worker.started);
      return await work(this.current());
    } finally {
      this.#userCount -= 1;
      this.#usedAt = this.#clock.now();
    }
  }

  #watch(worker: FileWorker): void {
    this.#idleMs = this.#clock.now() - this.#endedAt < soonMs ? 2 * this.#idleMs : idleMsMin;
    this.#endedAt = -Infinity;
    this.#endIfIdleAfter(this.#idleMs, worker);
  }

  #endIfIdleAfter(ms: number, worker: FileWorker): void {
    const timer = this.#clock.setTimer(ms, () => {
      if (worker.state === "ended") return;
      const now = this.#clock.now();
      if (this.#userCount > 0 || !worker.isIdle) this.#usedAt = now;
      const leftMs = this.#usedAt + this.#idleMs - now;
      if (leftMs > 0) return this.#endIfIdleAfter(leftMs, worker);
      this.#worker = undefined;
      [this.#endedAt, this.#triedAt] = [now, -Infinity];
      worker.stop().catch(ignoreError);
    });
    timer.keepAlive?.(false);
  }
}

function startWithinLimits(): FileWorker | undefined {
  return threadLimitProblem() === undefined ? new FileWorker() : undefined;
}
