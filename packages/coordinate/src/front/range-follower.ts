import type { CallOptions } from "@quorate/runtime";
import type {
  KeyRange,
  KeyValue,
  RawStore,
  RawWatch,
  Revision,
  WatchBatch,
  WatchRequest,
} from "@quorate/store";

/** Receives the keys of a range as they were at one revision. If it throws, the load fails. */
export interface RangeLoader {
  onPage(entries: readonly KeyValue[]): void;
  /** Called after the last page, and before the watch is opened. */
  onScanned(revision: Revision): void;
}

/**
 * Follows a range of keys: it scans them at one revision and watches from the next, so that no
 * change is missed or delivered twice. Its owner keeps the keys, and decides when to load them anew.
 *
 * - *stopped*: the first state. `load` leads to loading.
 * - *loading*: the keys are being scanned, or the watch is being opened. Success leads to watching,
 *   and a failure to stopped.
 * - *watching*: `follow` delivers the changes. The end of the watch leads to stopped.
 *
 * `stop` and `load` may be called in any state. What an earlier load or its watch returns after that
 * is discarded, so old keys never replace newer ones.
 */
export class RangeFollower {
  readonly #raw: RawStore;
  readonly #watchOptions: Pick<WatchRequest, "isBackground">;
  /** Counts the calls of `stop`, so that a load can tell that it has been abandoned. */
  #stopCount = 0;
  #watch: RawWatch | undefined;

  constructor(raw: RawStore, watchOptions: Pick<WatchRequest, "isBackground"> = {}) {
    this.#raw = raw;
    this.#watchOptions = watchOptions;
  }

  get isWatching(): boolean {
    return this.#watch !== undefined;
  }

  /** Passes the keys of `range` to `loader`, and opens the watch. Rejects as a read does. */
  async load(range: KeyRange, options: CallOptions, loader: RangeLoader): Promise<void> {
    this.stop();
    const stopCount = this.#stopCount;
    let revision = 0;
    for await (const page of this.#raw.scan(range, options)) {
      if (this.#stopCount !== stopCount) return;
      loader.onPage(page.entries);
      revision = page.revision;
    }
    if (this.#stopCount !== stopCount) return;
    loader.onScanned(revision);
    const request = { from: revision + 1, ...range, ...this.#watchOptions };
    const watch = await this.#raw.watch(request, options);
    if (this.#stopCount === stopCount) this.#watch = watch;
    else watch.close();
  }

  /**
   * Passes the changes since the last `load` to `apply`. Resolves with undefined if the owner ends
   * the watch. Otherwise it resolves with the error, if any, that the watch or `apply` has thrown.
   */
  async follow(apply: (batch: WatchBatch) => void): Promise<{ error: unknown } | undefined> {
    const watch = this.#watch;
    if (watch === undefined) return undefined;
    let failure: unknown;
    try {
      while (await this.#applyNext(watch, apply));
    } catch (error) {
      failure = error;
    }
    if (this.#watch !== watch) return undefined;
    this.stop();
    return { error: failure };
  }

  /** Returns whether the watch goes on. In a loop, a variable would keep each batch until the next. */
  async #applyNext(watch: RawWatch, apply: (batch: WatchBatch) => void): Promise<boolean> {
    const batch = await watch.next();
    if (batch === undefined || this.#watch !== watch) return false;
    apply(batch);
    return true;
  }

  /** Closes the watch, or abandons the load that is in progress. */
  stop(): void {
    this.#stopCount += 1;
    this.#watch?.close();
    this.#watch = undefined;
  }
}
