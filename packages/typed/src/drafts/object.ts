import { emptyOf, fieldOf, notPlain, put } from "../values/plain.ts";
import { PlainTraps, type Target, targetOf } from "./draft.ts";
import type { Overlay } from "./overlay.ts";

/** Something that behaves like the object `base` with the changes in `overlay`. */
export function objectFace(overlay: Overlay, base: object): object {
  return new Proxy(targetOf(base), new ObjectTraps(overlay));
}

class ObjectTraps extends PlainTraps implements ProxyHandler<Target> {
  readonly #overlay: Overlay;

  constructor(overlay: Overlay) {
    super();
    this.#overlay = overlay;
  }

  get({ before }: Target, key: string | symbol): unknown {
    const value = this.#overlay.get(key);
    if (value !== undefined || this.#overlay.has(key) || !inherits(before, key)) return value;
    return Reflect.get(Object.prototype, key);
  }

  set(_: Target, key: string | symbol, value: unknown): boolean {
    if (typeof key === "symbol") throw notPlain("a symbol");
    this.#overlay.set(key, value);
    return true;
  }

  has({ before }: Target, key: string | symbol): boolean {
    return this.#overlay.has(key) || inherits(before, key);
  }

  deleteProperty(_: Target, key: string | symbol): boolean {
    this.#overlay.delete(key);
    return true;
  }

  ownKeys({ before }: Target): string[] {
    if (this.#overlay.changedKeys().length === 0) return Object.keys(before);
    // An object puts keys that look like indexes first.
    const ordered = emptyOf("dictionary");
    for (const key of this.#overlay.keys()) put(ordered, key, undefined);
    return Object.keys(ordered);
  }

  getOwnPropertyDescriptor(_: Target, key: string | symbol): PropertyDescriptor | undefined {
    return this.#overlay.has(key) ? fieldOf(this.#overlay.get(key)) : undefined;
  }
}

/** `__proto__` is left out, so that a key from a caller cannot lead a command to `Object.prototype`. */
function inherits(base: object, key: string | symbol): boolean {
  return key !== "__proto__" && key in Object.prototype && Reflect.getPrototypeOf(base) !== null;
}
