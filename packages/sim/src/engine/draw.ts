import { at, SeededRandom } from "@quorate/core";

/**
 * Random decisions that are drawn from a seed. They are the only source of chance in a simulation.
 */
export class Draw {
  readonly #random: SeededRandom;

  /** Each stream of a seed is a separate sequence, so that draws from one do not shift another. */
  constructor(seed: number, stream: number) {
    this.#random = new SeededRandom(seed, stream);
  }

  /** An integer from 0 up to, but not including, `bound`. */
  below(bound: number): number {
    return this.#random.below(bound);
  }

  /** An integer from `least` to `most`, inclusive. */
  between(least: number, most: number): number {
    return least + this.#random.below(most - least + 1);
  }

  /** True with a probability of `perMille` in a thousand. Draws nothing if the answer is certain. */
  chance(perMille: number): boolean {
    return perMille > 0 && this.#random.below(1000) < perMille;
  }

  /** One of `items`, which must not be empty. */
  pick<T>(items: readonly T[]): T {
    return at(items, this.#random.below(items.length));
  }

  /** Picks `count` of `items` at random, and returns them in random order. */
  some<T>(items: readonly T[], count: number): T[] {
    const rest = [...items];
    const chosen: T[] = [];
    while (chosen.length < count && rest.length > 0) {
      chosen.push(...rest.splice(this.#random.below(rest.length), 1));
    }
    return chosen;
  }
}
