// A process may have loaded this library several times, in different versions: it was bundled twice, or a
// development server has loaded it again. Here, a *copy* is one such loaded instance. Copies find each other
// under names that never change.

/**
 * The one value of `name` in this process, which is what `make` gave the first copy to ask. Its shape may
 * only gain optional fields.
 */
export function processWide<Value extends object>(name: string, make: () => Value): Value {
  return firstOffered(name, make());
}

function firstOffered<Value extends object>(name: string, offered: Value): Value {
  const key = Symbol.for(`quorate.${name}`);
  // oxlint-disable-next-line no-restricted-globals -- all that copies have in common
  const global: Partial<Record<symbol, Value>> & object = globalThis;
  const value = global[key] ?? offered;
  Reflect.defineProperty(global, key, { value });
  return value;
}

type Class = abstract new (...args: never[]) => object;

/**
 * Makes `instanceof type` true also for the instances of the class `name` of other copies. A check for a
 * subclass stays exact. As long as there is one copy, `instanceof` is the engine's own.
 */
export function recognizeCopies(type: Class, name: string): void {
  const mark = Symbol.for(`quorate.${name}`);
  Object.defineProperty(type.prototype, mark, { value: true });
  // The minifier of webpack 5.114 turns `processWide(name, () => type)` into code that returns `name`.
  const first = firstOffered(name, type);
  if (first === type) return;
  for (const each of [first, type]) {
    if (Object.hasOwn(each, Symbol.hasInstance)) continue;
    Object.defineProperty(each, Symbol.hasInstance, {
      value(this: Class, value: unknown): boolean {
        if (this !== each) return Function.prototype[Symbol.hasInstance].call(this, value);
        return typeof value === "object" && value !== null && mark in value;
      },
    });
  }
}

/** Whether some copy has called `recognizeCopies` for the very class of `value`, and not only for a base. */
export function isOfRecognizedClass(value: object): boolean {
  const marks = Object.getOwnPropertySymbols(Reflect.getPrototypeOf(value) ?? {});
  return marks.some((mark) => Symbol.keyFor(mark)?.startsWith("quorate.") === true);
}
