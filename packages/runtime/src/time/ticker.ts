import type { Clock, Timer } from "../api/ports.ts";
import { type Routine, routinely } from "./routine.ts";

const never: Timer = { cancel: () => {} };

/**
 * Turns time into ticks: one every `tickMs`, on a schedule that does not drift.
 *
 * A process that was paused, or too busy to check its timers, makes up for at most `catchUpMax` ticks and
 * skips the rest: messages that arrived in that time are still waiting to be read, and only after reading
 * them may it conclude that a leader is silent. For the same reason, ticks are counted after the events that
 * are already waiting.
 */
export class Ticker {
  readonly #clock: Clock;
  readonly #tickMs: number;
  readonly #catchUpMax: number;
  readonly #tick: (count: number, lateMs: number) => void;
  #timer: Timer | undefined;
  /** When the last tick was due. */
  #lastAt: number;
  /** How many ticks it takes at a time, how many it is waiting for, and until when. */
  #stride = 1;
  #awaitedCount = 1;
  #dueAt = 0;
  #stopped = false;
  #keepsAlive = true;
  readonly #routine: Routine = {
    onSkipped: (ms) => {
      this.#lastAt += ms;
      this.#dueAt += ms;
    },
  };

  /**
   * Calls `tick` with the number of ticks that have passed, 1 to `catchUpMax` unless it was told to take
   * several at a time, and how late they are: the time since the call was due, in milliseconds.
   */
  constructor(
    clock: Clock,
    tickMs: number,
    catchUpMax: number,
    tick: (count: number, lateMs: number) => void,
  ) {
    this.#clock = clock;
    this.#tickMs = tickMs;
    this.#catchUpMax = catchUpMax;
    this.#tick = tick;
    this.#lastAt = clock.now();
    this.#arm();
  }

  stop(): void {
    this.#stopped = true;
    this.#timer?.cancel();
  }

  /** Says whether the process must go on for the ticks. */
  keepAlive(keeps: boolean): void {
    if (keeps === this.#keepsAlive) return;
    this.#keepsAlive = keeps;
    this.#timer?.keepAlive?.(keeps);
  }

  /**
   * Takes `stride` ticks at a time: after the next call if that is more than before, or else at once. With
   * infinitely many it has no timer from now on, and those ticks are never made up for.
   */
  setStride(stride: number): void {
    this.#stride = stride;
    if (stride === this.#awaitedCount || this.#timer === undefined || this.#stopped) return;
    if (stride === Infinity || this.#awaitedCount === Infinity) {
      this.#timer.cancel();
      // All tickers of a clock go on in step, so that what they cause is sent together.
      this.#lastAt = Math.floor(this.#clock.now() / this.#tickMs) * this.#tickMs;
      this.#arm();
      return;
    }
    if (stride > this.#awaitedCount) return;
    this.#timer.cancel();
    const dueAt = this.#dueAt;
    this.#arm();
    // Ticks that were put off are not late.
    this.#dueAt = Math.min(dueAt, Math.max(this.#dueAt, this.#clock.now()));
  }

  #arm(): void {
    this.#awaitedCount = this.#stride;
    this.#dueAt = this.#lastAt + this.#stride * this.#tickMs;
    if (this.#stride === Infinity) {
      this.#timer = never;
      return;
    }
    this.#timer = this.#clock.setTimer(Math.max(0, this.#dueAt - this.#clock.now()), () => {
      this.#timer = undefined;
      this.#clock.defer(() => this.#count());
    });
    routinely(this.#timer, this.#routine);
    if (!this.#keepsAlive) this.#timer.keepAlive?.(false);
  }

  #count(): void {
    if (this.#stopped) return;
    const now = this.#clock.now();
    const due = Math.floor((now - this.#lastAt) / this.#tickMs);
    const count = Math.min(due, this.#awaitedCount - 1 + this.#catchUpMax);
    const lateMs = Math.max(0, now - this.#dueAt);
    this.#lastAt += due * this.#tickMs;
    this.#arm();
    if (count > 0) this.#tick(count, lateMs);
  }
}
