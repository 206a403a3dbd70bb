import { trueRatePerMille } from "../../ports/skewed-clock.ts";
import { type Microseconds, usPerMs } from "../../ports/timeline.ts";

/**
 * Runs at each moment as fast as the fastest clock of any node, and jumps with each. The time of a lease is
 * handed from node to node, so this is the most that they can have measured together.
 */
export class FastestClock {
  readonly #world: { readonly now: Microseconds };
  #startMs = 0;
  #since: Microseconds = 0;
  #ratePerMille = trueRatePerMille;

  constructor(world: { readonly now: Microseconds }) {
    this.#world = world;
  }

  /** In milliseconds. */
  now(): number {
    const passedMs = (this.#world.now - this.#since) / usPerMs;
    return this.#startMs + (passedMs * this.#ratePerMille) / trueRatePerMille;
  }

  setRate(perMille: number): void {
    if (perMille === this.#ratePerMille) return;
    this.#startMs = this.now();
    this.#since = this.#world.now;
    this.#ratePerMille = perMille;
  }

  jump(byMs: number): void {
    this.#startMs += byMs;
  }
}
