import type { Random } from "../api/ports.ts";

/** Draws a uniform integer in `[0, 2^52)`. An id that begins there can grow by 2^52, and stays exact. */
export function randomUint52(random: Random): number {
  return random.uint32() * 2 ** 20 + (random.uint32() >>> 12);
}

/** Draws `length` bytes. */
export function randomBytes(random: Random, length: number): Uint8Array {
  return Uint8Array.from({ length }, () => random.uint32() & 0xff);
}
