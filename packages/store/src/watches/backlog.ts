// A reader on the member's thread gets its turn after each slice of work, and so keeps up with any burst of
// changes. The member does not wait for a reader on another thread, and a burst can outlast the history.
import type { Clock, Timer } from "@quorate/runtime";
import type { WatchBatch } from "../model/raw-store.ts";

/**
 * The part of a member's memory that all backlogs may take, and the most bytes. Backlogs let a watch follow a
 * burst that is longer than the history.
 */
const backlogShare = 1 / 8;
const backlogBytesMax = 256 * 1024 * 1024;

/**
 * For how long a backlog is kept while nothing is taken from it, in milliseconds. Its watch then continues
 * from the history.
 */
const unreadMsMax = 10_000;

/** The memory that the backlogs of one member share. */
export class WatchBacklogBudget {
  readonly clock: Clock;
  readonly #memoryBytes: () => number;
  #usedBytes = 0;

  constructor(clock: Clock, memoryBytes: () => number) {
    this.clock = clock;
    this.#memoryBytes = memoryBytes;
  }

  /** Returns false, and takes nothing, if fewer than `bytes` are left. */
  take(bytes: number): boolean {
    const bytesMax = Math.min(this.#memoryBytes() * backlogShare, backlogBytesMax);
    if (this.#usedBytes + bytes > bytesMax) return false;
    this.#usedBytes += bytes;
    return true;
  }

  release(bytes: number): void {
    this.#usedBytes -= bytes;
  }
}

/** The full batches that wait for the reader of one watch, oldest first. */
export class WatchBacklog {
  readonly #budget: WatchBacklogBudget;
  readonly #onUnread: () => void;
  readonly #kept: { readonly batch: WatchBatch; readonly bytes: number }[] = [];
  #timer: Timer | undefined;

  /** `onUnread` is called if the reader stays away for too long. */
  constructor(budget: WatchBacklogBudget, onUnread: () => void) {
    this.#budget = budget;
    this.#onUnread = onUnread;
  }

  /** Returns false if the budget has no room for the `bytes` of `batch`. */
  push(batch: WatchBatch, bytes: number): boolean {
    if (!this.#budget.take(bytes)) return false;
    if (this.#kept.push({ batch, bytes }) === 1) this.#awaitReader();
    return true;
  }

  shift(): WatchBatch | undefined {
    const first = this.#kept.shift();
    if (first === undefined) return undefined;
    this.#budget.release(first.bytes);
    this.#timer?.cancel();
    if (this.#kept.length > 0) this.#awaitReader();
    return first.batch;
  }

  clear(): void {
    for (const { bytes } of this.#kept.splice(0)) this.#budget.release(bytes);
    this.#timer?.cancel();
  }

  #awaitReader(): void {
    this.#timer = this.#budget.clock.setTimer(unreadMsMax, this.#onUnread);
    this.#timer.keepAlive?.(false);
  }
}
