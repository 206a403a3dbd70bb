import { CompactedError } from "../model/compacted-error.ts";
import type { Revision } from "../model/keys.ts";
import type { RawChange, WatchBatch, WatchRequest } from "../model/raw-store.ts";
import { batchBytesMax, changeBytesOf, type Share, type WatchBudget } from "./budget.ts";

/** From this size on, watches of the same keys share a revision, in bytes. */
const sharedBytesMin = 4096;

/** Up to this many changes and `batchBytesMax`, a reader gets a revision even if the budget is exceeded. */
const grantedCountMax = 256;

type Item = RawChange | Share;

/** The changes that wait for the reader of one watch, and the batch that the reader has taken last. */
export class WatchQueue {
  readonly #budget: WatchBudget;
  readonly #request: WatchRequest;
  readonly #countMax: number;
  readonly #onEvicted: (() => void) | undefined;
  /** The items before `#start` have been taken. */
  #items: (Item | undefined)[] = [];
  #start = 0;
  /** The number of the waiting changes, and their size as if none were shared. */
  #count = 0;
  #bytes = 0;
  /** The newest revision, and how much of it has been added. */
  #last: Revision = 0;
  #lastCount = 0;
  #lastBytes = 0;
  /** What the reader's batch holds of the budget. */
  #lentBytes = 0;
  #lent: Share[] | undefined;
  #isAwaited = false;
  #isClosed = false;

  /**
   * A batch with `countMax` changes takes no further revision. `onEvicted` must call `clear`, and let the watch
   * continue from the history.
   */
  constructor(
    budget: WatchBudget,
    request: WatchRequest,
    countMax: number,
    onEvicted?: () => void,
  ) {
    this.#budget = budget;
    this.#request = request;
    this.#countMax = countMax;
    this.#onEvicted = onEvicted;
  }

  /** The revision of the first change that waits; infinite if none does. */
  get first(): Revision {
    const item = this.#items[this.#start];
    const change = item !== undefined && isShared(item) ? item.revision.changes[0] : item;
    return change?.entry.modRevision ?? Infinity;
  }

  /** Whether it has as much as any batch can take. */
  get isFull(): boolean {
    return this.#count >= this.#countMax || this.#bytes >= batchBytesMax;
  }

  /** Whether it has as much as its next batch will take. */
  get fillsBatch(): boolean {
    return this.#count >= this.#countMax || this.#budget.fillsBatch(this.#bytes);
  }

  /** Whether it has changes, and all are older than `revision`. */
  endsBefore(revision: Revision): boolean {
    return this.#count > 0 && this.#last < revision;
  }

