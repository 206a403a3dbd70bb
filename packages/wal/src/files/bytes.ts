import { sameBytes, viewOf } from "@quorate/core";

/** Numbers in files are little-endian. Those of 64 bits hold safe integers; readers check with `isSafe`. */

const two32 = 0x1_0000_0000;

/** Stores `value`, a safe integer of at least 0, in the 8 bytes at `offset`. */
export function setUint64(view: DataView, offset: number, value: number): void {
  // The view keeps the lowest 32 bits.
  view.setUint32(offset, value, true);
  view.setUint32(offset + 4, value > 0x7fff_ffff ? Math.floor(value / two32) : 0, true);
}

/** The number in the 8 bytes at `offset`. Beyond 2^53 it is inexact, but then also no safe integer. */
export function getUint64(view: DataView, offset: number): number {
  const high = view.getUint32(offset + 4, true);
  const low = view.getUint32(offset, true);
  // Even a product of 0 is a float to V8. One such index would make it box the index of every entry.
  return high === 0 ? low : high * two32 + low;
}

/** The bytes of `text`, which must be ASCII. */
export function ascii(text: string): Uint8Array {
  return Uint8Array.from(text, (character) => character.charCodeAt(0));
}

/**
 * Whether `bytes` are the 16 bytes of `pattern` over and over, the last time perhaps only in part. Word by
 * word: at every start, most of a segment is compared.
 */
export function repeats(bytes: Uint8Array, pattern: Uint8Array): boolean {
  const [view, words] = [viewOf(bytes), viewOf(pattern)];
  const [a, b] = [words.getInt32(0, true), words.getInt32(4, true)];
  const [c, d] = [words.getInt32(8, true), words.getInt32(12, true)];
  const end = bytes.length - (bytes.length % 16);
  for (let offset = 0; offset < end; offset += 16) {
    if (view.getInt32(offset, true) !== a || view.getInt32(offset + 4, true) !== b) return false;
    if (view.getInt32(offset + 8, true) !== c || view.getInt32(offset + 12, true) !== d) {
      return false;
    }
  }
  return sameBytes(bytes.subarray(end), pattern.subarray(0, bytes.length - end));
}

/** Writes the 16 bytes of `pattern` over and over from `start` to the end of `bytes`, a multiple of 16 on. */
export function repeatInto(bytes: Uint8Array, start: number, pattern: Uint8Array): void {
  if (start === bytes.length) return;
  bytes.set(pattern, start);
  for (let done = pattern.length; start + done < bytes.length; done *= 2) {
    bytes.copyWithin(start + done, start, start + done);
  }
}

/** The smallest multiple of `unit` that is at least `length`. */
export function roundUp(length: number, unit: number): number {
  return Math.ceil(length / unit) * unit;
}
