import type { ByteString } from "../model/bytes.ts";
import { endOfKeys } from "../model/keys.ts";
import { counted } from "../model/numbers.ts";
import { isReservedKey } from "../model/reserve.ts";
import type { Keyed } from "../tree/leaf.ts";
import { type Hashed, HashSum } from "./hash.ts";
import { arrayBytesOf, heapBytesOf } from "./values.ts";

/** The memory that things take besides their contents, in bytes: measured with V8, and rounded up. */
export const overhead = { key: 192, attachment: 96, lease: 256, implicitLease: 88 } as const;

/** What `KeyTotals` need to know of a version. */
export interface Counted extends Keyed, Hashed {
  readonly valueBytes: number;
}

/** What the versions of some keys add up to. */
export class KeyTotals {
  readonly hashes: HashSum = new HashSum();
  /** The length of the keys and their values. */
  contentBytes = 0;
  /** Their memory in the heap. */
  heapBytes = 0;
  /** The memory of their values that is outside the heap. */
  arrayBytes = 0;
  /** The memory of those that belong to locks, leaders and jobs. */
  reservedBytes = 0;

  /** Adds `version` if `sign` is 1, and removes it if it is -1. */
  count(version: Counted, sign: number): void {
    const { key, valueBytes } = version;
    const heapBytes = overhead.key + key.length + heapBytesOf(valueBytes);
    const arrayBytes = arrayBytesOf(valueBytes);
    this.hashes.count(version, sign);
    this.contentBytes = counted(this.contentBytes, key.length + valueBytes, sign);
    this.heapBytes = counted(this.heapBytes, heapBytes, sign);
    this.arrayBytes = counted(this.arrayBytes, arrayBytes, sign);
    if (!isReservedKey(key)) return;
    this.reservedBytes += sign * (heapBytes + arrayBytes + overhead.attachment + key.length);
  }

  /** Does what `count` would do for each of the versions that `other` has counted. */
  countAll(other: KeyTotals, sign: number): void {
    this.hashes.count(other.hashes, sign);
    this.contentBytes = counted(this.contentBytes, other.contentBytes, sign);
    this.heapBytes = counted(this.heapBytes, other.heapBytes, sign);
    this.arrayBytes = counted(this.arrayBytes, other.arrayBytes, sign);
    this.reservedBytes = counted(this.reservedBytes, other.reservedBytes, sign);
  }
}

/** Says where some keys are: none comes before `first` or after `last`. */
export interface KeyBounds {
  readonly first: ByteString;
  readonly last: ByteString;
}

/** Bounds that have no key at first, and grow with the keys that are added. */
export class GrowingBounds implements KeyBounds {
  first: ByteString = endOfKeys;
  last: ByteString = "";

  include(first: ByteString, last: ByteString = first): void {
    if (first < this.first) this.first = first;
    if (last > this.last) this.last = last;
  }
}

/** The versions of keys that end together, with all that is needed to delete them without reading each. */
export class Batch<Item extends Counted> {
  items: Item[] = [];
  readonly totals: KeyTotals = new KeyTotals();
  readonly bounds: GrowingBounds = new GrowingBounds();

  add(item: Item): void {
    this.items.push(item);
    this.totals.count(item, 1);
    this.bounds.include(item.key);
  }
}
