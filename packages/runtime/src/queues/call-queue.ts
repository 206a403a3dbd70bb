import { hasCode, isTransient, none, RaftError } from "@quorate/core";
import type { Clock } from "../api/ports.ts";
import { subcodeOf } from "../api/subcode.ts";
import { abortedUntouched, listen } from "../options/abort-signal.ts";
import { checkNotAborted } from "../options/call.ts";
import { type DeadlineKey, Deadlines } from "../time/deadlines.ts";
import { overloadError, Refusals } from "../time/refusals.ts";
import type { Scope } from "../time/scope.ts";
import { CommandQueue, type Queued } from "./command-queue.ts";
import { callerQueueMs, CommandWindow } from "./command-window.ts";
import type { Flight, SharedPath } from "./in-flight.ts";
import type { OverloadReporter } from "./overload-reporter.ts";

/** What a pending call takes in memory besides its data, roughly, in bytes. */
const overheadBytes = 1024;

/** The bytes of pending calls at which every further one is refused: half of the largest default heap. */
const costBytesMax = 2048 * 1024 * 1024;

/**
 * A queue that refuses calls holds at most this many milliseconds of them, so that an overload ends soon. The
 * value is empirical.
 */
const backlogMsMax = 3750;

/** An election takes less than this, so a group that is silent for longer is out of reach, and not busy. */
const silentMs = 3000;

/** A call may fail this many milliseconds before its deadline, because timers round their delays. */
const roundingMs = 1;

/** How one queue differs from another. */
export interface CallQueueOptions {
  /**
   * A fixed concurrency limit: how many calls may be in flight. By default, a congestion window adapts the limit.
   */
  readonly inFlightCountMax?: number | undefined;
  /** The same object for all queues whose calls may take the same links, so that they share one initial window. */
  readonly path?: SharedPath;
  /** Replaces `faultOf`, for calls whose errors are of another class than `RaftError`. */
  readonly faultOf?: typeof faultOf;
  /** Present only if the queue is in front of a replica. */
  readonly reporter?: OverloadReporter | undefined;
}

interface Waiter extends Queued {
  readonly isEssential: boolean;
  start(): void;
  reject(error: unknown): void;
  onDeadline(): void;
  key: DeadlineKey | undefined;
  unlisten: (() => void) | undefined;
}

/**
 * Backpressure and load shedding for writes on their way to a replica, near their caller: on the application's
 * thread, on a host without a copy of the group, in a client, or in a session. A write is a function that returns
 * a promise, and is *in flight* from its call until that promise settles. The writes in flight are limited by a
 * congestion window that adapts to their latency, or by a fixed concurrency limit. The others wait in a
 * `CommandQueue`, and start in the order of their arrival.
 *
 * A call that cannot finish in time fails as `busy`, or as `unavailable` if the group has stopped answering. It
 * was never started, and so has no effect. Under overload it fails on arrival, which costs next to nothing.
 */
export class CallQueue {
  readonly #clock: Pick<Clock, "now" | "setTimer">;
  readonly #options: CallQueueOptions;
  readonly #queue: CommandQueue<Waiter>;
  readonly #deadlines: Deadlines;
  readonly #refusals: Refusals;
  #sequence = 0;
  /** When a call was last served, or refused as `busy` further on. */
  #answeredAt = -Infinity;
  #pauseCount = 0;
  /** The longest timeout of a call that this overload has refused on arrival. */
  #refusedMs = 0;
  /** The error that all calls which run out of time share, until the queue is empty. */
  #expiry: RaftError | undefined;

  constructor(clock: Pick<Clock, "now" | "setTimer">, options: CallQueueOptions = {}) {
    this.#clock = clock;
    this.#options = options;
    this.#refusals = new Refusals(clock);
    this.#deadlines = new Deadlines(clock, (expire) => expire());
    const pass = (waiter: Waiter): void => {
      if (this.#admits(waiter.costBytes, waiter.deadlineAt - clock.now())) this.#start(waiter);
    };
    const refuse = (waiter: Waiter): boolean => {
      if (!waiter.isEssential) this.#expire(waiter);
      return !waiter.isEssential;
    };
    this.#queue = new CommandQueue(
      new CommandWindow({ queueMs: callerQueueMs, path: options.path }),
      { pass, refuse },
    );
  }

  get hasWaiters(): boolean {
    return this.#queue.waiting.count > 0;
  }

