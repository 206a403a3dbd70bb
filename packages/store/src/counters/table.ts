import { assert } from "@quorate/core";
import type { ByteString } from "../model/bytes.ts";
import type { Revision } from "../model/keys.ts";
import { Hash } from "../state/hash.ts";

/** What a table shows of a key. The key had this count at `revision`, or at a later one. */
export interface TableReading {
  readonly revision: Revision;
  /** The count, which is 0 if the key does not exist. */
  readonly value: number;
  /** When the key expires, as a time of day. It is `Infinity` for a key that is missing or very new. */
  readonly endWallMs: number;
}

/**
 * The places of the header's fields, in 32-bit words. `sequence` is odd while the table is being changed.
 * The last two fields are floating-point numbers, and `wallOffset` turns the group's time into the
 * time of day.
 */
const header = { sequence: 0, isRetired: 1, seed: 2, revision: 3, wallOffset: 5, size: 7 } as const;
/** The same for a slot. `keyCount` says how many keys have its hash, and is 0 if the slot is free. */
const slot = { keyCount: 0, firstHash: 1, secondHash: 2, value: 3, endsAt: 5, size: 7 } as const;

/** How often a reader tries while the table changes under it. */
const attemptCount = 4;

/** These two convert between a number and its words, since `Atomics` has no floating-point numbers. */
const float = new Float64Array(1);
const halves = new Int32Array(float.buffer);

/**
 * The counts of a store's keys, in memory that one thread writes while another reads it without waiting.
 * It is a hash table with linear probing behind a sequence lock, and knows keys by hashes of 64 bits.
 *
 * A key that does not exist, but has the hash of one that does, shows the other's count. That cannot refuse
 * a call, and from the key's own first count on, both are unknown.
 */
export class CounterTable {
  readonly memory: ArrayBufferLike;
  readonly slotCount: number;
  readonly #words: Int32Array;

