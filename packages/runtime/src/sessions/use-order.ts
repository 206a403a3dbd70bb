/** A value, and its neighbours in the order. */
interface Place<Value> {
  value: Value;
  older: Place<Value> | undefined;
  newer: Place<Value> | undefined;
}

/**
 * Values by name, in the order of their last use. A `Map` keeps an order, too, but removed entries leave
 * gaps: where entries keep moving from the front to the end, finding the first one takes longer and longer.
 */
export class UseOrder<Name, Value> {
  readonly #places = new Map<Name, Place<Value>>();
  #oldest: Place<Value> | undefined;
  #newest: Place<Value> | undefined;

  get size(): number {
    return this.#places.size;
  }

  /** The least recently used value. */
  get oldest(): Value | undefined {
    return this.#oldest?.value;
  }

  get(name: Name): Value | undefined {
    return this.#places.get(name)?.value;
  }

  /** Sets the value of `name`, which is now the most recently used. */
  use(name: Name, value: Value): void {
    const known = this.#places.get(name);
    const place = known ?? { value, older: undefined, newer: undefined };
    place.value = value;
    if (known === undefined) this.#places.set(name, place);
    else if (known === this.#newest) return;
    else this.#unlink(known);
    place.older = this.#newest;
    place.newer = undefined;
    if (this.#newest === undefined) this.#oldest = place;
    else this.#newest.newer = place;
    this.#newest = place;
  }

  delete(name: Name): void {
    const place = this.#places.get(name);
    if (place === undefined) return;
    this.#places.delete(name);
    this.#unlink(place);
  }

  clear(): void {
    this.#places.clear();
    this.#oldest = undefined;
    this.#newest = undefined;
  }

  /** All values, least recently used first. */
  *values(): Generator<Value, void> {
    for (let place = this.#oldest; place !== undefined; place = place.newer) yield place.value;
  }

  #unlink({ older, newer }: Place<Value>): void {
    if (older === undefined) this.#oldest = newer;
    else older.newer = newer;
    if (newer === undefined) this.#newest = older;
    else newer.older = older;
  }
}
