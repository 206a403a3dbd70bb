import type { ByteString } from "../model/bytes.ts";
import { counted } from "../model/numbers.ts";
import { Hash, HashSum } from "./hash.ts";
import { type Counted, GrowingBounds, KeyTotals } from "./key-totals.ts";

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
export interface Chunk<Item extends Counted = Counted> {
  /** The only table that may change it in place. */
  readonly owner: object;
  /** For each slot: the number, twice the time to live plus 1 for a window, and the end. */
  readonly fields: number[];
  /** The version of each slot's key, or undefined once its lease has ended. */
  readonly items: (Item | typeof unattached | undefined)[];
  /** The earliest end of its leases, or `NaN` if that has to be found again. */
  endsAtMin: number;
  // A chunk shares the following with the chunk that it was copied from. Copies of the table never read them.
  readonly leases: LeaseTotals;
  readonly keys: KeyTotals;
  readonly bounds: GrowingBounds;
}

/** Stands for the version of a lease's key until the lease is attached to it. */
export const unattached = { key: "" } as const;

/** How many of a chunk's `fields` belong to one slot. */
export const fieldCount = 3;

/** What some implicit leases add up to. */
export class LeaseTotals {
  count = 0;
  windowCount = 0;
  /** The total length of the keys of all windows. */
  windowKeyBytes = 0;
  readonly hashes: HashSum = new HashSum();

  /** Adds the leases of `other` if `sign` is 1, and removes them if it is -1. */
  countAll(other: LeaseTotals, sign: number): void {
    this.count = counted(this.count, other.count, sign);
    this.windowCount = counted(this.windowCount, other.windowCount, sign);
    this.windowKeyBytes = counted(this.windowKeyBytes, other.windowKeyBytes, sign);
    this.hashes.count(other.hashes, sign);
  }
}

/** Adds the lease in `slot` to the totals of its chunk and to `all`, or removes it if `sign` is -1. */
export function countSlot(chunk: Chunk, slot: number, sign: number, all: LeaseTotals): void {
  const { leases } = chunk;
  const endsAt = endAt(chunk, slot);
  const hash = new Hash().number(numberAt(chunk, slot)).number(ttlAt(chunk, slot));
  if (endsAt !== Infinity) hash.number(endsAt);
  leases.count += sign;
  all.count += sign;
  if (isWindowAt(chunk, slot)) {
    hash.word(1);
    leases.windowCount += sign;
    all.windowCount += sign;
    countWindowKey(chunk, counted(0, keyAt(chunk, slot).length, sign), all);
  }
  const hashed = { firstHash: hash.firstHash, secondHash: hash.secondHash };
  leases.hashes.count(hashed, sign);
  all.hashes.count(hashed, sign);
}

/** Makes `item` the version of the key in `slot`. */
export function setItem<Item extends Counted>(
  chunk: Chunk<Item>,
  slot: number,
  item: Item,
  all: LeaseTotals,
): void {
  const old = chunk.items[slot];
  if (isAttached(old)) chunk.keys.count(old, -1);
  chunk.keys.count(item, 1);
  chunk.items[slot] = item;
  if (item.key === old?.key) return;
  chunk.bounds.include(item.key);
  if (isWindowAt(chunk, slot)) countWindowKey(chunk, item.key.length - (old?.key.length ?? 0), all);
}

/** Removes the lease in `slot`. */
export function vacate(chunk: Chunk, slot: number, all: LeaseTotals): void {
  const item = chunk.items[slot];
  countSlot(chunk, slot, -1, all);
  if (isAttached(item)) chunk.keys.count(item, -1);
  if (endAt(chunk, slot) === chunk.endsAtMin) chunk.endsAtMin = NaN;
  chunk.items[slot] = undefined;
}

function countWindowKey({ leases }: Chunk, bytes: number, all: LeaseTotals): void {
  leases.windowKeyBytes += bytes;
  all.windowKeyBytes += bytes;
}

/** Returns a chunk with the leases of `parts`, and without their unused slots. */
export function joined<Item extends Counted>(
  owner: object,
  parts: readonly Chunk<Item>[],
): Chunk<Item> {
  const [leases, keys, bounds] = [new LeaseTotals(), new KeyTotals(), new GrowingBounds()];
  const fields: number[] = [];
  const items: Chunk<Item>["items"] = [];
  for (const part of parts) {
    leases.countAll(part.leases, 1);
    keys.countAll(part.keys, 1);
    bounds.include(part.bounds.first, part.bounds.last);
    for (let slot = 0; slot < part.items.length; slot++) {
      const item = part.items[slot];
      if (item === undefined) continue;
      items.push(item);
      for (let field = 0; field < fieldCount; field++) fields.push(fieldAt(part, slot, field));
    }
  }
  const endsAtMin = Math.min(...parts.map(earliestEndOf));
  return copyOf(owner, { owner, fields, items, endsAtMin, leases, keys, bounds });
}

/** Returns a copy of `chunk` for `owner`. Unlike arrays that have grown, its arrays have no room to spare. */
export function copyOf<Item extends Counted>(owner: object, chunk: Chunk<Item>): Chunk<Item> {
  const { fields, items, endsAtMin, leases, keys, bounds } = chunk;
  return { owner, fields: fields.slice(), items: items.slice(), endsAtMin, leases, keys, bounds };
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

/** Says which leases end: those whose end is no later than `untilMs`, or only the windows among them. */
export interface Due {
  readonly untilMs: number;
  readonly onlyWindows: boolean;
}

/** Whether `slot` has a lease that is `due`. */
export function isDueAt(chunk: Chunk, slot: number, { untilMs, onlyWindows }: Due): boolean {
  if (chunk.items[slot] === undefined || endAt(chunk, slot) > untilMs) return false;
  return !onlyWindows || isWindowAt(chunk, slot);
}

/** How many leases of `chunk` are `due`. */
export function dueCountOf(chunk: Chunk, due: Due): number {
  if (earliestEndOf(chunk) > due.untilMs) return 0;
  let count = 0;
  for (let slot = 0; slot < chunk.items.length; slot++) if (isDueAt(chunk, slot, due)) count += 1;
  return count;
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
export function isAttached<Item extends Counted>(one: Chunk<Item>["items"][number]): one is Item {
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
