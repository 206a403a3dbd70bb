import { MessageChannel, receiveMessageOnPort, type Worker } from "node:worker_threads";
import { type Batch, Link } from "@quorate/coordinate";
import { asError, inSection, messageOf, RaftError } from "@quorate/core";
import { type AbortSignalLike, type Clock, Scope } from "@quorate/runtime";
import { systemCode } from "../system/system-code.ts";
import { UnfakedClock } from "../system/unfaked-clock.ts";
import { awaitReply, onBatches, type ReplyWay } from "./batches.ts";
import type { ThreadPorts } from "./inside.ts";
import { MountWatch } from "./mount-watch.ts";
import { threadLimitProblem } from "./limits.ts";
import { startWorker, threadSettings } from "./settings.ts";

/** How long a thread may take to start, in milliseconds. It usually takes less than a hundred. */
const startMsMax = 30_000;

/** A worker thread whose program has called `linkToParent`. It keeps no process alive. */
export class LinkedThread {
  readonly link: Link;
  /** Resolves when the thread has ended, for whatever reason, with an error that names the reason. */
  readonly ended: Promise<RaftError>;
  readonly mount: MountWatch = new MountWatch();
  readonly #worker: Worker;
  readonly #started: Promise<void>;

  private constructor(program: string, clock: Clock, loadsPackages: boolean) {
    const count = new Int32Array(new SharedArrayBuffer(4));
    const { port1, port2 } = new MessageChannel();
    const replies: ReplyWay = { port: port1, count };
    const { port1: port, port2: farPort } = new MessageChannel();
    const workerData: ThreadPorts = {
      port: farPort,
      replies: { port: port2, count },
      mount: this.mount.counts,
    };
    const worker = startWorker(program, {
      ...threadSettings(loadsPackages),
      eval: true,
      workerData,
      transferList: [farPort, port2],
    });
    this.#worker = worker;
    this.link = new Link(
      {
        send: (batch) => port.postMessage(batch),
        awaitReply: (timeoutMs) => awaitReply(replies, timeoutMs),
      },
      clock,
    );
    onBatches(port, (batch) => this.link.receive(batch));
    this.#started = new Promise((resolve) => port.once("message", () => resolve()));
    port.unref();
    this.ended = new Promise((resolve) => {
      let cause: unknown;
      worker.on("error", (error) => (cause ??= error));
      worker.on("exit", (status) => {
        // This event can overtake the thread's last answers.
        let last: { message: Batch } | undefined;
        while ((last = receiveMessageOnPort(port)) !== undefined) this.link.receive(last.message);
        port.close();
        port1.close();
        resolve(deathOf(cause, status));
      });
    });
  }

  /**
   * Starts a thread that evaluates `program`. This side of its link runs on `clock`. Rejects with the reason
   * if no thread can run here.
   */
  static async start(
    program: string,
    clock: Clock,
    signal: AbortSignalLike | undefined,
    loadsPackages = false,
  ): Promise<LinkedThread> {
    const lack = threadLimitProblem();
    if (lack !== undefined) throw new Error(lack);
    const thread = new LinkedThread(program, clock, loadsPackages);
    try {
      const scope = new Scope(new UnfakedClock(), signal, startMsMax);
      const death = await scope.wait(
        "a thread to start",
        Promise.race([thread.#started, thread.ended]),
      );
      if (death !== undefined) throw asError(death.cause ?? death);
    } catch (error) {
      await thread.stop();
      throw error;
    }
    thread.#worker.unref();
    return thread;
  }

  /** Ends the thread. Resolves once its files and sockets are closed, unless its backup directory hangs. */
  async stop(): Promise<void> {
    this.#worker.ref();
    void this.#worker.terminate();
    await this.mount.untilEnded(this.ended);
    this.#worker.unref();
  }
}

function deathOf(cause: unknown, status: number): RaftError {
  if (systemCode(cause) === "ERR_WORKER_OUT_OF_MEMORY") {
    const remedy =
      "keep less in the store, or raise --max-old-space-size, which also sets its limit";
    return inSection(
      "the-store-refuses-writes-because-memory-is-full",
      new RaftError("stopped", `the thread of the store has run out of memory: ${remedy}`, {
        cause,
      }),
    );
  }
  const reason = cause === undefined ? `it exited with status ${status}` : messageOf(cause);
  const message = `the thread of the store has ended, because ${reason}: restart the process`;
  return inSection(
    "the-stores-thread-does-not-start-or-does-not-respond",
    new RaftError("stopped", message, cause === undefined ? {} : { cause }),
  );
}
