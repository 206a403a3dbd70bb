import type { CommandWindow } from "./command-window.ts";
import { baseLatencySpread } from "./latency-model.ts";

/**
 * Refusals are counted in intervals of this many milliseconds. The value is empirical. `refusal-meter.test.ts`
 * fails with four times this value.
 */
const intervalMs = 1000;

/**
 * In such an interval, *many* commands are refused if they are this many, and have this share of the bytes. Both
 * values are empirical.
 */
const countMin = 3;
const shareMin = 0.1;

/**
 * Chance may leave an interval with fewer, and long round trips refuse in waves. So intervals that are up to this
 * many milliseconds apart belong together, and only so long without any refusal ends them.
 */
const gapMsMax = 2 * intervalMs;

/** A command that was refused for lack of time. */
export interface Refused {
  readonly timeoutMs: number;
  readonly costBytes: number;
}

/**
 * Says for how long a queue has kept refusing many commands while it served others. Commands with short timeouts
 * are refused before they can form a standing queue, so nothing else shows their overload. The result goes to the
 * replica's monitors of bottlenecks and of health, and so raises the finding `overloaded`. No command waits or is
 * refused because of it.
 */
export class RefusalMeter {
  /** The end of the current interval, which began with a refusal. */
  #endsAt = -Infinity;
  #count = 0;
  #refused = 0;
  #served = 0;
  #refusedAt = -Infinity;
  /** The latest run of intervals with many refusals. */
  #since = 0;
  #until = -Infinity;

  /** Counts a command only if an idle group would have served it, since no other is a sign of overload. */
  onLate({ timeoutMs, costBytes }: Refused, window: CommandWindow, now: number): void {
    const idleMs = baseLatencySpread * window.leastLatencyMs(costBytes);
    if (timeoutMs > idleMs) this.onRefused(costBytes, now);
  }

  onServed(costBytes: number, now: number): void {
    if (now < this.#endsAt) this.#served += costBytes;
  }

  onRefused(costBytes: number, now: number): void {
    if (now >= this.#endsAt) {
      this.#endInterval();
      this.#endsAt = now + intervalMs;
    }
    this.#count++;
    this.#refused += costBytes;
    this.#refusedAt = now;
  }

  /** A queue that commands pass before this one has kept refusing many of them for `ms`. */
  onRefusedAhead(ms: number, now: number): void {
    this.#extend(now - ms, now);
    this.#refusedAt = now;
  }

  /** For how long many commands have been refused; 0 if that is over. */
  refusingMs(now: number): number {
    if (now >= this.#endsAt) this.#endInterval();
    const isOver = now - this.#refusedAt > gapMsMax || now - this.#until > gapMsMax + intervalMs;
    return isOver ? 0 : this.#until - this.#since;
  }

  #endInterval(): void {
    const isMany =
      this.#count >= countMin && this.#refused >= shareMin * (this.#refused + this.#served);
    // A group that serves nothing is down or stalled, and other findings say so.
    if (isMany && this.#served > 0) this.#extend(this.#endsAt - intervalMs, this.#endsAt);
    this.#count = this.#refused = this.#served = 0;
  }

  #extend(since: number, until: number): void {
    this.#since = since - this.#until < gapMsMax ? Math.min(this.#since, since) : since;
    this.#until = Math.max(this.#until, until);
  }
}
