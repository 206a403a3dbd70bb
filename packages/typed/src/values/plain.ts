import { sameBytes } from "@quorate/core";

/** The kinds of object that plain data consists of. A `dictionary` is an object without a prototype. */
export type Kind = "object" | "dictionary" | "array" | "map" | "set" | "date" | "bytes";

/** The longest array. Maps and sets have the same limit in V8. */
export const lengthMax: number = 2 ** 24;

// oxlint-disable-next-line no-restricted-globals -- dates are only values here: no clock is read
const Moment: DateConstructor = Date;

/** Whether `value` is an object, and not a function. */
export function isObject(value: unknown): value is object {
  return typeof value === "object" && value !== null;
}

/** The items of `value`; none if it is no array. */
export function itemsOf(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : [];
}

/** Whether `value` is a `Date` of any realm. */
export function isDate(value: unknown): value is InstanceType<typeof Moment> {
  return value instanceof Moment || hasTag(value, "Date");
}

/** Under Jest, what `structuredClone` returns is of another realm. A copy of it is of this one. */
function hasTag(value: unknown, tag: string): boolean {
  return Object.prototype.toString.call(value) === `[object ${tag}]`;
}

function isCollection(_: object, kind: Kind): _ is Map<unknown, unknown> | Set<unknown> {
  return kind === "map" || kind === "set";
}

/** The `Date` that is `ms` after 1970. */
export function dateAt(ms: number): object {
  return new Moment(ms);
}

/** The kind of `value`. Throws `TypeError` for an instance of any other class. */
export function kindOf(value: object): Kind {
  if (Array.isArray(value)) return "array";
  const prototype = Reflect.getPrototypeOf(value);
  if (prototype === null) return "dictionary";
  if (Reflect.getPrototypeOf(prototype) === null) return "object";
  if (value instanceof Map) return "map";
  if (value instanceof Set) return "set";
  if (value instanceof Uint8Array) return "bytes";
  if (isDate(value)) return "date";
  if (hasTag(value, "Map")) return "map";
  if (hasTag(value, "Set")) return "set";
  throw notPlain(`an instance of ${prototype.constructor.name}`);
}

/** The error for `what`, which cannot be stored or sent. */
export function notPlain(what: string): TypeError {
  return new TypeError(
    `${what} cannot be replicated: use objects, arrays, Map, Set, Date, Uint8Array and primitive values`,
  );
}

/** Throws `TypeError` unless `key` can be in a set or a key of a map: no copy would find an object. */
export function checkKey(key: unknown): void {
  if (isObject(key) || typeof key === "function" || typeof key === "symbol") {
    throw new TypeError("keys of a Map and members of a Set must be primitive values, such as ids");
  }
}

/** Throws `RangeError` unless an array may have this length. */
export function checkLength(length: number): void {
  if (Number.isInteger(length) && length >= 0 && length <= lengthMax) return;
  throw new RangeError(`an array has 0 to ${lengthMax} items, not ${length}`);
}

/** What `value` holds, in order: its items, or its keys and values alternately. Dates and bytes hold nothing. */
export function contentsOf(value: object, kind: Kind): unknown[] {
  const contents: unknown[] = [];
  if (kind === "object" || kind === "dictionary") {
    for (const key of Object.keys(value)) contents.push(key, Reflect.get(value, key));
  } else if (Array.isArray(value)) {
    checkLength(value.length);
    for (const item of value) contents.push(item);
  } else if (isCollection(value, kind)) {
    value.forEach((item: unknown, key: unknown) => {
      checkKey(key);
      if (kind === "map") contents.push(key);
      contents.push(item);
    });
  }
  return contents;
}

/** A new object that holds nothing. */
export function emptyOf(kind: Kind): object {
  if (kind === "array") return [];
  if (kind === "map") return new Map();
  if (kind === "set") return new Set();
  return kind === "dictionary" ? { __proto__: null } : {};
}

/** A copy of `value` without its contents. */
function shellOf(value: object, kind: Kind): object {
  if (value instanceof Uint8Array) return new Uint8Array(value);
  return kind === "date" && isDate(value) ? dateAt(value.getTime()) : emptyOf(kind);
}

