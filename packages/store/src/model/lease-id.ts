import type { Random } from "@quorate/runtime";
import type { LeaseId } from "./keys.ts";

/** The id that was last found to be valid. All locks of a process name the same lease. */
let validId = "0000000000000001";

/** Whether `id` can name a lease. */
export function isLeaseId(id: unknown): boolean {
  if (id === validId) return true;
  if (typeof id !== "string" || !/^(?!0{16})[0-9a-f]{16}$/.test(id)) return false;
  validId = id;
  return true;
}

/** Draws the id of a new lease: a positive number of 63 bits, as etcd's clients expect. */
export function newLeaseId(random: Random): LeaseId {
  return idOf(random.uint32() >>> 1 || 1, random.uint32());
}

/**
 * Draws the ids of many leases. Their first halves count up from a drawn number, so each lies beside the one
 * before it in the trees of the members, and in their caches.
 */
export class LeaseIds {
  readonly #random: Random;
  #first: number | undefined;

  constructor(random: Random) {
    this.#random = random;
  }

  next(): LeaseId {
    this.#first = ((this.#first ?? this.#random.uint32()) % 0x7eff_ffff) + 1;
    return idOf(this.#first, this.#random.uint32());
  }
}

function idOf(first: number, second: number): LeaseId {
  return [first, second].map((half) => half.toString(16).padStart(8, "0")).join("");
}

/** The character codes of the id that was made last. */
const codes = Array.from("7f00000000000000", (digit) => digit.charCodeAt(0));

/** The id that was made last. A put asks for its number several times, and parsing costs as much as making. */
const newest = { id: "", number: 0 };

/** The id with this number among those that the store itself gives. A drawn one is hardly ever the same. */
export function numberedLeaseId(number: number): LeaseId {
  // `toString` is slow for large numbers, and joined strings would take twice the memory.
  const high = Math.floor(number / 2 ** 28);
  if (high !== Math.floor(newest.number / 2 ** 28)) setDigits(2, high);
  setDigits(9, number - high * 2 ** 28);
  newest.number = number;
  return (newest.id = String.fromCharCode(...codes));
}

/** The number from which `numberedLeaseId` makes `id`, or 0 if there is none. */
export function numberOfLease(id: LeaseId): number {
  if (id.length !== 16 || id.charCodeAt(1) !== 0x66 || id.charCodeAt(0) !== 0x37) return 0;
  if (id === newest.id) return newest.number;
  let number = 0;
  for (let at = 2; at < 16; at++) {
    const code = id.charCodeAt(at);
    number = 16 * number + code - (code < 0x61 ? 0x30 : 0x57);
  }
  return number <= Number.MAX_SAFE_INTEGER ? number : 0;
}

/** The least number whose id does not come before `text`. Beyond all ids, it is not a safe integer. */
export function firstNumberFrom(text: string): number {
  let low = 0;
  for (let high = 2 ** 53; low < high;) {
    const middle = low + Math.floor((high - low) / 2);
    if (numberedLeaseId(middle) < text) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** Writes `half`, which has 28 bits, into the seven `codes` from `start` on. */
function setDigits(start: number, half: number): void {
  for (let place = 0; place < 7; place++) {
    codes[start + 6 - place] = codeOfDigit((half >> (4 * place)) & 0xf);
  }
}

function codeOfDigit(digit: number): number {
  return digit + (digit < 10 ? 0x30 : 0x57);
}
