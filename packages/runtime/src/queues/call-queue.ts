import { hasCode, isTransient, RaftError } from "@quorate/core";
import type { Clock } from "../api/ports.ts";
import { abortedUntouched, listen } from "../options/abort-signal.ts";
import { checkNotAborted } from "../options/call.ts";
import { type DeadlineKey, Deadlines } from "../time/deadlines.ts";
import type { Scope } from "../time/scope.ts";
import { Backlog, weightOf } from "./backlog.ts";
import { overloadError, Refusals } from "../time/refusals.ts";
import { CallWindow, type Flight, type SharedPath } from "./window.ts";

/** A call that has had to wait is passed on only while it has this share of its time left. */
export const leftShareMin = 0.25;
/** A queue whose calls wait this long reports an overload, in milliseconds. */
const longWaitMs = 1000;
const noteMs = 100;
/** A group that has not answered for this long is out of reach rather than busy, in milliseconds. */
const silentMs = 3000;

/** How one queue differs from another. */
export interface CallQueueOptions {
  /** How many calls may be in flight. By default, the limit follows the rate at which they are served. */
  readonly flyingCountMax?: number | undefined;
  /** The same object for all queues whose calls may take the same links. */
  readonly path?: SharedPath;
  /** Replaces `faultOf`, for calls whose errors are of another class than `RaftError`. */
  readonly faultOf?: typeof faultOf;
  /** Called ten times a second while calls are refused, or wait for long. */
  readonly onOverload?: () => void;
}

/** A call that waits, as a link in the list of them. */
interface Waiter {
  readonly weight: number;
  readonly scope: Scope;
  readonly addedAt: number;
  readonly isEssential: boolean;
  /** The time that the call must have left in order to start, in milliseconds. */
  marginMs: number;
  start(): void;
  reject(error: unknown): void;
  onDeadline(): void;
  key: DeadlineKey | undefined;
  unlisten: (() => void) | undefined;
  previous: Waiter | undefined;
  next: Waiter | undefined;
}

/**
 * The queue for writes on their way to a replica. It starts calls in their order, as far as its window
 * allows. A call that could not start with a quarter of its time left fails as `busy`, and has no effect:
 * on arrival if the backlog predicts that, and otherwise when the time has come.
 */
export class CallQueue {
  readonly #clock: Pick<Clock, "now" | "setTimer">;
  readonly #options: CallQueueOptions;
  readonly #window: CallWindow;
  readonly #backlog = new Backlog();
  readonly #deadlines: Deadlines;
  readonly #refusals: Refusals;
  #first: Waiter | undefined;
  #last: Waiter | undefined;
  /** For how long the last call that was served had been in flight, in milliseconds. */
  #flightMs = 0;
  /** The same, but at most as long as a call before that one. A single pause does not raise this time. */
  #steadyFlightMs = 0;
  /** When a call was last served, or refused as `busy` further on. */
  #answeredAt = -Infinity;
  #pauseCount = 0;
  #notedAt = -Infinity;
  /** The error of the calls that run out of time. They share it until the queue is empty. */
  #expiry: RaftError | undefined;

  constructor(clock: Pick<Clock, "now" | "setTimer">, options: CallQueueOptions = {}) {
    this.#clock = clock;
    this.#options = options;
    this.#window = new CallWindow(options.flyingCountMax, options.path);
    this.#refusals = new Refusals(clock);
    this.#deadlines = new Deadlines(clock, (expire) => expire());
  }

  get hasWaiters(): boolean {
    return this.#first !== undefined;
  }

