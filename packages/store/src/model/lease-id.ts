import type { Random } from "@quorate/runtime";
import type { LeaseId } from "./keys.ts";

/** Whether `id` can name a lease. */
export function isLeaseId(id: unknown): boolean {
  return typeof id === "string" && /^(?!0{16})[0-9a-f]{16}$/.test(id);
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

/** The id with this number among those that the store itself gives. A drawn one is hardly ever the same. */
export function numberedLeaseId(number: number): LeaseId {
  return `7f${number.toString(16).padStart(14, "0")}`;
}
