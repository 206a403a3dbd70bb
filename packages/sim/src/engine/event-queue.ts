import { assert, at } from "@quorate/core";

interface Slot<T> {
  readonly time: number;
  /** Orders slots of the same time: by rank, then by when they were added. */
  readonly order: number;
  readonly what: T;
}

/** The distance between the orders of two ranks: more than the number of slots that are ever added. */
const rankSize = 2 ** 48;

/** Future events, earliest first; at the same time by rank, then in the order of `add`. A binary heap. */
export class EventQueue<T> {
  readonly #heap: Slot<T>[] = [];
  #added = 0;
  #now = 0;

  /** The time of the event that was taken last. */
  get now(): number {
    return this.#now;
  }

  get count(): number {
    return this.#heap.length;
  }

  /**
   * Schedules `what` to happen `delay` from now; `delay` is at least 0, and `rank` is 0 or a small integer.
   */
  add(delay: number, what: T, rank = 0): void {
    assert(delay >= 0, "nothing happens in the past");
    const heap = this.#heap;
    const order = rank * rankSize + this.#added++;
    const slot: Slot<T> = { time: this.#now + delay, order, what };
    let offset = heap.length;
    heap.push(slot);
    while (offset > 0) {
      const parent = (offset - 1) >> 1;
      if (!isBefore(slot, at(heap, parent))) break;
      heap[offset] = at(heap, parent);
      offset = parent;
    }
    heap[offset] = slot;
  }

  /** Takes the next event, and advances the time to it. There must be one. */
  take(): T {
    const heap = this.#heap;
    const first = at(heap, 0);
    const moved = heap.pop();
    if (moved !== undefined && heap.length > 0) this.#sink(moved);
    this.#now = first.time;
    return first.what;
  }

  #sink(slot: Slot<T>): void {
    const heap = this.#heap;
    let offset = 0;
    for (;;) {
      let child = 2 * offset + 1;
      if (child >= heap.length) break;
      if (child + 1 < heap.length && isBefore(at(heap, child + 1), at(heap, child))) child += 1;
      if (!isBefore(at(heap, child), slot)) break;
      heap[offset] = at(heap, child);
      offset = child;
    }
    heap[offset] = slot;
  }
}

function isBefore<T>(a: Slot<T>, b: Slot<T>): boolean {
  return a.time === b.time ? a.order < b.order : a.time < b.time;
}
