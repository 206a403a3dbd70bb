import type { LogIndex } from "@quorate/core";

/** How many slots an empty table has. A power of two. */
const slotCountMin = 64;

/**
 * Items by their index in the log. Indexes that are in use together are mostly close to one another, so each
 * has the slot that its lowest bits name. Unlike a `Map`, this allocates nothing while such items come and
 * go. Its size follows the largest number of items that it has held, however far apart they are.
 */
export class IndexTable<Item extends { readonly index: LogIndex }> {
  #slots = emptySlots<Item>(slotCountMin);
  /** The items whose slot was taken. */
  readonly #displaced = new Map<LogIndex, Item>();
  #count = 0;

  /** The item at `index`, if there is one. */
  get(index: LogIndex): Item | undefined {
    const item = this.#slots[this.#slotOf(index)];
    if (item?.index === index) return item;
    return this.#displaced.size === 0 ? undefined : this.#displaced.get(index);
  }

  /** Adds `item`, in place of any other at its index. That must not change while it is here. */
  add(item: Item): void {
    const { index } = item;
    this.delete(index);
    this.#count++;
    if (2 * this.#count > this.#slots.length) this.#grow();
    const slot = this.#slotOf(index);
    if (this.#slots[slot] === undefined) this.#slots[slot] = item;
    else this.#displaced.set(index, item);
  }

  /** Removes the item at `index`, if there is one. */
  delete(index: LogIndex): void {
    const item = this.get(index);
    if (item === undefined) return;
    this.#count--;
    const slot = this.#slotOf(index);
    if (this.#slots[slot] === item) this.#slots[slot] = undefined;
    else this.#displaced.delete(index);
  }

  /** All items, in the order of the log. */
  all(): Item[] {
    const placed = this.#slots.filter((item) => item !== undefined);
    return [...placed, ...this.#displaced.values()].sort((a, b) => a.index - b.index);
  }

  #slotOf(index: LogIndex): number {
    return index & (this.#slots.length - 1);
  }

  /** Doubles the slots. Items that had different ones still do. */
  #grow(): void {
    const before = this.#slots;
    this.#slots = emptySlots(2 * before.length);
    for (const item of before) if (item !== undefined) this.#slots[this.#slotOf(item.index)] = item;
  }
}

function emptySlots<Item>(count: number): (Item | undefined)[] {
  return Array.from({ length: count }, () => undefined);
}
