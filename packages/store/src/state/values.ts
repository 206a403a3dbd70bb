import { type Bytes, byteStringOf, copyBytes, valueAt } from "../model/bytes.ts";

/** Up to this length a value is a string, and beyond the next an array. Those between share pages. */
const stringBytesMax = 32;
const packedBytesMax = 1024;
const pageBytes = 32 * 1024;
/** The part of all pages that is kept in use, not counting a few spare ones. */
const usedShareMin = 0.8;
const sparePageCount = 4;
/** The memory that a value takes besides its bytes: measured with V8, and rounded up. */
const overhead = { string: 16, slot: 24, array: 208, arrayOutside: 304 };

/**
 * An object that holds a value. Only `Values` changes these fields, and it never changes the bytes
 * that they refer to.
 */
export interface Holder {
  /** The value itself, or the page that stores the value in the slot `slot`. */
  home: Bytes | Page;
  slot: number;
}

/**
 * A buffer that stores values one after another. No value is ever overwritten, so a holder can
 * still be read after it was released.
 */
export class Page {
  readonly bytes: Uint8Array = new Uint8Array(pageBytes);
  /** The offset at which each slot begins, followed by the offset at which the last slot ends. */
  readonly bounds: number[] = [0];
  /** The holder of each slot, until it is released. */
  readonly holders: (Holder | undefined)[] = [];
  usedBytes = 0;

  startOf(slot: number): number {
    return this.bounds[slot] ?? 0;
  }
}

/** The length of the value of `holder`. */
export function lengthOf({ home, slot }: Holder): number {
  return home instanceof Page ? home.startOf(slot + 1) - home.startOf(slot) : home.length;
}

/** The value of `holder`, without a copy. It may keep a whole page in memory. */
export function peekAt({ home, slot }: Holder): Bytes {
  if (!(home instanceof Page)) return home;
  return home.bytes.subarray(home.startOf(slot), home.startOf(slot + 1));
}

/** The value of `holder`, for keeping. */
export function valueOf({ home, slot }: Holder): Bytes {
  if (!(home instanceof Page)) return home;
  return valueAt(home.bytes, home.startOf(slot), home.startOf(slot + 1));
}

/** The memory that a value of `length` takes in the heap. */
export function heapBytesOf(length: number): number {
  if (length <= stringBytesMax) return overhead.string + length;
  return length <= packedBytesMax ? overhead.slot : overhead.array;
}

/**
 * Returns the memory that a value of `length` takes outside the heap, including its share of the unused space
 * in pages.
 */
export function arrayBytesOf(length: number): number {
  if (length <= stringBytesMax) return 0;
  return length <= packedBytesMax
    ? Math.ceil(length / usedShareMin)
    : overhead.arrayOutside + length;
}

/**
 * The memory of the values of one state. Most share pages: a string of its own would have to be built and moved
 * by the garbage collector, and an array would take 500 bytes more. When too much space is unused, the values
 * of sparse pages move on to the newest.
 *
 * A value of up to 32 bytes is a string, which is hardly larger than a reference. A long one has an array,
 * which readers can share. Readers of a page get copies, so that they keep no page in memory. `memoryBytes`
 * counts the fifth of all pages that may be unused.
 */
export class Values {
  /** The page that is being filled. */
  #newest: Page | undefined;
  /**
   * The pages of which less than `usedShareMin` is in use, in the order in which they became so
   * sparse.
   */
  readonly #sparse = new Set<Page>();
  #pageCount = 0;
  #usedBytes = 0;

  /** Gives `holder` a copy of its value, which may be a view of other bytes until then. */
  keep(holder: Holder): void {
    const value = peekAt(holder);
    if (value.length <= stringBytesMax) holder.home = byteStringOf(value);
    else if (value.length <= packedBytesMax) this.#pack(holder, value);
    else copyBytes(value, (holder.home = new Uint8Array(value.length)), 0);
  }

  /** The state no longer has `holder`. */
  release(holder: Holder): void {
    this.#vacate(holder);
    while (this.#usedBytes < usedShareMin * pageBytes * (this.#pageCount - sparePageCount)) {
      const [page] = this.#sparse;
      if (page === undefined) return;
      for (const other of page.holders) if (other !== undefined) this.#move(other);
    }
  }

  #move(holder: Holder): void {
    this.#vacate(holder);
    this.#pack(holder, peekAt(holder));
  }

  #pack(holder: Holder, value: Bytes): void {
    const page = this.#pageFor(value.length);
    const slot = page.holders.length;
    page.holders[slot] = holder;
    const start = page.startOf(slot);
    copyBytes(value, page.bytes, start);
    page.bounds.push(start + value.length);
    page.usedBytes += value.length;
    this.#usedBytes += value.length;
    holder.home = page;
    holder.slot = slot;
  }

  #pageFor(length: number): Page {
    const last = this.#newest;
    if (last !== undefined && last.startOf(last.holders.length) + length <= pageBytes) return last;
    this.#newest = new Page();
    this.#pageCount += 1;
    if (last !== undefined) this.#review(last);
    return this.#newest;
  }

  #vacate(holder: Holder): void {
    const { home: page, slot } = holder;
    if (!(page instanceof Page)) return;
    const length = lengthOf(holder);
    page.holders[slot] = undefined;
    page.usedBytes -= length;
    this.#usedBytes -= length;
    if (page !== this.#newest) this.#review(page);
  }

  #review(page: Page): void {
    if (page.usedBytes === 0) {
      this.#sparse.delete(page);
      this.#pageCount -= 1;
    } else if (page.usedBytes < usedShareMin * pageBytes) this.#sparse.add(page);
  }
}
