import { keyBytesMax, type KeyRange, prefixRange } from "@quorate/store";

/** Stands for all numbers above it: no revision, version or count gets so far. */
export const beyond: number = Number.MAX_SAFE_INTEGER;

/** A number of a request as the store takes it: 0 if it is negative, and at most `beyond`. */
export function bounded(number: bigint): number {
  return number <= 0n ? 0 : Math.min(Number(number), beyond);
}

/** A range with the same keys as `range`, whose ends are short enough for the store. */
export function clipped(range: KeyRange): KeyRange {
  const { key, end } = range;
  if (end === undefined) return key.length > keyBytesMax ? prefixRange(clip(key)) : range;
  return { key: clip(key), end: clip(end) };
}

/** No key lies between a longer string and this much of it. */
function clip(bytes: string): string {
  return bytes.slice(0, keyBytesMax + 1);
}
