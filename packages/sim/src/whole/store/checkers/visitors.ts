import { Draw } from "../../../engine/draw.ts";
import type { ReferenceStore } from "../model/reference-store.ts";
import { ToleranceChecker } from "./tolerance.ts";

/** Separates the random numbers for visitors from all others. */
const visitorStream = 5_000_000;

/** The last of these limits is too small to share, and so exact. */
const limits = [
  { limit: 12, tolerance: 1 },
  { limit: 180, tolerance: 1 },
  { limit: 360, tolerance: 0.5 },
  { limit: 900, tolerance: 0.1 },
  { limit: 1000, tolerance: 0.25 },
  { limit: 5, tolerance: 0.5 },
] as const;

interface VisitorsPlan {
  readonly seed: number;
  readonly prefix: string;
  /** The time between two new visitors, in milliseconds. */
  readonly roundMs: number;
  /** The rate of the slowest clock, where 1 is right. */
  readonly rateMin: number;
}

/** The visitors of one group. Each has a rate limit with a tolerance, and a checker for it. */
export class Visitors {
  readonly plan: VisitorsPlan;
  readonly #checkers = new Map<number, ToleranceChecker>();
  readonly #reference: ReferenceStore;

  constructor(reference: ReferenceStore, plan: VisitorsPlan) {
    this.#reference = reference;
    this.plan = plan;
  }

  /** The world's time, in whole milliseconds. */
  get nowMs(): number {
    return Math.floor(this.#reference.now().worldMs);
  }

  /** Checks the counts that have arrived after the last call of their visitor. */
  finish(): void {
    for (const checker of this.#checkers.values()) checker.check();
  }

  /** The checker of the visitor who first comes in `round`. */
  checkerOf(round: number): ToleranceChecker {
    const known = this.#checkers.get(round);
    if (known !== undefined) return known;
    const { seed, prefix, roundMs, rateMin } = this.plan;
    const draw = new Draw(seed, visitorStream + round);
    const windowMs = Math.ceil(draw.pick([0.1, 1, 3, 3, 10, 10]) * roundMs);
    const options = { key: `${prefix}${round}`, windowMs, ...draw.pick(limits) };
    const checker = new ToleranceChecker(this.#reference, options, rateMin);
    this.#checkers.set(round, checker);
    return checker;
  }
}
