import { MessageChannel, type MessagePort, type Worker } from "node:worker_threads";
import { messageOf } from "@quorate/core";
import type {
  ArgumentsOf,
  CallName,
  FileCallback,
  FileCalls,
  ResultOf,
} from "../disk/file-calls.ts";
import { type FileFacts, type FilePorts, fileProgram, type FileReply } from "./file-program.ts";
import { startWorker, threadSettings } from "./settings.ts";

/** How much of a read or a write is copied at once, in bytes. Only what is used of it costs memory. */
const stagingBytes = 2 * 2 ** 20;

/** The thread keeps nothing, so a small heap keeps its garbage small too. */
const resourceLimits = { maxYoungGenerationSizeMb: 1, codeRangeSizeMb: 16 };

interface Call {
  readonly name: CallName;
  readonly args: readonly unknown[];
  readonly done: FileCallback<never>;
}

/**
 * A worker thread that makes synchronous calls of the file system, one at a time and in order. It keeps no
 * process alive. Node.js closes its descriptors when it ends, which it does with its parent at the latest.
 *
 * It sleeps in `Atomics.wait`, from which it wakes sooner than from an event loop, and replies with a
 * message. The aligned memory of direct writes is shared with it, so a batch is not copied.
 */
export class FileWorker implements FileCalls {
  readonly needsSharedMemory = true;
  /** Resolves once the thread takes calls, or has ended before that. */
  readonly started: Promise<void>;
  #state: "starting" | "running" | Error = "starting";
  readonly #worker: Worker;
  readonly #port: MessagePort;
  readonly #signal = new Int32Array(new SharedArrayBuffer(4));
  readonly #figures = new Float64Array(new SharedArrayBuffer(4 * Float64Array.BYTES_PER_ELEMENT));
  /** The shared memory of the last `write`, which the thread still has. */
  #memory: Uint8Array | undefined;
  readonly #staging = Buffer.from(new SharedArrayBuffer(stagingBytes));
  /** The first call is under way. Each open file has at most one here, and so has each task of the disk. */
  readonly #calls: Call[] = [];
  #openCount = 0;

  /** Throws if the runtime refuses a thread at once. */
  constructor() {
    const { port1: port, port2: farPort } = new MessageChannel();
    const workerData: FilePorts = { port: farPort, signal: this.#signal, figures: this.#figures };
    const options = { resourceLimits, eval: true, workerData, transferList: [farPort] };
    const worker = startWorker(fileProgram(), { ...threadSettings(), ...options });
    this.#worker = worker;
    this.#port = port;
    this.started = new Promise((resolve) => {
      port.on("message", (reply: FileReply) => {
        if (this.#state === "running") return this.#onReply(reply);
        if (this.#state === "starting") this.#state = "running";
        resolve();
      });
      let cause: unknown = "it was stopped";
      worker.on("error", (error) => (cause = error));
      worker.on("exit", () => {
        this.#onEnded(cause);
        resolve();
      });
    });
    port.unref();
    worker.unref();
  }

  /** A thread that has ended fails all calls. */
  get state(): "starting" | "running" | "ended" {
    return typeof this.#state === "string" ? this.#state : "ended";
  }

  /** Why the thread has ended, if it has. */
  get failure(): Error | undefined {
    return typeof this.#state === "string" ? undefined : this.#state;
  }

  /** Whether the thread has no call under way, and no open file that its end would close. */
  get isIdle(): boolean {
    return this.#calls.length === 0 && this.#openCount === 0;
  }

  call<Name extends CallName>(
    name: Name,
    args: ArgumentsOf<Name>,
    done: FileCallback<ResultOf<Name>>,
  ): void {
    const [call, state] = [{ name, args, done }, this.#state];
    if (typeof state !== "string") queueMicrotask(() => settle(call, state));
    else if (this.#calls.push(call) === 1) this.#send(call);
  }

  /** Ends the thread, after the call that is under way. */
  async stop(): Promise<void> {
    await this.#worker.terminate();
  }

  #send({ name, args }: Call): void {
    const isWrite = isCall("write", name, args);
    if (isWrite && args[1] === this.#memory) {
      // A log writes most batches from one buffer, and a message costs more than the rest of such a call.
      this.#figures.set([args[0], args[2], args[3], args[4]]);
      Atomics.store(this.#signal, 0, 2);
    } else {
      if (isWrite) this.#memory = isShared(args[1]) ? args[1] : undefined;
      // oxlint-disable-next-line unicorn/require-post-message-target-origin -- a thread has no origin
      this.#port.postMessage([name, ...this.#shared(name, args)]);
      Atomics.store(this.#signal, 0, 1);
    }
    Atomics.notify(this.#signal, 0);
  }

  /** Returns `args` with the staging area in the place of memory that the thread cannot reach. */
  #shared(name: CallName, args: readonly unknown[]): readonly unknown[] {
    const staging = this.#staging;
    if (isCall("writev", name, args) && !args[1].every(isShared)) {
      let length = 0;
      for (const chunk of args[1]) {
        const count = Math.min(chunk.length, stagingBytes - length);
        // Unlike `set`, this copies into shared memory at full speed.
        Buffer.from(chunk.buffer, chunk.byteOffset, count).copy(staging, length);
        length += count;
        if (length === stagingBytes) break;
      }
      return [args[0], [staging.subarray(0, length)], args[2]];
    }
    if (isCall("read", name, args) && !isShared(args[1])) {
      return [args[0], staging, 0, Math.min(args[3], stagingBytes), args[4]];
    }
    return args;
  }

  #onReply(reply: FileReply): void {
    const call = this.#calls.shift();
    if (call === undefined) return;
    const { name, args } = call;
    // A `close` that fails has freed its descriptor too.
    if (name === "close") this.#openCount -= 1;
    else if (name === "open" && typeof reply === "number") this.#openCount += 1;
    if (typeof reply === "number" && isCall("read", name, args) && !isShared(args[1])) {
      this.#staging.copy(args[1], args[2], 0, reply);
    }
    const [next] = this.#calls;
    if (next !== undefined) this.#send(next);
    if (typeof reply !== "object") settle(call, null, reply);
    else if ("error" in reply) {
      settle(call, Object.assign(new Error(reply.error.message), reply.error));
    } else {
      settle(
        call,
        null,
        Array.isArray(reply.result) ? reply.result.map(revived) : revived(reply.result),
      );
    }
  }

  #onEnded(cause: unknown): void {
    const error = new Error(`the thread for files has ended: ${messageOf(cause)}`, { cause });
    this.#state = error;
    this.#port.close();
    for (const call of this.#calls.splice(0)) settle(call, error);
  }
}

function isCall<Name extends CallName>(
  wanted: Name,
  name: CallName,
  _args: readonly unknown[],
): _args is ArgumentsOf<Name> {
  return name === wanted;
}

function isShared({ buffer }: Uint8Array): boolean {
  return buffer instanceof SharedArrayBuffer;
}

function settle({ done }: Call, error: Error | null, result?: unknown): void {
  Reflect.apply(done, undefined, [error, result]);
}

/** Gives the description of a file its method again. A plain name stays as it is. */
function revived(facts: FileFacts | string): object | string {
  return typeof facts === "string" ? facts : { isFile: () => facts.isRegular, ...facts };
}
