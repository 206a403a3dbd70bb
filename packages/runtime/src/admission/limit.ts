import { FixedDelay, type Round } from "./fixed-delay.ts";

/** A limit is at most this many times an amount that was measured, unless the caller knows better. */
export const growthMax = 16;

/** The fixed delay is allowed this many times, so that it takes less than a third of a full round. */
export const fixedFactor = 3;

/** After this many rounds with about the same amount, a larger one measures the fixed delay. */
const alikeCountMax = 6;
const probeFactor = 1.7;

/**
 * Beyond this target, such a round would take too much of the time that its commands have left, so a smaller
 * one measures the fixed delay. One small round is enough if its time is exact. Otherwise it would wait
 * behind the round before it, so the fixed delay fades until the rounds have become small enough.
 */
const probedMsMax = 1000;

/**
 * Finds the amount of work, in bytes or in commands, that is done within a given time.
 *
 * A delay has a part that grows with the amount, and a fixed part, such as a round trip or a sync. A lower
 * limit shortens only the first. So the fixed part is allowed in addition.
 */
export class DelayLimit {
  #amount = 0;
  #targetMs = 0;
  /** This is 1, except in a round that measures the fixed delay with another amount. */
  #factor = 1;
  /** The amount that is expected to be done in a millisecond, however far the limit may grow. */
  #rate: number;
  /** An amount that is taken to need no time, for lack of a measurement. */
  #assumed = 0;
  readonly #fixed = new FixedDelay();

  /** `rate` is the amount in a millisecond that is expected until the first round. */
  constructor(rate: number) {
    this.#rate = rate;
  }

  /** The limit, as the rounds have set it. */
  get usualAmount(): number {
    return this.#amount;
  }

  /** The limit for this round. */
  get amount(): number {
    return this.#factor * this.#amount;
  }

  /** The part of the delay that does not depend on the amount. */
  get fixedMs(): number {
    return this.#fixed.ms;
  }

  /** The amount that is expected to take `ms`. */
  amountWithin(ms: number): number {
    return Math.max(this.#assumed, this.#rate * ms);
  }

  /** Sets the limit from `round`, for a queue of `queueMs`, and to at most `growth` times its amount. */
  onRound(round: Round, queueMs: number, growth: number = growthMax): void {
    const { amount, delayMs } = round;
    this.#fixed.onRound(round, this.#targetMs > probedMsMax && !round.isExact);
    const targetMs = (this.#targetMs = queueMs + fixedFactor * this.#fixed.ms);
    const { baseMs, alikeCount } = this.#fixed;
    const isProbeDue = alikeCount > 0 && alikeCount % alikeCountMax === 0;
    this.#factor = isProbeDue ? probeFactorOf(round, targetMs) : 1;
    const linear = (targetMs - baseMs) / (delayMs - baseMs);
    const scale = Math.max(targetMs / delayMs, round.isBurst ? Math.min(linear, growthMax) : 0);
    // A small round between large ones does not take back all that they have shown.
    const kept = Math.min(this.#amount / 2, amount * linear);
    this.#amount = Math.max(amount * Math.min(scale, growth), kept);
    this.#rate = Math.max(amount * scale, kept) / targetMs;
    this.#assumed = 0;
  }

  /** Lowers the limit to `amount`, until the next round. */
  lower(amount: number): void {
    this.#amount = Math.min(this.#amount, amount);
    this.#factor = 1;
  }

  /** Raises the limit to `amount`, until the next round. */
  raise(amount: number): void {
    this.#amount = Math.max(this.#amount, amount);
  }

  /** Like `raise`, and lets in that much however little time the commands have. */
  assume(amount: number): void {
    this.raise(amount);
    this.#assumed = amount;
  }

  /** Replaces an assumed amount by what the beginning of a round has shown, for a queue of `queueMs`. */
  onQueueSeen({ amount, delayMs }: Round, queueMs: number): void {
    if (this.#assumed === 0) return;
    const queuedMs = delayMs - this.#fixed.ms;
    this.#assumed = this.#amount = Math.min(
      this.#amount,
      (amount * (queueMs + this.#fixed.ms)) / queuedMs,
    );
  }
}

function probeFactorOf({ isExact }: Round, targetMs: number): number {
  if (targetMs <= probedMsMax) return probeFactor;
  return isExact ? 1 / probeFactor : 1;
}