  /**
   * Adds the next change, which may evict any unread queue, even this one. If so large a revision does not fit
   * into the budget, it returns the error with which the watch must end.
   */
  add(change: RawChange): CompactedError | undefined {
    if (this.#isClosed) return undefined;
    const budget = this.#budget;
    const bytes = changeBytesOf(change);
    if (this.#count === 0 || this.#last !== change.entry.modRevision) {
      this.#last = change.entry.modRevision;
      this.#lastCount = 0;
      this.#lastBytes = 0;
    }
    if (this.#count === 0) this.#markUnread();
    const shared = this.#lastBytes < sharedBytesMin ? undefined : this.#lastItem();
    this.#lastCount += 1;
    this.#lastBytes += bytes;
    this.#count += 1;
    this.#bytes += bytes;
    if (shared !== undefined && isShared(shared)) budget.offer(shared, change);
    else {
      this.#items.push(change);
      budget.count(bytes);
      if (this.#lastBytes >= sharedBytesMin) this.#share();
    }
    // A queue that nobody waits for stops growing instead, so a burst does not evict readers that keep going.
    const mayEvict = this.#isAwaited || this.#lastBytes >= sharedBytesMin;
    if (!mayEvict || budget.evictUntilFits() || this.#count === 0) return undefined;
    if (this.#lastCount <= grantedCountMax && this.#lastBytes <= batchBytesMax) return undefined;
    const item = this.#lastItem();
    if (item !== undefined && isShared(item) && budget.isLargest(item)) return undefined;
    const reason =
      `the memory for watches has no room for the many changes of revision ${this.#last}: ` +
      "read the current keys, and continue from their revision";
    return new CompactedError(this.#last + 1, false, reason);
  }

  /** The reader is done with its last batch, and waits for the next. So the queue is not evicted. */
  beginRead(): void {
    this.#isAwaited = true;
    if (this.#count > 0) this.#budget.unread.delete(this);
    this.#takeBack();
  }

  /** The reader no longer waits. */
  endRead(): void {
    this.#isAwaited = false;
    if (this.#count > 0) this.#markUnread();
  }

  /**
   * Takes a batch of whole revisions. The queue must have all changes up to `revision`, and `isCurrent` says
   * whether there are no later ones. Other watches may get the same array of changes.
   */
  takeBatch(revision: Revision, isCurrent: boolean): WatchBatch {
    let changes: RawChange[] = [];
    let borrowed: RawChange[] | undefined;
    let count = 0;
    let bytes = 0;
    let taken: Revision = 0;
    for (let next = this.first; next <= revision; next = this.first) {
      const item = this.#items[this.#start];
      if (item === undefined) break;
      const itemCount = isShared(item) ? item.count : 1;
      const itemBytes = isShared(item) ? item.bytes : changeBytesOf(item);
      // A revision that fills a batch by itself goes alone, so that its array needs no copy.
      const isAlone = isShared(item) && this.#isBatch(itemCount, itemBytes);
      if (count > 0 && next !== taken && (isAlone || this.#isBatch(count, bytes))) break;
      if (changes === borrowed) changes = changes.slice();
      if (isShared(item)) {
        (this.#lent ??= []).push(item);
        const lent = this.#budget.lend(item);
        if (count === 0) changes = borrowed = lent;
        else for (const change of lent) changes.push(change);
      } else {
        this.#lentBytes += itemBytes;
        changes.push(item);
      }
      this.#items[this.#start++] = undefined;
      count += itemCount;
      bytes += itemBytes;
      taken = next;
    }
    this.#count -= count;
    this.#bytes -= bytes;
    if (2 * this.#start > this.#items.length) {
      this.#items = this.#items.slice(this.#start);
      this.#start = 0;
    }
    const { first } = this;
    return first > revision
      ? { changes, revision, isCurrent }
      : { changes, revision: first - 1, isCurrent: false };
  }

  /**
   * Adds the batch of another queue, and takes it again, with the changes that other watches share. The limits of
   * this queue must be no lower than those of the other.
   */
  pass(batch: WatchBatch): WatchBatch {
    for (const change of batch.changes) this.add(change);
    return this.takeBatch(batch.revision, batch.isCurrent);
  }

  evict(): void {
    this.#onEvicted?.();
  }

  /** Gives up the changes that wait. */
  clear(): void {
    if (this.#count === 0) return;
    for (const item of this.#items) {
      if (item === undefined) continue;
      if (isShared(item)) this.#budget.release(item);
      else this.#budget.count(-changeBytesOf(item));
    }
    this.#budget.unread.delete(this);
    this.#items = [];
    this.#start = 0;
    this.#count = 0;
    this.#bytes = 0;
  }

  /** Returns all that it holds to the budget, and takes no more changes. */
  close(): void {
    this.#isClosed = true;
    this.clear();
    this.#takeBack();
  }

  #lastItem(): Item | undefined {
    return this.#items[this.#items.length - 1];
  }

  #isBatch(count: number, bytes: number): boolean {
    return count >= this.#countMax || this.#budget.fillsBatch(bytes);
  }

  #markUnread(): void {
    if (!this.#isAwaited && this.#onEvicted !== undefined) this.#budget.unread.add(this);
  }

  #takeBack(): void {
    this.#budget.count(-this.#lentBytes);
    this.#lentBytes = 0;
    if (this.#lent === undefined) return;
    for (const shared of this.#lent) this.#budget.release(shared);
    this.#lent = undefined;
  }

  /** Replaces the changes of the newest revision with those that all watches of the same keys share. */
  #share(): void {
    const budget = this.#budget;
    const changes = this.#items.splice(-this.#lastCount).filter(isChange);
    const { key, end, only, previous = false } = this.#request;
    const shared = budget.hold(JSON.stringify([key, end, only, previous, this.#last]));
    for (const change of changes) budget.offer(shared, change);
    budget.count(-this.#lastBytes);
    this.#items.push(shared);
  }
}

function isShared(item: Item): item is Share {
  return "revision" in item;
}

function isChange(item: Item | undefined): item is RawChange {
  return item !== undefined && !isShared(item);
}
