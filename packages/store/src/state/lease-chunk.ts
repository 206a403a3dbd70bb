import type { ByteString } from "../model/bytes.ts";
import type { Keyed } from "../tree/leaf.ts";

/**
 * The lease that a key gets from its time to live. It needs no grant, has only that key, and ends
 * as soon as the key is deleted or gets another lease.
 */
export interface ImplicitLease {
  /** The number that its id is made of. Later leases have greater numbers. */
  readonly number: number;
  readonly key: ByteString;
  readonly ttlMs: number;
  /** Whether the key is the window of a rate limit, which may be dropped before its time. */
  readonly isWindow: boolean;
  /** When it ends by the group's clock, or `Infinity` until the leader has dated it. */
  readonly endsAt: number;
}

/** Consecutive leases, in slots. An object for each lease would take three times the memory. */
export interface Chunk<Item extends Keyed = Keyed> {
  /** The only table that may change it in place. */
  readonly owner: object;
  /** For each slot: the number, twice the time to live plus 1 for a window, and the end. */
  readonly fields: number[];
  /** The version of each slot's key, or undefined once its lease has ended. */
  readonly items: (Item | typeof unattached | undefined)[];
  /** The earliest end of its leases, or `NaN` if that has to be found again. */
  endsAtMin: number;
  /** How many of its slots have a lease. */
  count: number;
}

/** Stands for the version of a lease's key until the lease is attached to it. */
export const unattached = { key: "" } as const;

/** How many of a chunk's `fields` belong to one slot. */
export const fieldCount = 3;

/** Returns a chunk with the leases of `parts`, and without their unused slots. */
export function joined<Item extends Keyed>(
  owner: object,
  parts: readonly Chunk<Item>[],
): Chunk<Item> {
  const fields: number[] = [];
  const items: Chunk<Item>["items"] = [];
  for (const part of parts) {
    for (let slot = 0; slot < part.items.length; slot++) {
      const item = part.items[slot];
      if (item === undefined) continue;
      items.push(item);
      for (let field = 0; field < fieldCount; field++) fields.push(fieldAt(part, slot, field));
    }
  }
  const endsAtMin = Math.min(...parts.map(earliestEndOf));
  return copyOf(owner, { owner, fields, items, endsAtMin, count: items.length });
}

/** Returns a copy of `chunk` for `owner`. Unlike arrays that have grown, its arrays have no room to spare. */
export function copyOf<Item extends Keyed>(owner: object, chunk: Chunk<Item>): Chunk<Item> {
  const { fields, items, endsAtMin, count } = chunk;
  return { owner, fields: fields.slice(), items: items.slice(), endsAtMin, count };
}

/** The earliest end of a lease in `chunk`, or `Infinity` if none has an end. */
export function earliestEndOf(chunk: Chunk): number {
  if (!Number.isNaN(chunk.endsAtMin)) return chunk.endsAtMin;
  let endsAt = Infinity;
  for (let slot = 0; slot < chunk.items.length; slot++) {
    if (chunk.items[slot] !== undefined) endsAt = Math.min(endsAt, endAt(chunk, slot));
  }
  return (chunk.endsAtMin = endsAt);
}

/** The first slot whose number is not less than `number`. */
export function slotFor(chunk: Chunk, number: number): number {
  let low = 0;
  for (let high = chunk.items.length; low < high;) {
    const middle = (low + high) >> 1;
    if (numberAt(chunk, middle) < number) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** The lease in `slot`, as an object. */
export function leaseAt(chunk: Chunk, slot: number): ImplicitLease {
  return {
    number: numberAt(chunk, slot),
    key: keyAt(chunk, slot),
    ttlMs: ttlAt(chunk, slot),
    isWindow: isWindowAt(chunk, slot),
    endsAt: endAt(chunk, slot),
  };
}

/** Whether the content of a slot is the version of a key. */
export function isAttached<Item extends Keyed>(one: Chunk<Item>["items"][number]): one is Item {
  return one !== undefined && one !== unattached;
}

/** The key of the lease in `slot`, which is empty until it is attached. */
export function keyAt({ items }: Chunk, slot: number): ByteString {
  return items[slot]?.key ?? "";
}

function fieldAt({ fields }: Chunk, slot: number, field: number): number {
  return fields[fieldCount * slot + field] ?? 0;
}

/** The number of the lease in `slot`. It stays when the lease ends. */
export function numberAt(chunk: Chunk, slot: number): number {
  return fieldAt(chunk, slot, 0);
}

/** The time to live of the lease in `slot`, in milliseconds. */
export function ttlAt(chunk: Chunk, slot: number): number {
  return Math.floor(fieldAt(chunk, slot, 1) / 2);
}

/** Whether the key in `slot` is the window of a rate limit. */
export function isWindowAt(chunk: Chunk, slot: number): boolean {
  return (fieldAt(chunk, slot, 1) & 1) === 1;
}

/** When the lease in `slot` ends, or `Infinity` if it is undated. */
export function endAt(chunk: Chunk, slot: number): number {
  return fieldAt(chunk, slot, 2);
}
