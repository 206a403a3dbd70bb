/** How many durations are kept. */
const countMax = 256;

/** Collects durations for a quantile. Of many, it keeps every second one, then every fourth, and so on. */
export class Durations {
  #kept: number[] = [];
  #count = 0;
  #stride = 1;
  #longest = 0;

  get count(): number {
    return this.#count;
  }

  /** The longest duration, or NaN if there is none. */
  get longest(): number {
    return this.#count === 0 ? Number.NaN : this.#longest;
  }

  add(ms: number): void {
    if (ms > this.#longest) this.#longest = ms;
    if (this.#count++ % this.#stride === 0) this.#keep(ms);
  }

  #keep(ms: number): void {
    if (this.#kept.length === countMax) {
      this.#kept = this.#kept.filter((_, place) => place % 2 === 0);
      this.#stride *= 2;
    }
    this.#kept.push(ms);
  }

  /** The duration at `share` of the way from the shortest to the longest, or NaN if there is none. */
  quantile(share: number): number {
    const sorted = Float64Array.from(this.#kept).sort();
    return sorted[Math.floor(share * (sorted.length - 1))] ?? Number.NaN;
  }
}
