import { hexOf, sameBytes } from "@quorate/core";

/**
 * Whether two plain values are equal: numbers, strings and the like, byte arrays, lists, maps, sets, and
 * objects that consist of these, compared by their contents.
 */
export function sameValue(a: unknown, b: unknown): boolean {
  if (Object.is(a, b)) return true;
  if (typeof a !== "object" || typeof b !== "object" || a === null || b === null) return false;
  if (Object.getPrototypeOf(a) !== Object.getPrototypeOf(b)) return false;
  if (a instanceof Uint8Array && b instanceof Uint8Array) return sameBytes(a, b);
  if (a instanceof Map && b instanceof Map) return sameValue([...a], [...b]);
  if (a instanceof Set && b instanceof Set) return sameValue([...a], [...b]);
  const left = Object.entries(a);
  const right = new Map(Object.entries(b));
  return (
    left.length === right.size &&
    left.every(([name, value]) => right.has(name) && sameValue(value, right.get(name)))
  );
}

/** A plain value as a short string. */
export function valueText(value: unknown): string {
  if (value instanceof Uint8Array) return hexOf(value);
  if (value instanceof Map || value instanceof Set) return valueText([...value]);
  return JSON.stringify(value) ?? String(value);
}
