import { lastOf } from "@quorate/core";
import type { Checkpoint } from "../state/view.ts";
import { type AppliedCheckpoint, appliedCheckpoint } from "./times.ts";

/** Implicit leases with the numbers from `first` to `last`, which had all begun by the time `at`. */
export interface Beginning {
  readonly first: number;
  last: number;
  at: number;
  /** The earliest time at which one of them runs out. */
  dueAt: number;
}

/** How many beginnings are kept apart. Further leases join the last, which makes its leases end later. */
const beginningCountMax = 1024;

/**
 * What one member has seen of the time of implicit leases, on its monotonic clock. Every member
 * keeps this, so that a new leader can continue where the last one has stopped.
 */
export class KeyTimes {
  /** The last reading of the group's clock in the log. */
  reading: AppliedCheckpoint | undefined;
  #undated: Beginning[] = [];
  /** Undefined if it has to be found again. */
  #undatedDueAt: number | undefined = Infinity;

  /** When this member has applied the leases that the log has not dated yet, in order. */
  get undated(): readonly Readonly<Beginning>[] {
    return this.#undated;
  }

  /** The earliest time at which one of those runs out. */
  get undatedDueAt(): number {
    return (this.#undatedDueAt ??= Math.min(...this.#undated.map(({ dueAt }) => dueAt)));
  }

  onClock(checkpoint: Checkpoint, now: number, wall: number): void {
    this.reading = appliedCheckpoint(checkpoint, now, wall);
  }

  onUndated(number: number, ttlMs: number, now: number): void {
    const at = Math.ceil(now);
    const dueAt = at + ttlMs;
    const last = lastOf(this.#undated);
    this.#undatedDueAt = Math.min(this.undatedDueAt, dueAt);
    if (last === undefined || (last.at < at && this.#undated.length < beginningCountMax)) {
      this.#undated.push({ first: number, last: number, at, dueAt });
      return;
    }
    last.last = number;
    last.at = at;
    last.dueAt = Math.min(last.dueAt, dueAt);
  }

  /** Call this when the log has dated all leases up to the number `last`. */
  onDated(last: number): void {
    const undated = this.#undated;
    // One command dates hundreds of beginnings, each in a step of its own.
    while (undated[0] !== undefined && undated[0].last <= last) {
      undated.shift();
      this.#undatedDueAt = undefined;
    }
  }

  /** Returns a time by which the undated lease with `number` had begun. */
  begunAt(number: number): number | undefined {
    const undated = this.#undated;
    let low = 0;
    for (let high = undated.length; low < high;) {
      const middle = (low + high) >> 1;
      if ((undated[middle]?.last ?? Infinity) < number) low = middle + 1;
      else high = middle;
    }
    return undated[low]?.at;
  }

  clear(): void {
    this.reading = undefined;
    this.#undated = [];
    this.#undatedDueAt = Infinity;
  }
}
