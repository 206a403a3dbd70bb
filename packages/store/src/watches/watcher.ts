import { RaftError } from "@quorate/core";
import { endOf, type KeyValue, type Revision } from "../model/keys.ts";
import type { RawChange, RawWatch, WatchBatch, WatchRequest } from "../model/raw-store.ts";
import { type Change, previousOf, type Version } from "../state/version.ts";
import { compactedError, hasChangesAfter, positionOf, type View } from "../state/view.ts";
import type { TimeSlicer, Work } from "../tree/work.ts";
import { WatchBacklog, type WatchBacklogBudget } from "./backlog.ts";
import type { Ranged } from "./range-index.ts";

/** What a watcher needs of its member. */
export interface WatcherDeps {
  /** The revision up to which all changes have been offered to the watchers that were listening. */
  readonly revision: Revision;
  readonly pace: TimeSlicer;
  /** A batch that has this many changes takes no further revision. */
  readonly queueCountMax: number;
  /** Present if the readers are on another thread. */
  readonly backlogs: WatchBacklogBudget | undefined;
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
 *   queue is full and no backlog takes it, or when a snapshot arrives.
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
  #queue = new Queue();
  /** The front of the queue, if that has overflowed. While it has any changes, so does `#queue`. */
  #backlog: WatchBacklog | undefined;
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
    this.#told = after;
    this.#heardAfter = after;
    this.#heardUntil = after;
  }

  get revision(): Revision {
    const isIdle = this.#told >= this.#heardAfter && this.#queue.changes.length === 0;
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
    try {
      while (this.#end === undefined) {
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
    if (change.after.modRevision <= this.#told || !this.#wants(change)) return;
    if (this.#queue.changes.length === 0) this.#told = this.revision;
    if (!this.#queue.add(this.#shown(change), this.#deps.queueCountMax)) this.#overflow(change);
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

  /** Moves the full queue into the backlog, so that `change` begins the next, or else stops listening. */
  #overflow(change: SharedChange): void {
    const { backlogs } = this.#deps;
    const { changes, memoryBytes } = this.#queue;
    const batch = { changes, revision: change.after.modRevision - 1, isCurrent: false };
    this.#backlog ??= backlogs && new WatchBacklog(backlogs, () => this.#fallBehind());
    if (this.#backlog?.push(batch, memoryBytes) !== true) return this.stopListening();
    this.#queue = new Queue();
    this.#queue.add(this.#shown(change), Infinity);
  }

  /** Gives up all changes that wait. If the reader returns, it has to find them in the history. */
  #fallBehind(): void {
    this.#clear();
    this.#heardUntil = this.#told;
    this.stopListening();
  }

  #clear(): void {
    this.#queue = new Queue();
    this.#backlog?.clear();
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

  /** The complete revisions in the queue; undefined if it is not their turn, or there is nothing to say. */
  #take(): WatchBatch | undefined {
    if (this.#told < this.#heardAfter) return undefined;
    const earlier = this.#backlog?.shift();
    if (earlier !== undefined) return earlier;
    const revision = this.#heard;
    const { changes } = this.#queue;
    const isCurrent = this.#heardUntil === Infinity;
    const isEmpty = (changes[0]?.entry.modRevision ?? Infinity) > revision;
    if (isEmpty) {
      return isCurrent && !this.#isCurrent ? { changes: [], revision, isCurrent } : undefined;
    }
    const count = changes.findLastIndex(({ entry }) => entry.modRevision <= revision) + 1;
    this.#queue = new Queue();
    for (const later of changes.splice(count)) this.#queue.add(later, Infinity);
    return { changes, revision, isCurrent };
  }

  async #catchUp(view: View): Promise<WatchBatch | undefined> {
    this.#view = undefined;
    if (hasChangesAfter(view, this.#told)) return this.#deps.pace.run(this.#search(view));
    this.end(compactedError(view, this.#told));
    return undefined;
  }

  *#search(view: View): Work<WatchBatch> {
    const { history } = view;
    const { pace: slicer, queueCountMax } = this.#deps;
    const found = new Queue();
    const { changes } = found;
    // After a snapshot, all watches search at once, and most have missed nothing.
    const hasMissed = yield* view.versions.mayHaveChanged(this.#request, this.#told, slicer);
    const start = hasMissed ? positionOf(view, this.#told + 1) : history.end;
    for (let position = start; position < history.end; position++) {
      const change = new SharedChange(history.at(position));
      const { key, modRevision } = change.after;
      const isWanted = key >= this.from && key < this.to && this.#wants(change);
      if (isWanted && !found.add(this.#shown(change), queueCountMax)) {
        return { changes, revision: modRevision - 1, isCurrent: false };
      }
      if (slicer.spend(isWanted ? 2 : 0.25)) yield;
    }
    return { changes, revision: view.revision, isCurrent: view.revision >= this.#deps.revision };
  }

  #wants(change: SharedChange): boolean {
    const { only } = this.#request;
    return only === undefined || only === kindOf(change);
  }

  #shown(change: SharedChange): RawChange {
    const previous = this.#request.previous === true ? change.previous : undefined;
    return { kind: kindOf(change), entry: change.entry, previous };
  }
}

function kindOf({ after }: SharedChange): RawChange["kind"] {
  return after.version === 0 ? "delete" : "put";
}

/** The memory of a change beside its key and its values, in bytes. */
const changeBytes = 160;

/** With so many bytes, a batch takes no further revision. */
const queueBytesMax = 4 * 1024 * 1024;

/** Changes that wait for their reader. Their bytes may be shared with other watchers. */
class Queue {
  readonly changes: RawChange[] = [];
  #bytes = 0;

  get memoryBytes(): number {
    return this.#bytes + changeBytes * this.changes.length;
  }

  /** Returns false if there is no room. There always is for the rest of a revision. */
  add(change: RawChange, countMax: number): boolean {
    const { entry, previous } = change;
    const isFull = this.changes.length >= countMax || this.#bytes >= queueBytesMax;
    if (isFull && entry.modRevision !== this.changes.at(-1)?.entry.modRevision) return false;
    this.changes.push(change);
    this.#bytes += entry.key.length + entry.value.length + (previous?.value.length ?? 0);
    return true;
  }
}

/**
 * A change in the form in which watchers report it. Its values are copied out of the state only
 * once, however many watchers need them.
 */
export class SharedChange {
  readonly after: Version;
  readonly #change: Change;
  #entry: KeyValue | undefined;
  #previous: KeyValue | undefined;

  constructor(change: Change) {
    this.after = change.after;
    this.#change = change;
  }

  get entry(): KeyValue {
    return (this.#entry ??= this.after.toEntry());
  }

  get previous(): KeyValue | undefined {
    return (this.#previous ??= previousOf(this.#change)?.toEntry());
  }
}
