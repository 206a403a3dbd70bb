import { ignoreError } from "@quorate/core";
import { type Clock, Scope } from "@quorate/runtime";
import { type FileCalls, type FileThread, useFileThreads } from "../disk/file-calls.ts";
import { isDeno } from "../system/host.ts";
import { FileWorker } from "./file-worker.ts";
import { lackOfRoom } from "./room.ts";

/** How long a file waits for a thread that starts, in milliseconds. That usually takes less than fifty. */
const startMsMax = 5000;
/** The least time between two attempts to start a thread, in milliseconds. */
const retryMs = 10_000;

/**
 * Takes the files of the current thread off the thread pool of Node.js. `startsNow` says whether a log is
 * about to be opened. Deno gives each thread a pool of its own anyway.
 */
export function leaveThreadPool(clock: Clock, startsNow: boolean): void {
  if (isDeno()) return;
  const thread = (): FileThread => new RetriedThread(clock);
  const threads = { log: thread(), bulk: thread(), data: thread(), backup: thread() };
  useFileThreads(threads);
  if (startsNow) threads.log.current();
}

/**
 * A thread that is started on demand. That can fail, for example while the process is out of descriptors. Its
 * callers then use the pool, and a later one tries again.
 *
 * The log moves to its thread with the next segment.
 */
export class RetriedThread implements FileThread {
  readonly #clock: Clock;
  readonly #start: () => FileWorker | undefined;
  #worker: FileWorker | undefined;
  #triedAt = -Infinity;

  constructor(clock: Clock, start: () => FileWorker | undefined = startIfRoom) {
    this.#clock = clock;
    this.#start = start;
  }

  current(): FileCalls | undefined {
    const { state = "ended" } = this.#worker ?? {};
    if (state === "running") return this.#worker;
    if (state === "ended" && this.#clock.now() - this.#triedAt >= retryMs) {
      this.#triedAt = this.#clock.now();
      try {
        this.#worker = this.#start();
      } catch (error) {
        ignoreError(error);
      }
    }
    return undefined;
  }

  async started(): Promise<FileCalls | undefined> {
    this.current();
    const worker = this.#worker;
    if (worker?.state === "starting") {
      await new Scope(this.#clock).within(startMsMax, worker.started);
    }
    return this.current();
  }
}

function startIfRoom(): FileWorker | undefined {
  return lackOfRoom() === undefined ? new FileWorker() : undefined;
}
