import { assert } from "@quorate/core";

/** A line through two amounts would multiply the noise of their times, unless one is half as large again. */
const contrastMin = 1.5;

/**
 * The fixed part varies between half and twice its estimate: a sync has jitter, and work that arrives during
 * one waits for it and then for its own. Only a time outside that range says something about the amount.
 */
const fixedSpread = 2;

/** The share of the fixed part that a slope relies on. The rest of a time is put down to the amount. */
const trustedShare = 0.97;

/**
 * Later work may cost more than what was measured, so an amount is trusted up to this multiple of a measured
 * one. Two such steps lead from a few commands to 16,000, so that a burst takes three rounds.
 */
const growthMax = 64;

/** What is left of the fixed part after a base that took far less. Seven in a row halve it. */
const keptShare = 0.9;

/** If the fixed part is this share of a time, the rest may be jitter. */
const flatShare = 0.9;

/** Below this fixed part, in milliseconds, further rounds cost next to nothing. */
const negligibleMs = 0.1;

/**
 * Predicts the delay of work as `fixedMs + amount * unitMs`. The amount may be bytes or commands.
 *
 * The fixed part is a round trip, a sync or a commit, and less work would not shorten it. It is the height of
 * a line through a small amount, the *base*, and the latest larger one. Until there are two such amounts, it
 * is 0. The slope is the steepest that the measurements allow, so that predictions err on the long side.
 */
export class CostModel {
  #fixedMs = 0;
  #unitMs = 0;
  #baseAmount = Infinity;
  #baseMs = 0;
  /** The other end of the latest line. */
  #lineAmount = 0;
  #lineMs = 0;
  #largestAmount = 0;
  #provenRate = 0;
  #hasLine = false;

  /** The part of a delay that does not depend on the amount. */
  get fixedMs(): number {
    return this.#fixedMs;
  }

  /** The time for each unit of the amount. */
  get unitMs(): number {
    return this.#unitMs;
  }

  /** The most that was done in a millisecond, with the fixed part included, since work was last slower. */
  get provenRate(): number {
    return this.#provenRate;
  }

  /** The largest amount that was measured lately. */
  get largestAmount(): number {
    return this.#largestAmount;
  }

  /** The time that the base took. */
  get baseMs(): number {
    return this.#baseMs;
  }

  /** Whether two amounts have told the parts apart, and the time of the base has not jumped since. */
  get hasLine(): boolean {
    return this.#hasLine;
  }

  /** Whether a line has shown a cost of the amount that no variation of the fixed part explains. */
  get isSteep(): boolean {
    return this.#hasLine && this.#lineMs > fixedSpread * this.#fixedMs;
  }

  /** Whether nothing shows yet that the amount has a cost, so that the slope is only a precaution. */
  get mayBeFlat(): boolean {
    return !this.#hasLine || flatShare * this.#lineMs <= this.#fixedMs;
  }

  /**
   * The largest amount that adds at most `ms` to the fixed part. Beyond `trustedAmount`, it stays within
   * reach of the amounts that were measured.
   */
  amountWithin(ms: number, trustedAmount = 0): number {
    const amountMax = Math.max(trustedAmount, growthMax * this.#largestAmount);
    return ms <= 0 ? 0 : Math.min(ms / this.#unitMs, amountMax);
  }

  /** The time that `amount` is known to take; 0 unless a line was measured for at least as much. */
  knownMs(amount: number): number {
    return this.#hasLine && amount <= this.#lineAmount ? this.#fixedMs + this.#unitMs * amount : 0;
  }

  /** The longest time that `amount` is expected to take. */
  longestMs(amount: number): number {
    return fixedSpread * this.#fixedMs + this.#unitMs * amount;
  }

  /**
   * `amount` took `ms`. With later work that may have shared its sync, there was `peakAmount`. The smallest
   * amount so far becomes the base, and so does any that `isBase`.
   */
  observe(amount: number, ms: number, peakAmount: number = amount, isBase = false): void {
    assert(amount > 0 && peakAmount >= amount && ms >= 0, "a measurement has an amount and a time");
    if (isBase || peakAmount <= this.#baseAmount) {
      const scaledMs = this.#baseMs * Math.max(1, amount / this.#baseAmount);
      if (ms > fixedSpread * Math.max(scaledMs, this.#fixedMs)) this.#hasLine = false;
      this.#baseAmount = peakAmount;
      this.#baseMs = ms;
      // Work that changes nothing may skip its sync, so the fixed part is given up only slowly.
      if (ms < this.#fixedMs / fixedSpread) {
        this.#fixedMs *= keptShare;
        this.#hasLine = false;
        return;
      }
    } else if (amount >= contrastMin * this.#baseAmount) {
      const slope = Math.max(0, ms - this.#baseMs) / (amount - this.#baseAmount);
      this.#fixedMs = Math.max(0, this.#baseMs - slope * this.#baseAmount);
      this.#hasLine = true;
      this.#lineAmount = amount;
      this.#lineMs = ms;
    }
    const fixedMs = (this.#fixedMs = Math.min(this.#fixedMs, ms));
    const isSlower = ms > this.longestMs(amount);
    const isFaster = ms < fixedMs / fixedSpread + this.#unitMs * amount;
    // The doubt about the fixed part is spread over the amount, so a larger one gives a closer slope.
    const isCloser = amount > 2 * this.#largestAmount;
    if (isSlower || isFaster || isCloser || this.#unitMs === 0) {
      this.#unitMs = (ms - trustedShare * fixedMs) / amount;
    }
    this.#provenRate = Math.max(isSlower ? 0 : this.#provenRate, amount / ms);
    this.fade(1 / 2);
    this.#largestAmount = Math.max(this.#largestAmount, amount);
  }

  /** Draws the line again from a new base, which was measured right after the other end. */
  redraw(): void {
    if (this.#lineAmount > this.#baseAmount) this.observe(this.#lineAmount, this.#lineMs);
  }

  /**
   * Trusts only `share` of the largest amount, if it takes next to no time to get there again. Returns
   * whether that is so.
   */
  fade(share: number): boolean {
    if (this.#fixedMs < negligibleMs) this.#largestAmount *= share;
    return this.#fixedMs < negligibleMs;
  }
}
