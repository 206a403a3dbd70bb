import { at, none, type Term } from "@quorate/core";
import { endOfKeys, type LeaseId } from "../model/keys.ts";
import type { Checkpoint, Lease } from "../state/view.ts";
import { Tree } from "../tree/tree.ts";

/** What one member knows about the time of a lease, by its own clock. */
export interface Timing extends Pick<Lease, "key" | "ttlMs" | "serial"> {
  isUnheld: boolean;
  /** When it last heard of the lease: from the log, a snapshot or a renewal. */
  heardAt: number;
  /** When it last heard of a renewal. */
  notedAt: number;
  proof: Proof | undefined;
  /** How many checkpoints this member has proposed, and how many of them a renewal is known to follow. */
  proposedCount: number;
  clearedCount: number;
  /** The term in which this member, as the leader, has decided that the lease is over, or `none`. */
  doomedIn: Term;
  /** When to look at it again, which orders the heap. */
  dueAt: number;
  /** Where it is in the heap; -1 while it is being looked at. */
  place: number;
}

/** What one member makes of the checkpoint of a lease. It counts only while the member is current. */
export interface Proof {
  readonly checkpoint: Checkpoint;
  readonly appliedAt: number;
  /** The most that the time of day may add to the age at `appliedAt`. */
  readonly missedMsMax: number;
  /** The lease was last renewed no later than this. */
  renewedAt: number;
}

/** A checkpoint that arrives so soon was made while this member ran, so a later jump of the time is one. */
const recentMs = 2000;

/** The lease was last renewed no later than this, by its checkpoint; `Infinity` if it has none. */
export function provenAt({ proof, notedAt }: Timing): number {
  return Math.max(proof?.renewedAt ?? Infinity, notedAt);
}

/** When the lease was last renewed, as far as this member knows. */
export function lastRenewedAt(timing: Timing): number {
  return Math.min(timing.heardAt, provenAt(timing));
}

/** The times of all leases, by id and in the order in which they run out. Every member keeps them. */
export class LeaseTimes {
  #byId = new Tree<Timing>();
  #heap: Timing[] = [];

  /** No lease runs out before this moment. */
  get dueAt(): number {
    return this.#heap[0]?.dueAt ?? Infinity;
  }

  /** The same for all leases but these. */
  dueAtExcept(ids: ReadonlySet<LeaseId>): number {
    const below = (place: number): number => {
      const timing = this.#heap[place];
      if (timing === undefined) return Infinity;
      if (!ids.has(timing.key)) return timing.dueAt;
      return Math.min(below(2 * place + 1), below(2 * place + 2));
    };
    return below(0);
  }

  get count(): number {
    return this.#byId.weight;
  }

  /** All that there are now, some at a time. */
  all(): Iterable<readonly Timing[]> {
    return this.#byId.copy().walk({ from: "", to: endOfKeys });
  }

  get(id: LeaseId): Timing | undefined {
    return this.#byId.get(id);
  }

  add({ key, ttlMs, serial }: Lease, now: number): void {
    const timing: Timing = {
      key,
      ttlMs,
      serial,
      isUnheld: false,
      heardAt: now,
      notedAt: -Infinity,
      proof: undefined,
      proposedCount: 0,
      clearedCount: 0,
      doomedIn: none,
      dueAt: now,
      place: -1,
    };
    this.#byId.set(timing);
    this.#schedule(timing);
  }

  /** Takes over what the log says about the time of a lease. */
  amend({ key, isUnheld = false, checkpoint }: Lease, now: number, wall: number): void {
    const timing = this.get(key);
    if (timing === undefined) return;
    timing.isUnheld = isUnheld;
    if (checkpoint === timing.proof?.checkpoint) return;
    timing.proof = undefined;
    if (checkpoint === undefined) return;
    const missedMs = wall - checkpoint.wallMs;
    const missedMsMax = Math.abs(missedMs) < recentMs ? Math.max(0, missedMs) : Infinity;
    timing.proof = { checkpoint, appliedAt: now, missedMsMax, renewedAt: Infinity };
    this.date(timing, now);
  }

  /** The checkpoint of `timing` was made no later than `madeAt`. */
  date(timing: Timing, madeAt: number): void {
    const { proof } = timing;
    if (proof === undefined || madeAt - proof.checkpoint.ageMs >= proof.renewedAt) return;
    proof.renewedAt = madeAt - proof.checkpoint.ageMs;
    if (timing.place < 0 || this.get(timing.key) !== timing) return;
    this.#unschedule(timing);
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
    if (timing === undefined) return;
    timing.heardAt = Math.max(timing.heardAt, now);
    timing.notedAt = Math.max(timing.notedAt, now);
  }

  /** How many whole milliseconds ago the lease was last heard of; 0 if it is unknown. */
  ageOf(id: LeaseId, now: number): number {
    return Math.max(0, Math.floor(now - (this.get(id)?.heardAt ?? now)));
  }

  /** Whether a lease that had run out at `time` is still there, or may be. */
  hasOverdue(time: number): boolean {
    return this.dueAt <= time || this.#heap.length < this.count;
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
    if (timing.doomedIn === none) timing.dueAt = lastRenewedAt(timing) + timing.ttlMs;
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