  /** Opens the table that `create` has made in `memory`. */
  constructor(memory: ArrayBufferLike) {
    this.memory = memory;
    this.#words = new Int32Array(memory);
    this.slotCount = (this.#words.length - header.size) / slot.size;
  }

  /** Returns an empty table, or undefined if there is no shared memory. `slotCount` is a power of two. */
  static create(slotCount: number, seed: number): CounterTable | undefined {
    let memory: SharedArrayBuffer;
    try {
      memory = new SharedArrayBuffer(4 * (header.size + slotCount * slot.size));
    } catch {
      // A browser may lack the class, and a process may lack the memory.
      return undefined;
    }
    const table = new CounterTable(memory);
    table.#store(header.seed, seed);
    table.publish(0, NaN);
    return table;
  }

  /** Whether the table is no longer kept up to date. */
  get isRetired(): boolean {
    return this.#load(header.isRetired) === 1;
  }

  /**
   * Returns undefined if the count is unknown: the key is no expiring counter, shares its hash with another
   * key, or the table is retired or being changed.
   */
  read(key: ByteString): TableReading | undefined {
    const { firstHash, secondHash } = this.#hashOf(key);
    for (let attempt = 0; attempt < attemptCount && !this.isRetired; attempt++) {
      const sequence = this.#load(header.sequence);
      const revision = this.#loadNumber(header.revision);
      const at = this.#find(firstHash, secondHash);
      let [value, endWallMs] = [0, Infinity];
      if (this.#load(at + slot.keyCount) > 0) {
        value = this.#loadNumber(at + slot.value);
        endWallMs = this.#loadNumber(at + slot.endsAt) + this.#loadNumber(header.wallOffset);
      }
      if (sequence % 2 !== 0 || sequence !== this.#load(header.sequence)) continue;
      return Number.isNaN(value + endWallMs) ? undefined : { revision, value, endWallMs };
    }
    return undefined;
  }

  /**
   * Records the count of a key, or `NaN`, and its end by the group's clock. The key `isNew` unless the
   * table has it. The caller must always leave a slot free.
   */
  set(key: ByteString, isNew: boolean, value: number, endsAt: number): void {
    const { firstHash, secondHash } = this.#hashOf(key);
    const at = this.#find(firstHash, secondHash);
    const keyCount = this.#load(at + slot.keyCount) + Number(isNew);
    assert(keyCount > 0, "the table of counters has a key that is changed");
    this.#advance();
    if (isNew) {
      this.#store(at + slot.keyCount, keyCount);
      this.#store(at + slot.firstHash, firstHash);
      this.#store(at + slot.secondHash, secondHash);
    }
    this.#storeNumber(at + slot.value, keyCount === 1 ? value : NaN);
    this.#storeNumber(at + slot.endsAt, endsAt);
    this.#advance();
  }

  /** Removes a key that the table has. */
  delete(key: ByteString): void {
    const { firstHash, secondHash } = this.#hashOf(key);
    const at = this.#find(firstHash, secondHash);
    const keyCount = this.#load(at + slot.keyCount) - 1;
    assert(keyCount >= 0, "the table of counters has a key that is deleted");
    this.#advance();
    this.#store((keyCount === 0 ? this.#closeGap(at) : at) + slot.keyCount, keyCount);
    this.#advance();
  }

  /** Says that the table has all changes up to `revision`. Without an offset, the last one stays. */
  publish(revision: Revision, wallOffsetMs: number | undefined): void {
    this.#advance();
    this.#storeNumber(header.revision, revision);
    if (wallOffsetMs !== undefined) this.#storeNumber(header.wallOffset, wallOffsetMs);
    this.#advance();
  }

  /** Makes all counts unknown for good. */
  retire(): void {
    this.#store(header.isRetired, 1);
  }

  #hashOf(key: ByteString): Hash {
    return new Hash().word(this.#load(header.seed)).bytes(key).word(key.length);
  }

  /** Returns where the slot with this hash begins, or else the free slot that would take the hash. */
  #find(firstHash: number, secondHash: number): number {
    for (let place = homeOf(firstHash, secondHash); ; place++) {
      const at = this.#startOf(place);
      if (this.#load(at + slot.keyCount) === 0) return at;
      if (this.#load(at + slot.firstHash) !== firstHash) continue;
      if (this.#load(at + slot.secondHash) === secondHash) return at;
    }
  }

  /** Moves later slots into the one at `start`, so that no search ends early. Returns the slot left over. */
  #closeGap(start: number): number {
    let gap = (start - header.size) / slot.size;
    for (let place = gap + 1; ; place++) {
      const [from, to] = [this.#startOf(place), this.#startOf(gap)];
      if (this.#load(from + slot.keyCount) === 0) return to;
      const home = homeOf(this.#load(from + slot.firstHash), this.#load(from + slot.secondHash));
      const displacement = (place - home) & (this.slotCount - 1);
      if (displacement < place - gap) continue;
      for (let word = 0; word < slot.size; word++) this.#store(to + word, this.#load(from + word));
      gap = place;
    }
  }

  #startOf(place: number): number {
    return header.size + slot.size * (place & (this.slotCount - 1));
  }

  /** Begins or ends a change. */
  #advance(): void {
    Atomics.add(this.#words, header.sequence, 1);
  }

  /** Every access is atomic, since a processor could move a plain one out of the sequence lock. */
  #load(at: number): number {
    return Atomics.load(this.#words, at);
  }

  #store(at: number, word: number): void {
    Atomics.store(this.#words, at, word);
  }

  #loadNumber(at: number): number {
    const first = this.#load(at);
    halves[1] = this.#load(at + 1);
    halves[0] = first;
    return float[0] ?? NaN;
  }

  #storeNumber(at: number, number: number): void {
    float[0] = number;
    const second = halves[1] ?? 0;
    this.#store(at, halves[0] ?? 0);
    this.#store(at + 1, second);
  }
}

/** Where the search for a key begins. Some sets of keys have the same first hash whatever the seed is. */
function homeOf(firstHash: number, secondHash: number): number {
  return firstHash ^ secondHash;
}