  /** Whether a call that takes long is likely to wait behind others, rather than to be lost. */
  get isCongested(): boolean {
    const now = this.#clock.now();
    const { load, window } = this.#queue;
    this.#update(now);
    if (load.state !== "calm") return true;
    return window.latencyMs > callerQueueMs && !window.isStalled(now, "first");
  }

  /** Whether a call of `bytes` with `timeoutMs` would start at once. */
  isOpen(bytes: number, timeoutMs: number): boolean {
    if (this.#queue.load.state !== "calm") this.#advance(this.#clock.now());
    return !this.hasWaiters && this.#admits(bytes + overheadBytes, timeoutMs);
  }

  /**
   * Calls `start` in its turn, which may be at once, and settles as its promise does. `start` must not
   * throw. A call that `isEssential`, such as the release of a lock, keeps its place like any other. But it
   * is not refused on a prediction, so it gets its turn when the earlier calls have started or expired.
   */
  run<T>(bytes: number, scope: Scope, start: () => Promise<T>, isEssential = false): Promise<T> {
    if (this.isOpen(bytes, scope.timeoutMs)) return this.runNow(bytes, start);
    const { signal, timeoutMs } = scope.left;
    const refusal = this.refusal(bytes, timeoutMs, isEssential);
    if (refusal !== undefined) return refusal;
    return new Promise((resolve, reject) => {
      const now = this.#clock.now();
      const waiter: Waiter = {
        origin: none,
        sequence: ++this.#sequence,
        costBytes: bytes + overheadBytes,
        timeoutMs,
        deadlineAt: now + timeoutMs,
        isEssential,
        start: () => resolve(this.#startInFlight(waiter.costBytes, start, waiter)),
        reject,
        onDeadline: () => this.#onDeadline(waiter),
        link: undefined,
        key: undefined,
        unlisten: undefined,
      };
      if (signal !== undefined) this.#listen(waiter, signal);
      waiter.key = this.#deadlines.add(waiter, timeoutMs, now);
      this.#queue.load.onArrived(waiter.costBytes);
      this.#queue.waiting.add(waiter);
      this.#update(now);
    });
  }

  /** Returns the rejection of a new call that may not even wait, or undefined if the call may wait. */
  refusal(bytes: number, timeoutMs: number, isEssential: boolean): Promise<never> | undefined {
    const { load, waiting, window } = this.#queue;
    const costBytes = bytes + overheadBytes;
    if (waiting.costBytes + window.costBytes < costBytesMax) {
      if (load.state !== "overloaded" || isEssential || !this.hasWaiters) return undefined;
      const spareMs = timeoutMs - this.#queue.neededMs({ timeoutMs, costBytes, origin: none });
      const waitMsMax = timeoutMs <= this.#refusedMs ? Math.min(spareMs, backlogMsMax) : spareMs;
      if (waiting.costBytes < load.throughput * waitMsMax) return undefined;
      this.#refusedMs = Math.max(this.#refusedMs, timeoutMs);
    }
    load.onArrived(costBytes);
    this.#options.reporter?.onRefused({ timeoutMs, costBytes }, window, this.#clock.now());
    return this.#refusals.next();
  }

  /** Starts a call even if the window is full. */
  runNow<T>(bytes: number, start: () => Promise<T>): Promise<T> {
    this.#queue.load.onArrived(bytes + overheadBytes);
    return this.#startInFlight(bytes + overheadBytes, start);
  }

  /** Starts every call that waits and still has time, even if the window is full. */
  flush(): void {
    this.#refusals.flush();
    for (const waiter of this.#queue.waiting.byOrigin().flat()) this.#start(waiter);
  }

  /** Starts no call until `end` has resolved. It must not reject. */
  async pause(end: Promise<unknown>): Promise<void> {
    this.#pauseCount += 1;
    await end;
    this.#pauseCount -= 1;
    this.#advance(this.#clock.now());
  }

  /** Rejects every call that waits with `error`. */
  fail(error: unknown): void {
    this.#refusals.flush();
    for (const waiter of this.#queue.waiting.byOrigin().flat()) this.#refuse(waiter, error);
  }

  #admits(costBytes: number, leftMs: number): boolean {
    const { window } = this.#queue;
    const { inFlightCountMax } = this.#options;
    if (this.#pauseCount > 0 || window.costBytes >= costBytesMax) return false;
    if (inFlightCountMax !== undefined) return window.count < inFlightCountMax;
    // A stalled group may be down. A call that times out in flight has an unknown outcome, so it waits here.
    if (!window.isWithinInitialWindow && window.isStalled(this.#clock.now(), "first")) return false;
    return window.admits(costBytes, leftMs, this.#clock);
  }

  #start(waiter: Waiter): void {
    if (waiter.deadlineAt <= this.#clock.now()) this.#expire(waiter);
    else if (this.#remove(waiter)) waiter.start();
  }

  #startInFlight<T>(costBytes: number, start: () => Promise<T>, waiter?: Waiter): Promise<T> {
    const flight = this.#queue.window.enter(costBytes, this.#clock.now());
    const result = start();
    result.then(
      () => this.#end(flight, undefined),
      (error: unknown) => {
        const fault = (this.#options.faultOf ?? faultOf)(error);
        // The replica's refusal names the cause, such as a lack of memory, so calls that expire here get it
        // too. A lack of space for idempotency keys is not why they wait.
        const isRefusal = error instanceof RaftError && error.outcome === "not-applied";
        const isForAll = isRefusal && subcodeOf(error) !== "no_key_space";
        if (fault === "busy" && isForAll && this.hasWaiters) this.#expiry = error;
        if (waiter !== undefined && waiter.deadlineAt <= this.#clock.now() + roundingMs) {
          this.#queue.load.onExpired(waiter.timeoutMs);
        }
        this.#end(flight, fault);
      },
    );
    return result;
  }

  #end(flight: Flight, fault: ReturnType<typeof faultOf>): void {
    const now = this.#clock.now();
    if (fault !== "unanswered") this.#answeredAt = now;
    if (fault === undefined) {
      this.#options.reporter?.refusals.onServed(flight.costBytes, now);
      this.#queue.serve(flight, now);
    } else if (fault === "unanswered") this.#queue.window.lose(flight, now);
    else this.#queue.window.drop(flight, now);
    this.#advance(now);
  }

  #advance(now: number): void {
    if (this.#queue.load.state === "calm") return;
    this.#update(now);
    this.#queue.release(now);
  }

  #update(now: number): void {
    const { load } = this.#queue;
    this.#queue.update(this.hasWaiters, now);
    if (load.state === "overloaded") this.#options.reporter?.onLoad(load, now);
    else this.#refusedMs = 0;
  }

  /** Throws if `signal` has aborted, or cannot be listened to. */
  #listen(waiter: Waiter, signal: NonNullable<Scope["left"]["signal"]>): void {
    const onAbort = (): void => {
      this.#refuse(waiter, abortedUntouched("aborted behind earlier writes", signal.reason));
      // Other waiters may have the same signal, and must not start before they have heard of it.
      void Promise.resolve().then(() => this.#advance(this.#clock.now()));
    };
    const unlisten = checkNotAborted({ signal }) ?? listen(signal, onAbort);
    if (unlisten instanceof RaftError) throw unlisten;
    waiter.unlisten = unlisten;
  }

  /**
   * Admission depends on the time that a call has left, so the next call may be admitted although this one was
   * not.
   */
  #onDeadline(waiter: Waiter): void {
    this.#expire(waiter);
    this.#advance(this.#clock.now());
  }

  #expire(waiter: Waiter): void {
    const isSilent = this.#clock.now() - this.#answeredAt > Math.min(silentMs, waiter.timeoutMs);
    if (this.#expiry?.code !== (isSilent ? "unavailable" : "busy")) {
      this.#expiry = isSilent ? silenceError() : overloadError();
    }
    this.#refuse(waiter, this.#expiry);
    this.#options.reporter?.onRefused(waiter, this.#queue.window, this.#clock.now());
  }

  #refuse(waiter: Waiter, error: unknown): void {
    if (this.#remove(waiter)) waiter.reject(error);
  }

  /** Returns whether `waiter` was waiting. A signal may still call a listener that has been removed. */
  #remove(waiter: Waiter): boolean {
    if (!this.#queue.waiting.delete(waiter)) return false;
    this.#deadlines.remove(waiter.key);
    waiter.unlisten?.();
    if (this.hasWaiters) return true;
    this.#deadlines.clear();
    this.#expiry = undefined;
    this.#update(this.#clock.now());
    return true;
  }
}

/** Returns why a call was not served, or undefined if its error is an answer, such as a failed condition. */
function faultOf(error: unknown): "busy" | "unanswered" | undefined {
  if (hasCode(error, "busy")) return "busy";
  return isTransient(error) || hasCode(error, "aborted") ? "unanswered" : undefined;
}

function silenceError(): RaftError {
  return new RaftError(
    "unavailable",
    "the write was not made, because earlier writes get no answer: is a majority of the group running?",
  );
}
