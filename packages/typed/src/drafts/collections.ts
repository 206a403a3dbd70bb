import { PlainTraps, type Target, targetOf } from "./draft.ts";
import type { Overlay } from "./overlay.ts";

/** Something that behaves like the map or set `base` with the changes in `overlay`. */
export function collectionFace(overlay: Overlay, base: object): object {
  return new Proxy(targetOf(base), new CollectionTraps(overlay));
}

/** A method of maps or sets, which is given the overlay, its face, and then its arguments. */
type Method = (overlay: Overlay, face: object, first: unknown, second: unknown) => unknown;

function* entries(overlay: Overlay): Generator<[unknown, unknown]> {
  for (const key of overlay.keys()) yield [key, overlay.get(key)];
}

function* values(overlay: Overlay): Generator {
  for (const key of overlay.keys()) yield overlay.get(key);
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
    has: (overlay, _, key) => overlay.has(key),
    get: (overlay, _, key) => overlay.get(key),
    delete: (overlay, _, key) => overlay.delete(key),
    keys: (overlay) => lasting(overlay.keys()),
    values: (overlay) => lasting(values(overlay)),
    entries: (overlay) => lasting(entries(overlay)),
    set(overlay, face, key, value) {
      overlay.set(key, value);
      return face;
    },
    add(overlay, face, key) {
      if (!overlay.has(key)) overlay.set(key, key === 0 ? 0 : key);
      return face;
    },
    clear(overlay) {
      for (const key of overlay.keys()) overlay.delete(key);
    },
    forEach(overlay, face, callback, self) {
      for (const [key, value] of entries(overlay)) call(callback, self, [value, key, face]);
    },
    getOrInsert(overlay, _, key, value) {
      if (!overlay.has(key)) overlay.set(key, value);
      return overlay.get(key);
    },
    getOrInsertComputed(overlay, _, key, compute) {
      if (!overlay.has(key)) overlay.set(key, call(compute, undefined, [key]));
      return overlay.get(key);
    },
  }),
).set(Symbol.iterator, (overlay, face) =>
  lasting(face instanceof Map ? entries(overlay) : overlay.keys()),
);

/** The methods of sets that change nothing, and need a real one. */
const ofWholeSets =
  /^(union|intersection|difference|symmetricDifference|is(Sub|Super)setOf|isDisjointFrom)$/;

class CollectionTraps extends PlainTraps implements ProxyHandler<Target> {
  readonly #overlay: Overlay;

  constructor(overlay: Overlay) {
    super();
    this.#overlay = overlay;
  }

  get({ before }: Target, key: string | symbol, face: object): unknown {
    const overlay = this.#overlay;
    if (key === "size") return overlay.size;
    const native: unknown = Reflect.get(before, key);
    if (native === undefined) return undefined;
    const method = methods.get(key);
    if (method !== undefined) {
      return (first: unknown, second: unknown) => method(overlay, face, first, second);
    }
    if (typeof key === "symbol" || !ofWholeSets.test(key)) return native;
    return (other: unknown) => call(native, new Set(overlay.keys()), [other]);
  }

  has({ before }: Target, key: string | symbol): boolean {
    return key in before;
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
