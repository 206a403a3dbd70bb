import { isTransient, RaftError } from "@quorate/core";
import type { Clock, Timer } from "../api/ports.ts";
import type { AbortSignalLike, CallOptions } from "../api/replica.ts";
import { listen, whenAborted } from "../options/abort-signal.ts";
import { checkCallOptions } from "../options/call.ts";
import { type Backoff, backoffMs } from "./backoff.ts";
import { Roster } from "./roster.ts";
import { retrying, type Routine, routinely } from "./routine.ts";
import type { WaitQueue } from "./wait-queue.ts";

/**
 * Something to wait for: a promise, or a function that subscribes to an event and returns how to
 * unsubscribe. A scope unsubscribes however the wait ends, and does not subscribe once it has ended.
 */
export type Waitable<T> =
  | PromiseLike<T>
  | ((resolve: (value: T) => void, reject: (error: unknown) => void) => () => unknown);

/** What a call waits for, in words that complete "waited 5000 ms for …". */
type Subject = string | (() => string);

/** The object that a call is made to, if closing that object ends the call. */
export interface ScopeOwner {
  /** What errors call the owner, such as "the host". */
  readonly name: string;
  /** Aborts when the owner closes. */
  readonly signal: AbortSignalLike;
}

/** How the timer of a sleep is marked. */
export interface TimerOptions {
  /** Lets the clock of a test skip the timer, or fire it less often. */
  readonly routine?: Routine | undefined;
  /** With `false`, the process may exit during the wait, if the clock supports that. */
  readonly keepAlive?: boolean;
}

/** Which failures are retried, and after what pause. */
export interface RetryPolicy extends Backoff {
  /**
   * Whether to try again after `error`, the last of `failureCount` failures in a row.
   *
   * @default isTransient
   */
  readonly shouldRetry?: (error: unknown, failureCount: number) => boolean;
}

/**
 * The lifetime of a call or of a background task, which bounds all of its waits. No wait leaves a
 * timer or a listener behind, and a scope that is not waiting holds none, so it needs no disposal.
 *
 * When the scope ends, `sleep`, `idle` and `within` resolve early. `wait`, `until`, `pause` and
 * `retry` reject instead:
 *
 * | the scope ends because           | before `mayHaveApplied` is set | afterwards          |
 * | -------------------------------- | ------------------------------ | ------------------- |
 * | its deadline passes              | `unavailable`                  | `deadline_exceeded` |
 * | its signal aborts                | `aborted`, not applied         | `aborted`, unknown  |
 * | it is stopped, or its owner ends | `closed`                       | `stopped`           |
 *
 * A scope without a deadline belongs to a background task, which has no outcome to report. When its
 * signal aborts, it rejects with the signal's own reason.
 */
export class Scope {
  /** Whether the call may have taken effect. Set this before handing over a write. @internal */
  mayHaveApplied = false;
  readonly #clock: Pick<Clock, "now" | "setTimer">;
  readonly #signal: AbortSignalLike | undefined;
  readonly #owner: ScopeOwner | undefined;
  readonly #timeoutMs: number;
  readonly #endMs: number;
  /** For each wait in progress, the function that interrupts it, and whether it is a sleep. */
  #waits: Roster<{ readonly interrupt: () => void; readonly isSleep: boolean }> | undefined;
  #isStopped = false;
  #isWoken = false;

  /** Starts a scope, by default without a deadline. For a user's options, use `ofCall`. @internal */
  constructor(
    clock: Pick<Clock, "now" | "setTimer">,
    signal?: AbortSignalLike,
    timeoutMs: number = Infinity,
    owner?: ScopeOwner,
  ) {
    this.#clock = clock;
    this.#signal = signal;
    this.#owner = owner;
    this.#timeoutMs = timeoutMs;
    this.#endMs = timeoutMs === Infinity ? Infinity : clock.now() + timeoutMs;
  }

  /**
   * Starts the scope of a call. Throws `invalid_argument` if an option is wrong, `aborted` if the
   * signal has already aborted, and `closed` if the owner has.
   * @internal
   */
  static ofCall(clock: Clock, options: CallOptions, defaultMs: number, owner?: ScopeOwner): Scope {
    const refusal = checkCallOptions(options);
    if (refusal !== undefined) throw refusal;
    const scope = new Scope(clock, options.signal, options.timeoutMs ?? defaultMs, owner);
    scope.checkOpen();
    return scope;
  }

