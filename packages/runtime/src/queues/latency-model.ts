import { assert } from "@quorate/core";

/** Two amounts give a line only if they differ by this factor. Otherwise noise would decide its slope. */
export const sampleRatioMin = 1.5;

/**
 * The fixed part varies between half and twice its estimate: a sync has jitter, and work that arrives during
 * one waits for it and then for its own. Only a time outside that range says something about the amount.
 */
export const baseLatencySpread = 2;

/** The share of the fixed part that a slope relies on. The rest of a time is put down to the amount. */
const trustedShare = 0.97;

/**
 * Later work may cost more than what was measured, so an amount is trusted up to this multiple of a measured
 * one. Two such steps lead from a few commands to 16,000, so that a burst takes three round trips.
 */
const growthMax = 64;

/** The fixed part shrinks by this factor when a base takes far less time. Seven such bases halve it. */
const keptShare = 0.9;

/** If the fixed part is this share of a measured time, the rest may be jitter, and not the amount's cost. */
const flatShare = 0.9;

/** With a fixed part below this many milliseconds, a further round trip costs next to nothing. */
const negligibleMs = 0.1;

/**
 * Predicts the delay of work as `fixedMs + amount * unitMs`. The amount may be bytes or commands.
 *
 * The fixed part is a round trip, a sync or a commit, and less work would not shorten it. It is the intercept
 * of the line through two measurements: a small amount, the *base*, and the latest larger one. Until both
 * exist, it is 0. The slope is the steepest that the measurements allow, so that predictions err on the long
 * side.
 */
export class LatencyModel {
  #baseLatencyMs = 0;
  #slopeMs = 0;
  #referenceAmount = Infinity;
  #referenceMs = 0;
  /** The larger of the two measurements through which the latest line was drawn. */
  #fitAmount = 0;
  #fitMs = 0;
  #largestAmount = 0;
  #peakThroughput = 0;
  #hasFit = false;

  /** The part of a delay that does not depend on the amount. */
  get baseLatencyMs(): number {
    return this.#baseLatencyMs;
  }

  /** The time for each unit of the amount. */
  get slopeMs(): number {
    return this.#slopeMs;
  }

  /** The highest amount per millisecond, fixed part included, since work last took longer than predicted. */
  get peakThroughput(): number {
    return this.#peakThroughput;
  }

  /** The largest amount that was measured lately. */
  get largestAmount(): number {
    return this.#largestAmount;
  }

