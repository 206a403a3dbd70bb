import { RaftError } from "@quorate/core";
import {
  type RawWatch,
  type Revision,
  type WatchBatch,
  type WatchBudget,
  WatchQueue,
  type WatchRequest,
} from "@quorate/store";
import { ApiError } from "../api/error.ts";
import { encodeWatchList, type ListedWatch } from "../api/store/watch-list.ts";
import { storeErrorOf } from "./errors.ts";
import type { WatchEvent } from "./event-reader.ts";

/** With so many changes waiting for its reader, a watch takes no further revision. */
const queueCountMax = 4096;

/** What a watch needs of its store. */
export interface WatchDeps {
  readonly budget: WatchBudget;
  /** No stream has `watch`, and one should. */
  want(watch: HttpWatch): void;
  /** A stream has caught up, or has lost a watch. */
  onChange(): void;
  /** `watch` has ended. */
  forget(watch: HttpWatch): void;
}

/** The place of a watch in one stream. */
export interface Subscription {
  readonly watch: HttpWatch;
  /**
   * The subscription's next events continue the changes up to this revision. It is undefined until
   * the first event.
   */
  after: Revision | undefined;
  /** Whether the node has had no later changes for it. */
  hasCaughtUp: boolean;
  /** Tells the stream that its events are no longer wanted. */
  readonly cancel: () => void;
}

/**
 * A watch that any number of streams serve, one after the other. While it moves, it is in two of them, and
 * takes each change from the one that is first. When its queue is full or is evicted, it leaves its stream,
 * and later continues from the history: so a slow reader holds up nobody, as on a member.
 */
export class HttpWatch implements RawWatch {
  /** About how many bytes it takes in a request. */
  readonly requestBytes: number;
  /** Settles once it is known where the watch begins. */
  readonly beginning: Promise<void>;
  readonly isBackground: boolean;
  readonly #deps: WatchDeps;
  readonly #request: WatchRequest;
  /** From the oldest to the newest. */
  #subscriptions: readonly Subscription[] = [];
  #begin: ((error?: Error) => void) | undefined;
  /** All changes up to the first revision have been returned, and up to the second received. */
  #told: Revision;
  #received: Revision;
  readonly #queue: WatchQueue;
  /** How many changes of the next revision are in the queue, while its others have not arrived yet. */
  #partialCount = 0;
  #isCurrent = false;
  #isToldCurrent = false;
  #isPaused = false;
  #isReading = false;
  #wake: (() => void) | undefined;
  #end: Error | "closed" | undefined;

