import type { ByteString } from "../model/bytes.ts";
import type { Increment } from "../model/counter.ts";
import { endOf, noLease } from "../model/keys.ts";
import type { DeleteOperation, Operation, PutOperation } from "../model/operations.ts";
import { overhead } from "./key-totals.ts";
import { arrayBytesOf, heapBytesOf } from "./values.ts";
import type { Version } from "./version.ts";
import { currentOf, type View } from "./view.ts";

/** After how many keys a deleted range is no longer searched for memory that it frees. */
const rangeCountMax = 128;

/**
 * Finds an upper bound for the memory that a sequence of writes would add to the keys of a state, without
 * applying them. It evaluates no conditions, and assumes the worse branch of each transaction.
 */
export class Growth {
  readonly #view: View;
  /** For a branch, the writes that come before it. */
  readonly #outer: Growth | undefined;
  /** The least memory that each key takes after the writes so far, if they may have changed it. */
  readonly #sizes = new Map<ByteString, number>();

  constructor(view: View, outer?: Growth) {
    this.#view = view;
    this.#outer = outer;
  }

  /** Whether `operation` may add memory. Later writes cannot count on its effect, since it may fail. */
  mayAdd(operation: Operation): boolean {
    return this.#either([operation], []) > 0;
  }

  /** Whether an increment may create a key or a lease. The few digits that a counter gains do not count. */
  mayCreate({ key, by, min = -Infinity, max = Infinity, ttlMs }: Increment): boolean {
    if (this.#sizeOf(key) === 0) return by >= min && by <= max;
    return ttlMs !== undefined && currentOf(this.#view, key)?.lease === noLease;
  }

  #either(success: readonly Operation[], failure: readonly Operation[]): number {
    const one = new Growth(this.#view, this);
    const other = new Growth(this.#view, this);
    const bytes = Math.max(one.#all(success), other.#all(failure));
    for (const key of [...one.#sizes.keys(), ...other.#sizes.keys()]) {
      this.#sizes.set(key, Math.min(one.#sizeOf(key), other.#sizeOf(key)));
    }
    return bytes;
  }

  #all(operations: readonly Operation[]): number {
    let bytes = 0;
    for (const one of operations) {
      if (one.kind === "put") bytes += this.#put(one);
      else if (one.kind === "delete") bytes += this.#delete(one);
      else if (one.kind === "transaction") bytes += this.#either(one.success, one.failure);
    }
    return bytes;
  }

  #put({ key, value, lease = noLease, ttlMs, keepValue, keepLease }: PutOperation): number {
    const old = currentOf(this.#view, key);
    const valueBytes = keepValue === true ? (old?.valueBytes ?? 0) : value.length;
    const leaseBytes =
      ttlMs === undefined
        ? this.#leaseBytesOf(keepLease === true && old !== undefined ? old : { key, lease })
        : overhead.implicitLease;
    // Unless an earlier write creates the key, such a put fails, and its caller is to learn why.
    if (keepValue === true && old === undefined) return this.#isWritten(key) ? leaseBytes : 0;
    return this.#resize(key, keyBytesOf(key, valueBytes) + leaseBytes);
  }

  #delete(range: DeleteOperation): number {
    let bytes = 0;
    let count = 0;
    const skips = ({ weight }: { weight: number }): boolean => weight === 0;
    for (const some of this.#view.keys.walk({ from: range.key, to: endOf(range), skips })) {
      for (const { key } of some) bytes += this.#resize(key, 0);
      count += some.length;
      if (count >= rangeCountMax) break;
    }
    return bytes;
  }

  /** Returns how many bytes the key gains. */
  #resize(key: ByteString, bytes: number): number {
    const before = this.#sizeOf(key);
    this.#sizes.set(key, bytes);
    return bytes - before;
  }

  #isWritten(key: ByteString): boolean {
    return this.#sizes.has(key) || (this.#outer !== undefined && this.#outer.#isWritten(key));
  }

  #sizeOf(key: ByteString): number {
    const changed = this.#sizes.get(key);
    if (changed !== undefined) return changed;
    if (this.#outer !== undefined) return this.#outer.#sizeOf(key);
    const old = currentOf(this.#view, key);
    return old === undefined ? 0 : keyBytesOf(key, old.valueBytes) + this.#leaseBytesOf(old);
  }

  #leaseBytesOf({ key, lease }: Pick<Version, "key" | "lease">): number {
    if (lease === noLease) return 0;
    const isGranted = this.#view.implicit.get(lease) === undefined;
    return isGranted ? overhead.attachment + key.length : overhead.implicitLease;
  }
}

function keyBytesOf(key: ByteString, valueBytes: number): number {
  return overhead.key + key.length + heapBytesOf(valueBytes) + arrayBytesOf(valueBytes);
}
