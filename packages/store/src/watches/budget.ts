import type { RawChange } from "../model/raw-store.ts";

/** A batch that takes this much memory takes no further revision, in bytes. */
export const batchBytesMax: number = 4 * 1024 * 1024;

/** However many watches share a budget, a batch may grow to this size, in bytes. */
const batchBytesMin = 16 * 1024;

/** The changes of one large revision, which all watches of the same keys share. */
export interface SharedRevision {
  readonly name: string;
  readonly changes: RawChange[];
  bytes: number;
  holderCount: number;
}

/** Changes that can be given up, since their reader can find them in the history. */
interface Evictable {
  /** Gives up the changes, and leaves `unread`. */
  evict(): void;
}

/**
 * The memory of all watches of a member or a client: the changes in their queues, and the last batch of each
 * reader. The largest revision does not count, so that a watch can get a revision of any size.
 */
export class WatchBudget {
  watchCount = 0;
  /** The queues that have changes and no waiting reader, from the one that has been unread the longest. */
  readonly unread: Set<Evictable> = new Set();
  readonly #bytesMax: () => number;
  readonly #revisions = new Map<string, SharedRevision>();
  #largest: SharedRevision | undefined;
  #usedBytes = 0;

  constructor(bytesMax: () => number) {
    this.#bytesMax = bytesMax;
  }

  get isExceeded(): boolean {
    const bytes = this.#usedBytes - (this.#largest?.bytes ?? 0);
    return bytes > batchBytesMin && bytes > this.#bytesMax();
  }

  isLargest(revision: SharedRevision): boolean {
    return revision === this.#largest;
  }

  /** Whether a batch of `bytes` is large enough. A reader may keep its batch, so all together get half. */
  fillsBatch(bytes: number): boolean {
    if (bytes < batchBytesMin) return false;
    return bytes >= Math.min(batchBytesMax, this.#bytesMax() / (2 * this.watchCount));
  }

  /** Counts `bytes` as used, or as free again if they are negative. */
  count(bytes: number): void {
    this.#usedBytes += bytes;
  }

  /** Evicts unread queues until the rest fits. Returns whether it does. */
  makeRoom(): boolean {
    if (!this.isExceeded) return true;
    for (const queue of this.unread) {
      queue.evict();
      if (!this.isExceeded) return true;
    }
    return false;
  }

  /** Returns the revision called `name`, which is empty unless another watch holds it too. */
  hold(name: string): SharedRevision {
    let revision = this.#revisions.get(name);
    if (revision === undefined) {
      revision = { name, changes: [], bytes: 0, holderCount: 0 };
      this.#revisions.set(name, revision);
    }
    revision.holderCount += 1;
    return revision;
  }

  /** Puts `change` at `place` in `revision`, unless another watch has got that far first. */
  offer(revision: SharedRevision, place: number, change: RawChange): void {
    if (place < revision.changes.length) return;
    const bytes = changeBytesOf(change);
    revision.changes.push(change);
    revision.bytes += bytes;
    this.#usedBytes += bytes;
    if (revision.bytes > (this.#largest?.bytes ?? 0)) this.#largest = revision;
  }

  release(revision: SharedRevision): void {
    if (--revision.holderCount > 0) return;
    this.#revisions.delete(revision.name);
    this.#usedBytes -= revision.bytes;
    if (revision === this.#largest) this.#largest = undefined;
  }
}

/** About how much memory `change` takes, in bytes. */
export function changeBytesOf({ entry, previous }: RawChange): number {
  const bytes = 160 + entry.key.length + entry.value.length;
  return previous === undefined ? bytes : bytes + 120 + previous.value.length;
}
