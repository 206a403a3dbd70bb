import { emptyOf, fieldOf, notPlain, put } from "../values/plain.ts";
import { Overlay } from "./overlay.ts";

/** The draft of an object, with the traps of its proxy. */
export class ObjectDraft extends Overlay implements ProxyHandler<object> {
  get(_: object, key: string | symbol): unknown {
    const value = this.read(key);
    if (value !== undefined || this.contains(key) || !inherits(this.base, key)) return value;
    return Reflect.get(Object.prototype, key);
  }

  set(_: object, key: string | symbol, value: unknown): boolean {
    if (typeof key === "symbol") throw notPlain("a symbol");
    this.write(key, value);
    return true;
  }

  has(_: object, key: string | symbol): boolean {
    return this.contains(key) || inherits(this.base, key);
  }

  deleteProperty(_: object, key: string | symbol): boolean {
    this.remove(key);
    return true;
  }

  ownKeys(): string[] {
    if (this.changedKeys().length === 0) return Object.keys(this.base);
    // An object puts keys that look like indexes first.
    const ordered = emptyOf("dictionary");
    for (const key of this.keys()) put(ordered, key, undefined);
    return Object.keys(ordered);
  }

  getOwnPropertyDescriptor(_: object, key: string | symbol): PropertyDescriptor | undefined {
    return this.contains(key) ? fieldOf(this.read(key)) : undefined;
  }
}

/** `__proto__` is left out, so that a key from a caller cannot lead a command to `Object.prototype`. */
function inherits(base: object, key: string | symbol): boolean {
  return key !== "__proto__" && key in Object.prototype && Reflect.getPrototypeOf(base) !== null;
}
