import { type Bytes, type ByteString, byteStringOf } from "./bytes.ts";
import type { LeaseId } from "./keys.ts";

/** Adds to the integer that a key holds in decimal digits. A key that does not exist counts as 0. */
export interface Increment {
  readonly key: ByteString;
  /** The amount to add, which may be any safe integer. */
  readonly by: number;
  /**
   * The upper limit of the sum. If the sum would be greater, nothing changes.
   *
   * @default the greatest safe integer
   */
  readonly max?: number | undefined;
  /**
   * The lower limit of the sum. If the sum would be less, nothing changes. Needs format 4.
   *
   * @internal
   */
  readonly min?: number | undefined;
  /**
   * Attaches the key to a new lease with this time to live, which nobody holds. Ignored if the key
   * already has a lease. With a `max`, the key is the window of a rate limit, which may be dropped
   * before its time if there are too many.
   */
  readonly ttlMs?: number | undefined;
  /**
   * Makes `ttlMs` count from this increment, even if the key already has a lease. Needs format 4.
   *
   * @internal
   */
  readonly restarts?: boolean | undefined;
  /**
   * The number under which a member on another thread remembers whether the increment has succeeded.
   *
   * @internal
   */
  readonly ticket?: number | undefined;
}

/** What an increment did. */
export interface Incremented {
  /**
   * Whether the key was changed. False if the key holds no integer, or if the sum would exceed
   * `max` or not be a safe integer.
   */
  readonly succeeded: boolean;
  /** The integer that the key holds now, or undefined if it holds something else. */
  readonly value: number | undefined;
  /** The lease of the key. `isNewLease` says whether this increment has granted it. */
  readonly lease: LeaseId;
  readonly isNewLease: boolean;
  /**
   * About how many milliseconds the key has left, if it expires and the member that answers can
   * tell without the leader.
   *
   * @internal
   */
  readonly leftMs?: number | undefined;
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
