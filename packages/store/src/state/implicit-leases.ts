import { assert, at, lastOf } from "@quorate/core";
import type { ByteString } from "../model/bytes.ts";
import { type LeaseId, noLease } from "../model/keys.ts";
import { numberedLeaseId, numberOfLease } from "../model/lease-id.ts";
import { counted, small } from "../model/numbers.ts";
import type { Keyed } from "../tree/leaf.ts";
import { Hash, HashSum } from "./hash.ts";

/**
 * The lease that a key gets from its time to live. It needs no grant, has only that key, and ends
 * as soon as the key is deleted or gets another lease.
 *
 * Callers can read, list and revoke it like any other. To renew it, or to attach a second key, *promotes* it
 * to a granted lease of the same age. Before format 4, each expiring key gets a granted lease that nobody
 * holds.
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
interface Chunk<Item extends Keyed = Keyed> {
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
const unattached = { key: "" } as const;

/** How many of a chunk's `fields` belong to one slot. */
const fieldCount = 3;

/** The part of `ImplicitLeases` that changes nothing. */
export type ImplicitLeaseView = Pick<
  ImplicitLeases<Keyed>,
  "count" | "lastNumber" | "has" | "get" | "from"
>;

const slotCountMax = 256;
/** A chunk is rebuilt when a smaller share of its slots is in use. */
const usedShareMin = 2 / 3;

/**
 * All implicit leases, in the order of their numbers. That order serves both to find a lease by its
 * id and to find those that are due, since each chunk knows its earliest end. Copying the table
 * takes constant time, as it does for a `Tree`. Each lease refers to the newest version
 * of its key, its *item*, so that the key can expire without being looked up.
 */
export class ImplicitLeases<Item extends Keyed> {
  // Invariant: these four are what `#count` makes of all leases.
  count = 0;
  windowCount = 0;
  /** The total length of the keys of all windows. */
  windowKeyBytes = 0;
  readonly hashes: HashSum = new HashSum();
  /** The greatest number that a lease has ever had. */
  lastNumber = 0;
  /** Invariant: no lease ends before this time. `hasEnding` can make the bound exact. */
  endsAtBound: number = Infinity;
  #owner: object = {};
  /** Invariant: no chunk is empty, and the numbers of their slots ascend to at most `lastNumber`. */
  #chunks: Chunk<Item>[] = [];
  #ownsChunks = true;
  /** The lease that was found last, and where it is. A lease is often used right after it was found. */
  #foundId: LeaseId = noLease;
  #place = 0;
  #slot = 0;

  copy(): ImplicitLeaseView {
    const copy = new ImplicitLeases<Item>();
    copy.#chunks = this.#chunks;
    copy.count = this.count;
    copy.lastNumber = this.lastNumber;
    this.#owner = {};
    this.#ownsChunks = false;
    return copy;
  }

