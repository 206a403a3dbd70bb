import { at } from "@quorate/scripts/at";
import { SeededRandom } from "quorate/core";

const regularCount = 50_000;

/** The visits of one window of 15 minutes, at 900 a second. */
const windowVisitCount = 810_000;

/**
 * Chooses the visitors of one site. A quarter of the visits are those of one-time visitors. The others are
 * those of 50,000 regular visitors, under a Zipf law with the exponent 1.
 */
export class Audience {
  /** For each rank, this holds the sum of the weights up to that rank. */
  readonly #sums: readonly number[];
  readonly #populationVisitCount: number;
  /** How often each regular visitor of this population and of the last one has been chosen. */
  #counts = [new Map<string, number>()];
  #random = new SeededRandom(1);
  #population = 0;
  #visitCount = 0;

  /**
   * All visitors are replaced after `populationVisitCount` visits, as if their windows had ended. Otherwise
   * a faster system would have more of its visitors refused, and so easier work than a slower one.
   */
  constructor(populationVisitCount: number = windowVisitCount) {
    this.#populationVisitCount = populationVisitCount;
    let sum = 0;
    this.#sums = Array.from({ length: regularCount }, (_, rank) => (sum += 1 / (rank + 1)));
  }

  /** Begins the same sequence of visits again, with visitors whom the site has never seen. */
  renew(): void {
    this.#random = new SeededRandom(1);
    this.#counts = [new Map<string, number>(), at(this.#counts, 0)];
    this.#population++;
    this.#visitCount = 0;
  }

  /** Returns the path that names the next visitor. */
  nextPath(): string {
    if (this.#visitCount === this.#populationVisitCount) this.renew();
    const visit = this.#visitCount++;
    const visitor = this.#random.below(4) === 0 ? regularCount + visit : this.#nextRank();
    const number = this.#population * (regularCount + this.#populationVisitCount) + visitor;
    // Like addresses, these keys are scattered, which costs the store more than consecutive ones.
    const path = `/visitor/${Math.imul(number, 0x9e3779b1) >>> 0}`;
    const counts = at(this.#counts, 0);
    if (visitor < regularCount) counts.set(path, (counts.get(path) ?? 0) + 1);
    return path;
  }

  /** How many visits the visitor with `path`, who was chosen lately, has made. */
  visitCountOf(path: string): number {
    return this.#counts[0]?.get(path) ?? this.#counts[1]?.get(path) ?? 1;
  }

  #nextRank(): number {
    let [low, high] = [0, regularCount - 1];
    const drawn = (this.#random.uint32() / 2 ** 32) * at(this.#sums, high);
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (at(this.#sums, middle) > drawn) high = middle;
      else low = middle + 1;
    }
    return low;
  }
}
