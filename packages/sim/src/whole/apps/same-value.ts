import { sameBytes } from "@quorate/core";
import { crc32c } from "@quorate/wire";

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

/** How many bytes of a command its name spells out. */
const spelledBytesMax = 2048;

/** A string that tells `command` from all others of a run. A long command is named by its checksum. */
export function commandName(command: Uint8Array): string {
  if (command.length <= spelledBytesMax) return command.toHex();
  return `${command.subarray(0, 64).toHex()}… (${command.length} bytes, CRC ${crc32c(command)})`;
}

/** A plain value as a short string. */
export function valueText(value: unknown): string {
  if (value instanceof Uint8Array) return value.toHex();
  if (value instanceof Map || value instanceof Set) return valueText([...value]);
  return JSON.stringify(value) ?? String(value);
}
