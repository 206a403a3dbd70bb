import { at, SeededRandom } from "@quorate/core";

const regularCount = 50_000;

/**
 * After this many visits, all visitors are replaced. Otherwise a faster system would get further into the
 * windows, where more visitors are known or refused, and would so have other work than a slower one.
 */
export const populationVisitCount = 20_000;

/**
 * Chooses the visitors of one site. A quarter of the visits are those of one-time visitors. The others are
 * those of 50,000 regular visitors, under a Zipf law with the exponent 1.
 */
export class Audience {
  /** For each rank, this holds the sum of the weights up to that rank. */
  readonly #sums: readonly number[];
  #random = new SeededRandom(1);
  #population = 0;
  #visitCount = 0;

  constructor() {
    let sum = 0;
    this.#sums = Array.from({ length: regularCount }, (_, rank) => (sum += 1 / (rank + 1)));
  }

  /** Begins the same sequence of visits again, with visitors whom the site has never seen. */
  renew(): void {
    this.#random = new SeededRandom(1);
    this.#population++;
    this.#visitCount = 0;
  }

  /** Returns the path that names the next visitor. */
  nextPath(): string {
    if (this.#visitCount === populationVisitCount) this.renew();
    const visit = this.#visitCount++;
    const visitor = this.#random.below(4) === 0 ? regularCount + visit : this.#nextRank();
    const number = this.#population * (regularCount + populationVisitCount) + visitor;
    // Like addresses, these keys are scattered, which costs the store more than consecutive ones.
    return `/visitor/${Math.imul(number, 0x9e3779b1) >>> 0}`;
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