  /** Whether a call that takes long is likely to wait behind others, rather than to be lost. */
  get isCongested(): boolean {
    const now = this.#clock.now();
    const isMoving = now - this.#answeredAt < longWaitMs;
    return (
      this.hasWaiters || (isMoving && (this.#flightMs > longWaitMs || this.#window.wasFull(now)))
    );
  }

  /** Whether a call would start at once. */
  get isOpen(): boolean {
    return this.#first === undefined && this.#hasRoom;
  }

  /**
   * Calls `start` in its turn, which may be at once, and settles as its promise does. `start` must not
   * throw. A call that `isEssential`, such as the release of a lock, keeps its place like any other. But it
   * is not refused on a prediction, so it gets its turn when the earlier calls have started or expired.
   */
  run<T>(bytes: number, scope: Scope, start: () => Promise<T>, isEssential = false): Promise<T> {
    if (this.isOpen) return this.runNow(bytes, start);
    const refusal = this.refusal(scope.timeoutMs, isEssential);
    if (refusal !== undefined) return refusal;
    const weight = weightOf(bytes);
    const addedAt = this.#clock.now();
    return new Promise((resolve, reject) => {
      const waiter: Waiter = {
        weight,
        scope,
        addedAt,
        isEssential,
        marginMs: scope.timeoutMs * leftShareMin,
        start: () => resolve(this.#start(weight, addedAt, this.#clock.now(), start)),
        reject,
        onDeadline: () => this.#onDeadline(waiter),
        key: undefined,
        unlisten: undefined,
        previous: undefined,
        next: undefined,
      };
      this.#add(waiter);
    });
  }

  /** Returns what `run` would, if it refused on arrival a call that has to wait. */
  refusal(timeoutMs: number, isEssential: boolean): Promise<never> | undefined {
    const now = this.#clock.now();
    if (this.#backlog.hasTimeFor(isEssential ? Infinity : timeoutMs, now)) return undefined;
    this.#backlog.onRefused(timeoutMs, now);
    this.#noteOverload(now);
    return this.#refusals.next();
  }

  /** Starts a call whether or not the window has room for it. */
  runNow<T>(bytes: number, start: () => Promise<T>): Promise<T> {
    const weight = weightOf(bytes);
    const now = this.#clock.now();
    this.#backlog.add(weight);
    return this.#start(weight, now, now, start);
  }

  /** Starts every call that waits and still has time, whether or not the window has room for it. */
  flush(): void {
    while (this.#first !== undefined) {
      this.#first.marginMs = 0;
      this.#pass(this.#first, this.#clock.now());
    }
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
    while (this.#first !== undefined) this.#refuse(this.#first, error);
  }

  #start<T>(
    weight: number,
    addedAt: number,
    startedAt: number,
    start: () => Promise<T>,
  ): Promise<T> {
    const flight = this.#window.start(weight, startedAt);
    const earlierMs = this.#flightMs;
    const result = start();
    result.then(
      () => this.#end(flight, addedAt, earlierMs, true),
      (error: unknown) => {
        const fault = (this.#options.faultOf ?? faultOf)(error);
        if (fault === "busy") this.#onBusy(error);
        this.#end(flight, addedAt, earlierMs, fault === undefined);
      },
    );
    return result;
  }

  #noteOverload(now: number): void {
    if (now - this.#notedAt < noteMs) return;
    this.#notedAt = now;
    this.#options.onOverload?.();
  }

  #onBusy(error: unknown): void {
    this.#answeredAt = this.#clock.now();
    // The error from further on names the cause, such as a lack of memory.
    const isRefusal = error instanceof RaftError && error.outcome === "not-applied";
    if (isRefusal && this.hasWaiters) this.#expiry = error;
  }

  /** `earlierMs` is what `#flightMs` was when the call started. */
  #end(flight: Flight, addedAt: number, earlierMs: number, isServed: boolean): void {
    const now = this.#clock.now();
    this.#window.end(flight, isServed, now);
    if (isServed) {
      this.#onServed(now);
      this.#flightMs = now - flight.startedAt;
      this.#steadyFlightMs = Math.min(this.#flightMs, earlierMs);
      this.#backlog.complete(flight.weight, addedAt, now);
    } else this.#backlog.drop(flight.weight);
    this.#advance(now);
  }

  get #hasRoom(): boolean {
    return this.#pauseCount === 0 && this.#window.isOpen;
  }

  #advance(now: number): void {
    while (this.#first !== undefined && this.#hasRoom) this.#pass(this.#first, now);
  }

  /** Starts the call of `waiter`, or refuses it if it has too little time left. */
  #pass(waiter: Waiter, now: number): void {
    const { scope, addedAt, isEssential, marginMs } = waiter;
    // Under a lasting overload all calls start late, so each needs its time in flight besides the margin.
    const backlog = this.#backlog;
    const isTight =
      (backlog.isSaturated || backlog.isOverloadedFor(scope.timeoutMs, now)) && !isEssential;
    // On a long path, the margin alone would let every call time out, and none would be refused.
    const lackingMs = isEssential ? 0 : Math.max(0, this.#steadyFlightMs - marginMs);
    const extraMs = Math.min(isTight ? this.#flightMs : lackingMs, marginMs);
    if (scope.isOverdue(marginMs + extraMs)) return this.#expire(waiter);
    if (isTight && now - addedAt >= longWaitMs) this.#noteOverload(now);
    this.#remove(waiter);
    waiter.start();
  }

  /** Throws if the caller's signal has aborted, or cannot be listened to. */
  #add(waiter: Waiter): void {
    const { scope, weight, addedAt } = waiter;
    const { signal, timeoutMs: leftMs } = scope.left;
    if (signal !== undefined) {
      const onAbort = (): void =>
        this.#refuse(waiter, abortedUntouched("aborted behind earlier writes", signal.reason));
      const unlisten = checkNotAborted({ signal }) ?? listen(signal, onAbort);
      if (unlisten instanceof RaftError) throw unlisten;
      waiter.unlisten = unlisten;
    }
    const waitMs = Math.max(1, leftMs - waiter.marginMs);
    waiter.key = this.#deadlines.add(waiter, waitMs, addedAt);
    this.#backlog.add(weight);
    waiter.previous = this.#last;
    if (this.#last === undefined) this.#first = waiter;
    else this.#last.next = waiter;
    this.#last = waiter;
  }

  /** During a silence, a call waits for a leader or for a blocked process, and keeps all its time. */
  #onDeadline(waiter: Waiter): void {
    const isSilent = this.#answeredAt <= Math.max(waiter.addedAt, this.#clock.now() - silentMs);
    const isStalled = isSilent && !this.#backlog.isSaturated;
    if (isStalled && waiter.marginMs > 0) this.#waiveMargin(waiter);
    else this.#expire(waiter);
  }

  /** The calls that have waited through a long silence keep all their time too. */
  #onServed(now: number): void {
    const silentSince = Math.max(this.#answeredAt, this.#first?.addedAt ?? now);
    this.#answeredAt = now;
    if (now - silentSince < silentMs || this.#backlog.isSaturated) return;
    for (let waiter = this.#first; waiter; waiter = waiter.next) this.#waiveMargin(waiter);
  }

  #waiveMargin(waiter: Waiter): void {
    waiter.marginMs = 0;
    this.#deadlines.remove(waiter.key);
    waiter.key = this.#deadlines.add(waiter, waiter.scope.leftMs);
  }

  #expire(waiter: Waiter): void {
    const now = this.#clock.now();
    const isSilent = waiter.marginMs === 0 || now - this.#answeredAt > silentMs;
    if (!isSilent) {
      this.#backlog.onRefused(waiter.scope.timeoutMs, now);
      this.#noteOverload(now);
    }
    if (this.#expiry?.code !== (isSilent ? "unavailable" : "busy")) {
      this.#expiry = isSilent ? silenceError() : overloadError();
    }
    this.#refuse(waiter, this.#expiry);
  }

  #refuse(waiter: Waiter, error: unknown): void {
    // A signal may still call a listener that an earlier listener has removed.
    if (waiter.key === undefined) return;
    this.#remove(waiter);
    this.#backlog.drop(waiter.weight);
    waiter.reject(error);
  }

  #remove(waiter: Waiter): void {
    const { previous, next } = waiter;
    if (previous === undefined) this.#first = next;
    else previous.next = next;
    if (next === undefined) this.#last = previous;
    else next.previous = previous;
    this.#deadlines.remove(waiter.key);
    waiter.key = waiter.previous = waiter.next = undefined;
    waiter.unlisten?.();
    if (this.#first !== undefined) return;
    this.#deadlines.clear();
    this.#expiry = undefined;
  }
}

/** Returns why a call was not served, or undefined if it was, like a put whose condition has failed. */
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
