import { instanceCountMax } from "./limits.ts";

const addressCountMax = 8 * instanceCountMax;
/** An answer of this many addresses may have been cut short, as those of Route 53 are. */
const cutCount = 8;
/** How many answers in a row must omit an address until it is not listed: whole ones, and any. */
const fewCount = 3;
const manyCount = 60;

/**
 * The addresses that discovery has lately named. One answer may be cut short, so the latest are taken
 * together. A listed address can make an instance wait, and allows nothing.
 */
export class Listing {
  /** For each address, the number of the last answer that has named it. The longest ago comes first. */
  readonly #named = new Map<string, number>();
  #answerCount = 0;
  /** Whether the answers are known to be samples of a longer list. */
  #isCut = false;

  get addresses(): string[] {
    return [...this.#named.keys()].filter((address) => this.isListed(address));
  }

  /** Records an answer. One that `isPartial` only adds addresses. */
  onAnswer(addresses: readonly string[], isPartial: boolean): void {
    if (!isPartial) {
      const omittedCounts = addresses.map((address) => this.#omittedCount(address));
      this.#isCut ||=
        addresses.length === cutCount ||
        omittedCounts.some((count) => count > 0 && count < fewCount);
      this.#answerCount += 1;
    }
    for (const address of addresses) {
      this.#named.delete(address);
      this.#named.set(address, this.#answerCount);
      const [oldest] = this.#named.keys();
      if (this.#named.size > addressCountMax && oldest !== undefined) this.#named.delete(oldest);
    }
  }

  isListed(address: string): boolean {
    return this.#omittedCount(address) < (this.#isCut ? manyCount : fewCount);
  }

  #omittedCount(address: string): number {
    return this.#answerCount - (this.#named.get(address) ?? -Infinity);
  }
}
