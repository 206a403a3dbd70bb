import { assert, at } from "@quorate/core";

const blockBits = 9;
const blockLength = 1 << blockBits;

/** The items of a queue, which are at the positions from `start` up to but not including `end`. */
export interface QueueView<Item> {
  readonly start: number;
  readonly end: number;
  at(position: number): Item;
}

/** A queue whose items keep their positions, with views that cost nothing. */
export class PersistentQueue<Item extends object> implements QueueView<Item> {
  start = 0;
  end = 0;
  #blocks: (Item | undefined)[][] = [];
  /** The position at which the first block begins. */
  #offset = 0;
  /** Whether a view may have the list of blocks, or the first block. Views never look beyond their end. */
  #isShared = false;

  at(position: number): Item {
    const place = position - this.#offset;
    const item = this.#blocks[place >> blockBits]?.[place & (blockLength - 1)];
    assert(item !== undefined, "the position is in the queue");
    return item;
  }

  /** The items as they are now. None of them may be taken back by `pop`. */
  view(): PersistentQueue<Item> {
    const view = new PersistentQueue<Item>();
    view.start = this.start;
    view.end = this.end;
    view.#blocks = this.#blocks;
    view.#offset = this.#offset;
    this.#isShared = true;
    return view;
  }

  push(item: Item): void {
    const number = (this.end++ - this.#offset) >> blockBits;
    (this.#blocks[number] ??= []).push(item);
  }

  /** Replaces an item with one that means the same, since views may see either. */
  replace(position: number, item: Item): void {
    const place = position - this.#offset;
    at(this.#blocks, place >> blockBits)[place & (blockLength - 1)] = item;
  }

  /** Takes back the newest item. */
  pop(): Item {
    const item = this.at(--this.end);
    at(this.#blocks, (this.end - this.#offset) >> blockBits).pop();
    return item;
  }

  /** Drops the oldest item. */
  shift(): Item {
    const item = this.at(this.start);
    if (this.#isShared) this.#blocks = this.#blocks.with(0, at(this.#blocks, 0).slice());
    this.#isShared = false;
    at(this.#blocks, 0)[this.start++ - this.#offset] = undefined;
    if (this.start - this.#offset === blockLength) {
      this.#blocks.shift();
      this.#offset = this.start;
      this.#isShared = true;
    }
    return item;
  }
}
