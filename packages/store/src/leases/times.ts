import { at, none, type Term } from "@quorate/core";
import type { LeaseId } from "../model/keys.ts";
import type { Lease } from "../state/view.ts";
import { Tree } from "../tree/tree.ts";

/** What one member knows about the time of a lease, by its own clock. */
export interface Timing extends Lease {
  /** When it last heard of the lease: from the log, a snapshot or a renewal. */
  heardAt: number;
  /** The term in which this member, as the leader, has decided that the lease is over, or `none`. */
  doomedIn: Term;
  /** When to look at it again, which orders the heap. */
  dueAt: number;
  /** Where it is in the heap; -1 while it is being looked at. */
  place: number;
}

/** The times of all leases, by id and in the order in which they run out. Every member keeps them. */
export class LeaseTimes {
  #byId = new Tree<Timing>();
  #heap: Timing[] = [];

  /** No lease runs out before this moment. */
  get dueAt(): number {
    return this.#heap[0]?.dueAt ?? Infinity;
  }

  get(id: LeaseId): Timing | undefined {
    return this.#byId.get(id);
  }

  add({ key, ttlMs, serial }: Lease, now: number): void {
    const timing = { key, ttlMs, serial, heardAt: now, doomedIn: none, dueAt: now, place: -1 };
    this.#byId.set(timing);
    this.#schedule(timing);
  }

  remove(id: LeaseId): void {
    const timing = this.get(id);
    this.#byId.delete(id);
    if (timing !== undefined && timing.place >= 0) this.#unschedule(timing);
  }

  clear(): void {
    this.#byId = new Tree();
    this.#heap = [];
  }

  /** Notes a renewal. A lease that is unknown here will be heard of later, which is as good. */
  note(id: LeaseId, now: number): void {
    const timing = this.get(id);
    if (timing !== undefined) timing.heardAt = Math.max(timing.heardAt, now);
  }

  /** How many whole milliseconds ago the lease was last heard of; 0 if it is unknown. */
  ageOf(id: LeaseId, now: number): number {
    return Math.max(0, Math.floor(now - (this.get(id)?.heardAt ?? now)));
  }

  /** Takes out leases that have run out, unless they were renewed. Hand them to `putBack` afterwards. */
  takeDue(now: number, countMax: number): Timing[] {
    const due: Timing[] = [];
    while (due.length < countMax && this.dueAt <= now) {
      const first = at(this.#heap, 0);
      this.#unschedule(first);
      due.push(first);
    }
    return due;
  }

  putBack(timings: readonly Timing[]): void {
    for (const timing of timings) if (this.get(timing.key) === timing) this.#schedule(timing);
  }

  #schedule(timing: Timing): void {
    // One that is doomed stays due, whatever was heard since.
    if (timing.doomedIn === none) timing.dueAt = timing.heardAt + timing.ttlMs;
    this.#sift(timing, this.#heap.push(timing) - 1);
  }

  #unschedule(timing: Timing): void {
    const last = this.#heap.pop();
    if (last !== undefined && last !== timing) this.#sift(last, timing.place);
    timing.place = -1;
  }

  /** Moves `timing` up or down from the free `place`, to where it belongs. */
  #sift(timing: Timing, place: number): void {
    const heap = this.#heap;
    for (;;) {
      let other = place > 0 ? heap[(place - 1) >> 1] : undefined;
      if (other === undefined || other.dueAt <= timing.dueAt) {
        const left = heap[2 * place + 1];
        const right = heap[2 * place + 2];
        other =
          left !== undefined && right !== undefined && right.dueAt < left.dueAt ? right : left;
        if (other === undefined || other.dueAt >= timing.dueAt) break;
      }
      heap[place] = other;
      [other.place, place] = [place, other.place];
    }
    heap[place] = timing;
    timing.place = place;
  }
}