  has(id: LeaseId): boolean {
    if (id === noLease) return false;
    if (id === this.#foundId) return true;
    const number = this.count === 0 ? 0 : numberOfLease(id);
    if (number === 0) return false;
    const place = this.#placeFor(number);
    const chunk = at(this.#chunks, place);
    const slot = slotFor(chunk, number);
    if (chunk.items[slot] === undefined || numberAt(chunk, slot) !== number) return false;
    this.#noteFound(id, place, slot);
    return true;
  }

  get(id: LeaseId): ImplicitLease | undefined {
    return this.has(id) ? leaseAt(at(this.#chunks, this.#place), this.#slot) : undefined;
  }

  /** Yields the leases from the number `first` on, a few at a time. */
  *from(first: number): Generator<readonly ImplicitLease[], undefined> {
    const chunks = this.#chunks;
    for (let place = this.#placeFor(first); place < chunks.length; place++) {
      const chunk = at(chunks, place);
      const leases: ImplicitLease[] = [];
      for (let slot = slotFor(chunk, first); slot < chunk.items.length; slot++) {
        if (chunk.items[slot] !== undefined) leases.push(leaseAt(chunk, slot));
      }
      yield leases;
    }
  }

  /** Adds a lease with a greater number than all others, and returns its id. `attach` gives it its key. */
  add(number: number, ttlMs: number, isWindow: boolean, endsAt: number): LeaseId {
    const chunk = this.#own(this.#placeWithFreeSlot());
    chunk.fields.push(number, 2 * ttlMs + (isWindow ? 1 : 0), endsAt);
    const slot = chunk.items.push(unattached) - 1;
    chunk.count += 1;
    this.#count(chunk, slot, 1);
    this.#noteEnd(chunk, endsAt);
    this.lastNumber = number;
    const id = numberedLeaseId(number);
    this.#noteFound(id, this.#chunks.length - 1, slot);
    return id;
  }

  /** Records that `item` has the lease `id`. Returns false if that is no implicit lease. */
  attach(id: LeaseId, item: Item): boolean {
    if (!this.has(id)) return false;
    const shared = at(this.#chunks, this.#place);
    const key = keyAt(shared, this.#slot);
    // Copies of the table show only the key, so they may share a newer version of it.
    const chunk = key === item.key ? shared : this.#own(this.#place);
    chunk.items[this.#slot] = item;
    if (isWindowAt(chunk, this.#slot)) this.windowKeyBytes += item.key.length - key.length;
    return true;
  }

  /** Removes the lease `id`, if it is an implicit one. */
  remove(id: LeaseId): void {
    if (!this.has(id)) return;
    const chunk = this.#own(this.#place);
    const slot = this.#slot;
    this.#foundId = noLease;
    this.#vacate(chunk, slot);
    // The number of a lease that a failed transaction has begun is used again.
    const isLast = slot === chunk.items.length - 1;
    if (isLast) [chunk.items.length, chunk.fields.length] = [slot, fieldCount * slot];
    if (isSparse(chunk)) this.#rebuild(this.#place);
  }

  /**
   * Lets the leases from the number `first` to `last` that have no end yet count from `startMs`.
   * Returns how many slots it has looked at.
   */
  date(first: number, last: number, startMs: number, onDated?: (item: Item) => void): number {
    let lookedCount = 0;
    for (let place = this.#placeFor(first); place < this.#chunks.length; place++) {
      const chunk = this.#own(place);
      for (let slot = slotFor(chunk, first); slot < chunk.items.length; slot++, lookedCount++) {
        if (numberAt(chunk, slot) > last) return lookedCount;
        const item = chunk.items[slot];
        if (item === undefined || endAt(chunk, slot) !== Infinity) continue;
        const endsAt = startMs + ttlAt(chunk, slot);
        this.hashes.count(hashAt(chunk, slot), -1);
        chunk.fields[fieldCount * slot + 2] = endsAt;
        this.hashes.count(hashAt(chunk, slot), 1);
        this.#noteEnd(chunk, endsAt);
        if (isAttached(item)) onDated?.(item);
      }
    }
    return lookedCount;
  }

  /**
   * Removes the first `countMax` leases, by their numbers, that end no later than `untilMs`, and returns
   * the versions of their keys in order.
   */
  removeEnding(untilMs: number, countMax: number, onlyWindows: boolean): Item[] {
    const ended: Item[] = [];
    const sparse: number[] = [];
    this.#foundId = noLease;
    for (let place = 0; place < this.#chunks.length && ended.length < countMax; place++) {
      let chunk = at(this.#chunks, place);
      if (earliestEndOf(chunk) > untilMs) continue;
      for (let slot = 0; slot < chunk.items.length && ended.length < countMax; slot++) {
        const item = chunk.items[slot];
        if (item === undefined || endAt(chunk, slot) > untilMs) continue;
        if (onlyWindows && !isWindowAt(chunk, slot)) continue;
        assert(isAttached(item), "an implicit lease has a key");
        ended.push(item);
        chunk = this.#own(place);
        this.#vacate(chunk, slot);
      }
      if (isSparse(chunk)) sparse.push(place);
    }
    // A rebuild moves the later chunks, and takes the empty ones before it along.
    for (const place of sparse.reverse()) {
      const chunk = this.#chunks[place];
      if (chunk !== undefined && isSparse(chunk)) this.#rebuild(place);
    }
    return ended;
  }

  /** Whether any lease ends no later than `untilMs`. If none does, `endsAtBound` is later afterwards. */
  hasEnding(untilMs: number): boolean {
    if (untilMs < this.endsAtBound) return false;
    let endsAt = Infinity;
    for (const chunk of this.#chunks) {
      endsAt = Math.min(endsAt, earliestEndOf(chunk));
      if (endsAt <= untilMs) return true;
    }
    this.endsAtBound = endsAt;
    return false;
  }

  /** Returns the time by which `count` windows end, or all that are dated. Undefined if none is. */
  endOfWindows(count: number): number | undefined {
    let ends: number[] = [];
    let boundMs = Infinity;
    const keepEarliest = (): number[] => ends.sort((one, other) => one - other).slice(0, count);
    for (const chunk of this.#chunks) {
      if (earliestEndOf(chunk) >= boundMs) continue;
      for (let slot = 0; slot < chunk.items.length; slot++) {
        const isCandidate = chunk.items[slot] !== undefined && isWindowAt(chunk, slot);
        if (isCandidate && endAt(chunk, slot) < boundMs) ends.push(endAt(chunk, slot));
      }
      if (ends.length < 2 * count) continue;
      ends = keepEarliest();
      boundMs = at(ends, count - 1);
    }
    return keepEarliest().at(-1);
  }

  /** Asserts the invariants of the table, and returns the item of each lease by its id. */
  verify(): Map<LeaseId, Keyed> {
    const items = new Map<LeaseId, Keyed>();
    const recount = new ImplicitLeases();
    let number = 0;
    for (const chunk of this.#chunks) {
      const countBefore = recount.count;
      let endsAt = Infinity;
      for (const [slot, item] of chunk.items.entries()) {
        assert(numberAt(chunk, slot) > number, "the numbers of implicit leases ascend");
        number = numberAt(chunk, slot);
        if (item === undefined) continue;
        items.set(numberedLeaseId(number), item);
        recount.#count(chunk, slot, 1);
        endsAt = Math.min(endsAt, endAt(chunk, slot));
      }
      assert(chunk.count > 0, "no chunk is empty");
      assert(chunk.count === recount.count - countBefore, "a chunk counts its leases");
      assert(earliestEndOf(chunk) === endsAt, "a chunk knows its earliest end");
      assert(this.endsAtBound <= endsAt, "no implicit lease ends before the bound");
    }
    assert(number <= this.lastNumber, "no implicit lease is beyond the last number");
    assert(this.hashes.equals(recount.hashes), "the hashes of the implicit leases add up");
    for (const sum of ["count", "windowCount", "windowKeyBytes"] as const) {
      assert(this[sum] === recount[sum], `the ${sum} of the implicit leases adds up`);
    }
    return items;
  }

  #noteFound(id: LeaseId, place: number, slot: number): void {
    this.#foundId = id;
    this.#place = place;
    this.#slot = slot;
  }

  #noteEnd(chunk: Chunk, endsAt: number): void {
    if (endsAt < chunk.endsAtMin) chunk.endsAtMin = endsAt;
    if (endsAt < this.endsAtBound) this.endsAtBound = endsAt;
  }

  /** Adds the lease in `slot` to the totals if `sign` is 1, and removes it if it is -1. */
  #count(chunk: Chunk, slot: number, sign: number): void {
    if (isWindowAt(chunk, slot)) {
      this.windowCount += sign;
      this.windowKeyBytes = counted(this.windowKeyBytes, keyAt(chunk, slot).length, sign);
    }
    this.count += sign;
    this.hashes.count(hashAt(chunk, slot), sign);
  }

  /** Removes the lease in `slot`. */
  #vacate(chunk: Chunk, slot: number): void {
    this.#count(chunk, slot, -1);
    if (endAt(chunk, slot) === chunk.endsAtMin) chunk.endsAtMin = NaN;
    chunk.items[slot] = undefined;
    chunk.count -= 1;
  }

  /** The place of the last chunk that begins with `number` or a lesser one, or else 0. */
  #placeFor(number: number): number {
    const chunks = this.#chunks;
    const last = lastOf(chunks);
    if (last !== undefined && number >= numberAt(last, 0)) return chunks.length - 1;
    let low = 1;
    for (let high = chunks.length; low < high;) {
      const middle = (low + high) >> 1;
      if (number < numberAt(at(chunks, middle), 0)) high = middle;
      else low = middle + 1;
    }
    return low - 1;
  }

  #placeWithFreeSlot(): number {
    const last = lastOf(this.#chunks);
    if (last !== undefined && last.items.length < slotCountMax) return this.#chunks.length - 1;
    const chunks = this.#ownChunks();
    // The copy of a full chunk takes less memory.
    if (last !== undefined) chunks[chunks.length - 1] = copyOf(this.#owner, last);
    return chunks.push(joined(this.#owner, [])) - 1;
  }

  /** Leaves the unused slots out of the chunk at `place`, and joins it to a neighbour if both are small. */
  #rebuild(place: number): void {
    const chunks = this.#ownChunks();
    const { count } = at(chunks, place);
    const fits = (other: Chunk | undefined): boolean =>
      other !== undefined && count + other.count <= slotCountMax / 2;
    let first = place > 0 && fits(chunks[place - 1]) ? place - 1 : place;
    const end = first === place && fits(chunks[place + 1]) ? place + 2 : place + 1;
    while (first > 0 && at(chunks, first - 1).count === 0) first -= 1;
    const chunk = joined(this.#owner, chunks.slice(first, end));
    if (chunk.items.length === 0) chunks.splice(first, end - first);
    else chunks.splice(first, end - first, chunk);
  }

  #own(place: number): Chunk<Item> {
    const chunk = at(this.#chunks, place);
    if (chunk.owner === this.#owner) return chunk;
    return (this.#ownChunks()[place] = copyOf(this.#owner, chunk));
  }

  #ownChunks(): Chunk<Item>[] {
    if (!this.#ownsChunks) this.#chunks = this.#chunks.slice();
    this.#ownsChunks = true;
    return this.#chunks;
  }
}

function isSparse({ count, items }: Chunk): boolean {
  return count <= usedShareMin * items.length;
}

/** Returns a chunk with the leases of `parts`, and without their unused slots. */
function joined<Item extends Keyed>(owner: object, parts: readonly Chunk<Item>[]): Chunk<Item> {
  const fields: number[] = [];
  const items: Chunk<Item>["items"] = [];
  for (const part of parts) {
    for (let slot = 0; slot < part.items.length; slot++) {
      const item = part.items[slot];
      if (item === undefined) continue;
      items.push(item);
      fields.push(fieldAt(part, slot, 0), fieldAt(part, slot, 1), fieldAt(part, slot, 2));
    }
  }
  const endsAtMin = Math.min(...parts.map(earliestEndOf));
  return copyOf(owner, { owner, fields, items, endsAtMin, count: items.length });
}

/** Returns a copy of `chunk` for `owner`. Unlike arrays that have grown, its arrays have no spare capacity. */
function copyOf<Item extends Keyed>(owner: object, chunk: Chunk<Item>): Chunk<Item> {
  const { fields, items, endsAtMin, count } = chunk;
  return { owner, fields: fields.slice(), items: items.slice(), endsAtMin, count };
}

/** The earliest end of a lease in `chunk`, or `Infinity` if none has an end. */
function earliestEndOf(chunk: Chunk): number {
  if (!Number.isNaN(chunk.endsAtMin)) return chunk.endsAtMin;
  let endsAt = Infinity;
  for (let slot = 0; slot < chunk.items.length; slot++) {
    if (chunk.items[slot] !== undefined) endsAt = Math.min(endsAt, endAt(chunk, slot));
  }
  return (chunk.endsAtMin = endsAt);
}

/** The first slot whose number is not less than `number`. */
function slotFor(chunk: Chunk, number: number): number {
  const { length } = chunk.items;
  if (length === 0) return 0;
  // Each number exceeds the one before it by at least 1, and often by no more. So the distances from the
  // first and the last number leave few slots to search.
  const clamped = (slot: number): number => small(Math.max(0, Math.min(length, slot)));
  let low = clamped(length - 1 - (numberAt(chunk, length - 1) - number));
  for (let high = clamped(number - numberAt(chunk, 0)); low < high;) {
    const middle = (low + high) >> 1;
    if (numberAt(chunk, middle) < number) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** The lease in `slot`, as an object. */
function leaseAt(chunk: Chunk, slot: number): ImplicitLease {
  return {
    number: numberAt(chunk, slot),
    key: keyAt(chunk, slot),
    ttlMs: ttlAt(chunk, slot),
    isWindow: isWindowAt(chunk, slot),
    endsAt: endAt(chunk, slot),
  };
}

/** What the lease in `slot` adds to a digest. */
function hashAt(chunk: Chunk, slot: number): Hash {
  const endsAt = endAt(chunk, slot);
  const hash = new Hash().number(numberAt(chunk, slot)).number(ttlAt(chunk, slot));
  if (endsAt !== Infinity) hash.number(endsAt);
  return isWindowAt(chunk, slot) ? hash.word(1) : hash;
}

/** Whether the content of a slot is the version of a key. */
function isAttached<Item extends Keyed>(one: Chunk<Item>["items"][number]): one is Item {
  return one !== undefined && one !== unattached;
}

/** The key of the lease in `slot`, which is empty until it is attached. */
function keyAt({ items }: Chunk, slot: number): ByteString {
  return items[slot]?.key ?? "";
}

function fieldAt({ fields }: Chunk, slot: number, field: number): number {
  return fields[fieldCount * slot + field] ?? 0;
}

/** The number of the lease in `slot`. It stays when the lease ends. */
function numberAt(chunk: Chunk, slot: number): number {
  return fieldAt(chunk, slot, 0);
}

/** The time to live of the lease in `slot`, in milliseconds. */
function ttlAt(chunk: Chunk, slot: number): number {
  return Math.floor(fieldAt(chunk, slot, 1) / 2);
}

/** Whether the key in `slot` is the window of a rate limit. */
function isWindowAt(chunk: Chunk, slot: number): boolean {
  return (fieldAt(chunk, slot, 1) & 1) === 1;
}

/** When the lease in `slot` ends, or `Infinity` if it is undated. */
function endAt(chunk: Chunk, slot: number): number {
  return fieldAt(chunk, slot, 2);
}
