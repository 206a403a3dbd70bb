import { assert, type Entry, type LogIndex, none } from "@quorate/core";
import { isPassingDiskError } from "@quorate/wal";
import { allEnded } from "../time/all-ended.ts";
import type { ComponentsWith } from "../base/components.ts";
import type { Timer } from "../api/ports.ts";
import { LogMeter } from "../state/log-meter.ts";
import type { CompleteSnapshotOptions } from "../options/snapshots.ts";
import type { CoreOf } from "../api/core.ts";

type UsedComponents = ComponentsWith<"snapshots" | "disk" | "witnesses", CoreOf<"snapshots">>;

/** Every limit other than 0 is at least this many portions. */
const portionCount = 64;
/** After how long the files that the log has kept are removed, if it has used none of them. */
const keptMs = 10_000;
/** How often a log that is kept beyond its usual limit is compacted again, in milliseconds. */
const againMs = 10_000;

/**
 * Removes what the latest snapshot covers: from memory, from the disk, and older snapshots. The part of the
 * log that stays is a tail for followers that are slightly behind, and whatever other followers are known to
 * need, up to a limit.
 *
 * That limit is `snapshotKeepBytesMax`. The log is kept for a follower that is being sent a snapshot, may
 * still be restoring one, or was heard from within an election timeout. Only the leader keeps these entries,
 * so a change of leader can cost a second snapshot.
 */
export class LogCompactor {
  readonly #options: CompleteSnapshotOptions;
  readonly #components: UsedComponents;
  readonly #meter: LogMeter;
  /** The current work on the disk, if any; never rejects. */
  #working: Promise<void> | undefined;
  /** The index up to which to compact the log on disk next. */
  #nextIndex: LogIndex | undefined;
  /** Whether that is to free disk space, so that the log keeps no file. */
  #mustFreeSpace = false;
  /** Runs while the log has kept files. */
  #keptTimer: Timer | undefined;
  /**
   * Runs while the log is kept beyond its usual limit, and after a transient error, since no further snapshot
   * may come to shorten the log.
   */
  #againTimer: Timer | undefined;
  #isStopped = false;

  /** Measures the entries after `index`. */
  constructor(options: CompleteSnapshotOptions, components: UsedComponents, index: LogIndex) {
    this.#options = options;
    this.#components = components;
    const { snapshotEveryBytes, snapshotTailBytes, snapshotKeepBytesMax } = options;
    const limits = [snapshotEveryBytes, snapshotTailBytes, snapshotKeepBytesMax];
    const least = Math.min(...limits.filter((bytes) => bytes > 0));
    this.#meter = new LogMeter(Math.ceil(least / portionCount), index);
  }

  /** Counts the next applied entries, whose `totalEntryBytes` is `bytes`. */
  add(entries: readonly Entry[], bytes: number): void {
    this.#meter.addEntries(entries, bytes);
  }

  /** The size of the applied entries after `index`, in bytes, or slightly more. */
  bytesAfter(index: LogIndex): number {
    return this.#meter.bytesAfter(index);
  }

  /** The log starts again after `index`. */
  reset(index: LogIndex): void {
    this.#meter.reset(index);
  }

