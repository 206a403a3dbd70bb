import { sampleRatioMin, LatencyModel, baseLatencySpread } from "../queues/latency-model.ts";
import { burstCountOf, stallMs } from "../queues/command-window.ts";
import type { ApplyLatency } from "../queues/latency-estimator.ts";

/** A call may get so many commands after one cheap command. At 30 ms each, they block for a second. */
const firstCountMax = 32;

/** A call that does not block the event loop may take this many times the target. The value is empirical. */
const unblockedFactor = 8;

/**
 * The commands of such a call may also take this many times the call's base latency, which is then a sixth of its
 * time. But reads wait for the call, so this allowance ends at `workMsMax`.
 */
const workPerCall = 5;
const workMsMax = 600;

/**
 * After this many *full* calls, which have as many commands as the limit allows, a call of another size gives the
 * model a new fit. That costs at most 3 %.
 */
const fullCountMax = 16;

/**
 * Adaptive batching: decides how many commands one call of `apply` gets, from how long earlier calls took. A call
 * that is too large delays heartbeats or reads, and calls that are too small waste throughput. The size never
 * affects what is applied, or in which order. A leader's `CommandWindow` reads the same measurements, to limit
 * the commands in flight.
 *
 * A `LatencyModel` *fits* a straight line through two calls of different sizes. Its intercept, the *base
 * latency*, is the cost of a call itself, such as the sync of a transaction. Its slope is the cost of each
 * command, and is *steep* if jitter cannot explain it. Smaller calls reduce only the second cost, and pay the
 * first more often. So the commands of a call may take the *target*, which is the state machine's time slice on
 * the event loop, or as long as the base latency if that is more.
 *
 * The first call has one command. Until its commands are seen to cost anything, a call that does not block the
 * event loop takes all that a leader admits, which may be 512 commands at first, and a second of work or more.
 * Beyond those, no call has more than 64 times as many as an earlier one. A database with a slow sync needs about
 * three calls for its first burst.
 *
 * Where the base latency is next to nothing, the limit falls back to `firstCountMax` once batches are small
 * again. Elsewhere it stays.
 */
export class BatchSize implements ApplyLatency {
  readonly model: LatencyModel = new LatencyModel();
  readonly #targetMs: number;
  /** The first call has one command, which gives the model its reference sample. */
  #countMax = 1;
  #fullCount = 0;
  /** How many calls of two commands in a row have led to a limit of 1. */
  #pairCount = 0;
  /** How many calls in a row have stalled. */
  #stallCount = 0;
  #workShare = 1;

  constructor(targetMs: number) {
    this.#targetMs = targetMs;
  }

  /** The most commands for the next call; at least 1. */
  get countMax(): number {
    return this.#countMax;
  }

  get workShare(): number {
    return this.#workShare;
  }

  get wasStall(): boolean {
    return this.#stallCount === 1;
  }

  /** Notes that a call with `count` commands took `ms`, in which it `hasBlocked` the event loop or not. */
  onCall(count: number, ms: number, hasBlocked = true): void {
    const { model } = this;
    if (count >= this.#countMax) this.#fullCount = (this.#fullCount + 1) % fullCountMax;
    // A single stall, as for a lock of the database, says nothing about the next call. Two in a row do.
    const isUsual = !hasBlocked && model.hasFit && count <= 2 * model.largestAmount;
    const isStall = isUsual && ms > stallMs + model.longestMs(count);
    this.#stallCount = isStall ? this.#stallCount + 1 : 0;
    if (!this.wasStall) this.#observe(count, ms);
    const fitting = Math.floor(hasBlocked ? this.#blockingCount() : this.#awaitedCount());
    this.#workShare = model.isSteep
      ? 1 - model.baseLatencyMs / (model.baseLatencyMs + fitting * model.slopeMs)
      : 1;
    // A call of two that shows costly commands may also have met a slow one. Unless calls block, it does
    // little harm to try two again: at once, and then at intervals that double.
    if (fitting > 1) this.#pairCount = 0;
    else if (count === 2 && !hasBlocked) {
      this.#fullCount = Math.max(0, fullCountMax - 2 ** this.#pairCount++);
    }
    const isDue = this.#fullCount === fullCountMax - 1;
    // One slow command can make all seem costly, and calls of one command would never show otherwise. So
    // the limit falls to 1 only after a full call of two.
    const isInDoubt = fitting === 1 && this.#countMax > Math.min(count, 2);
    if (isInDoubt) this.#countMax = 2;
    else this.#countMax = isDue ? otherCount(fitting) : fitting;
  }

  /** No call was made for a while. The next burst may have costlier commands. */
  onIdle(): void {
    if (this.model.fade(0)) this.#countMax = Math.min(this.#countMax, firstCountMax);
  }

  /**
   * The model's reference sample is the smaller of the two calls of its fit. A call that was delayed makes a poor
   * one: beside it, more commands seem to cost nothing. So a call that shows the delay takes its place. But a
   * call that is much faster than the slope allows shows that the larger call was the delayed one.
   */
  #observe(count: number, ms: number): void {
    const { model } = this;
    const { isSteep } = model;
    const fitsSlope = isSteep && sampleRatioMin * ms >= model.slopeMs * count;
    const isReference =
      ms < (fitsSlope ? model.referenceMs : model.referenceMs / baseLatencySpread);
    model.observe(count, ms, count, isReference);
    if (isReference && isSteep) model.refit();
  }

  /** One size of call cannot separate the two costs, so until they are known, the limit is at least 2. */
  #blockingCount(): number {
    const { model } = this;
    const workMs = Math.max(this.#targetMs, model.baseLatencyMs);
    return Math.max(model.hasFit ? 1 : 2, model.amountWithin(workMs, firstCountMax));
  }

  /** If commands seem to cost nothing, one call takes a whole burst. A remainder would need another call. */
  #awaitedCount(): number {
    const { model } = this;
    if (model.mayBeFlat) return burstCountOf(model);
    const shareMs = Math.min(workPerCall * model.baseLatencyMs, workMsMax);
    const workMs = Math.max(unblockedFactor * this.#targetMs, shareMs, model.baseLatencyMs);
    return Math.max(1, model.amountWithin(workMs, firstCountMax));
  }
}

/** A number of commands that gives a fit together with the usual `count`. */
function otherCount(count: number): number {
  return count === 1 ? 2 : 1;
}
