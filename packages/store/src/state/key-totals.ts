import { counted } from "../model/numbers.ts";
import { isReservedKey } from "../model/reserve.ts";
import { HashSum } from "./hash.ts";
import { arrayBytesOf, heapBytesOf } from "./values.ts";
import type { Version } from "./version.ts";

/** The memory that things take besides their contents, in bytes: measured with V8, and rounded up. */
export const overhead = { key: 192, attachment: 96, lease: 256, implicitLease: 88 } as const;

/** What the versions of some keys add up to. */
export class KeyTotals {
  readonly hashes: HashSum = new HashSum();
  /** Their memory in the heap. */
  heapBytes = 0;
  /** The memory of their values that is outside the heap. */
  arrayBytes = 0;
  /** The memory of those that belong to locks, leaders and jobs. */
  reservedBytes = 0;

  /** Adds `version` if `sign` is 1, and removes it if it is -1. */
  count(version: Version, sign: number): void {
    const { key, valueBytes } = version;
    const heapBytes = overhead.key + key.length + heapBytesOf(valueBytes);
    const arrayBytes = arrayBytesOf(valueBytes);
    this.hashes.count(version, sign);
    this.heapBytes = counted(this.heapBytes, heapBytes, sign);
    this.arrayBytes = counted(this.arrayBytes, arrayBytes, sign);
    if (!isReservedKey(key)) return;
    this.reservedBytes += sign * (heapBytes + arrayBytes + overhead.attachment + key.length);
  }
}
