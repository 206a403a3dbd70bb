import { assert } from "@quorate/core";

/** The fields of a record, which come before the bits of the configuration, as offsets in words. */
const nextAt = 0;
const hashAt = 1;
const stateAt = 2;
const lowAt = 3;
const windowWordsAt = 4;
const headWords = 5;

const firstArenaWords = 1 << 12;
const firstBucketCount = 1 << 10;

/** The operations that a search has put in order, and the resulting state. */
export interface Configuration {
  /** The bits of the completed operations from word `low` on; all before are set, and all after are clear. */
  readonly window: Int32Array;
  readonly low: number;
  /** A hash of the numbers of the completed operations whose bits are set. */
  readonly hash: number;
  /** The bits of the operations of unknown outcome: always the same number of words. */
  readonly unknownWords: Int32Array;
  /** The state, identified by a number. */
  readonly state: number;
}

/**
 * The result of showing a configuration: it is new; or it was seen, so it cannot lead to anything new; or
 * the cache is full.
 */
export type CacheResult = "new" | "seen" | "full";

/**
 * The configurations that a search has been in: which operations were linearized, and the resulting state.
 * The memory is limited, and counted to the byte.
 *
 * Among the operations with a known end, those called long ago are all linearized, and those called much
 * later are not, so only the words in between are stored. The others may take effect at any time, or never: a
 * configuration that used fewer of them can do everything that this one can, so it stands for both.
 */
export class Seen {
  readonly #unknownWordCount: number;
  readonly #bytesMax: number;
  /** The records, one after the other. Offset 0 is not used, since it marks the end of a chain. */
  #arena: Int32Array = new Int32Array(firstArenaWords);
  #arenaEnd = 1;
  #buckets: Int32Array = new Int32Array(firstBucketCount);
  #count = 0;

  constructor(unknownWordCount: number, bytesMax: number) {
    this.#unknownWordCount = unknownWordCount;
    this.#bytesMax = bytesMax;
  }

  /** How much memory this takes, in bytes. */
  get bytes(): number {
    return (this.#arena.length + this.#buckets.length) * Int32Array.BYTES_PER_ELEMENT;
  }

  /** Shows a configuration. Its contents are copied. */
  show(configuration: Configuration): CacheResult {
    const { window, low, hash, unknownWords, state } = configuration;
    const mixed = mixWords(hash, state);
    if (this.#holds(configuration, mixed)) return "seen";
    const words = headWords + window.length + unknownWords.length;
    if (!this.#ensureCapacity(words)) return "full";
    const record = this.#arenaEnd;
    const arena = this.#arena;
    const bucket = mixed & (this.#buckets.length - 1);
    arena[record + nextAt] = this.#buckets[bucket] ?? 0;
    arena[record + hashAt] = mixed;
    arena[record + stateAt] = state;
    arena[record + lowAt] = low;
    arena[record + windowWordsAt] = window.length;
    arena.set(window, record + headWords);
    arena.set(unknownWords, record + headWords + window.length);
    this.#arenaEnd = record + words;
    this.#buckets[bucket] = record;
    this.#count += 1;
    return "new";
  }

  #holds(configuration: Configuration, mixed: number): boolean {
    const { window, low, state } = configuration;
    const arena = this.#arena;
    let record = this.#buckets[mixed & (this.#buckets.length - 1)] ?? 0;
    for (; record !== 0; record = arena[record + nextAt] ?? 0) {
      if (arena[record + hashAt] !== mixed) continue;
      if (arena[record + stateAt] !== state || arena[record + lowAt] !== low) continue;
      if (arena[record + windowWordsAt] !== window.length) continue;
      if (this.#standsFor(record + headWords, configuration)) return true;
    }
    return false;
  }

  /** Whether the record with bits at `offset` has the same window, and used no other unknown operations. */
  #standsFor(offset: number, { window, unknownWords }: Configuration): boolean {
    const arena = this.#arena;
    for (let at = 0; at < window.length; at++) {
      if (arena[offset + at] !== window[at]) return false;
    }
    for (let at = 0; at < unknownWords.length; at++) {
      const used = arena[offset + window.length + at] ?? 0;
      if ((used & ~(unknownWords[at] ?? 0)) !== 0) return false;
    }
    return true;
  }

  #ensureCapacity(words: number): boolean {
    let arenaWords = this.#arena.length;
    while (this.#arenaEnd + words > arenaWords) arenaWords *= 2;
    const needsBuckets = this.#count >= this.#buckets.length;
    const bucketCount = needsBuckets ? this.#buckets.length * 2 : this.#buckets.length;
    if ((arenaWords + bucketCount) * Int32Array.BYTES_PER_ELEMENT > this.#bytesMax) return false;
    if (arenaWords > this.#arena.length) {
      const arena = new Int32Array(arenaWords);
      arena.set(this.#arena);
      this.#arena = arena;
    }
    if (needsBuckets) this.#rehash(bucketCount);
    return true;
  }

  #rehash(bucketCount: number): void {
    const arena = this.#arena;
    const buckets = new Int32Array(bucketCount);
    let record = 1;
    while (record < this.#arenaEnd) {
      const bucket = (arena[record + hashAt] ?? 0) & (bucketCount - 1);
      arena[record + nextAt] = buckets[bucket] ?? 0;
      buckets[bucket] = record;
      record += headWords + (arena[record + windowWordsAt] ?? 0) + this.#unknownWordCount;
    }
    assert(record === this.#arenaEnd, "records lie one behind the other");
    this.#buckets = buckets;
  }
}

/** Mixes two words into one, evenly. */
export function mixWords(a: number, b: number): number {
  let x = (a ^ Math.imul(b + 1, 0x9e3779b1)) | 0;
  x = Math.imul(x ^ (x >>> 16), 0x21f0aaad);
  x = Math.imul(x ^ (x >>> 15), 0x735a2d97);
  return x ^ (x >>> 15);
}
