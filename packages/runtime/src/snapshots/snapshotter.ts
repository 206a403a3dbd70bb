import {
  assert,
  at,
  type Entry,
  entryBytes,
  ignoreError,
  type LogIndex,
  none,
  orElse,
  origin,
  RaftError,
  shown,
  type Snapshot,
  type Term,
} from "@quorate/core";
import { isPassingDiskError, type SnapshotStore, type StoredSnapshot } from "@quorate/wal";
import type { CoreOf } from "../api/core.ts";
import type { ComponentsWith } from "../base/components.ts";
import { failureOf, isStateDamage } from "../api/failure.ts";
import { Scope } from "../time/scope.ts";
import { LogCompactor } from "./log-compactor.ts";
import type { Timer } from "../api/ports.ts";
import {
  type Capture,
  captureState,
  type SnapshotPoint,
  withoutContent,
  writeSnapshot,
} from "./capture.ts";
import { orFailed, type Watch } from "./content.ts";
import type { CompleteSnapshotOptions } from "../options/snapshots.ts";
import { closeWaitMs } from "../state/close-wait.ts";
import type { BackgroundTask } from "../time/background-task.ts";

type UsedComponents = ComponentsWith<
  "state" | "snapshots" | "disk" | "members" | "witnesses",
  CoreOf<"snapshots">
>;

/** A caller that asked for a snapshot. */
interface Requester {
  readonly onTaken: (stored: StoredSnapshot) => void;
  readonly onFailed: (error: RaftError) => void;
}

/** What has to happen for the log in memory to become shorter. */
export type Shortening = "snapshot" | "retry" | "followers";

/** How far the writing of a snapshot has come. */
export interface SnapshotProgress {
  /** The index of the last entry that the snapshot covers. */
  readonly index: LogIndex;
  readonly writtenBytes: number;
}

/** How early to take a snapshot where memory is needed, as a share of the usual number of entries. */
const earlyShare = 1 / 4;
/**
 * For how many times `snapshotStallMs` a durable state machine may put off syncing before that is reported.
 */
const unsyncedStallCount = 10;

/**
 * Takes snapshots of the state machine, and then compacts the log (§7).
 *
 *     due, asked for ──► between applies: a view of the state, and what it covers
 *                              │
 *                              ▼ while applying goes on
 *                        written, slice by slice ──► durable ──► log compacted, older snapshots removed
 *
 * If the state machine is durable by itself, the snapshot only records which entries it covers, and is
 * written only once the state machine says that all of them are durable. A snapshot that it was restored from
 * is replaced by such a record, too.
 *
 * A snapshot is due after `snapshotEveryCount` entries or `snapshotEveryBytes`, on request, when memory or
 * disk space runs short, when the newest one is damaged or stays unreadable, and when a follower needs
 * entries that stay unreadable.
 *
 * Failed attempts give the finding `snapshot_failing`. The pause between them doubles from `snapshotRetryMs`
 * to eight times that, except on a full disk, where writes may be waiting for the space. If a call that hangs
 * returns after `stop`, its iterator is still ended, and a pinned state is released.
 */
export class Snapshotter {
  readonly compactor: LogCompactor;
  readonly #options: CompleteSnapshotOptions;
  readonly #components: UsedComponents;
  #isBusy = false;
  #progress: SnapshotProgress | undefined;
  /** When its view was taken. */
  #beganAt = 0;
  /** The last command that was applied, or the snapshot that was restored after it. */
  readonly #lastCommand: { term: Term; index: LogIndex } = { ...origin };
  /** The members as of that command, if they have changed since. Only a durable state needs them. */
  #membersBefore: Pick<SnapshotPoint, "confState" | "table"> | undefined;
  /** Callers that asked for a snapshot of what is applied now, or for the one that is being taken. */
  #waiting: Requester[] = [];
  #served: Requester[] = [];
  /** Whether the state machine was restored, and the data that this replaced still exists. */
  #isRestored = false;
  /** Whether a snapshot is needed regardless of the size of the log. */
  #isNeeded = false;
  /** False if the last attempt was asked for when there could be no snapshot, which is no fault. */
  #wasPossible = true;
  /** Runs after a snapshot has failed: until it fires, none is started unless somebody asks for one. */
  #retry: Timer | undefined;
  /** Settles when the last snapshot has been written or given up; never rejects. */
  #writing: Promise<void> = Promise.resolve();
  readonly #scope: Scope;
  readonly #task: BackgroundTask;
  readonly #watch: Watch = (what, step) =>
    this.#task.watch(what, this.#options.snapshotStallMs, step);

