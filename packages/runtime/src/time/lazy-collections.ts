// An empty `Map` or `Set` takes nearly 200 bytes. A replica has dozens that it rarely needs, and a host has
// thousands of replicas.

const noEntries: ReadonlyMap<never, never> = new Map<never, never>();
const noItems: ReadonlySet<never> = new Set<never>();

/** A map that allocates its table at the first `set`. */
export class LazyMap<Key, Value> {
  #map: Map<Key, Value> | undefined;

  get size(): number {
    return this.#map?.size ?? 0;
  }

  has(key: Key): boolean {
    return this.#map?.has(key) ?? false;
  }

  get(key: Key): Value | undefined {
    return this.#map?.get(key);
  }

  set(key: Key, value: Value): void {
    (this.#map ??= new Map()).set(key, value);
  }

  delete(key: Key): boolean {
    return this.#map?.delete(key) ?? false;
  }

  clear(): void {
    this.#map?.clear();
  }

  keys(): IterableIterator<Key> {
    return (this.#map ?? noEntries).keys();
  }

  values(): IterableIterator<Value> {
    return (this.#map ?? noEntries).values();
  }

  [Symbol.iterator](): IterableIterator<[Key, Value]> {
    return (this.#map ?? noEntries).entries();
  }
}

/** A set that allocates its table at the first `add`. */
export class LazySet<Item> {
  #set: Set<Item> | undefined;

  get size(): number {
    return this.#set?.size ?? 0;
  }

  has(item: Item): boolean {
    return this.#set?.has(item) ?? false;
  }

  add(item: Item): void {
    (this.#set ??= new Set()).add(item);
  }

  delete(item: Item): boolean {
    return this.#set?.delete(item) ?? false;
  }

  [Symbol.iterator](): IterableIterator<Item> {
    return (this.#set ?? noItems).values();
  }
}
