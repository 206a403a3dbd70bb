import { assert } from "@quorate/core";

/** Two samples give a fit only if their amounts differ by this factor. Otherwise noise would decide the slope. */
export const sampleRatioMin = 1.5;

/**
 * The base latency varies between half and twice its estimate: a sync has jitter, and work that arrives during
 * one waits for it and then for its own. Only a time outside that range says something about the amount.
 */
export const baseLatencySpread = 2;

/**
 * The share of the base latency that is subtracted from a sample to get the slope. The rest is put down to the
 * amount, so that the slope errs on the steep side. The value is empirical. `call-queue.test.ts` fails with four
 * times this value.
 */
const trustedShare = 0.97;

/**
 * Later work may cost more than what was measured, so an amount is trusted up to this multiple of a measured
 * one. Two such steps lead from a few commands to 16,000, so that a burst takes three round trips.
 */
const growthMax = 64;

/**
 * The base latency shrinks by this factor when a reference sample takes far less time. Seven such samples halve
 * it.
 */
const keptShare = 0.9;

/**
 * If the base latency is this share of a sample, the rest may be jitter, and not the amount's cost. The value is
 * empirical. `test/admission-window.test.ts` fails with four times this value.
 */
const flatShare = 0.9;

/** With a base latency below this many milliseconds, a further round trip costs next to nothing. */
const negligibleMs = 0.1;

/**
 * Predicts the latency of work as `baseLatencyMs + amount * slopeMs`, which is the usual model of latency plus
 * size over bandwidth. The amount may be bytes or commands. `CommandWindow` uses it to limit the work in flight,
 * and `BatchSize` to size the calls of `apply`.
 *
 * The *base latency* is a round trip, a sync or a commit, and less work would not shorten it. The model is not a
 * regression over many samples. Its *fit* is the straight line through just two: the *reference sample*, which
 * has a small amount, and the latest larger one. The base latency is that line's intercept, and is 0 until both
 * samples exist, unless `observeBaseLatency` sets it. The slope is the steepest that the samples allow, so that
 * predictions err on the long side.
 */
export class LatencyModel {
  #baseLatencyMs = 0;
  #slopeMs = 0;
  #referenceAmount = Infinity;
  #referenceMs = 0;
  /** The larger of the two samples of the latest fit. */
  #fitAmount = 0;
  #fitMs = 0;
  #largestAmount = 0;
  #peakThroughput = 0;
  #hasFit = false;

  /** The part of the latency that does not depend on the amount. */
  get baseLatencyMs(): number {
    return this.#baseLatencyMs;
  }

  /** The time for each unit of the amount. */
  get slopeMs(): number {
    return this.#slopeMs;
  }

  /** The highest amount per millisecond, base latency included, since work last took longer than predicted. */
  get peakThroughput(): number {
    return this.#peakThroughput;
  }

  /** The largest amount that was measured lately. */
  get largestAmount(): number {
    return this.#largestAmount;
  }

  /** The least amount whose sample gives a fit; 0 until there is a reference sample. */
  get fitAmountMin(): number {
    return this.#referenceAmount === Infinity
      ? 0
      : Math.ceil(sampleRatioMin * this.#referenceAmount);
  }

  /** The latency of the reference sample; 0 until there is one. */
  get referenceMs(): number {
    return this.#referenceMs;
  }

  /**
   * Whether two samples have separated the base latency from the slope, and no reference sample has contradicted
   * them since.
   */
  get hasFit(): boolean {
    return this.#hasFit;
  }

  /** Whether the fit shows a cost of the amount that no variation of the base latency explains. */
  get isSteep(): boolean {
    return this.#hasFit && this.#fitMs > baseLatencySpread * this.#baseLatencyMs;
  }

  /** Whether nothing shows yet that the amount has a cost, so that the slope is only a precaution. */
  get mayBeFlat(): boolean {
    return !this.#hasFit || flatShare * this.#fitMs <= this.#baseLatencyMs;
  }

  /**
   * The largest amount that adds at most `ms` to the base latency. Beyond `trustedAmount`, it is also at most
   * `growthMax` times the largest amount that was measured.
   */
  amountWithin(ms: number, trustedAmount = 0): number {
    const amountMax = Math.max(trustedAmount, growthMax * this.#largestAmount);
    return ms <= 0 ? 0 : Math.min(ms / this.#slopeMs, amountMax);
  }

  /** The time that `amount` is known to take; 0 unless there is a fit through at least as large an amount. */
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
   * Records the sample that `amount` took `ms`. `peakAmount` also includes later work, which may have shared the
   * same sync. The sample becomes the reference if its amount is the smallest so far, or if `isReference` is set.
   */
  observe(amount: number, ms: number, peakAmount: number = amount, isReference = false): void {
    assert(amount > 0 && peakAmount >= amount && ms >= 0, "a measurement has an amount and a time");
    if (isReference || peakAmount <= this.#referenceAmount) {
      const scaledMs = this.#referenceMs * Math.max(1, amount / this.#referenceAmount);
      if (ms > baseLatencySpread * Math.max(scaledMs, this.#baseLatencyMs)) this.#hasFit = false;
      this.#referenceAmount = peakAmount;
      this.#referenceMs = ms;
      // Work that changes nothing may skip its sync, so one fast sample lowers the base latency only a little.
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
    // An error in the base latency is divided by the amount, so a larger amount gives a more exact slope.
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
   * unknown again. One sample may have met a stall, so the base latency rises only to the shorter of the last two
   * reference samples.
   */
  observeBaseLatency(amount: number, ms: number, isReference: boolean): void {
    const shorterMs = this.#referenceAmount === Infinity ? ms : Math.min(ms, this.#referenceMs);
    if (isReference) this.observe(amount, ms, amount, true);
    this.#baseLatencyMs = isReference
      ? Math.max(this.#baseLatencyMs, shorterMs)
      : Math.min(this.#baseLatencyMs, ms);
  }

  /**
   * Corrects a reference sample that took longer than at least as much work has now taken. Such a sample was
   * delayed, and beside it more work would seem to cost nothing.
   */
  boundReference(amount: number, ms: number): void {
    if (amount >= this.#referenceAmount) this.#referenceMs = Math.min(this.#referenceMs, ms);
  }

  /**
   * Like `observe`, for the first sample after the path has changed. It becomes the reference, and the fit is
   * void.
   */
  resetReference(amount: number, ms: number, peakAmount: number): void {
    this.observe(amount, ms, peakAmount, true);
    this.#hasFit = false;
    this.#largestAmount = peakAmount;
  }

  /** Fits the line again, through a new reference sample that was measured right after the larger sample. */
  refit(): void {
    if (this.#fitAmount > this.#referenceAmount) this.observe(this.#fitAmount, this.#fitMs);
  }

  /**
   * Reduces the largest trusted amount to `share` of itself, since later work may cost more. It does so only
   * if the base latency is negligible, so that growing back is cheap, and returns whether it has.
   */
  fade(share: number): boolean {
    if (this.#baseLatencyMs < negligibleMs) this.#largestAmount *= share;
    return this.#baseLatencyMs < negligibleMs;
  }
}
