import { RaftError } from "@quorate/core";
import type { Clock, Timer } from "@quorate/runtime";
import { endOf, type Revision } from "../model/keys.ts";
import type { RawChange, RawWatch, WatchBatch, WatchRequest } from "../model/raw-store.ts";
import { type Change, previousOf, type Version } from "../state/version.ts";
import { compactedError, hasChangesAfter, positionOf, type View } from "../state/view.ts";
import type { TimeSlicer, Work } from "../tree/work.ts";
import type { WatchBudget } from "./budget.ts";
import { WatchQueue } from "./queue.ts";
import type { Ranged } from "./range-index.ts";

/**
 * For how long a queue may stay longer than a batch while nothing is taken from it, in milliseconds. Its watch
 * then continues from the history.
 */
const unreadMsMax = 10_000;

/** What a watcher needs of its member. */
export interface WatcherDeps {
  /** The revision up to which all changes have been offered to the watchers that were listening. */
  readonly revision: Revision;
  readonly pace: TimeSlicer;
  /** A batch that has this many changes takes no further revision. */
  readonly queueCountMax: number;
  readonly budget: WatchBudget;
  /**
   * Present if the readers are on another thread. The member does not wait for those, and a burst can outlast
   * the history. So their queues may grow beyond a batch, for a time that this clock measures.
   */
  readonly backlogClock: Clock | undefined;
  /**
   * Starts offering changes to `watcher` as soon as the state is not being changed, and passes a
   * view with all earlier changes to its `onListening`.
   */
  listen(watcher: Watcher): void;
  unlisten(watcher: Watcher): void;
  forget(watcher: Watcher): void;
}

/**
 * One watch, which is in one of three states:
 *
 * - Listening: changes are put into its queue as they happen. The watch stops listening when the
 *   queue may not grow or is evicted, or when a snapshot arrives.
 * - Not listening: once the reader has emptied the queue, the watch listens again, and reads what
 *   it has missed from the history.
 * - Ended: the watch was closed or has failed, from either other state.
 */
export class Watcher implements RawWatch, Ranged {
  readonly from: string;
  readonly to: string;
  readonly serial: number;
  readonly #deps: WatcherDeps;
  readonly #request: WatchRequest;
  readonly #review: (() => void) | undefined;
  /** Everything up to here was returned, or not asked for. */
  #told: Revision;
  readonly #queue: WatchQueue;
  /** Holds what the last search of the history has found, until the reader is done with that. */
  #found: WatchQueue | undefined;
  /** Runs while the queue is longer than a batch. */
  #backlogTimer: Timer | undefined;
  /** The queue has the changes after `#heardAfter` up to `#heardUntil`: infinite while it listens. */
  #heardAfter: Revision;
  #heardUntil: Revision;
  /** Has the changes up to `#heardAfter`. Held only within `next`, so that no slow reader pins a state. */
  #view: View | undefined;
  #isCurrent = false;
  #isReading = false;
  #wake: (() => void) | undefined;
  #end: RaftError | "closed" | undefined;

