/** The latest items of a series, for readers that each know how many they have seen. */
export class Recent<Item> {
  readonly #countMax: number;
  readonly #items: Item[] = [];
  #count = 0;

  constructor(countMax: number) {
    this.#countMax = countMax;
  }

  /** How many items there have ever been. */
  get count(): number {
    return this.#count;
  }

  get last(): Item | undefined {
    return this.#items.at(-1);
  }

  add(item: Item): void {
    this.#count += 1;
    if (this.#items.push(item) > this.#countMax) this.#items.shift();
  }

  /** The items after the first `count`, as far as they are still kept; oldest first. */
  after(count: number): Item[] {
    return this.#items.slice(Math.max(0, this.#items.length - (this.#count - count)));
  }
}