/** Adds `contents`, as `contentsOf` gives them, to `target`. */
export function fill(target: object, contents: readonly unknown[]): void {
  if (Array.isArray(target)) for (const item of contents) target.push(item);
  else if (target instanceof Set) for (const item of contents) target.add(item);
  else for (let at = 0; at < contents.length; at += 2) put(target, contents[at], contents[at + 1]);
}

/** Sets a key of an object, a map or a set. `__proto__` is a key like any other. */
export function put(target: object, key: unknown, value: unknown): void {
  if (target instanceof Map) target.set(key, value);
  else if (target instanceof Set) target.add(key);
  else if (key === "__proto__") Reflect.defineProperty(target, key, fieldOf(value));
  else Reflect.set(target, String(key), value);
}

/** The descriptor of an ordinary field. */
export function fieldOf(value: unknown): PropertyDescriptor {
  return { value, writable: true, enumerable: true, configurable: true };
}

/** A copy of `value` that shares what it holds. */
export function shallowCopyOf(value: object): object {
  const kind = kindOf(value);
  const copy = shellOf(value, kind);
  fill(copy, contentsOf(value, kind));
  return copy;
}

/** What the caller of `copyOf` may add to it. */
interface CopyHooks {
  /** Is told of the value, and of every key and value in the objects that are copied. */
  readonly onItem?: (item: unknown) => void;
  /** What takes the place of `object` without being copied, if anything. */
  readonly substituteOf?: (object: object) => object | undefined;
  /** What is copied instead of `object`, if anything. */
  readonly originalOf?: (object: object) => object | undefined;
}

/**
 * A deep copy, in which an object that occurs twice still does. `copies` has the copies that exist already,
 * and receives the others. Throws for what is not plain data. No depth overflows the stack.
 */
export function copyOf(
  value: unknown,
  copies?: Map<object, object | undefined>,
  hooks?: CopyHooks,
): unknown {
  if (isObject(value)) return copyOfObject(value, copies ?? new Map<object, object>(), hooks);
  checkItem(value, hooks);
  return value;
}

function checkItem(item: unknown, hooks: CopyHooks | undefined): void {
  if (typeof item === "function" || typeof item === "symbol") throw notPlain(`a ${typeof item}`);
  hooks?.onItem?.(item);
}

function copyOfObject(
  value: object,
  copies: Map<object, object | undefined>,
  hooks: CopyHooks | undefined,
): unknown {
  /** The objects whose copies are still empty. */
  const waiting: object[] = [];
  const begin = (item: unknown): unknown => {
    checkItem(item, hooks);
    if (!isObject(item)) return item;
    const original = hooks?.originalOf?.(item) ?? item;
    let copy = hooks?.substituteOf?.(item) ?? copies.get(original);
    if (copy === undefined) {
      const kind = kindOf(original);
      // Which of two faults is found first decides the result of a command, so no version may change that.
      if (Array.isArray(original)) checkLength(original.length);
      else if (isCollection(original, kind)) for (const key of original.keys()) checkKey(key);
      copy = shellOf(original, kind);
      copies.set(original, copy);
      waiting.push(original);
    }
    return copy;
  };
  const copy = begin(value);
  for (const original of waiting) {
    const target = copies.get(original);
    if (target !== undefined) fill(target, contentsOf(original, kindOf(target)).map(begin));
  }
  return copy;
}

/** Whether two values have the same contents in the same order. It does not look into what they share. */
export function isSame(first: unknown, second: unknown): boolean {
  const partners = new Map<object, object>();
  const waiting: [unknown, unknown][] = [[first, second]];
  for (let pair; (pair = waiting.pop()) !== undefined;) {
    const [a, b] = pair;
    if (Object.is(a, b)) continue;
    if (!isObject(a) || !isObject(b)) return false;
    if (partners.get(a) === b) continue;
    const kind = kindOf(a);
    if (partners.has(a) || kind !== kindOf(b)) return false;
    partners.set(a, b);
    if (kind === "date" && !Object.is(Number(a), Number(b))) return false;
    if (a instanceof Uint8Array && b instanceof Uint8Array && !sameBytes(a, b)) return false;
    const these = Array.isArray(a) ? itemsOf(a) : contentsOf(a, kind);
    const those = Array.isArray(b) ? itemsOf(b) : contentsOf(b, kind);
    if (these.length !== those.length) return false;
    for (let at = 0; at < these.length; at++) {
      if (!Object.is(these[at], those[at])) waiting.push([these[at], those[at]]);
    }
  }
  return true;
}
