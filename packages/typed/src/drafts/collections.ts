import { Overlay } from "./overlay.ts";

/** A method of maps or sets, which is given the overlay, its proxy, and then its arguments. */
type Method = (overlay: Overlay, face: object, first: unknown, second: unknown) => unknown;

function* entries(overlay: Overlay): Generator<[unknown, unknown]> {
  for (const key of overlay.keys()) yield [key, overlay.read(key)];
}

function* values(overlay: Overlay): Generator {
  for (const key of overlay.keys()) yield overlay.read(key);
}

/** A generator ends when a loop leaves it early; the iterator of a collection does not. */
function lasting(items: object): object {
  return Object.assign(items, { return: undefined });
}

function call(callback: unknown, self: unknown, args: readonly unknown[]): unknown {
  if (typeof callback !== "function") throw new TypeError(`${typeof callback} is not a function`);
  return Reflect.apply(callback, self, args);
}

const methods = new Map<string | symbol, Method>(
  Object.entries<Method>({
    has: (overlay, _, key) => overlay.contains(key),
    get: (overlay, _, key) => overlay.read(key),
    delete: (overlay, _, key) => overlay.remove(key),
    keys: (overlay) => lasting(overlay.keys()),
    values: (overlay) => lasting(values(overlay)),
    entries: (overlay) => lasting(entries(overlay)),
    set(overlay, face, key, value) {
      overlay.write(key, value);
      return face;
    },
    add(overlay, face, key) {
      if (!overlay.contains(key)) overlay.write(key, key === 0 ? 0 : key);
      return face;
    },
    clear(overlay) {
      for (const key of overlay.keys()) overlay.remove(key);
    },
    forEach(overlay, face, callback, self) {
      for (const [key, value] of entries(overlay)) call(callback, self, [value, key, face]);
    },
    getOrInsert(overlay, _, key, value) {
      if (!overlay.contains(key)) overlay.write(key, value);
      return overlay.read(key);
    },
    getOrInsertComputed(overlay, _, key, compute) {
      if (!overlay.contains(key)) overlay.write(key, call(compute, undefined, [key]));
      return overlay.read(key);
    },
  }),
).set(Symbol.iterator, (overlay, face) =>
  lasting(face instanceof Map ? entries(overlay) : overlay.keys()),
);

/** The methods of sets that change nothing, and need a real one. */
const ofWholeSets =
  /^(union|intersection|difference|symmetricDifference|is(Sub|Super)setOf|isDisjointFrom)$/;

/** How many iterations of a collection may each skip its deleted keys, before a draft spends memory to avoid that. */
const skippingCountMax = 16;

/**
 * The keys of a collection without those that were deleted. An iterator of the collection itself would pass
 * all deleted keys again each time that a command asks for the oldest key. This reads the collection once, and
 * only as far as some iteration has come.
 */
class RemainingKeys implements Iterable<unknown> {
  readonly #read = new Set();
  readonly #unread: Iterator<unknown>;
  readonly #isInPlace: (key: unknown) => boolean;

  constructor(keys: Iterable<unknown>, isInPlace: (key: unknown) => boolean) {
    this.#unread = keys[Symbol.iterator]();
    this.#isInPlace = isInPlace;
  }

  delete(key: unknown): void {
    this.#read.delete(key);
  }

  *[Symbol.iterator](): Generator {
    // The iterator of a set ends for good at its last key, so each step first adds a further key.
    this.#readOne();
    for (const key of this.#read) {
      yield key;
      this.#readOne();
    }
  }

  #readOne(): void {
    for (let next; (next = this.#unread.next()).done !== true;) {
      if (this.#isInPlace(next.value)) return void this.#read.add(next.value);
    }
  }
}

/** The draft of a map or a set, with the traps of its proxy. */
export class CollectionDraft extends Overlay implements ProxyHandler<object> {
  /** How many more keys it has than its base. */
  #growth = 0;
  /** How many iterations have begun since the first deletion. It is undefined before that deletion. */
  #skippingCount: number | undefined;
  #remaining: RemainingKeys | undefined;

  override write(key: unknown, value: unknown): void {
    const isNew = !this.contains(key);
    super.write(key, value);
    if (isNew) this.#growth += 1;
  }

  override remove(key: unknown): boolean {
    if (!super.remove(key)) return false;
    this.#growth -= 1;
    this.#skippingCount ??= 0;
    this.#remaining?.delete(key);
    return true;
  }

  protected override baseKeys(): Iterable<unknown> {
    if (this.#skippingCount === undefined || ++this.#skippingCount <= skippingCountMax) {
      return super.baseKeys();
    }
    return (this.#remaining ??= new RemainingKeys(super.baseKeys(), (key) => this.isInPlace(key)));
  }

  get(_: object, key: string | symbol, face: object): unknown {
    const native: unknown = Reflect.get(this.base, key);
    if (key === "size") return Number(native) + this.#growth;
    if (native === undefined) return undefined;
    const method = methods.get(key);
    if (method !== undefined) {
      return (first: unknown, second: unknown) => method(this, face, first, second);
    }
    if (typeof key === "symbol" || !ofWholeSets.test(key)) return native;
    return (other: unknown) => call(native, new Set(this.keys()), [other]);
  }

  has(_: object, key: string | symbol): boolean {
    return key in this.base;
  }

  ownKeys(): string[] {
    return [];
  }

  getOwnPropertyDescriptor(): undefined {}

  deleteProperty(): boolean {
    return true;
  }

  set(): boolean {
    throw new TypeError("a Map or a Set in the state has no fields: call its `set` or `add`");
  }
}
