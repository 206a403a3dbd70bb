/** The place of one item in a roster. */
interface Place<Item> {
  /** Undefined once the item is removed. */
  item: Item | undefined;
  previous: Place<Item> | undefined;
  next: Place<Item> | undefined;
}

/**
 * Items that come and go quickly, in the order of their arrival. A `Set` would keep them alive until a full
 * garbage collection: it replaces its table every few dozen items, and V8 links each old table to the next.
 */
export class Roster<Item extends object> {
  #last: Place<Item> | undefined;
  #size = 0;

  get size(): number {
    return this.#size;
  }

  /** Adds `item`, until the returned function is called. That says whether the item was still there. */
  add(item: Item): () => boolean {
    const place: Place<Item> = { item, previous: this.#last, next: undefined };
    if (this.#last !== undefined) this.#last.next = place;
    this.#last = place;
    this.#size += 1;
    return () => this.#remove(place);
  }

  /** Returns a copy of the items, the oldest first. */
  all(): Item[] {
    const items: Item[] = [];
    for (let place = this.#last; place?.item !== undefined; place = place.previous) {
      items.push(place.item);
    }
    return items.toReversed();
  }

  #remove(place: Place<Item>): boolean {
    if (place.item === undefined) return false;
    const { previous, next } = place;
    if (previous !== undefined) previous.next = next;
    if (next === undefined) this.#last = previous;
    else next.previous = previous;
    place.item = undefined;
    place.previous = undefined;
    place.next = undefined;
    this.#size -= 1;
    return true;
  }
}
