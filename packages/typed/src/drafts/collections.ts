import { Overlay } from "./overlay.ts";

/** A method of maps or sets, which is given the overlay, its face, and then its arguments. */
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

/** The draft of a map or a set, with the traps of its proxy. */
export class CollectionDraft extends Overlay implements ProxyHandler<object> {
  /** How many more keys it has than its base. */
  #growth = 0;

  override write(key: unknown, value: unknown): void {
    const isNew = !this.contains(key);
    super.write(key, value);
    if (isNew) this.#growth += 1;
  }

  override remove(key: unknown): boolean {
    const wasThere = super.remove(key);
    if (wasThere) this.#growth -= 1;
    return wasThere;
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