  /** The least amount whose measurement draws a line; 0 until there is a base. */
  get fitAmountMin(): number {
    return this.#referenceAmount === Infinity
      ? 0
      : Math.ceil(sampleRatioMin * this.#referenceAmount);
  }

  get referenceMs(): number {
    return this.#referenceMs;
  }

  /** Whether two amounts have separated the fixed part from the slope, and the base has not jumped since. */
  get hasFit(): boolean {
    return this.#hasFit;
  }

  /** Whether a line has shown a cost of the amount that no variation of the fixed part explains. */
  get isSteep(): boolean {
    return this.#hasFit && this.#fitMs > baseLatencySpread * this.#baseLatencyMs;
  }

  /** Whether nothing shows yet that the amount has a cost, so that the slope is only a precaution. */
  get mayBeFlat(): boolean {
    return !this.#hasFit || flatShare * this.#fitMs <= this.#baseLatencyMs;
  }

  /**
   * The largest amount that adds at most `ms` to the fixed part. Beyond `trustedAmount`, it stays within
   * reach of the amounts that were measured.
   */
  amountWithin(ms: number, trustedAmount = 0): number {
    const amountMax = Math.max(trustedAmount, growthMax * this.#largestAmount);
    return ms <= 0 ? 0 : Math.min(ms / this.#slopeMs, amountMax);
  }

  /** The time that `amount` is known to take; 0 unless a line was measured for at least as much. */
  knownMs(amount: number): number {
    if (!this.#hasFit || amount > this.#fitAmount) return 0;
    // The slope may come from a small amount that met a stall, which says nothing about a larger one.
    return Math.min(this.#fitMs, this.#baseLatencyMs + this.#slopeMs * amount);
  }

  /** The longest time that `amount` is expected to take. */
  longestMs(amount: number): number {
    return baseLatencySpread * this.#baseLatencyMs + this.#slopeMs * amount;
  }

  /**
   * Records that `amount` took `ms`. `peakAmount` also includes later work, which may have shared the same
   * sync. The smallest amount so far becomes the base, and so does one for which `isReference` is set.
   */
  observe(amount: number, ms: number, peakAmount: number = amount, isReference = false): void {
    assert(amount > 0 && peakAmount >= amount && ms >= 0, "a measurement has an amount and a time");
    if (isReference || peakAmount <= this.#referenceAmount) {
      const scaledMs = this.#referenceMs * Math.max(1, amount / this.#referenceAmount);
      if (ms > baseLatencySpread * Math.max(scaledMs, this.#baseLatencyMs)) this.#hasFit = false;
      this.#referenceAmount = peakAmount;
      this.#referenceMs = ms;
      // Work that changes nothing may skip its sync, so one fast base lowers the fixed part only a little.
      if (ms < this.#baseLatencyMs / baseLatencySpread) {
        this.#baseLatencyMs *= keptShare;
        this.#hasFit = false;
        return;
      }
    } else if (amount >= sampleRatioMin * this.#referenceAmount) {
      const slope = Math.max(0, ms - this.#referenceMs) / (amount - this.#referenceAmount);
      this.#baseLatencyMs = Math.max(0, this.#referenceMs - slope * this.#referenceAmount);
      this.#hasFit = true;
      this.#fitAmount = amount;
      this.#fitMs = ms;
    }
    const baseLatencyMs = (this.#baseLatencyMs = Math.min(this.#baseLatencyMs, ms));
    const isSlower = ms > this.longestMs(amount);
    const isFaster = ms < baseLatencyMs / baseLatencySpread + this.#slopeMs * amount;
    // An error in the fixed part is divided by the amount, so a larger amount gives a more exact slope.
    const isCloser = amount > 2 * this.#largestAmount;
    if (isSlower || isFaster || isCloser || this.#slopeMs === 0) {
      this.#slopeMs = (ms - trustedShare * baseLatencyMs) / amount;
    }
    this.#peakThroughput = Math.max(isSlower ? 0 : this.#peakThroughput, amount / ms);
    this.fade(1 / 2);
    this.#largestAmount = Math.max(this.#largestAmount, amount);
  }

  /**
   * Records that an `amount` which is too small to cost anything took `ms`. If it `isReference`, the slope is
   * unknown again. One base may have met a stall, so the fixed part rises only to the shorter of the last two.
   */
  observeBaseLatency(amount: number, ms: number, isReference: boolean): void {
    const shorterMs = this.#referenceAmount === Infinity ? ms : Math.min(ms, this.#referenceMs);
    if (isReference) this.observe(amount, ms, amount, true);
    this.#baseLatencyMs = isReference
      ? Math.max(this.#baseLatencyMs, shorterMs)
      : Math.min(this.#baseLatencyMs, ms);
  }

  /**
   * Corrects a base that took longer than at least as much work has now taken. Such a base was delayed, and
   * beside it more work would seem to cost nothing.
   */
  boundReference(amount: number, ms: number): void {
    if (amount >= this.#referenceAmount) this.#referenceMs = Math.min(this.#referenceMs, ms);
  }

  /** Like `observe`, for a measurement after a change. It is the base of a line which is yet unknown. */
  resetReference(amount: number, ms: number, peakAmount: number): void {
    this.observe(amount, ms, peakAmount, true);
    this.#hasFit = false;
    this.#largestAmount = peakAmount;
  }

  /** Draws the line again from a new base, which was measured right after the other end. */
  refit(): void {
    if (this.#fitAmount > this.#referenceAmount) this.observe(this.#fitAmount, this.#fitMs);
  }

  /**
   * Reduces the largest trusted amount to `share` of itself, since later work may cost more. It does so only
   * if the fixed part is negligible, so that growing back is cheap, and returns whether it has.
   */
  fade(share: number): boolean {
    if (this.#baseLatencyMs < negligibleMs) this.#largestAmount *= share;
    return this.#baseLatencyMs < negligibleMs;
  }
}
