import { RaftError } from "@quorate/core";
import type { Clock } from "@quorate/runtime";
import type { ByteString } from "../model/bytes.ts";
import type { Revision } from "../model/keys.ts";
import type { RawWatch, WatchRequest } from "../model/raw-store.ts";
import type { Change } from "../state/version.ts";
import type { View } from "../state/view.ts";
import type { TimeSlicer } from "../tree/work.ts";
import { WatchBudget } from "./budget.ts";
import { RangeIndex } from "./range-index.ts";
import { SharedChange, Watcher, type WatcherDeps } from "./watcher.ts";

/** How many watches a member serves. */
const watchCountMax = 1_000_000;

/** The part of a member's memory that its watches may take, and the most bytes. */
const budgetShare = 1 / 8;
const budgetBytesMax = 256 * 1024 * 1024;

/**
 * The watches of one member. The cost of a change depends on the number of watches that it
 * concerns, not on the number of all watches.
 *
 * A watch from a given revision begins without a leader if the member's own access rules allow it. Before
 * the member refuses one, it catches up.
 */
export class WatchHub implements WatcherDeps {
  revision: Revision = 0;
  readonly pace: TimeSlicer;
  readonly queueCountMax: number;
  readonly budget: WatchBudget = new WatchBudget(() =>
    Math.min(this.memoryBytes() * budgetShare, budgetBytesMax),
  );
  backlogClock: Clock | undefined;
  /** How much memory the member may take, in bytes. */
  memoryBytes: () => number = () => Infinity;
  /** Keeps the process alive until the function that it returns is called. */
  hold: (() => (() => void) | undefined) | undefined;
  readonly #view: () => View | undefined;
  readonly #all = new Set<Watcher>();
  readonly #listening = new RangeIndex<Watcher>();
  /** The watchers that wait for the state to be at rest. */
  readonly #joining = new Set<Watcher>();
  /** The watchers that were offered a change of the revision in progress. */
  readonly #concerned = new Set<Watcher>();
  /** The watchers that keep the process alive. */
  readonly #holding = new Set<Watcher>();
  #release: (() => void) | undefined;
  #serial = 0;

  /** `view` returns the state, or undefined while the state is being changed. */
  constructor(view: () => View | undefined, slicer: TimeSlicer, queueCountMax: number) {
    this.#view = view;
    this.pace = slicer;
    this.queueCountMax = queueCountMax;
  }

  get count(): number {
    return this.#all.size;
  }

  /**
   * Opens a watch for the changes after the revision `after`. Throws `busy` if too many watches are
   * open. See `Watcher` for `review`.
   */
  open(request: WatchRequest, after: Revision, review?: () => void): RawWatch {
    if (this.count >= watchCountMax) {
      throw new RaftError("busy", `${this.count} watches are open: close those that are not read`);
    }
    const watcher = new Watcher(this, ++this.#serial, { ...request }, after, review);
    this.#all.add(watcher);
    this.budget.watchCount = this.count;
    if (request.isBackground !== true) {
      this.#holding.add(watcher);
      this.#release ??= this.hold?.();
    }
    this.listen(watcher);
    return watcher;
  }

  listen(watcher: Watcher): void {
    const view = this.#view();
    if (view === undefined) {
      this.#joining.add(watcher);
      return;
    }
    this.#joining.delete(watcher);
    this.#listening.add(watcher);
    watcher.onListening(view);
  }

  unlisten(watcher: Watcher): void {
    this.#listening.delete(watcher);
  }

  forget(watcher: Watcher): void {
    this.unlisten(watcher);
    this.#joining.delete(watcher);
    this.#all.delete(watcher);
    this.budget.watchCount = this.count;
    this.#holding.delete(watcher);
    if (this.#holding.size > 0) return;
    this.#release?.();
    this.#release = undefined;
  }

  /** Offers a change to the watchers that it concerns, and returns how many there are. */
  onChange(change: Change): number {
    if (this.count === 0) return 0;
    const watchers = this.#listening.find(change.after.key);
    const shared = new SharedChange(change);
    for (const watcher of watchers) {
      watcher.offer(shared);
      this.#concerned.add(watcher);
    }
    return watchers.length;
  }

  /** Whether the change of any key from `first` to `last` would concern a watcher. */
  isWatched(first: ByteString, last: ByteString): boolean {
    return this.#listening.hasAny(first, last);
  }

  onRevision(revision: Revision): void {
    this.revision = revision;
    if (this.#concerned.size === 0) return;
    for (const watcher of this.#concerned) watcher.wake();
    this.#concerned.clear();
  }

  onRestoring(): void {
    for (const watcher of this.#all) watcher.stopListening();
  }

  /**
   * Makes each watch continue from the history, as after a snapshot. The watch then finds that the
   * bump has discarded the history.
   */
  onBumping(): void {
    this.onRestoring();
  }

  /** Makes each watch continue from the history of the next replica, as after a snapshot. */
  onReplacing(): void {
    this.onRestoring();
  }

  onSettled(): void {
    if (this.#joining.size === 0) return;
    for (const watcher of this.#joining) this.listen(watcher);
  }

  /** Ends all watches with `error`. */
  stop(error: RaftError): void {
    for (const watcher of this.#all) watcher.end(error);
  }
}
