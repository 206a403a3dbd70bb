import { assert, processWide } from "@quorate/core";
import { type Checksum, newWasmChecksum } from "./crc32c-wasm.ts";
import { viewOf } from "./protobuf.ts";

/** The Castagnoli polynomial, with its bits reversed. */
const polynomial = 0x82f63b78;

/** How many bytes each round of the main loop takes, each through a table of its own. */
const sliceBytes = 8;

/**
 * Eight tables of 256 in a row. Entry `i` of table `k` is what the byte `i` contributes to the
 * checksum when `k` further bytes follow it in the same slice. Signed, since a number from 2^31 on is an
 * object on the heap until the code is compiled.
 */
const tables: Int32Array = newTables();

function newTables(): Int32Array {
  const made = new Int32Array(sliceBytes * 256);
  for (let byte = 0; byte < 256; byte++) {
    let crc = byte;
    for (let bit = 0; bit < 8; bit++) crc = (crc & 1) === 0 ? crc >>> 1 : (crc >>> 1) ^ polynomial;
    made[byte] = crc;
  }
  for (let slot = 256; slot < made.length; slot++) {
    const crc = made[slot - 256] ?? 0;
    made[slot] = (crc >>> 8) ^ (made[crc & 0xff] ?? 0);
  }
  return made;
}

/** Another implementation of `crc32c`. */
export type Crc32c = (bytes: Uint8Array, seed: number) => number;

/** From this length on, in bytes, a call out of JavaScript costs less than it saves. */
const nativeBytesMin = 512;

/** Computes the checksums of long inputs; undefined if there is nothing faster. */
const chosen = processWide<{ native: Crc32c | undefined }>("crc32c", () => ({ native: undefined }));

/**
 * Makes the whole program use `faster` for the checksums of 512 bytes and more. That helps where
 * WebAssembly is missing, which the built-in implementation uses. Returns false, and changes
 * nothing, if `faster` gives a wrong checksum for a sample. Passing undefined restores the built-in
 * implementation.
 */
export function useCrc32c(faster: Crc32c | undefined): boolean {
  const sample = Uint8Array.from({ length: 1021 }, (_, position) => (position * 167) % 251);
  const seed = checksum(sample, 0, 3, 0);
  const wanted = checksum(sample, 0, sample.length, seed);
  if (faster !== undefined && faster(sample, seed) !== wanted) return false;
  chosen.native = faster;
  return true;
}

/**
 * The CRC-32C (Castagnoli, RFC 3720 §B.4) of `bytes`: an integer in `[0, 2^32)`.
 *
 * Checksums can be chained: with the checksum of one chunk as the `seed` for the next, the result
 * is the checksum of both in a row. The first seed is 0, which is also the checksum of no bytes.
 */
export function crc32c(bytes: Uint8Array, seed = 0): number {
  if (bytes.length >= nativeBytesMin && chosen.native !== undefined) {
    return chosen.native(bytes, seed);
  }
  return checksum(bytes, 0, bytes.length, seed);
}

/** Like `crc32c` of the bytes from `start` up to but not including `end`; of few, without a view of them. */
export function crc32cBetween(bytes: Uint8Array, start: number, end: number, seed = 0): number {
  assert(start >= 0 && start <= end && end <= bytes.length, "a part lies within the whole");
  if (end - start >= nativeBytesMin) return crc32c(viewOf(bytes, start, end), seed);
  return checksum(bytes, start, end, seed);
}

/**
 * A checksum is linear: if two inputs of one length have checksums whose exclusive or is `difference`, then
 * after the same `count` bytes are added to both, that of their checksums is the result, whatever those bytes
 * are. Takes time in the logarithm of `count`, which is below 2^32.
 */
export function crc32cDifferenceAfter(difference: number, count: number): number {
  let result = afterZeros(difference, count & 0xff);
  let factor = factorOf256Bytes;
  for (let rest = count >>> 8; rest > 0; rest >>>= 1) {
    if ((rest & 1) === 1) result = multiply(result, factor);
    factor = multiply(factor, factor);
  }
  return result >>> 0;
}

/** What 256 zeros multiply a remainder by: x^2048. The highest bit stands for x^0. */
const factorOf256Bytes = afterZeros(1 << 31, 256);

function afterZeros(remainder: number, count: number): number {
  const table = tables;
  let crc = remainder | 0;
  for (let i = count >>> 2; i > 0; i--) {
    crc =
      (table[0x300 + (crc & 0xff)] ?? 0) ^
      (table[0x200 + ((crc >>> 8) & 0xff)] ?? 0) ^
      (table[0x100 + ((crc >>> 16) & 0xff)] ?? 0) ^
      (table[crc >>> 24] ?? 0);
  }
  for (let i = count & 3; i > 0; i--) crc = (crc >>> 8) ^ (table[crc & 0xff] ?? 0);
  return crc;
}

/** The product of two remainders, modulo the polynomial. */
function multiply(left: number, right: number): number {
  let product = 0;
  let shifted = right;
  for (let bits = left | 0; bits !== 0; bits <<= 1) {
    if (bits < 0) product ^= shifted;
    shifted = (shifted >>> 1) ^ (-(shifted & 1) & polynomial);
  }
  return product;
}

/** From this length on, in bytes, WebAssembly saves more than it costs to copy the bytes into its memory. */
const wasmBytesMin = 24;

/** What `checksum` uses for that many bytes, once it was needed. */
let checksumOfMany: Checksum | undefined;

function checksum(bytes: Uint8Array, start: number, end: number, seed: number): number {
  if (end - start < wasmBytesMin) return checksumOfBytes(bytes, start, end, seed);
  checksumOfMany ??= newWasmChecksum(tables) ?? checksumOfWords;
  return checksumOfMany(bytes, start, end, seed);
}

/** From this length on, in bytes, reading whole words saves more than a `DataView` costs. */
const wordsBytesMin = 128;

/** The `Checksum` for programs that have no WebAssembly. */
export function checksumOfWords(
  bytes: Uint8Array,
  start: number,
  end: number,
  seed: number,
): number {
  if (end - start < wordsBytesMin) return checksumOfBytes(bytes, start, end, seed);
  const length = end - start - ((end - start) % sliceBytes);
  const words = new DataView(bytes.buffer, bytes.byteOffset + start, length);
  // The compiler looks a constant of the module up at every use.
  const table = tables;
  let crc = ~seed;
  for (let offset = 0; offset < length; offset += sliceBytes) {
    const low = crc ^ words.getInt32(offset, true);
    const high = words.getInt32(offset + 4, true);
    crc =
      (table[0x700 + (low & 0xff)] ?? 0) ^
      (table[0x600 + ((low >>> 8) & 0xff)] ?? 0) ^
      (table[0x500 + ((low >>> 16) & 0xff)] ?? 0) ^
      (table[0x400 + (low >>> 24)] ?? 0) ^
      (table[0x300 + (high & 0xff)] ?? 0) ^
      (table[0x200 + ((high >>> 8) & 0xff)] ?? 0) ^
      (table[0x100 + ((high >>> 16) & 0xff)] ?? 0) ^
      (table[high >>> 24] ?? 0);
  }
  return checksumOfBytes(bytes, start + length, end, ~crc);
}

/** With one table, of which few bytes need less of the processor's cache than of eight. */
function checksumOfBytes(bytes: Uint8Array, start: number, end: number, seed: number): number {
  const table = tables;
  let crc = ~seed;
  for (let offset = start; offset < end; offset++) {
    crc = (crc >>> 8) ^ (table[(crc ^ (bytes[offset] ?? 0)) & 0xff] ?? 0);
  }
  return ~crc >>> 0;
}
