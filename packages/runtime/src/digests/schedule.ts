import type { LogIndex } from "@quorate/core";

/** Digests may take at most the total time divided by this number. */
const timePerDigestTime = 20;

/**
 * For how long digests may run in a burst, in milliseconds. So a young group makes all its frequent
 * comparisons while they are cheap, and a quick digest that meets a garbage collection postpones nothing.
 */
const burstMs = 250;

/** The time that digests may take. The replicas of a host have one budget, since they have one thread. */
export class DigestBudget {
  /** When the digests so far will have taken no more than their share of the time. */
  #balancedAt = Number.NEGATIVE_INFINITY;

  /** Counts a digest. Returns how long its replica should wait before the next one, in milliseconds. */
  spend(beganAt: number, endedAt: number): number {
    const costMs = timePerDigestTime * (endedAt - beganAt);
    this.#balancedAt = Math.max(this.#balancedAt, beganAt) + costMs;
    return Math.max(0, this.#balancedAt - endedAt - timePerDigestTime * burstMs);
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
  #latest: { index: LogIndex; endedAt: number; pauseMs: number } | undefined;

  constructor(budget: DigestBudget) {
    this.#budget = budget;
  }

  /** Whether to take a digest at `index`, which the state machine has reached `now`. */
  isDue(index: LogIndex, now: number): boolean {
    const latest = this.#latest;
    if (latest === undefined) return true;
    const msPerEntry = (now - latest.endedAt) / (index - latest.index);
    return largestPowerOfTwoIn(index) * msPerEntry >= latest.pauseMs;
  }

  /** The digest at `index` was computed between these two times. */
  onTaken(index: LogIndex, beganAt: number, endedAt: number): void {
    this.#latest = { index, endedAt, pauseMs: this.#budget.spend(beganAt, endedAt) };
  }
}

/** The largest power of two that divides `index`, which may be too large for operators on bits. */
function largestPowerOfTwoIn(index: LogIndex): number {
  let power = 1;
  while (index % (2 * power) === 0) power *= 2;
  return power;
}
