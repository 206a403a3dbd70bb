import type { LogIndex } from "@quorate/core";

/** Digests may take at most the total time divided by this number. */
const timePerDigestTime = 20;

/**
 * For how long digests may run in a burst, in milliseconds. So a young group makes all its frequent
 * comparisons while they are cheap, and a quick digest that meets a garbage collection postpones nothing.
 */
const burstMs = 250;

/** A digest by time waits this many times as long as the last one took, since nothing else may be going on. */
const timePerTimedDigestTime = 100;

/** The time between the turns of replicas that wait for the budget, in milliseconds. */
const turnMs = 10;

/** For how long a digest that has not ended keeps those replicas waiting, in milliseconds. It may hang. */
const runMsMax = 10_000;

/** The time that digests may take. The replicas of a host have one budget, since they have one thread. */
export class DigestBudget {
  /** When the digests so far will have taken no more than their share of the time. */
  #balancedAt = Number.NEGATIVE_INFINITY;
  /** Until when the latest digest keeps those waiting that can wait. */
  #busyUntil = Number.NEGATIVE_INFINITY;
  /** The last turn that `waitMs` has given out. */
  #turnAt = Number.NEGATIVE_INFINITY;

  /** A digest begins. `spend` follows. */
  begin(now: number): void {
    this.#busyUntil = now + runMsMax;
  }

  /** Counts a digest. Returns how long its replica should wait before the next one, in milliseconds. */
  spend(beganAt: number, endedAt: number): number {
    const costMs = timePerDigestTime * (endedAt - beganAt);
    this.#balancedAt = Math.max(this.#balancedAt, beganAt) + costMs;
    this.#busyUntil = endedAt;
    return this.debtMs(endedAt);
  }

  /** How long it takes until digests are within the budget again, in milliseconds. */
  debtMs(now: number): number {
    return Math.max(0, this.#balancedAt - now - timePerDigestTime * burstMs);
  }

  /**
   * Returns 0 if a digest that can wait may begin now, and otherwise when to ask again, in milliseconds. So the
   * groups of a host that have come to rest together take their digests one by one.
   */
  waitMs(now: number): number {
    const debtMs = this.debtMs(now);
    if (debtMs === 0 && now >= this.#busyUntil + turnMs / 2) return 0;
    this.#turnAt = Math.max(this.#turnAt, now + debtMs) + turnMs;
    return this.#turnAt - now;
  }
}

/**
 * Chooses which of the agreed indexes get a digest, so that digests stay within a budget.
 *
 * If each member took the first index after its pause, members would hardly ever choose the same one. So a
 * member takes the multiples of a power of two that is large enough for its pause. The indexes of a slow
 * member are then among those of a faster one, and among those of a member that leaves none out.
 */
export class DigestSchedule {
  readonly #budget: DigestBudget;
  #latest: { index: LogIndex; endedAt: number; pauseMs: number; timedPauseMs: number } | undefined;

  constructor(budget: DigestBudget) {
    this.#budget = budget;
  }

  /** Whether to take a digest at `index`, which the state machine has reached `now`. */
  isDue(index: LogIndex, now: number, isTimed = false): boolean {
    const latest = this.#latest;
    if (latest === undefined) return !isTimed || this.#budget.debtMs(now) === 0;
    const msPerEntry = (now - latest.endedAt) / (index - latest.index);
    return (
      largestPowerOfTwoIn(index) * msPerEntry >= (isTimed ? latest.timedPauseMs : latest.pauseMs)
    );
  }

  /** Like `DigestBudget.waitMs`, for the digest of a state that is at rest. */
  waitMs(now: number): number {
    const latest = this.#latest;
    const ownMs = latest === undefined ? 0 : latest.endedAt + latest.timedPauseMs - now;
    return ownMs > 0 ? ownMs : this.#budget.waitMs(now);
  }

  /** A digest begins. `onTaken` follows. */
  onBegun(now: number): void {
    this.#budget.begin(now);
  }

  /** The digest at `index` was computed between these two times. */
  onTaken(index: LogIndex, beganAt: number, endedAt: number): void {
    const pauseMs = this.#budget.spend(beganAt, endedAt);
    const timedPauseMs = Math.max(pauseMs, timePerTimedDigestTime * (endedAt - beganAt));
    this.#latest = { index, endedAt, pauseMs, timedPauseMs };
  }
}

/** The largest power of two that divides `index`, which may be too large for operators on bits. */
function largestPowerOfTwoIn(index: LogIndex): number {
  let power = 1;
  while (index % (2 * power) === 0) power *= 2;
  return power;
}
