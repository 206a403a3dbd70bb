import { nameProblem } from "./utf8.ts";

/** The longest address of a node, in bytes of UTF-8. */
export const addressBytesMax = 255;

/**
 * What is wrong with `address`, in words that complete "an address …", or undefined if it is valid: text of
 * 1 to `addressBytesMax` bytes of UTF-8, without half a surrogate pair. What it means is up to the network.
 */
export function addressFlaw(address: unknown): string | undefined {
  return nameProblem(address, addressBytesMax);
}
