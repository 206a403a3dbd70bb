import type { Clock, Timer } from "../api/ports.ts";
import { LazySet } from "../time/lazy-collections.ts";

/** A sender that waits for its turn. */
export interface ThrottleTicket {
  readonly bytes: number;
  readonly onTurn: () => void;
}

/** How many seconds' worth of bytes may be sent at once after a pause. */
const burstSeconds = 0.1;

/**
 * Limits how many bytes all senders together send per second: a token bucket, with one token per byte. If there are
 * any left, a sender takes as many as it needs, even more than there are. Then all wait until the debt is
 * paid, and are served in the order in which they came.
 */
export class SnapshotThrottle {
  readonly #clock: Clock;
  readonly #bytesPerSecond: number;
  readonly #resume: (work: () => void) => void;
  readonly #waiting = new LazySet<ThrottleTicket>();
  /** The balance at `#countedAt`; negative if there is a debt. */
  #tokens: number;
  #countedAt: number;
  #timer: Timer | undefined;

  /** `bytesPerSecond` may be `Infinity`. `resume` runs work as a separate event. */
  constructor(clock: Clock, bytesPerSecond: number, resume: (work: () => void) => void) {
    this.#clock = clock;
    this.#bytesPerSecond = bytesPerSecond;
    this.#resume = resume;
    this.#tokens = bytesPerSecond * burstSeconds;
    this.#countedAt = clock.now();
  }

  /**
   * Takes tokens for `bytes` if there are any and nobody is waiting. If it returns false, `wait` for them.
   */
  tryTake(bytes: number): boolean {
    if (this.#waiting.size > 0 || !this.#hasTokens()) return false;
    this.#tokens -= bytes;
    return true;
  }

  /** Calls `onTurn` once tokens for `bytes` were taken; never before this returns. */
  wait(bytes: number, onTurn: () => void): ThrottleTicket {
    const ticket = { bytes, onTurn };
    this.#waiting.add(ticket);
    if (this.#timer === undefined) this.#arm();
    return ticket;
  }

  /** Stops waiting. Does nothing if it has already had its turn. */
  cancel(ticket: ThrottleTicket): void {
    this.#waiting.delete(ticket);
    if (this.#waiting.size > 0) return;
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #hasTokens(): boolean {
    if (this.#bytesPerSecond === Infinity) return true;
    const now = this.#clock.now();
    const earned = ((now - this.#countedAt) * this.#bytesPerSecond) / 1000;
    this.#tokens = Math.min(this.#tokens + earned, this.#bytesPerSecond * burstSeconds);
    this.#countedAt = now;
    return this.#tokens > 0;
  }

  #arm(): void {
    // At least a millisecond, so that rounding cannot turn this into a busy loop.
    const delayMs = 1 + Math.max(0, (-this.#tokens * 1000) / this.#bytesPerSecond);
    this.#timer = this.#clock.setTimer(delayMs, () => this.#resume(() => this.#serve()));
  }

  #serve(): void {
    this.#timer = undefined;
    for (const ticket of this.#waiting) {
      if (!this.#hasTokens()) break;
      this.#waiting.delete(ticket);
      this.#tokens -= ticket.bytes;
      ticket.onTurn();
    }
    if (this.#waiting.size > 0) this.#arm();
  }
}
