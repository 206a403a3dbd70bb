import { ignoreError, isDiskFull, none, RaftError } from "@quorate/core";
import { type Append, isPassingDiskError } from "@quorate/wal";
import type { ComponentsWith } from "../base/components.ts";
import type { Timer } from "../api/ports.ts";
import type { ReplicaEvent } from "../api/replica-event.ts";
import type { DiskLack } from "../api/status.ts";
import { Scope } from "../time/scope.ts";
import type { DiskBudget } from "./budget.ts";
import { GrowthPause } from "./pause.ts";
import { isSilent } from "./silence.ts";

type Extent = "some" | "urgent" | "all";

type UsedComponents = ComponentsWith<"snapshots" | "disk" | "leadership">;

/** How long a write waits for a snapshot without progress, as a multiple of the time between attempts. */
const waitCount = 10;
/** How long a write waits for any snapshot before proposals are refused, in the same unit. */
const graceCount = 2;

/** The first pause after a transient error, in the same unit. The task's backoff lets it grow to 1. */
const firstPauseShare = 1 / 8;

/**
 * Frees space on a disk that is full of log, and notices in time when the disk is full of other things.
 *
 *     enough ──a segment is refused, or a snapshot needs the reserve──► full
 *       ▲                                                                 │ the reserve is released;
 *       │                                                                 ▼ a snapshot, the log is compacted
 *       └──── nothing waits, the next segment and the reserve are there ──┘ again and again
 *
 * The *reserve* is a file that keeps disk space back until it is needed. That space is for snapshots first,
 * and only then for entries that were already accepted: once a snapshot covers the log, all but its end can
 * be removed, which frees more space than either needs. Proposals are accepted again only when the whole
 * reserve is restored, so that a disk at its limit does not switch back and forth with every write.
 *
 * With a `DiskBudget`, the log is compacted before anything is refused, so only other things fill the disk.
 *
 * A transient error does not make the disk full. A write that meets one tries again until it succeeds, so the
 * replica sees a slow or stuck disk, and a leader hands over as it does then.
 *
 * A compaction never removes the last segment. So if that is sparse when the disk fills, the log begins a
 * short one. A write that did not fit must still go into the sparse file, after a first snapshot has
 * freed older segments. The log moves on right after that write, and a second snapshot frees the sparse
 * file.
 *
 * On a copy-on-write file system (btrfs, ZFS, or XFS with reflinks), even overwriting takes space. Accepted
 * entries then go into the reserve's space, and resuming needs space for two segments.
 *
 * If the disks of all members are full, one keeps leading so that reads work. Every 30 election timeouts, it
 * offers its role to any member that has space again, unless it is sending a snapshot.
 *
 * The reserve is kept through the `Disk` port, so that the simulator runs the same code.
 */
export class DiskGuard {
  readonly #components: UsedComponents;
  readonly #budget: DiskBudget | undefined;
  readonly #retryMs: number;
  readonly #pause: GrowthPause;
  #isFull: boolean;
  /** How many ticks it has been full. */
  #fullTicks = 0;
  #lack: "segment" | "reserve" = "reserve";
  /** Whether a write was refused and has not succeeded yet. */
  #isWaiting = false;
  #isOutOfFiles = false;
  /** Whether the last snapshot did not fit on the disk. */
  #isSnapshotRefused = false;
  /** The current attempt to free space or to recover; never rejects. */
  #working: Promise<void> | undefined;
  /** The current update of the budget; never rejects. */
  #measuring: Promise<void> | undefined;
  #timer: Timer | undefined;
  readonly #scope: Scope;
  readonly #waitForSpace = (): Promise<void> => this.#untilRoom();
  readonly #waitToRetry = (error: RaftError): Promise<void> => this.#untilRetry(error);
  /** Whether the current write has met a transient error. */
  #isRetrying = false;
  readonly #afterAppend = (): void => {
    const { log, reserve, leadership } = this.#components;
    leadership.own.health.disk.onEnded();
    this.#isRetrying = false;
    // Only once after a wait: if no segment fits, empty writes would follow without a pause.
    if (this.#isWaiting && log.isLeavingSparse) this.#components.disk.queue.writeEmptyNext();
    const mayGrow = !this.#pause.isRunning && reserve.isOutgrown;
    const isDue = log.isShortOfRoom || mayGrow || this.#budget?.needsAttention === true;
    if (this.#isFull || this.#isWaiting || isDue) {
      this.#components.loop.resume(() => this.#onAppended());
    }
  };

