import type { Random } from "@quorate/runtime";
import type { LeaseId } from "./keys.ts";

/** Whether `id` can name a lease. */
export function isLeaseId(id: unknown): boolean {
  return typeof id === "string" && /^(?!0{16})[0-9a-f]{16}$/.test(id);
}

/** Draws the id of a new lease: a positive number of 63 bits, as etcd's clients expect. */
export function newLeaseId(random: Random): LeaseId {
  const halves = [random.uint32() >>> 1 || 1, random.uint32()];
  return halves.map((half) => half.toString(16).padStart(8, "0")).join("");
}

/** The id with this number among those that the store itself gives. A drawn one is hardly ever the same. */
export function numberedLeaseId(number: number): LeaseId {
  return `7f${number.toString(16).padStart(14, "0")}`;
}