  /**
   * Removes everything that the latest snapshot allows to remove. The entries up to `leastIndex`, which that
   * snapshot must cover, go even if followers need them.
   */
  compact(leastIndex: LogIndex = none): void {
    const { node, store } = this.#components;
    const snapshot = store.newest?.snapshot;
    if (this.#isStopped || snapshot === undefined || snapshot.index === none) return;
    if (snapshot.index > node.appliedIndex) return;
    const index = Math.max(leastIndex, this.#compactionIndex(this.droppableIndex(snapshot.index)));
    assert(index <= snapshot.index, "I14: a durable snapshot covers all that is compacted");
    node.compact(snapshot, index);
    this.#meter.forget(index);
    this.#nextIndex = index;
    this.#working ??= this.#compactDisk();
    this.#againTimer?.cancel();
    if (this.unneededIndex(snapshot.index) >= this.#boundIndex(snapshot.index, 0)) return;
    this.#compactAfter(againMs);
  }

  /**
   * Removes everything that the latest snapshot covers from the log on disk, including what is otherwise
   * kept for followers: of that, only what is in memory stays. With `keepsNeeded`, the entries that followers
   * are known to need stay on the disk. Resolves when it is done.
   */
  async compactAll(keepsNeeded = false): Promise<void> {
    // A snapshot that the core has not installed yet counts, too: a restart would begin with it.
    const index = this.droppableIndex(this.#components.store.newest?.snapshot.index ?? none);
    if (this.#isStopped || index === none) return;
    this.#nextIndex = Math.max(
      keepsNeeded ? this.unneededIndex(index) : index,
      this.#nextIndex ?? none,
    );
    this.#mustFreeSpace = true;
    this.#working ??= this.#compactDisk();
    await this.#working;
  }

  /**
   * Makes the core drop the evicted entries that `compactAll` has removed from the disk, so that a follower
   * which needs them is sent a snapshot.
   */
  followDisk(): void {
    const { node, store, log } = this.#components;
    const snapshot = store.newest?.snapshot;
    const index = Math.min(log.base.index, node.evictedIndex);
    if (snapshot === undefined || snapshot.index > node.appliedIndex) return;
    if (index < node.firstIndex) return;
    node.compact(snapshot, index);
    this.#meter.forget(index);
  }

  /**
   * Whether the log in memory has more than its tail of what the latest snapshot covers: `removable` if
   * `compact` would remove some of it, `needed` if followers need all of it.
   */
  surplus(): "removable" | "needed" | undefined {
    const { node, store } = this.#components;
    const index = store.newest?.snapshot.index ?? none;
    const firstIndex = Math.max(node.firstIndex, node.evictedIndex + 1);
    if (index > node.appliedIndex || this.#tailIndex(index) < firstIndex) return undefined;
    return this.#compactionIndex(index) < firstIndex ? "needed" : "removable";
  }

  /** Stops working. Resolves when nothing is left running. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#nextIndex = undefined;
    this.#keptTimer?.cancel();
    this.#againTimer?.cancel();
    await this.#working;
  }

  /** How much of what a snapshot that ends at `index` covers may ever be dropped. */
  droppableIndex(index: LogIndex): LogIndex {
    // A witness drops only what its leader allows, whatever else limits its log.
    return Math.min(index, this.#components.witnesses.own?.droppableIndex ?? index);
  }

  /**
   * The index up to which no follower is known to need the log, or may have it kept, given a snapshot that
   * ends at `index`.
   */
  unneededIndex(index: LogIndex): LogIndex {
    const { snapshots, disk } = this.#components;
    const needed = snapshots.sender.neededIndex;
    // The log may grow with the snapshot that was sent to a follower only if the disk has space for that.
    const sentBytes = disk.guard.hasAmpleSpace ? snapshots.sender.sentBytes : 0;
    const extraBytes = this.#options.snapshotKeepPerStateByte * sentBytes;
    return Math.min(index, Math.max(this.#boundIndex(index, extraBytes), needed));
  }

  /** How far back the log may reach for followers, given a snapshot that ends at `index`. */
  #boundIndex(index: LogIndex, extraBytes: number): LogIndex {
    const { snapshotKeepCountMax, snapshotKeepBytesMax } = this.#options;
    const bytes = this.#meter.bytesAfter(index) + snapshotKeepBytesMax + extraBytes;
    return Math.min(index, Math.max(this.#meter.indexLeaving(bytes), index - snapshotKeepCountMax));
  }

  /** The index up to which the log can be compacted, given a snapshot that ends at `index`. */
  #compactionIndex(index: LogIndex): LogIndex {
    // A group that forms itself drops its first entry at once, so that a node without a log is sent a
    // snapshot.
    const least = this.#components.options.instance === undefined ? none : 1;
    return Math.max(least, Math.min(this.#tailIndex(index), this.unneededIndex(index)));
  }

  /** The index after which the tail begins, given a snapshot that ends at `index`. */
  #tailIndex(index: LogIndex): LogIndex {
    const { snapshotTailCount, snapshotTailBytes } = this.#options;
    const bytes = this.#meter.bytesAfter(index) + snapshotTailBytes;
    return Math.min(index, Math.max(index - snapshotTailCount, this.#meter.indexLeaving(bytes)));
  }

  #compactAfter(ms: number): void {
    this.#againTimer?.cancel();
    this.#againTimer = this.#components.loop.after(ms, () => this.compact());
    this.#againTimer.keepAlive?.(false);
  }

  async #compactDisk(): Promise<void> {
    const { node, log, store } = this.#components;
    const task = this.#components.background.task("compact-log");
    const limitMs = this.#options.snapshotStallMs;
    try {
      while (this.#nextIndex !== undefined) {
        // The log on disk may not know yet how much of it is committed.
        const committed = Math.min(this.#nextIndex, log.committedIndex);
        // After a start, entries that have yet to be applied may be nowhere but on the disk.
        const { appliedIndex, evictedIndex } = node;
        const index = evictedIndex > appliedIndex ? Math.min(committed, appliedIndex) : committed;
        const { keptBytes } = log;
        const mustFreeSpace = this.#mustFreeSpace;
        this.#nextIndex = undefined;
        this.#mustFreeSpace = false;
        await task.watch(
          "the disk",
          limitMs,
          mustFreeSpace ? this.#free(index) : log.recycle(index),
        );
        if (this.#keptTimer === undefined || log.keptBytes !== keptBytes) this.#watchKept();
        if (!mustFreeSpace) await task.watch("the disk", limitMs, store.prune());
      }
      task.clear();
    } catch (error) {
      this.#fail(error, (ms) => this.#compactAfter(ms));
    } finally {
      this.#working = undefined;
    }
  }

  /** Removes segments and older snapshots side by side, since writes may wait for the syncs of both. */
  async #free(index: LogIndex): Promise<unknown> {
    const { log, store } = this.#components;
    const removals = [log.compact(index), store.prune()];
    await allEnded(removals);
    return Promise.all(removals);
  }

  /** Lets an idle log give back the disk space of its kept files. */
  #watchKept(): void {
    const { log, clock } = this.#components;
    const { keptBytes } = log;
    this.#keptTimer?.cancel();
    this.#keptTimer = undefined;
    if (keptBytes === 0 || this.#isStopped) return;
    this.#keptTimer = clock.setTimer(keptMs, () => {
      this.#keptTimer = undefined;
      if (log.keptBytes !== keptBytes) this.#watchKept();
      else this.#dropKept();
    });
    this.#keptTimer.keepAlive?.(false);
  }

  #dropKept(): void {
    this.#components.log.dropKept().then(
      () => this.#components.background.task("compact-log").clear(),
      (error: unknown) => this.#fail(error, () => this.#watchKept()),
    );
  }

  /** After a transient error, calls `retry` with the pause that is due. Any other error stops the replica. */
  #fail(error: unknown, retry: (pauseMs: number) => void): void {
    this.#components.loop.resume(() => {
      if (this.#isStopped) return;
      if (!isPassingDiskError(error)) return this.#components.loop.onStorageFailed(error);
      retry(
        this.#components.background.task("compact-log").fail(error, this.#options.snapshotRetryMs),
      );
    });
  }
}
