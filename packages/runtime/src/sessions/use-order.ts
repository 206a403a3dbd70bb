import { assert } from "@quorate/core";

/** A value, and its neighbours in the order. */
interface Place<Value> {
  value: Value;
  older: Place<Value> | undefined;
  newer: Place<Value> | undefined;
  /** The time of its last use; infinite until `date` is called. */
  at: number;
  isRecent: boolean;
}

/**
 * Values by name, in the order of their last use. A `Map` keeps an order, too, but removed entries leave
 * gaps: where entries keep moving from the front to the end, finding the first one takes longer and longer.
 *
 * It also counts the *recent* values. A value is recent from each use until `age` finds that use too old.
 * Times are given afterwards, so that a use needs no clock. They have no effect on the order.
 */
export class UseOrder<Name, Value> {
  readonly #places = new Map<Name, Place<Value>>();
  #oldest: Place<Value> | undefined;
  #newest: Place<Value> | undefined;
  #oldestRecent: Place<Value> | undefined;
  #recentCount = 0;

  get size(): number {
    return this.#places.size;
  }

  /** The least recently used value. */
  get oldest(): Value | undefined {
    return this.#oldest?.value;
  }

  /** When the least recently used value was used; infinite if that is not dated, or there is none. */
  get oldestAt(): number {
    return this.#oldest?.at ?? Infinity;
  }

  get recentCount(): number {
    return this.#recentCount;
  }

  isRecent(name: Name): boolean {
    return this.#places.get(name)?.isRecent === true;
  }

  get(name: Name): Value | undefined {
    return this.#places.get(name)?.value;
  }

  /** Sets the value of `name`, which is now the most recently used. */
  use(name: Name, value: Value): void {
    const known = this.#places.get(name);
    const place = known ?? {
      value,
      older: undefined,
      newer: undefined,
      at: Infinity,
      isRecent: true,
    };
    place.value = value;
    place.at = Infinity;
    if (known === undefined) this.#places.set(name, place);
    else if (known === this.#newest && known.isRecent) return;
    else this.#unlink(known);
    place.older = this.#newest;
    place.newer = undefined;
    if (this.#newest === undefined) this.#oldest = place;
    else this.#newest.newer = place;
    this.#newest = place;
    place.isRecent = true;
    this.#oldestRecent ??= place;
    this.#recentCount += 1;
  }

  /** Gives the time `now` to all uses since the last call. */
  date(now: number): void {
    for (let place = this.#newest; place?.at === Infinity; place = place.older) place.at = now;
  }

  /** Moves the use of each recent value, from the newest on, back to `timeOf` it, which must never rise. */
  backdate(timeOf: (value: Value) => number): void {
    for (let place = this.#newest; place?.isRecent === true; place = place.older) {
      place.at = Math.min(place.at, timeOf(place.value));
    }
  }

  /** Only the values that were used after `time` stay recent, and of those the newest `countMax`. */
  age(time: number, countMax: number = Infinity): void {
    let place = this.#oldestRecent;
    while (place !== undefined && (place.at <= time || this.#recentCount > countMax)) {
      place.isRecent = false;
      this.#recentCount -= 1;
      place = place.newer;
    }
    this.#oldestRecent = place;
    assert((place === undefined) === (this.#recentCount === 0), "the recent values are the newest");
  }

  delete(name: Name): void {
    const place = this.#places.get(name);
    if (place === undefined) return;
    this.#places.delete(name);
    this.#unlink(place);
    assert((this.#oldest === undefined) === (this.size === 0), "each value is in the order");
    assert(this.#recentCount <= this.size, "only values that are kept count as recent");
  }

  clear(): void {
    this.#places.clear();
    this.#oldest = undefined;
    this.#newest = undefined;
    this.#oldestRecent = undefined;
    this.#recentCount = 0;
  }

  /** All values, least recently used first. */
  *values(): Generator<Value, void> {
    for (let place = this.#oldest; place !== undefined; place = place.newer) yield place.value;
  }

  #unlink(place: Place<Value>): void {
    const { older, newer } = place;
    if (place.isRecent) this.#recentCount -= 1;
    if (place === this.#oldestRecent) this.#oldestRecent = newer;
    if (older === undefined) this.#oldest = newer;
    else older.newer = newer;
    if (newer === undefined) this.#newest = older;
    else newer.older = older;
  }
}