  /**
   * A disk without its reserve counts as full. There is no `budget` if segments have a fixed length, or if
   * the disk does not say how much free space it has.
   */
  constructor(components: UsedComponents, budget: DiskBudget | undefined) {
    this.#budget = budget;
    this.#components = components;
    this.#scope = new Scope(components.clock);
    this.#retryMs = components.options.diskFullRetryMs;
    this.#pause = new GrowthPause(components.clock, () =>
      components.loop.resume(() => this.#keepSpaceFree()),
    );
    this.#isFull = !components.reserve.isWhole;
    components.reserve.onGivenUp = () => components.loop.resume(() => this.#enter());
  }

  /** Whether proposals must be refused. */
  get isFull(): boolean {
    return this.#isFull;
  }

  /** Whether the disk is far from full, or does not tell. */
  get hasAmpleSpace(): boolean {
    return !this.#isFull && this.#budget?.hasAmpleSpace !== false;
  }

  /** Whether this replica should leave leadership to others. */
  get givesWay(): boolean {
    const { node, snapshots } = this.#components;
    if (!this.#isFull || node.status().voters.length < 2) return false;
    const isFeeding = snapshots.sender.sending.some(({ ackedBytes }) => ackedBytes > 0);
    return isSilent(this.#fullTicks, this.#components.options.electionTimeoutTicks, isFeeding);
  }

  /**
   * Whether the core receives no ticks: nothing can be written, or others should lead first. They may need
   * the vote of this replica, so time passes until it is free to give it.
   */
  get isAtRest(): boolean {
    if (!this.#isFull) return false;
    return this.#isWaiting || (this.givesWay && !this.#isLoyal());
  }

  /** What does not fit; undefined unless the disk is full. */
  get lack(): DiskLack | undefined {
    if (!this.#isFull) return undefined;
    if (this.#isOutOfFiles) return "files";
    if (this.#isSnapshotRefused) return "snapshot";
    return this.#isWaiting ? "entries" : this.#lack;
  }

  onTicks(count: number): void {
    if (this.#isFull) this.#fullTicks += count;
  }

  /** Starts to act, and reports a disk that is already full. */
  start(): void {
    if (!this.#isFull || this.#isStopped) return;
    const { clock, loop } = this.#components;
    clock.defer(() => loop.resume(() => loop.onDiskState("full")));
    this.#armTimer();
  }

  /**
   * Appends to the log. If the disk is full, frees space and tries once more. Rejects as the log does, or
   * with `disk_full` if the write still does not fit.
   */
  append(append: Append): Promise<void> {
    const mustWait = this.#budget?.isSpent === true && !this.#isFull;
    return mustWait
      ? this.#untilCompacted().then(() => this.#append(append))
      : this.#append(append);
  }

  /** Another slice of this replica's own snapshot was written. */
  onSnapshotProgress(): void {
    this.#measure();
  }

  /** Notes the outcome of a snapshot, either this replica's own or one from the leader. */
  observe(event: ReplicaEvent): void {
    switch (event.kind) {
      case "snapshot-taken":
      case "snapshot-received":
        this.#isSnapshotRefused = false;
        this.#tryRecovery();
        break;
      case "snapshot-failed":
      case "message-refused":
        if (isDiskFull(event.error)) this.#isSnapshotRefused = true;
        break;
      default:
        break;
    }
  }

  /** Stops acting. Resolves when nothing is left running. */
  async stop(): Promise<void> {
    this.#scope.stop();
    this.#timer?.cancel();
    this.#pause.cancel();
    await this.#components.reserve.close();
    await this.#working;
    if (this.#measuring !== undefined) await this.#measuring;
  }

  #append(append: Append): Promise<void> {
    // A snapshot may free the reserve at any moment for its own use, so a new segment must be small.
    const makesDo = this.#components.log.isShortOfRoom && this.#isStoring();
    return this.#write(append, makesDo).then(this.#afterAppend, (error: unknown) =>
      this.#appendInNeed(append, error),
    );
  }

  /** Makes one attempt to write. It is measured for this voter's health, so the caller must report its end. */
  #write(append: Append, makesDo: boolean): Promise<void> {
    const { log, leadership } = this.#components;
    const how = { makesDo, untilRoom: this.#waitForSpace, untilRetry: this.#waitToRetry };
    const write = log.append(append, how);
    leadership.turn?.onWrite(write);
    leadership.own.health.disk.onBegun();
    return write;
  }

  /** Whether a snapshot is being written, either this replica's own or one from the leader. */
  #isStoring(): boolean {
    const { snapshotter, receiver } = this.#components.snapshots;
    return snapshotter.isBusy || receiver.receiving !== undefined;
  }

  /** Whether this is a follower that still refuses to vote for others, for the sake of its leader. */
  #isLoyal(): boolean {
    const { role, leader, electionElapsedTicks } = this.#components.node.status();
    const isFollowing = role === "follower" && leader !== none;
    return isFollowing && electionElapsedTicks < this.#components.options.electionTimeoutTicks;
  }

  /** Asks whether the file system can hold no further file. */
  async #lacksFiles(): Promise<boolean> {
    return (await this.#components.options.disk.isOutOfFiles?.()) ?? false;
  }

  get #isStopped(): boolean {
    return !this.#scope.isRunning;
  }

  /** Leaves the rest of the disk to the next snapshot. If that takes long, the disk counts as full. */
  async #untilCompacted(): Promise<void> {
    if (this.#isStopped) return;
    if (this.#isStoring()) this.#work(() => this.#relieve());
    else this.#compactOrGrow();
    const done = Promise.resolve(this.#working).then(() => true);
    const isInTime = await new Scope(this.#components.clock).within(
      graceCount * this.#retryMs,
      done,
    );
    if (isInTime !== true) await this.#freeSpace();
  }

  async #appendInNeed(append: Append, error: unknown): Promise<void> {
    const monitor = this.#components.leadership.own.health.disk;
    monitor.onEnded();
    this.#isRetrying = false;
    if (!isDiskFull(error) || this.#isStopped) throw error;
    await this.#freeSpace();
    try {
      await this.#write(append, true);
    } catch (again) {
      monitor.onEnded();
      throw again;
    }
    this.#afterAppend();
  }

  /** Frees space for a write that waits. Resolves with whether the reserve was still there. */
  async #freeSpace(): Promise<boolean> {
    this.#isWaiting = true;
    this.#components.loop.resume(() => this.#enter());
    const hasGiven = await this.#components.reserve.giveUp().catch((error: unknown) => {
      if (!isPassingDiskError(error)) throw error;
      this.#fail(error);
      return false;
    });
    this.#components.log.prepareToLeave();
    await this.#working;
    // The log now uses the reserve's space, and may leave too little for a snapshot that is taken later.
    await this.#compactInTime("all");
    return hasGiven;
  }

  /** Frees space for a write that was refused although its place is allocated, or waits for some. */
  async #untilRoom(): Promise<void> {
    if (!(await this.#freeSpace())) await this.#scope.sleep(this.#retryMs);
    if (this.#isStopped) throw new RaftError("closed", "the replica was closed");
  }

  /** Pauses a write that could not create its segment. */
  async #untilRetry(error: RaftError): Promise<void> {
    this.#isRetrying = true;
    const task = this.#components.background.task("write-log");
    const firstMs = Math.ceil(firstPauseShare * this.#retryMs);
    await this.#scope.sleep(task.fail(error, firstMs, () => this.#isRetrying));
    if (this.#isStopped) throw new RaftError("closed", "the replica was closed");
  }

  #onAppended(): void {
    if (this.#isStopped) return;
    this.#isWaiting = false;
    if (this.#isFull) this.#tryRecovery();
    else if (this.#components.log.isShortOfRoom) this.#work(() => this.#relieve());
    else this.#keepSpaceFree();
  }

  /** Does what keeps the disk from becoming full. */
  #keepSpaceFree(): void {
    if (this.#isStopped || this.#isFull) return;
    if (this.#budget?.isStale === true || this.#measuring !== undefined) this.#measure();
    else this.#compactOrGrow();
  }

  #compactOrGrow(): void {
    const { reserve } = this.#components;
    const budget = this.#budget;
    if (budget?.isTight === true && !reserve.isOutgrown) this.#work(() => this.#relieve());
    else if (!this.#isStoring()) this.#work(() => this.#growReserve());
    else if (budget?.hasAmpleSpace === true && reserve.isOutgrown) this.#pause.start();
  }

  /** Updates the budget if that is due, and acts on it. */
  #measure(): void {
    const budget = this.#budget;
    if (this.#isStopped || this.#isFull || budget?.isStale !== true) return;
    this.#measuring ??= budget
      .update()
      .catch((error: unknown) => this.#fail(error))
      .finally(() => {
        this.#measuring = undefined;
        this.#components.loop.resume(() => this.#keepSpaceFree());
      });
  }

  #enter(): void {
    if (this.#isStopped || this.#isFull) return;
    this.#isFull = true;
    this.#fullTicks = 0;
    this.#components.loop.onDiskState("full");
    this.#armTimer();
  }

  #armTimer(): void {
    this.#lacksFiles().then(
      (isOut) => {
        this.#isOutOfFiles = isOut;
      },
      (error: unknown) => {
        ignoreError(error);
        this.#isOutOfFiles = false;
      },
    );
    this.#timer?.cancel();
    this.#timer = this.#components.loop.after(this.#retryMs, () => this.#tryRecovery());
  }

  #tryRecovery(): void {
    if (this.#isStopped || !this.#isFull) return;
    this.#armTimer();
    // The log leaves its segment only with an append, and none may come while proposals are refused.
    if (this.#components.log.isLeavingSparse) this.#components.disk.queue.writeEmpty();
    // A waiting write retries by itself, and frees space first.
    if (!this.#isWaiting) this.#work(() => this.#recover());
  }

  /** Does `work` unless something is already in progress. */
  #work(work: () => Promise<void>): void {
    this.#working ??= work()
      .catch((error: unknown) => {
        this.#fail(error);
        // Without a pause after a failure, every append would begin the work again.
        return this.#scope.sleep(this.#retryMs, { keepAlive: false });
      })
      .finally(() => {
        this.#working = undefined;
        this.#measure();
      });
  }

  #fail(error: unknown): void {
    this.#components.loop.resume(() => {
      if (this.#isStopped) return;
      if (!isPassingDiskError(error)) return this.#components.loop.onStorageFailed(error);
      const { background, reserve } = this.#components;
      background.task("keep-reserve").fail(error, 0, () => this.#isFull || reserve.isOutgrown);
    });
  }

  /** Frees space for the next segment before it is needed, so that no proposal is refused. */
  async #relieve(): Promise<void> {
    const { log } = this.#components;
    const budget = this.#budget;
    const isUrgent = log.isShortOfRoom || budget?.isSpent === true;
    budget?.onCompacting();
    const compacting = this.#compactInTime(isUrgent ? "urgent" : "some");
    // A snapshot that has just begun may need a part of the reserve.
    this.#measure();
    if (await compacting) await log.prepare();
  }

  /** Lets the reserve follow the log. If it cannot, the log is compacted while the reserve still suffices. */
  async #growReserve(): Promise<void> {
    const { reserve } = this.#components;
    const budget = this.#budget;
    const hasAmpleSpace = budget?.hasAmpleSpace === true;
    if (hasAmpleSpace && (this.#pause.isRunning || !reserve.isOutgrown)) return;
    const beganMs = this.#components.clock.now();
    if (hasAmpleSpace && (await reserve.growSlightly())) {
      // Even a reserve that has caught up pauses, since a busy log outgrows it again at once.
      if (!this.#isStopped) this.#pause.start(this.#components.clock.now() - beganMs);
    } else if (!(await reserve.grow())) await this.#compactInTime("all");
  }

  async #recover(): Promise<void> {
    const { log, reserve } = this.#components;
    await this.#compactInTime("all");
    // A waiting write or a running snapshot needs the free space, so the reserve is not restored yet.
    if (this.#isWaiting || this.#isStopped || this.#isStoring()) return;
    // The reserve comes first: the next segment must not take the space that the next snapshot needs.
    this.#lack = "reserve";
    if (!(await reserve.restore())) return;
    if (this.#isWaiting) return;
    this.#lack = "segment";
    if (log.isShortOfRoom && !(await log.prepare())) return;
    this.#components.loop.resume(() => this.#onRecovered());
  }

  #onRecovered(): void {
    if (this.#isStopped || this.#isWaiting || !this.#components.reserve.isWhole) return;
    this.#isFull = false;
    this.#timer?.cancel();
    this.#components.loop.onDiskState("running");
  }

  /**
   * Limits how long a write waits for a snapshot that makes no progress: the state machine may be busy with
   * its own disk. A snapshot that does make progress needs the space more than the write does.
   */
  async #compactInTime(extent: Extent): Promise<boolean> {
    if (this.#isStopped) return false;
    let bytes = this.#components.store.unfinishedBytes;
    const compacting = this.#components.snapshots.snapshotter.freeSpace(extent);
    for (;;) {
      const hasFreed = await this.#scope.within(waitCount * this.#retryMs, compacting);
      if (this.#isStopped) return false;
      if (hasFreed !== undefined) return hasFreed;
      const before = bytes;
      bytes = this.#components.store.unfinishedBytes;
      if (bytes === before) return false;
    }
  }
}
