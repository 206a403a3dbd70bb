// The threads that work on the files of all databases of a process, since that would block the event loop.
import type { Worker } from "node:worker_threads";
import { startWorker, threadSettings } from "@quorate/node";
import type { Reply, Task } from "./thread-main.ts";
import { sqliteProgram } from "./thread-program.ts";

/** How long a thread is kept without work, in milliseconds. */
const idleMs = 10_000;
/** A thread keeps nothing, so a small heap keeps its garbage small too. */
const resourceLimits = { maxYoungGenerationSizeMb: 4 };

/** Threads that start on demand, each with one task at a time. */
class Threads {
  #freeCount: number;
  /** The threads without a task, and the timers that end them. */
  readonly #idle = new Map<Worker, NodeJS.Timeout>();
  /** Lets a task have its turn. A database has only a few tasks at a time. */
  readonly #waiting: (() => void)[] = [];

  constructor(countMax: number) {
    this.#freeCount = countMax;
  }

  get isBusy(): boolean {
    return this.#freeCount === 0;
  }

  /** Resolves with the digest of a scan. Rejects with an error that has an `errcode`, unless the thread has failed. */
  async run(task: Task, onBegun?: () => void): Promise<Uint8Array | undefined> {
    if (this.isBusy) await new Promise<void>((resolve) => void this.#waiting.push(resolve));
    else this.#freeCount -= 1;
    try {
      const worker = this.#take();
      const reply = await replyOf(worker, task, onBegun);
      worker.unref();
      this.#idle.set(worker, setTimeout(() => this.#end(worker), idleMs).unref());
      if (reply.kind === "done") return reply.digest;
      throw Object.assign(new Error(reply.message), { errcode: reply.errcode });
    } finally {
      const next = this.#waiting.shift();
      if (next === undefined) this.#freeCount += 1;
      else next();
    }
  }

  #take(): Worker {
    for (const [worker, timer] of this.#idle) {
      clearTimeout(timer);
      this.#idle.delete(worker);
      worker.ref();
      return worker;
    }
    const worker = startWorker(sqliteProgram, { ...threadSettings(), eval: true, resourceLimits });
    return worker.on("error", () => this.#end(worker));
  }

  #end(worker: Worker): void {
    this.#idle.delete(worker);
    void worker.terminate();
  }
}

function replyOf(
  worker: Worker,
  task: Task,
  onBegun: (() => void) | undefined,
): Promise<Exclude<Reply, { kind: "begun" }>> {
  return new Promise((resolve, reject) => {
    const onMessage = (reply: Reply): void => {
      if (reply.kind === "begun") onBegun?.();
      // Under `node --watch`, the thread also sends an object for each module that it loads.
      if (reply.kind !== "done" && reply.kind !== "failed") return;
      worker.off("message", onMessage).off("error", reject);
      resolve(reply);
    };
    // oxlint-disable-next-line unicorn/require-post-message-target-origin -- a thread has no origin
    worker.on("message", onMessage).on("error", reject).postMessage(task);
  });
}

/** Each kind of work has threads of its own, so a scan or a check that takes minutes holds up no checkpoint. */
export const threads: Readonly<Record<"checkpoints" | "scans" | "copies", Threads>> = {
  checkpoints: new Threads(1),
  scans: new Threads(4),
  copies: new Threads(4),
};