  /** `log` has the entries with which the core starts. Those that are already applied count. */
  constructor(options: CompleteSnapshotOptions, components: UsedComponents, log: Iterable<Entry>) {
    this.#options = options;
    this.#components = components;
    this.#task = components.background.task("take-snapshot");
    this.#scope = new Scope(components.clock);
    const { appliedIndex } = components.node;
    const [first] = log;
    const baseIndex = Math.min(appliedIndex, (first?.index ?? Infinity) - 1);
    this.compactor = new LogCompactor(options, components, baseIndex);
    for (const entry of log) {
      if (entry.index > appliedIndex) break;
      this.onEntriesApplied([entry], entryBytes(entry));
    }
    // The log may hold nothing up to the end of its snapshot, or no command there.
    const { term, index } = components.store.newest?.snapshot ?? origin;
    if (index > this.#lastCommand.index) this.#setLastCommand(term, index);
  }

  /** Begins to drop the copy of a durable state that a crash during its restore has left behind. */
  start(): void {
    if (this.#secondCopy() !== undefined) this.#begin();
  }

  /** Counts applied entries, whose `totalEntryBytes` is `bytes`. */
  onEntriesApplied(entries: readonly Entry[], bytes: number): void {
    this.compactor.add(entries, bytes);
    for (let offset = entries.length - 1; offset >= 0; offset--) {
      const { kind, term, index } = at(entries, offset);
      if (kind === "command") return this.#setLastCommand(term, index);
    }
  }

  /** Call this before `onEntriesApplied` if some of `entries` are no commands, and so may change the members. */
  onOthersApplied(entries: readonly Entry[]): void {
    const { node, members } = this.#components;
    const { index } = entries.findLast(({ kind }) => kind === "command") ?? this.#lastCommand;
    if (node.confIndex <= index) this.#membersBefore = members.membershipWithin(entries, index);
  }

  /** Starts a snapshot if one is due. Call this after entries were applied, or a snapshot restored. */
  onApplied(): void {
    if (this.#isRestored) {
      this.#isRestored = false;
      this.compactor.compact();
    }
    if (!this.#isBusy && this.#retry === undefined && this.#isDue()) this.#begin();
  }

  /** The state machine was restored from the latest snapshot. */
  onRestored({ term, index }: Snapshot): void {
    this.#isRestored = true;
    this.compactor.reset(index);
    this.#setLastCommand(term, index);
  }

  /**
   * Takes a snapshot of everything applied so far, or returns the latest one if it already covers that.
   * Rejects with `snapshot_failed`, `disk_full`, `closed`, or the error of the disk.
   */
  take(): Promise<StoredSnapshot> {
    return new Promise((resolve, reject) => {
      if (this.#isStopped()) {
        reject(closed());
        return;
      }
      this.#waiting.push({ onTaken: resolve, onFailed: reject });
      if (!this.#isBusy) this.#begin();
    });
  }

  /** Like `take`, but returns the latest snapshot only after reading it, and replaces one that is gone or damaged. */
  async takeReadable(): Promise<StoredSnapshot> {
    const { store, members } = this.#components;
    const latest = store.newest;
    const stored = await this.take();
    // Until the logs of the founders are known, only `Bootstrap` may rewrite the first snapshot.
    if (stored !== latest || members.isFirst) return stored;
    const isReadable = await readWhole(store, stored).then(() => true, orElse(false));
    return isReadable ? stored : this.takeAnew();
  }

  /** Like `take`, but never returns the latest snapshot, whose file may be gone. */
  takeAnew(): Promise<StoredSnapshot> {
    this.#isNeeded = true;
    return this.take();
  }

  /**
   * Takes a snapshot soon, regardless of the size of the log: for example because the latest one is
   * unreadable.
   */
  need(): void {
    this.#isNeeded = true;
    this.onApplied();
  }

  /**
   * The entries up to `index` cannot be sent, so followers that need them are to get a snapshot. Drops them
   * if the newest snapshot covers them. Otherwise it takes a snapshot, and a later call drops them, unless
   * they have become readable meanwhile.
   */
  replaceEntries(index: LogIndex): void {
    const { store, loop } = this.#components;
    if (this.compactor.droppableIndex(index) < index) return;
    if (index <= (store.newest?.snapshot.index ?? none)) {
      this.compactor.compact(index);
      loop.wake();
    } else if (!this.#isBusy && index <= (this.#point()?.index ?? none)) this.need();
  }

  /**
   * Frees space on a disk that is almost full: compacts the log behind the latest snapshot. If that frees
   * nothing, or `all` must go, takes a new one and does so again. With the extent `some`, the entries that
   * followers need stay; an `urgent` call gives those up as well. Resolves with whether it could, and never
   * rejects.
   */
  async freeSpace(extent: "some" | "urgent" | "all"): Promise<boolean> {
    const { log, store } = this.#components;
    // A failure either passes, or has killed the log and is reported by its next write.
    const hasDropped = log.keptBytes > 0 && (await log.dropKept().catch(orElse(false)));
    if (hasDropped && extent !== "all") return true;
    const keepsNeeded = extent === "some";
    const { compactor } = this;
    const frees = (end: LogIndex): boolean =>
      log.frees(compactor.droppableIndex(keepsNeeded ? compactor.unneededIndex(end) : end));
    const newestIndex = store.newest?.snapshot.index ?? none;
    const index = Math.max(newestIndex, this.#point()?.index ?? none);
    if (!frees(index)) return hasDropped;
    if (frees(newestIndex)) {
      // This comes first: the new snapshot may need the space.
      await compactor.compactAll(keepsNeeded);
      if (extent !== "all" || !log.frees(index)) return true;
    }
    // The failure is reported elsewhere, and the next attempt follows soon.
    await this.take().catch(ignoreError);
    await compactor.compactAll(keepsNeeded);
    return true;
  }

  /**
   * Frees memory that the log takes: drops what followers no longer need, and takes a snapshot earlier than
   * usual, unless that would free next to nothing.
   */
  shorten(): void {
    this.compactor.compact();
    if (!this.#isBusy && this.#retry === undefined && this.#isDue(earlyShare)) this.#begin();
  }

  /** What `shorten` has to wait for; undefined if the log is about as short as it can be. */
  shortening(): Shortening | undefined {
    if (this.#isBusy) return "snapshot";
    if (this.#isDue(earlyShare)) return this.#retry === undefined ? "snapshot" : "retry";
    const surplus = this.compactor.surplus();
    if (surplus === undefined) return undefined;
    return surplus === "needed" ? "followers" : "snapshot";
  }

  /** Undefined unless a snapshot is being written. */
  get progress(): SnapshotProgress | undefined {
    return this.#progress;
  }

  get isBusy(): boolean {
    return this.#isBusy;
  }

  /**
   * Takes no more snapshots, and gives up the current one. Resolves when nothing is left running but a
   * call of the state machine that hangs.
   */
  async stop(): Promise<void> {
    this.#scope.stop();
    this.#retry?.cancel();
    // This includes callers that wait for the current one: the disk may never finish it.
    const asking = [...this.#served, ...this.#waiting];
    this.#served = [];
    this.#waiting = [];
    for (const requester of asking) requester.onFailed(closed());
    const writing = this.#isBusy
      ? new Scope(this.#components.clock).within(closeWaitMs, this.#writing)
      : undefined;
    await Promise.all([writing, this.compactor.stop()]);
  }

  #setLastCommand(term: Term, index: LogIndex): void {
    assert(index >= this.#lastCommand.index, "I8: the last command never goes back");
    this.#lastCommand.term = term;
    this.#lastCommand.index = index;
  }

  /** Whether to take a snapshot, after `share` of the usual entries. */
  #isDue(share = 1): boolean {
    const { node, store } = this.#components;
    const newestIndex = store.newest?.snapshot.index ?? none;
    const { snapshotEveryCount, snapshotEveryBytes } = this.#options;
    const isWanted =
      this.#isNeeded ||
      node.appliedIndex - newestIndex >= share * snapshotEveryCount ||
      this.compactor.bytesAfter(newestIndex) >= share * snapshotEveryBytes;
    if (this.#isStopped()) return false;
    if (this.#secondCopy() !== undefined) return true;
    if (!isWanted) return false;
    const index = this.#point()?.index ?? none;
    return index > newestIndex || (index === newestIndex && this.#isNeeded);
  }

  /** The newest snapshot, if a durable state machine has its content, and its file or the inbox has that too. */
  #secondCopy(): StoredSnapshot | undefined {
    if (this.#components.options.stateMachine.snapshots?.kind !== "durable") return undefined;
    const { newest } = this.#components.store;
    if (newest === undefined) return undefined;
    const { inbox } = this.#components.snapshots.receiver;
    if (newest.contentBytes === 0 && inbox?.holds(newest) !== true) return undefined;
    if (newest.snapshot.index > this.#lastCommand.index) return undefined;
    // Until the logs of the founders are known, only `Bootstrap` may rewrite the first snapshot.
    const { members } = this.#components.members.membership.table;
    return members.every(({ incarnation }) => incarnation === undefined) ? undefined : newest;
  }

  /**
   * What a snapshot taken now would cover; undefined if none can be taken. A state machine that keeps its
   * own state knows only about commands, so its snapshot ends with the last command. After a restart, it can
   * then tell whether it still has all of it. Later changes of members stay in the log.
   */
  #point(): SnapshotPoint | undefined {
    const { node, options, members } = this.#components;
    const { stateMachine } = options;
    const { snapshot, appliedIndex, confState, confIndex } = node;
    const isRestoring = snapshot !== undefined && snapshot.index > appliedIndex;
    const isJoining = confState.voters.length === 0;
    if (isRestoring || isJoining || stateMachine.snapshots === undefined) return undefined;
    const isWitness = this.#components.witnesses.own !== undefined;
    const isWhole = stateMachine.snapshots.kind === "memory" || isWitness;
    const { term, index } = isWhole ? node.snapshotPoint() : this.#lastCommand;
    const membership =
      confIndex <= index ? { ...members.membership, confState } : this.#membersBefore;
    if (membership === undefined) return undefined;
    // A node that has joined may have applied commands before it has learned of any member.
    if (index > none && membership.confState.voters.length === 0) return undefined;
    return { term, index, confState: membership.confState, table: membership.table };
  }

  #begin(): void {
    assert(!this.#isBusy, "one snapshot is taken at a time");
    assert(this.#served.length === 0, "the callers of the last snapshot have their answers");
    this.#isBusy = true;
    this.#components.state.interrupt({
      run: () => this.#onTurn(),
      onStopped: () => this.#onNoTurn(),
    });
  }

  /** Nothing is applied any more: the replica is stopping. */
  #onNoTurn(): void {
    this.#served = this.#waiting;
    this.#waiting = [];
    this.#onFailed(closed());
  }

  /** Called between applies: captures the state at the applied index, and what it covers. */
  #onTurn(): void {
    if (this.#isStopped()) {
      this.#onNoTurn();
      return;
    }
    assert(
      this.#isBusy && this.#progress === undefined,
      "a snapshot gets one turn, before it is written",
    );
    const copy = this.#waiting.length === 0 ? this.#secondCopy() : undefined;
    const point = this.#point();
    assert(
      (point?.index ?? none) <= this.#components.node.appliedIndex,
      "I14: a snapshot covers only what is applied",
    );
    this.#wasPossible = (copy ?? point) !== undefined;
    if (copy !== undefined) {
      this.#store(() => withoutContent(copy, this.#components.options.random));
      return;
    }
    this.#served = this.#waiting;
    this.#waiting = [];
    const { newest } = this.#components.store;
    if (point === undefined && this.#served.length === 0) {
      // It was due, and will be again.
      this.#isBusy = false;
      return;
    }
    const isNeeded = this.#isNeeded;
    this.#isNeeded = false;
    if (newest !== undefined && point !== undefined) {
      const missing = point.index - newest.snapshot.index;
      if (missing < 0 || (missing === 0 && !isNeeded)) {
        this.#onTaken(newest, false);
        return;
      }
    }
    this.#store(() => captureState(point, this.#components));
  }

  /** Writes in the background what `take` captures now. */
  #store(take: () => Capture): void {
    let capture: Capture;
    this.#beganAt = this.#components.clock.now();
    try {
      capture = take();
    } catch (error) {
      this.#onFailed(error);
      return;
    }
    // The state machine may have closed its own replica.
    if (this.#isStopped()) return;
    this.#writing = this.#write(capture).then(
      (stored) => this.#components.loop.resume(() => this.#onTaken(stored, true)),
      (error: unknown) => this.#components.loop.resume(() => this.#onFailed(error)),
    );
  }

  async #write(capture: Capture): Promise<StoredSnapshot> {
    const {
      external,
      snapshot: { index },
    } = capture.metadata;
    if (external) {
      const limitMs = unsyncedStallCount * this.#options.snapshotStallMs;
      await this.#task.watch(
        `\`appliedIndex\` to reach ${index}`,
        limitMs,
        this.#untilDurable(index),
      );
    }
    const { snapshotChunkBytes } = this.#options;
    const progress = { index, writtenBytes: 0 };
    this.#progress = progress;
    const pause = (): Promise<void> => {
      progress.writtenBytes += snapshotChunkBytes;
      this.#components.disk.guard.onSnapshotProgress();
      return this.#pause(0);
    };
    return writeSnapshot(this.#components.store, capture, snapshotChunkBytes, pause, this.#watch);
  }

  /** Waits until a state machine that keeps its own state has made the command at `index` durable. */
  async #untilDurable(index: LogIndex): Promise<void> {
    const { snapshots } = this.#components.options.stateMachine;
    assert(snapshots?.kind === "durable", "the state machine stores the state itself");
    for (;;) {
      const asked = orFailed(() => snapshots.appliedIndex());
      const applied: unknown = await this.#watch("`appliedIndex` to return", asked);
      if (Number(applied) >= index) return;
      if (Number.isNaN(Number(applied))) {
        throw new RaftError(
          "snapshot_failed",
          `appliedIndex must give an index: got ${shown(applied)}`,
        );
      }
      await this.#pause(this.#options.snapshotRetryMs);
    }
  }

  #isStopped(): boolean {
    return !this.#scope.isRunning;
  }

  /**
   * Lets other work go first, for `ms` or at least one iteration of the event loop. Rejects with `closed` if stopped
   * meanwhile.
   */
  async #pause(ms: number): Promise<void> {
    if (ms > 0) await this.#scope.sleep(ms);
    else if (!this.#isStopped()) {
      await this.#scope.within(
        Infinity,
        new Promise<void>((resolve) => this.#components.clock.defer(resolve)),
      );
    }
    if (this.#isStopped()) throw closed();
  }

  #onTaken(stored: StoredSnapshot, isNew: boolean): void {
    assert(this.#isBusy, "a snapshot that is taken was begun");
    this.#progress = undefined;
    this.#isBusy = false;
    const served = this.#served;
    this.#served = [];
    for (const requester of served) requester.onTaken(stored);
    if (isNew) {
      this.#task.clear();
      const { clock, loop, events } = this.#components;
      const { snapshot, contentBytes: bytes } = stored;
      const ms = clock.now() - this.#beganAt;
      this.#components.snapshots.receiver.inbox?.onDurable(snapshot.index);
      // Wake an idle group, because only a tick measures how much memory the snapshot has freed.
      loop.resumeTicks();
      events.emit({ kind: "snapshot-taken", index: snapshot.index, bytes, ms });
      // On a full disk, the tail goes too, and its removal must not queue behind the usual compaction.
      if (this.#components.disk.guard.isFull) void this.compactor.compactAll();
      this.compactor.compact();
    }
    if (!this.#goOn()) this.onApplied();
  }

  #onFailed(error: unknown): void {
    assert(this.#isBusy, "a snapshot that fails was begun");
    this.#progress = undefined;
    this.#isBusy = false;
    const isHarmless =
      isPassingDiskError(error) || (error instanceof RaftError && harmlessCodes.has(error.code));
    const failure = isHarmless || isStateDamage(error) ? error : failureOf("storage_failed", error);
    const served = this.#served;
    this.#served = [];
    for (const requester of served) requester.onFailed(failure);
    this.#components.loop.stopIfDamaged(failure);
    if (this.#isStopped()) return;
    if (!isHarmless) {
      this.#components.loop.onStorageFailed(failure);
      return;
    }
    this.#retry?.cancel();
    this.#retry = this.#components.loop.after(this.#noteFailure(failure), () => {
      this.#retry = undefined;
      this.onApplied();
    });
    if (failure.code !== "closed") {
      this.#components.events.emit({ kind: "snapshot-failed", error: failure });
    }
    this.#goOn();
  }

  /** Reports a failure, and returns the pause before the next attempt. */
  #noteFailure(failure: RaftError): number {
    const { snapshotRetryMs } = this.#options;
    if (!this.#wasPossible) return snapshotRetryMs;
    if (failure.code === "disk_full") {
      this.#task.fail(failure, 0, () => this.#isBusy || this.#isDue());
      // Writes may be waiting for the space that a snapshot frees.
      return snapshotRetryMs;
    }
    // Only a snapshot that succeeds can show that the fault is gone.
    this.#isNeeded = true;
    return this.#task.fail(failure, snapshotRetryMs);
  }

  /** Starts the next snapshot if somebody asked for it while the last one was in progress. */
  #goOn(): boolean {
    if (this.#isBusy || this.#isStopped() || this.#waiting.length === 0) return false;
    this.#begin();
    return true;
  }
}

/** How a snapshot can fail although the disk is sound. */
const harmlessCodes: ReadonlySet<string> = new Set([
  "snapshot_failed",
  "disk_full",
  "invalid_argument",
  "closed",
]);

/** Rejects unless all of `stored` can be read, and matches its checksums. */
async function readWhole(store: SnapshotStore, stored: StoredSnapshot): Promise<void> {
  const reader = await store.read(stored);
  try {
    for await (const _ of reader.chunks());
  } finally {
    await reader.close();
  }
}

function closed(): RaftError {
  return new RaftError("closed", "the replica was closed");
}
