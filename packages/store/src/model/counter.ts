import { type Bytes, type ByteString, byteStringOf } from "./bytes.ts";
import type { LeaseId } from "./keys.ts";

/** Adds to the integer that a key holds in decimal digits. A key that does not exist counts as 0. */
export interface Increment {
  readonly key: ByteString;
  /** Any safe integer. */
  readonly by: number;
  /** Nothing changes if the sum would be greater. @default the greatest safe integer */
  readonly max?: number | undefined;
  /** Gives the key a lease that nobody holds, unless it has one. */
  readonly ttlMs?: number | undefined;
}

/** What an increment did. */
export interface Incremented {
  /** False if the key holds no integer, or the sum would be above `max` or no safe integer. */
  readonly succeeded: boolean;
  /** What the key holds now; undefined if that is no integer. */
  readonly value: number | undefined;
  /** The lease of the key, and whether this increment has granted it. */
  readonly lease: LeaseId;
  readonly isNewLease: boolean;
}

/** The longest value that counts as an integer, in bytes. Part of the format. */
const counterBytesMax = 32;
const integer = /^[ \t\r\n]*-?(?:0|[1-9]\d*)[ \t\r\n]*$/;

/** The safe integer that `value` spells as JSON does, without a fraction or an exponent. */
export function counterIn(value: Bytes): number | undefined {
  if (value.length > counterBytesMax) return undefined;
  const text = byteStringOf(value);
  if (!integer.test(text)) return undefined;
  // Adding 0 makes 0 of -0.
  const number = Number(text) + 0;
  return Number.isSafeInteger(number) ? number : undefined;
}
