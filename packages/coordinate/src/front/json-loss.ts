import { shortened, shown } from "@quorate/core";
import { invalid } from "./checks.ts";

/** How deeply objects and arrays may be nested in a value. The stack of `JSON.stringify` holds a few times that. */
const jsonDepthMax = 1000;

/** A part of a value that would come back from JSON as something else, or not at all. */
export interface JsonLoss {
  /** What the lost part is, in words such as `a Map`. */
  readonly what: string;
  /** The path to the lost part, such as `.users[0].tags`. It is empty for the value itself. */
  readonly path: string;
  /** Whether the codec `structured` keeps it. */
  readonly isStructured: boolean;
}

/** Classes whose data is not in their enumerable properties, even if they have some. */
const opaque: ReadonlySet<string> = new Set(["Map", "Set", "Error", "RegExp", "Promise"]);
const structured: ReadonlySet<string> = new Set(["Map", "Set", "Date", "Uint8Array"]);

/**
 * The first data in `value` that `JSON.stringify` would lose. It is no loss that `toJSON` converts an object,
 * that an instance loses its class, or that a property is left out which is undefined or a function.
 * Throws `invalid_argument` if the value is nested too deeply.
 */
export function jsonLossIn(value: unknown): JsonLoss | undefined {
  return lossAt(value, "", []);
}

/** `key` is a number in an array. */
function lossAt(given: unknown, key: string | number, holders: object[]): JsonLoss | undefined {
  if (typeof given === "string" || typeof given === "boolean" || given === null) return undefined;
  if (typeof given === "number") return lossOfNumber(given);
  let value: unknown = given;
  if (hasToJson(given)) {
    // It is common, and slow to convert.
    if (isValidDate(given)) return undefined;
    value = given.toJSON(String(key));
    if (value === null && tagOf(given) === "Date") return loss("an invalid Date", true);
  }
  if (typeof value === "object") return value === null ? undefined : lossIn(value, holders);
  if (typeof value === "number") return lossOfNumber(value);
  if (typeof value === "bigint") return loss("a bigint", true);
  if (typeof value === "symbol") return loss("a symbol", false);
  if (typeof key === "string") return undefined;
  if (value === undefined) return loss("undefined", true);
  return typeof value === "function" ? loss("a function", false) : undefined;
}

function lossIn(object: object, holders: object[]): JsonLoss | undefined {
  if (holders.includes(object)) return loss("a cycle", true);
  if (holders.push(object) > jsonDepthMax) {
    throw invalid(`JSON may be nested at most ${jsonDepthMax} levels deep: flatten the value`);
  }
  if (Array.isArray(object)) {
    for (let at = 0; at < object.length; at++) {
      const found = lossAt(object[at], at, holders);
      if (found !== undefined) return { ...found, path: `[${at}]${found.path}` };
    }
  } else {
    const whole = object.constructor === Object ? undefined : lossOfInstance(object);
    if (whole !== undefined) return whole;
    for (const key of Object.keys(object)) {
      // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- Reflect.get is slower
      const found = lossAt((object as Record<string, unknown>)[key], key, holders);
      if (found === undefined) continue;
      const step = /^[A-Z_$][\w$]*$/i.test(key) ? `.${shortened(key)}` : `[${shown(key)}]`;
      return { ...found, path: step + found.path };
    }
  }
  holders.pop();
  return undefined;
}

function lossOfInstance(object: object): JsonLoss | undefined {
  const tag = tagOf(object);
  if (tag === "Number") return lossOfNumber(Number(object));
  if (tag === "String" || tag === "Boolean") return undefined;
  const isOpaque = opaque.has(tag) || ArrayBuffer.isView(object);
  if (!isOpaque && Object.keys(object).length > 0) return undefined;
  if (tag !== "Object") return lossOfClass(tag);
  if (!inheritsGetter(object)) return undefined;
  return loss(`the private fields of an instance of ${object.constructor.name}`, false);
}

/** The loss of an object of the built-in class `tag`. */
export function lossOfClass(tag: string): JsonLoss {
  return loss(`${/^[AEIO]/.test(tag) ? "an" : "a"} ${tag}`, structured.has(tag));
}

function inheritsGetter(object: object): boolean {
  const prototype = Reflect.getPrototypeOf(object);
  // The last in the chain has one for __proto__.
  if (prototype === null || Reflect.getPrototypeOf(prototype) === null) return false;
  const properties = Object.values(Object.getOwnPropertyDescriptors(prototype));
  return properties.some((property) => "get" in property) || inheritsGetter(prototype);
}

function hasToJson(value: unknown): value is { toJSON(key: string): unknown } {
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- a bigint may inherit one too
  return typeof (value as { toJSON?: unknown } | undefined)?.toJSON === "function";
}

function isValidDate(value: object): boolean {
  // oxlint-disable-next-line no-restricted-globals -- no clock is read
  return value instanceof Date && !Number.isNaN(value.getTime());
}

function lossOfNumber(value: number): JsonLoss | undefined {
  return Number.isFinite(value) ? undefined : loss(String(value), true);
}

/** The built-in class of `value`, also if it is from another realm. */
export function tagOf(value: unknown): string {
  return Object.prototype.toString.call(value).slice(8, -1);
}

function loss(what: string, isStructured: boolean): JsonLoss {
  return { what, path: "", isStructured };
}
