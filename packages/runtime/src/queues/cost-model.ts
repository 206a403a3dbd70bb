import { assert } from "@quorate/core";

/** Two amounts give a line only if they differ by this factor. Otherwise noise would decide its slope. */
export const contrastMin = 1.5;

/**
 * The fixed part varies between half and twice its estimate: a sync has jitter, and work that arrives during
 * one waits for it and then for its own. Only a time outside that range says something about the amount.
 */
export const fixedSpread = 2;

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
export class CostModel {
  #fixedMs = 0;
  #unitMs = 0;
  #baseAmount = Infinity;
  #baseMs = 0;
  /** The larger of the two measurements through which the latest line was drawn. */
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

  /** The highest amount per millisecond, fixed part included, since work last took longer than predicted. */
  get provenRate(): number {
    return this.#provenRate;
  }

  /** The largest amount that was measured lately. */
  get largestAmount(): number {
    return this.#largestAmount;
  }

  /** The least amount whose measurement draws a line; 0 until there is a base. */
  get contrastAmount(): number {
    return this.#baseAmount === Infinity ? 0 : Math.ceil(contrastMin * this.#baseAmount);
  }

  get baseMs(): number {
    return this.#baseMs;
  }

  /** Whether two amounts have separated the fixed part from the slope, and the base has not jumped since. */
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
    if (!this.#hasLine || amount > this.#lineAmount) return 0;
    // The slope may come from a small amount that met a stall, which says nothing about a larger one.
    return Math.min(this.#lineMs, this.#fixedMs + this.#unitMs * amount);
  }

  /** The longest time that `amount` is expected to take. */
  longestMs(amount: number): number {
    return fixedSpread * this.#fixedMs + this.#unitMs * amount;
  }

  /**
   * Records that `amount` took `ms`. `peakAmount` also includes later work, which may have shared the same
   * sync. The smallest amount so far becomes the base, and so does one for which `isBase` is set.
   */
  observe(amount: number, ms: number, peakAmount: number = amount, isBase = false): void {
    assert(amount > 0 && peakAmount >= amount && ms >= 0, "a measurement has an amount and a time");
    if (isBase || peakAmount <= this.#baseAmount) {
      const scaledMs = this.#baseMs * Math.max(1, amount / this.#baseAmount);
      if (ms > fixedSpread * Math.max(scaledMs, this.#fixedMs)) this.#hasLine = false;
      this.#baseAmount = peakAmount;
      this.#baseMs = ms;
      // Work that changes nothing may skip its sync, so one fast base lowers the fixed part only a little.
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
    // An error in the fixed part is divided by the amount, so a larger amount gives a more exact slope.
    const isCloser = amount > 2 * this.#largestAmount;
    if (isSlower || isFaster || isCloser || this.#unitMs === 0) {
      this.#unitMs = (ms - trustedShare * fixedMs) / amount;
    }
    this.#provenRate = Math.max(isSlower ? 0 : this.#provenRate, amount / ms);
    this.fade(1 / 2);
    this.#largestAmount = Math.max(this.#largestAmount, amount);
  }

  /**
   * Records that an `amount` which is too small to cost anything took `ms`. If it `isBase`, the slope is
   * unknown again. One base may have met a stall, so the fixed part rises only to the shorter of the last two.
   */
  observeFixed(amount: number, ms: number, isBase: boolean): void {
    const shorterMs = this.#baseAmount === Infinity ? ms : Math.min(ms, this.#baseMs);
    if (isBase) this.observe(amount, ms, amount, true);
    this.#fixedMs = isBase ? Math.max(this.#fixedMs, shorterMs) : Math.min(this.#fixedMs, ms);
  }

  /**
   * Corrects a base that took longer than at least as much work has now taken. Such a base was delayed, and
   * beside it more work would seem to cost nothing.
   */
  boundBase(amount: number, ms: number): void {
    if (amount >= this.#baseAmount) this.#baseMs = Math.min(this.#baseMs, ms);
  }

  /** Like `observe`, for a measurement after a change. It is the base of a line which is yet unknown. */
  rebase(amount: number, ms: number, peakAmount: number): void {
    this.observe(amount, ms, peakAmount, true);
    this.#hasLine = false;
    this.#largestAmount = peakAmount;
  }

  /** Draws the line again from a new base, which was measured right after the other end. */
  redraw(): void {
    if (this.#lineAmount > this.#baseAmount) this.observe(this.#lineAmount, this.#lineMs);
  }

  /**
   * Reduces the largest trusted amount to `share` of itself, since later work may cost more. It does so only
   * if the fixed part is negligible, so that growing back is cheap, and returns whether it has.
   */
  fade(share: number): boolean {
    if (this.#fixedMs < negligibleMs) this.#largestAmount *= share;
    return this.#fixedMs < negligibleMs;
  }
}