  /**
   * Creates a watch for the changes after the revision `after`. `review` is called before each
   * batch of changes, and an error that it throws ends the watch.
   */
  constructor(
    deps: WatcherDeps,
    serial: number,
    request: WatchRequest,
    after: Revision,
    review?: () => void,
  ) {
    this.from = request.key;
    this.to = endOf(request);
    this.serial = serial;
    this.#deps = deps;
    this.#request = request;
    this.#review = review;
    this.#queue = new WatchQueue(deps.budget, request, deps.queueCountMax, () =>
      this.#fallBehind(),
    );
    this.#told = after;
    this.#heardAfter = after;
    this.#heardUntil = after;
  }

  get revision(): Revision {
    const isIdle = this.#told >= this.#heardAfter && this.#queue.first === Infinity;
    return isIdle && this.#end === undefined ? this.#heard : this.#told;
  }

  /** The last revision of which the queue has all changes. */
  get #heard(): Revision {
    return Math.max(this.#told, Math.min(this.#heardUntil, this.#deps.revision));
  }

  async next(): Promise<WatchBatch | undefined> {
    if (this.#isReading) {
      throw new RaftError("invalid_argument", "a watch has one reader at a time");
    }
    this.#isReading = true;
    this.#queue.beginRead();
    try {
      while (this.#end === undefined) {
        this.#found?.close();
        this.#found = undefined;
        const batch = this.#view === undefined ? this.#take() : await this.#catchUp(this.#view);
        if (this.#end !== undefined) break;
        if (batch !== undefined) {
          if (batch.changes.length > 0) this.#pass();
          const isNews = batch.changes.length > 0 || (batch.isCurrent && !this.#isCurrent);
          this.#told = batch.revision;
          if (!isNews) continue;
          this.#isCurrent = batch.isCurrent;
          return batch;
        }
        await new Promise<void>((resolve) => {
          this.#wake = resolve;
          if (this.#heardUntil < Infinity || this.#told < this.#heardAfter) this.#deps.listen(this);
        });
      }
      if (this.#end === "closed") return undefined;
      throw this.#end;
    } finally {
      this.#isReading = false;
      this.#queue.endRead();
    }
  }

  close(): void {
    this.end("closed");
  }

  /** Ends the watch, with an error or without. */
  end(end: RaftError | "closed"): void {
    if (this.#end !== undefined) return;
    this.#told = this.revision;
    this.#end = end;
    this.#clear();
    this.#queue.close();
    this.#found?.close();
    this.#view = undefined;
    this.#deps.forget(this);
    this.wake();
  }

  /**
   * Called when the watch starts listening. All changes after those in `view` will be offered to
   * it.
   */
  onListening(view: View): void {
    this.#told = this.revision;
    this.#clear();
    this.#heardAfter = view.revision;
    this.#heardUntil = Infinity;
    if (this.#isReading && this.#told < view.revision) this.#view = view;
    this.wake();
  }

  /** Called when a key in the watch's range has changed. */
  offer(change: SharedChange): void {
    // To free memory for this very change, another watch may have evicted this one.
    if (this.#heardUntil < Infinity) return;
    if (change.after.modRevision <= this.#told || !this.#wants(change)) return;
    if (this.#queue.first === Infinity) this.#told = this.revision;
    if (this.#queue.endsBefore(change.after.modRevision) && !this.#mayGrow()) this.stopListening();
    else this.#add(this.#queue, change);
  }

  /** Stops the offering of changes to this watch. */
  stopListening(): void {
    this.#heardUntil = Math.min(this.#heardUntil, this.#deps.revision);
    this.#deps.unlisten(this);
    this.wake();
  }

  /** Wakes the reader, so that it checks for changes again. */
  wake(): void {
    this.#wake?.();
    this.#wake = undefined;
  }

  /** Whether the queue, which has changes, may take a further revision. */
  #mayGrow(): boolean {
    if (this.#deps.budget.isExceeded) return false;
    if (!this.#queue.isFull) return true;
    this.#awaitReader();
    return this.#backlogTimer !== undefined;
  }

  #awaitReader(): void {
    if (this.#backlogTimer !== undefined) return;
    this.#backlogTimer = this.#deps.backlogClock?.setTimer(unreadMsMax, () => this.#fallBehind());
    this.#backlogTimer?.keepAlive?.(false);
  }

  #cancelTimer(): void {
    this.#backlogTimer?.cancel();
    this.#backlogTimer = undefined;
  }

  /** Adds `change` to `queue`, or ends the watch if there is no memory for its revision. */
  #add(queue: WatchQueue, change: SharedChange): void {
    const refusal = queue.add(this.#shown(change));
    if (refusal !== undefined) this.end(refusal);
  }

  /** Gives up all changes that wait. If the reader returns, it has to find them in the history. */
  #fallBehind(): void {
    this.#clear();
    this.#heardUntil = this.#told;
    this.stopListening();
  }

  #clear(): void {
    this.#queue.clear();
    this.#cancelTimer();
  }

  /** Throws, and ends the watch where it is, if it fails its review. */
  #pass(): void {
    try {
      this.#review?.();
    } catch (error) {
      this.#heardUntil = this.#told;
      this.end(error instanceof RaftError ? error : "closed");
      throw error;
    }
  }

  /**
   * Takes the complete revisions from the queue. Returns undefined if earlier changes must first be read from
   * the history, or there is nothing to report.
   */
  #take(): WatchBatch | undefined {
    if (this.#told < this.#heardAfter) return undefined;
    const revision = this.#heard;
    const isCurrent = this.#heardUntil === Infinity;
    if (this.#queue.first > revision) {
      return isCurrent && !this.#isCurrent ? { changes: [], revision, isCurrent } : undefined;
    }
    const hadBacklog = this.#backlogTimer !== undefined;
    const batch = this.#queue.takeBatch(revision, isCurrent);
    this.#cancelTimer();
    if (hadBacklog && this.#queue.isFull) this.#awaitReader();
    return batch;
  }

  async #catchUp(view: View): Promise<WatchBatch | undefined> {
    this.#view = undefined;
    if (hasChangesAfter(view, this.#told)) return this.#deps.pace.run(this.#search(view));
    this.end(compactedError(view, this.#told));
    return undefined;
  }

  *#search(view: View): Work<WatchBatch> {
    const { history } = view;
    const { pace: slicer, queueCountMax, budget } = this.#deps;
    const found = (this.#found = new WatchQueue(budget, this.#request, queueCountMax));
    found.beginRead();
    // After a snapshot, all watches search at once, and most have missed nothing.
    const hasMissed = yield* view.versions.mayHaveChanged(this.#request, this.#told, slicer);
    const start = hasMissed ? positionOf(view, this.#told + 1) : history.end;
    for (let position = start; position < history.end && !this.#end; position++) {
      const change = new SharedChange(history.at(position));
      const { key, modRevision } = change.after;
      const isWanted = key >= this.from && key < this.to && this.#wants(change);
      if (isWanted && found.endsBefore(modRevision) && (found.fillsBatch || budget.isExceeded)) {
        return this.#takeFound(found, modRevision - 1, false);
      }
      if (isWanted) this.#add(found, change);
      if (slicer.spend(isWanted ? 2 : 0.25)) yield;
    }
    return this.#takeFound(found, view.revision, view.revision >= this.#deps.revision);
  }

  /** What does not fit into the batch is left to the next search. */
  #takeFound(found: WatchQueue, revision: Revision, isCurrent: boolean): WatchBatch {
    const batch = found.takeBatch(revision, isCurrent);
    found.clear();
    return batch;
  }

  #wants(change: SharedChange): boolean {
    const { only } = this.#request;
    return only === undefined || only === kindOf(change);
  }

  #shown(change: SharedChange): RawChange {
    return this.#request.previous === true ? change.withPrevious() : change.plain();
  }
}

function kindOf({ after }: SharedChange): RawChange["kind"] {
  return after.version === 0 ? "delete" : "put";
}

/**
 * A change in the form in which watchers report it. Its values are copied out of the state only
 * once, however many watchers need them.
 */
export class SharedChange {
  readonly after: Version;
  readonly #change: Change;
  #plain: RawChange | undefined;
  #withPrevious: RawChange | undefined;

  constructor(change: Change) {
    this.after = change.after;
    this.#change = change;
  }

  plain(): RawChange {
    return (this.#plain ??= {
      kind: kindOf(this),
      entry: this.after.toEntry(),
      previous: undefined,
    });
  }

  withPrevious(): RawChange {
    const { kind, entry } = this.plain();
    return (this.#withPrevious ??= { kind, entry, previous: previousOf(this.#change)?.toEntry() });
  }
}
