import { sameBytes } from "@quorate/core";
import { byteArrayOf } from "../model/bytes.ts";
import type { KeyValue } from "../model/keys.ts";
import type { RawChange } from "../model/raw-store.ts";

/** A batch that takes this much memory takes no further revision, in bytes. */
export const batchBytesMax: number = 4 * 1024 * 1024;

/** However many watches share a budget, a batch may grow to this size, in bytes. */
const batchBytesMin = 16 * 1024;

/** The changes of one large revision, which all watches of the same keys share. */
interface SharedRevision {
  readonly name: string;
  readonly changes: RawChange[];
  bytes: number;
  holderCount: number;
  /** Whether a reader has got the array, which then never grows. */
  isLent: boolean;
}

/** The changes of a shared revision that one watch has received: the first `count`, which take `bytes`. */
export interface Share {
  revision: SharedRevision;
  count: number;
  bytes: number;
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

  isLargest({ revision }: Share): boolean {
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
  evictUntilFits(): boolean {
    if (!this.isExceeded) return true;
    for (const queue of this.unread) {
      queue.evict();
      if (!this.isExceeded) return true;
    }
    return false;
  }

  /** Returns an empty share of the revision called `name`, which other watches may hold too. */
  hold(name: string): Share {
    let revision = this.#revisions.get(name);
    if (revision === undefined) {
      revision = { name, changes: [], bytes: 0, holderCount: 0, isLent: false };
      this.#revisions.set(name, revision);
    }
    revision.holderCount += 1;
    return { revision, count: 0, bytes: 0 };
  }

  /** Adds `change` to `share`. It takes memory only if no other watch has got that far first. */
  offer(share: Share, change: RawChange): void {
    const { revision, count } = share;
    const held = revision.changes[count];
    if (held === undefined ? revision.isLent : !isSameChange(held, change)) {
      // A client may reach another store, such as one that was wiped, which uses the same revisions.
      this.#unlist(revision);
      this.release(share);
      Object.assign(share, this.hold(revision.name));
      for (const earlier of revision.changes.slice(0, count)) this.offer(share, earlier);
      return this.offer(share, change);
    }
    const bytes = changeBytesOf(change);
    share.count += 1;
    share.bytes += bytes;
    if (held !== undefined) return;
    revision.changes.push(change);
    revision.bytes += bytes;
    this.#usedBytes += bytes;
    if (revision.bytes > (this.#largest?.bytes ?? 0)) this.#largest = revision;
  }

  /** Returns the changes of `share` for a reader. Other readers may get the same array. */
  lend({ revision, count }: Share): RawChange[] {
    if (count < revision.changes.length) return revision.changes.slice(0, count);
    revision.isLent = true;
    return revision.changes;
  }

  release({ revision }: Share): void {
    if (--revision.holderCount > 0) return;
    this.#unlist(revision);
    this.#usedBytes -= revision.bytes;
    if (revision === this.#largest) this.#largest = undefined;
  }

  #unlist(revision: SharedRevision): void {
    if (this.#revisions.get(revision.name) === revision) this.#revisions.delete(revision.name);
  }
}

function isSameChange(one: RawChange, other: RawChange): boolean {
  const isSame = one.kind === other.kind && isSameEntry(one.entry, other.entry);
  return isSame && isSameEntry(one.previous, other.previous);
}

function isSameEntry(one: KeyValue | undefined, other: KeyValue | undefined): boolean {
  if (one === other || one === undefined || other === undefined) return one === other;
  return (
    one.key === other.key &&
    one.createRevision === other.createRevision &&
    one.modRevision === other.modRevision &&
    one.version === other.version &&
    one.lease === other.lease &&
    one.index === other.index &&
    (one.value === other.value || sameBytes(byteArrayOf(one.value), byteArrayOf(other.value)))
  );
}

/** About how much memory `change` takes, in bytes. */
export function changeBytesOf({ entry, previous }: RawChange): number {
  const bytes = 160 + entry.key.length + entry.value.length;
  return previous === undefined ? bytes : bytes + 120 + previous.value.length;
}