  /** Whether the scope is neither aborted nor stopped. The deadline does not count. @internal */
  get isRunning(): boolean {
    return !this.#isClosed() && this.#signal?.aborted !== true;
  }

  /** The whole time of the call, in milliseconds. @internal */
  get timeoutMs(): number {
    return this.#timeoutMs;
  }

  /** The time for the next step, which gets a millisecond even after the deadline. @internal */
  get leftMs(): number {
    if (this.#endMs === Infinity) return Infinity;
    return Math.min(this.#timeoutMs, Math.max(1, this.#endMs - this.#clock.now()));
  }

  /** The options for the next step of a call: its signal, and the time that is left. */
  get left(): CallOptions & { readonly timeoutMs: number } {
    return { signal: this.#signal, timeoutMs: this.leftMs };
  }

  /** Returns the options for a step that may take effect. Throws as `checkInTime` does. @internal */
  leftToWrite(): CallOptions & { readonly timeoutMs: number } {
    this.checkInTime();
    return this.left;
  }

  /** Throws after the deadline, when a write would time out at once with an unknown outcome. @internal */
  checkInTime(): void {
    if (!this.isOverdue()) return;
    throw this.#timeoutError(
      `${Math.round(this.#timeoutMs)} ms passed before the call could be handed over`,
    );
  }

  /** Whether the deadline has passed, or will have after `pauseMs` milliseconds. @internal */
  isOverdue(pauseMs = 0): boolean {
    return this.#clock.now() + pauseMs >= this.#endMs;
  }

  /** Throws if the scope is stopped, or its owner has closed. @internal */
  checkOpen(): void {
    if (this.#isClosed()) throw this.#closedError();
  }

  /** Settles as `step` does, or rejects when the scope ends. `what` names the step in that error. */
  wait<T>(what: Subject, step: Waitable<T>): Promise<T> {
    return this.#race(step, Infinity, undefined, (_, reject) => reject(this.#errorAt(what)));
  }

  /**
   * Waits in `queue` until `find` returns a value. `find` is called when the queue is notified, and
   * not before. Rejects as `wait` does, and with `busy` if the queue is full.
   * @internal
   */
  until<T>(what: string, queue: WaitQueue, find: () => T | undefined): Promise<T> {
    return (
      queue.refusal(what, this.#clock) ??
      this.wait<T>(what, (resolve, reject) => queue.add(find, resolve, reject))
    );
  }

  /** Waits `ms` milliseconds before another attempt at `what`. Rejects as `wait` does. @internal */
  pause(what: Subject, ms: number, options?: TimerOptions): Promise<void> {
    return this.wait<void>(what, (resolve) => {
      const timer = this.#setTimer(ms, resolve, options);
      return () => timer.cancel();
    });
  }

  /**
   * Calls `attempt`, at least once, until it succeeds or fails with an error that `policy` does not
   * retry. An attempt in progress is not interrupted. Between attempts, rejects as `wait` does.
   * A caller that has already made the first attempt passes it as `first`.
   * @internal
   */
  async retry<T>(attempt: () => Promise<T>, policy: RetryPolicy, first?: Promise<T>): Promise<T> {
    const { shouldRetry = isTransient } = policy;
    for (let failureCount = 1; ; failureCount++) {
      try {
        return await (failureCount === 1 && first !== undefined ? first : attempt());
      } catch (error) {
        if (error instanceof RaftError && error.outcome === "unknown") this.mayHaveApplied = true;
        if (this.isRunning && !shouldRetry(error, failureCount)) throw error;
      }
      const what = "an attempt to succeed";
      await this.pause(what, backoffMs(failureCount, policy), { routine: retrying });
      if (!this.isRunning || this.isOverdue()) throw this.#errorAt(what);
    }
  }

  /**
   * Settles as `step` does, or resolves with undefined after `ms` milliseconds or when the scope ends.
   * @internal
   */
  within<T>(ms: number, step: Waitable<T>, options?: TimerOptions): Promise<T | undefined> {
    return this.#race<T | undefined>(step, ms, options, (resolve) => resolve(undefined));
  }

  /** Resolves after `ms` milliseconds, at the next `wake`, or when the scope ends. @internal */
  sleep(ms: number, options?: TimerOptions): Promise<void> {
    return this.#race<void>(undefined, ms, options, (resolve) => resolve());
  }

  /**
   * Sleeps between two passes of a loop, unless `wake` has been called since the last `idle`. So the
   * loop does not miss a change that happens while it works.
   * @internal
   */
  async idle(ms: number): Promise<void> {
    if (!this.#isWoken && this.isRunning) await this.sleep(ms);
    this.#isWoken = false;
  }

  /** Ends every sleep in progress. @internal */
  wake(): void {
    this.#isWoken = true;
    for (const { interrupt, isSleep } of this.#waits?.all() ?? []) if (isSleep) interrupt();
  }

  /** Ends the scope, and with it every wait in progress and every later one. @internal */
  stop(): void {
    this.#isStopped = true;
    for (const { interrupt } of this.#waits?.all() ?? []) interrupt();
  }

  #isClosed(): boolean {
    return this.#isStopped || this.#owner?.signal.aborted === true;
  }

  /** Settles as `step` does, unless `ms` pass or the scope ends first: then `giveUp` settles. */
  #race<T>(
    step: Waitable<T> | undefined,
    ms: number,
    options: TimerOptions | undefined,
    giveUp: (resolve: (value: T) => void, reject: (error: unknown) => void) => void,
  ): Promise<T> {
    return new Promise<T>((resolve, reject) => {
      let cleanups: (() => unknown)[] | undefined = [];
      // A subscription may settle the wait before it has returned its cleanup.
      const atEnd = (cleanup: () => unknown): unknown => cleanups?.push(cleanup) ?? cleanup();
      const end = <Value>(settle: (value: Value) => void, value: Value): void => {
        const due = cleanups;
        cleanups = undefined;
        settle(value);
        for (const cleanup of due ?? []) cleanup();
      };
      const succeed = (value: T): void => end(resolve, value);
      const fail = (error: unknown): void => end(reject, error);
      const interrupt = (): void => giveUp(succeed, fail);
      try {
        // Even if the scope has ended, a later rejection of the promise must count as handled.
        if (typeof step === "object") step.then(succeed, fail);
        if (this.isRunning) atEnd(this.#watch(interrupt, ms, options, step === undefined));
        if (!this.isRunning) interrupt();
        else if (typeof step === "function") atEnd(step(succeed, fail));
      } catch (error) {
        fail(error);
      }
    });
  }

  /** Calls `interrupt` after `ms` or when the scope ends, until the returned function is called. */
  #watch(
    interrupt: () => void,
    ms: number,
    options: TimerOptions | undefined,
    isSleep: boolean,
  ): () => void {
    const leaveSignal = this.#signal && listen(this.#signal, interrupt);
    if (leaveSignal instanceof RaftError) throw leaveSignal;
    const leaveOwner = this.#owner && whenAborted(this.#owner.signal, interrupt);
    const limitMs = Math.min(ms, this.leftMs);
    const timer = limitMs === Infinity ? undefined : this.#setTimer(limitMs, interrupt, options);
    const leave = (this.#waits ??= new Roster()).add({ interrupt, isSleep });
    return () => {
      leave();
      timer?.cancel();
      leaveOwner?.();
      leaveSignal?.();
    };
  }

  #setTimer(ms: number, callback: () => void, options: TimerOptions | undefined): Timer {
    const timer = this.#clock.setTimer(ms, callback);
    if (options?.routine !== undefined) routinely(timer, options.routine);
    if (options?.keepAlive === false) timer.keepAlive?.(false);
    return timer;
  }

  /** Returns the error for a scope that has ended while it waited for `what`. */
  #errorAt(what: Subject): unknown {
    if (this.#isClosed()) return this.#closedError();
    const cause = this.#signal?.reason;
    if (this.#endMs === Infinity) return cause;
    const subject = typeof what === "string" ? what : what();
    if (this.isRunning) {
      return this.#timeoutError(`waited ${Math.round(this.#timeoutMs)} ms for ${subject}`);
    }
    const outcome = this.mayHaveApplied ? "unknown" : "not-applied";
    return new RaftError("aborted", `aborted while waiting for ${subject}`, { outcome, cause });
  }

  #timeoutError(reason: string): RaftError {
    return new RaftError(this.mayHaveApplied ? "deadline_exceeded" : "unavailable", reason);
  }

  #closedError(): RaftError {
    const reason = this.#owner ? `${this.#owner.name} is closed` : "the task was stopped";
    return new RaftError(this.mayHaveApplied ? "stopped" : "closed", reason);
  }
}
