import { at, none, type Term } from "@quorate/core";
import { endOfKeys, type LeaseId } from "../model/keys.ts";
import type { Checkpoint, ReplicatedLease } from "../state/view.ts";
import { Tree } from "../tree/tree.ts";

/**
 * What one member knows about the timing of a lease. All times are on the member's monotonic clock.
 */
export interface Timing extends Pick<ReplicatedLease, "key" | "ttlMs" | "serial"> {
  isUnheld: boolean;
  /** When the member last heard of the lease, whether from the log, a snapshot or a renewal. */
  heardAt: number;
  /** When the member last heard of a renewal, or `-Infinity` if it has heard of none. */
  notedAt: number;
  proof: Proof | undefined;
  /**
   * How many checkpoints this member has proposed for the lease. `clearedCount` is how many of them
   * are known to be followed by a renewal in the log.
   */
  proposedCount: number;
  clearedCount: number;
  /** The term in which this member, as the leader, has decided that the lease is over, or `none`. */
  doomedIn: Term;
  /** When the lease must be examined next. The heap is ordered by this time. */
  dueAt: number;
  /** The index of this timing in the heap, or -1 while `takeDue` has taken it out. */
  place: number;
}

/** A checkpoint, and when one member has applied it. */
export interface AppliedCheckpoint {
  readonly checkpoint: Checkpoint;
  readonly appliedAt: number;
  /**
   * The most that dating by the time of day may add to the age which the checkpoint had at
   * `appliedAt`.
   */
  readonly missedMsMax: number;
}

/**
 * What one member concludes from the checkpoint of a lease. The conclusion is valid only while the
 * member has caught up with the log.
 */
export interface Proof extends AppliedCheckpoint {
  /** The latest time at which the lease can have been renewed, according to the checkpoint. */
  renewedAt: number;
}

/**
 * A checkpoint that is applied within this many milliseconds of its time of day was made while this
 * member was running. If the time of day later makes it look older, the clocks have jumped.
 */
const recentMs = 2000;

/** Describes a checkpoint that is applied at the time `now`, when the time of day is `wall`. */
export function appliedCheckpoint(
  checkpoint: Checkpoint,
  now: number,
  wall: number,
): AppliedCheckpoint {
  const missedMs = wall - checkpoint.wallMs;
  const missedMsMax = Math.abs(missedMs) < recentMs ? Math.max(0, missedMs) : Infinity;
  return { checkpoint, appliedAt: now, missedMsMax };
}

/**
 * Returns the latest time at which the lease can have been renewed, according to its checkpoint and
 * any renewal noted since. Returns `Infinity` if the lease has no checkpoint.
 */
export function provenAt({ proof, notedAt }: Timing): number {
  return Math.max(proof?.renewedAt ?? Infinity, notedAt);
}

/** When the lease was last renewed, as far as this member knows. */
export function lastRenewedAt(timing: Timing): number {
  return Math.min(timing.heardAt, provenAt(timing));
}

/**
 * The timings of all leases, by id and in the order in which they run out. Every member keeps them,
 * not only the leader.
 */
export class LeaseTimes {
  #byId = new Tree<Timing>();
  #heap: Timing[] = [];

  /** The earliest time at which a lease can run out. */
  get dueAt(): number {
    return this.#heap[0]?.dueAt ?? Infinity;
  }

  /** Returns the earliest time at which a lease that is not in `ids` can run out. */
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

  /** Returns the timings that exist at this moment, in batches. */
  all(): Iterable<readonly Timing[]> {
    return this.#byId.copy().walk({ from: "", to: endOfKeys });
  }

  get(id: LeaseId): Timing | undefined {
    return this.#byId.get(id);
  }

  add({ key, ttlMs, serial }: ReplicatedLease, now: number): void {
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

  /**
   * Updates the timing of a lease from what the log says: its checkpoint, and whether it is unheld.
   */
  amend({ key, isUnheld = false, checkpoint }: ReplicatedLease, now: number, wall: number): void {
    const timing = this.get(key);
    if (timing === undefined) return;
    timing.isUnheld = isUnheld;
    if (checkpoint === timing.proof?.checkpoint) return;
    timing.proof = undefined;
    if (checkpoint === undefined) return;
    timing.proof = { renewedAt: Infinity, ...appliedCheckpoint(checkpoint, now, wall) };
    this.date(timing, now);
  }

  /**
   * Records that the checkpoint of `timing` was made no later than `madeAt`, which may make the
   * lease due earlier.
   */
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

  /**
   * Notes a renewal. A lease that this member does not know yet needs no note, because its time
   * will count from the later moment at which the member hears of it.
   */
  note(id: LeaseId, now: number): void {
    const timing = this.get(id);
    if (timing === undefined) return;
    timing.heardAt = Math.max(timing.heardAt, now);
    timing.notedAt = Math.max(timing.notedAt, now);
  }

  /**
   * Returns how many whole milliseconds ago this member last heard of the lease, or 0 if it does
   * not know the lease.
   */
  ageOf(id: LeaseId, now: number): number {
    return Math.max(0, Math.floor(now - (this.get(id)?.heardAt ?? now)));
  }

  /**
   * Whether a lease that had run out at `time` may still exist. Leases that are being examined
   * count as such.
   */
  hasOverdue(time: number): boolean {
    return this.dueAt <= time || this.#heap.length < this.count;
  }

  /**
   * Takes up to `countMax` due timings out of the heap. Their leases have run out unless they were
   * renewed in the meantime. Pass the timings to `putBack` afterwards.
   */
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
    // A lease that is doomed stays due, whatever this member has heard of it since.
    if (timing.doomedIn === none) timing.dueAt = lastRenewedAt(timing) + timing.ttlMs;
    this.#sift(timing, this.#heap.push(timing) - 1);
  }

  #unschedule(timing: Timing): void {
    const last = this.#heap.pop();
    if (last !== undefined && last !== timing) this.#sift(last, timing.place);
    timing.place = -1;
  }

  /**
   * Puts `timing` into the heap, moving up or down from the free index `place` to where it belongs.
   */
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
