import { SeededRandom } from "quorate/core";

/** Something to draw, and how often relative to the others. */
export type Choice<T> = readonly [weight: number, draw: () => T];

/** Draws from a seed. */
export class Choices {
  readonly #random: SeededRandom;

  constructor(seed: number) {
    this.#random = new SeededRandom(seed);
  }

  /** An integer from 0 to `bound - 1`. */
  below(bound: number): number {
    return this.#random.below(bound);
  }

  /** True in so many of a hundred cases. */
  chance(percent: number): boolean {
    return this.below(10_000) < percent * 100;
  }

  pick<T>(values: readonly T[]): T {
    const value = values[this.below(values.length)];
    if (value === undefined) throw new RangeError("There is nothing to pick from");
    return value;
  }

  /** What `draw` gives in so many of a hundred cases; otherwise nothing, which leaves a field out. */
  maybe<T>(percent: number, draw: () => T): T | undefined {
    return this.chance(percent) ? draw() : undefined;
  }

  /** A field that is true in so many of a hundred cases, and otherwise left out. */
  flag(percent: number): true | undefined {
    return this.chance(percent) ? true : undefined;
  }

  weighted<T>(...choices: readonly Choice<T>[]): T {
    let rest = this.below(choices.reduce((sum, [weight]) => sum + weight, 0));
    for (const [weight, draw] of choices) {
      rest -= weight;
      if (rest < 0) return draw();
    }
    throw new RangeError("There is nothing to choose from");
  }

  /** Up to `countMax` of what `draw` gives. */
  some<T>(countMax: number, draw: () => T): T[] {
    return Array.from({ length: this.below(countMax + 1) }, draw);
  }
}
