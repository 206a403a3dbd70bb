import type { LogIndex } from "@quorate/core";

/** How many slots an empty table has. A power of two. */
const slotCountMin = 64;

/**
 * Items by their index in the log. Indexes that are in use together are close to one another, so each has
 * the slot that its lowest bits name, and the slots are doubled whenever two would share one. Unlike a `Map`,
 * this allocates nothing while items come and go.
 */
export class IndexTable<Item extends { readonly index: LogIndex }> {
  #slots = emptySlots<Item>(slotCountMin);

  /** The item at `index`, if there is one. */
  get(index: LogIndex): Item | undefined {
    const item = this.#slots[this.#slotOf(index)];
    return item?.index === index ? item : undefined;
  }

  /** Adds `item`, in place of any other at its index. That must not change while it is here. */
  add(item: Item): void {
    const { index } = item;
    for (;;) {
      const slot = this.#slotOf(index);
      const other = this.#slots[slot];
      if (other === undefined || other.index === index) {
        this.#slots[slot] = item;
        return;
      }
      this.#grow();
    }
  }

  /** Removes the item at `index`, if there is one. */
  delete(index: LogIndex): void {
    if (this.get(index) !== undefined) this.#slots[this.#slotOf(index)] = undefined;
  }

  /** All items, in the order of the log. */
  all(): Item[] {
    return this.#slots.filter((item) => item !== undefined).sort((a, b) => a.index - b.index);
  }

  #slotOf(index: LogIndex): number {
    return index & (this.#slots.length - 1);
  }

  #grow(): void {
    const before = this.#slots;
    this.#slots = emptySlots(2 * before.length);
    for (const item of before) if (item !== undefined) this.#slots[this.#slotOf(item.index)] = item;
  }
}

function emptySlots<Item>(count: number): (Item | undefined)[] {
  return Array.from({ length: count }, () => undefined);
}
