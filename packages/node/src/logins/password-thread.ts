import type { Worker } from "node:worker_threads";
import { messageOf, RaftError } from "@quorate/core";
import { startWorker, threadSettings } from "../thread/settings.ts";
import { passwordProgram } from "./password-program.ts";

/** A password to hash, or to compare with a hash. */
export type PasswordTask = { readonly password: string } & (
  | { readonly cost: number }
  | { readonly hash: string }
);

interface QueuedTask {
  readonly task: PasswordTask;
  resolve(answer: unknown): void;
  reject(error: RaftError): void;
}

/** How many tasks may wait. */
export const passwordQueueCountMax = 128;
/** How long a task may run, in milliseconds: each step of bcrypt's cost doubles its time. */
const runMsMax = 60_000;
/** How long the thread is kept without a task, in milliseconds. */
const idleMs = 10_000;

/**
 * Runs bcrypt in a thread, one task at a time: on the event loop, it would hold up heartbeats. The thread
 * exists only while it is needed, and keeps no process alive.
 */
export class PasswordThread {
  readonly #waiting = new Set<QueuedTask>();
  #running: QueuedTask | undefined;
  #worker: Worker | undefined;
  #timer: NodeJS.Timeout | undefined;

  /** The hash, or whether it matches. Rejects with `busy` or `unavailable`. */
  async run(task: PasswordTask, timeoutMs: number): Promise<unknown> {
    if (this.#waiting.size >= passwordQueueCountMax) {
      throw new RaftError("busy", `${this.#waiting.size} passwords wait to be checked: try later`);
    }
    let timer: NodeJS.Timeout | undefined;
    try {
      return await new Promise((resolve, reject) => {
        const turn = { task, resolve, reject };
        timer = setTimeout(() => {
          this.#waiting.delete(turn);
          reject(
            failure(
              `it took more than ${Math.round(timeoutMs)} ms: try later, or lower bcrypt's cost`,
            ),
          );
        }, timeoutMs);
        this.#waiting.add(turn);
        if (this.#running === undefined) this.#next();
      });
    } finally {
      clearTimeout(timer);
    }
  }

  #next(): void {
    const [turn] = this.#waiting;
    this.#running = turn;
    clearTimeout(this.#timer);
    const end = (): void => this.#end("its hash has too high a cost: set the password again");
    this.#timer = setTimeout(end, turn === undefined ? idleMs : runMsMax).unref();
    if (turn === undefined) return;
    this.#waiting.delete(turn);
    try {
      this.#worker ??= this.#start();
      // oxlint-disable-next-line unicorn/require-post-message-target-origin -- a thread has no origin
      this.#worker.postMessage(turn.task);
    } catch (error) {
      this.#end(`no thread could be started: ${String(error)}`);
    }
  }

  #start(): Worker {
    const worker = startWorker(passwordProgram, { ...threadSettings(), eval: true });
    worker.on("message", (answer: unknown) => {
      // Under `node --watch`, the thread also sends an object for each module that it loads.
      if (worker !== this.#worker || typeof answer === "object") return;
      this.#running?.resolve(answer);
      this.#next();
    });
    worker.on("error", (error) => {
      if (worker === this.#worker) this.#end(`its thread failed: ${messageOf(error)}`);
    });
    worker.unref();
    return worker;
  }

  #end(reason: string): void {
    void this.#worker?.terminate();
    this.#worker = undefined;
    if (this.#running === undefined) return;
    this.#running.reject(failure(reason));
    this.#next();
  }
}

function failure(reason: string): RaftError {
  return new RaftError("unavailable", `a password could not be checked, since ${reason}`);
}