  constructor(deps: WatchDeps, { key, end, from = 0, only, previous, isBackground }: WatchRequest) {
    this.isBackground = isBackground === true;
    this.#deps = deps;
    this.#request = {
      key,
      end,
      from: from === 0 ? undefined : from,
      only,
      previous: previous === true,
    };
    this.#told = Math.max(0, from - 1);
    this.#received = this.#told;
    this.#queue = new WatchQueue(deps.budget, this.#request, queueCountMax, () =>
      this.#fallBehind(),
    );
    this.beginning = new Promise((resolve, reject) => {
      this.#begin = (error) => {
        this.#begin = undefined;
        if (error === undefined) resolve();
        else reject(error);
      };
    });
    this.requestBytes = encodeWatchList([this.rest]).length + 32;
  }

  get revision(): Revision {
    return !this.#hasChanges() && this.#end === undefined ? this.#received : this.#told;
  }

  get hasBegun(): boolean {
    return this.#begin === undefined;
  }

  /** Whether it is in one stream only, which has nothing left to catch up on. */
  get isSettled(): boolean {
    return this.#subscriptions.length === 1 && this.#subscriptions[0]?.hasCaughtUp === true;
  }

  /** What a further stream should send. Compaction is no reason to fail while an older one serves it. */
  get rest(): ListedWatch {
    const from = this.#received > 0 || this.hasBegun ? this.#received + 1 : this.#request.from;
    const orLater = this.#subscriptions.length > 0;
    return { request: { ...this.#request, from }, count: this.#partialCount, orLater };
  }

  async next(): Promise<WatchBatch | undefined> {
    if (this.#isReading) {
      throw new RaftError("invalid_argument", "a watch has one reader at a time");
    }
    this.#isReading = true;
    this.#queue.beginRead();
    try {
      while (!this.#hasChanges()) {
        if (this.#end !== undefined) this.#queue.close();
        if (this.#end === "closed") return undefined;
        if (this.#end !== undefined) throw storeErrorOf(this.#end);
        if (this.#isCurrent && !this.#isToldCurrent) break;
        this.#resume();
        await new Promise<void>((resolve) => (this.#wake = resolve));
      }
      return this.#take();
    } finally {
      this.#isReading = false;
      this.#queue.endRead();
    }
  }

  close(): void {
    this.stop("closed");
  }

  /** Ends the watch at once, with an error or without. */
  stop(end: Error | "closed"): void {
    this.#fail(end);
    this.#queue.close();
  }

  /** Joins a stream that has asked for `rest`. */
  subscribe(cancel: () => void): Subscription {
    const subscription = { watch: this, after: undefined, hasCaughtUp: false, cancel };
    // It may have been evicted while it was waiting for this stream.
    this.#isPaused = false;
    this.#subscriptions = [...this.#subscriptions, subscription];
    return subscription;
  }

  /** The stream of `subscription` serves it no longer. With an `error`, no new one would. */
  unsubscribe(subscription: Subscription, error?: Error): void {
    this.#keep((each) => each !== subscription);
    if (error !== undefined && this.#subscriptions.length === 0) this.#fail(error);
    else this.#review();
  }

  receive(subscription: Subscription, event: WatchEvent): void {
    const { position, change, error } = event;
    if (error !== undefined) {
      this.unsubscribe(subscription, error);
      return;
    }
    if (subscription.after === undefined) {
      subscription.after = position.revision;
      if (this.#received === 0 && this.#request.from === undefined) {
        this.#received = position.revision;
      }
      this.#begin?.();
    }
    if (subscription.after <= this.#received) this.#apply(event);
    // The older stream has to get this far first.
    else if (change !== undefined) subscription.after = change.entry.modRevision;
    if (event.isCurrent && !subscription.hasCaughtUp) {
      subscription.hasCaughtUp = true;
      this.#deps.onChange();
    }
    if (this.#subscriptions.length > 1 || subscription.after > this.#received) this.#review();
  }

  /** Leaves the streams that a newer one has replaced, or all if none continues what was received. */
  #review(): void {
    if (this.#end !== undefined || this.#isPaused) return;
    const continues = ({ after = 0 }: Subscription): boolean => after <= this.#received;
    const newest = this.#subscriptions.at(-1);
    if (newest?.hasCaughtUp === true && continues(newest)) this.#keep((each) => each === newest);
    if (this.#subscriptions.some(continues)) return;
    this.#keep(() => false);
    this.#deps.want(this);
  }

  #keep(isKept: (subscription: Subscription) => boolean): void {
    const all = this.#subscriptions;
    this.#subscriptions = all.filter(isKept);
    for (const subscription of all) if (!isKept(subscription)) subscription.cancel();
  }

  #apply({ position: { revision, count }, change, isCurrent }: WatchEvent): void {
    const isNew = change !== undefined && change.entry.modRevision > this.#received;
    if (isNew && (count === 0 || count > this.#partialCount)) {
      const isFull = this.#queue.isFull || this.#deps.budget.isExceeded;
      if (isFull && this.#queue.endsBefore(change.entry.modRevision)) return this.#pause();
      this.#partialCount += 1;
      const refusal = this.#queue.add(change);
      if (refusal !== undefined) return this.stop(refusal);
      if (this.#isPaused) return;
    }
    if (revision < this.#received) return;
    if (count === 0 && revision > this.#received) {
      this.#told = this.revision;
      this.#partialCount = 0;
    }
    this.#received = revision;
    // Every stream begins as not current, which is no news.
    if (count === 0 && (isNew || isCurrent)) this.#isCurrent = isCurrent;
    if (this.#hasChanges() || this.#isCurrent !== this.#isToldCurrent) this.#wake?.();
  }

  /** Whether a whole revision waits for the reader. */
  #hasChanges(): boolean {
    return this.#queue.first <= this.#received;
  }

  #pause(): void {
    this.#isPaused = true;
    this.#isCurrent = false;
    this.#keep(() => false);
  }

  #resume(): void {
    if (!this.#isPaused) return;
    this.#isPaused = false;
    this.#review();
  }

  /** Gives up all changes that wait. If the reader returns, a new stream has to bring them again. */
  #fallBehind(): void {
    this.#told = this.revision;
    this.#received = this.#told;
    this.#partialCount = 0;
    this.#queue.clear();
    this.#pause();
  }

  #take(): WatchBatch {
    const batch = this.#queue.takeBatch(this.#received, this.#isCurrent);
    this.#told = batch.revision;
    this.#isToldCurrent = batch.isCurrent;
    if (!this.#hasChanges()) this.#resume();
    return batch;
  }

  /** Ends the watch after the changes that it has. */
  #fail(end: Error | "closed"): void {
    if (this.#end !== undefined) return;
    this.#told = this.revision;
    this.#end = end;
    if (!this.#hasChanges()) this.#queue.close();
    this.#keep(() => false);
    this.#deps.forget(this);
    // On a member, such a watch begins, and its reader is told.
    const isCompacted = end instanceof ApiError && end.code === "compacted";
    this.#begin?.(end === "closed" || isCompacted ? undefined : end);
    this.#wake?.();
  }
}
