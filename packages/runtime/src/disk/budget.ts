import { none, orElse } from "@quorate/core";
import type { ComponentsWith } from "../base/components.ts";

type UsedComponents = ComponentsWith<"snapshots">;

/** The share of the available space (see `DiskBudget`) that a segment may take. */
const segmentShare = 1 / 32;
/** The share of the available space that stays free for the next segments. */
const marginShare = 1 / 8;
/** How long the log must be for an early snapshot to be worth it, as a share of the state's size. */
const worthShare = 1 / 16;
/** The reserve frees this much ahead of a snapshot's writes. If it freed all, others could take the space. */
const aheadBytes = 8 * 1024 * 1024;
/** With this much free space, the reserve is not needed soon. */
const ampleBytes = 1024 * 1024 * 1024;

/**
 * Divides a small disk among the log, the reserve and the next snapshot, so that none of them is refused. The
 * *available space* is the free space, plus what the reserve can free by shrinking. On a large disk, no limit is
 * reached.
 *
 * The free space is only a hint: if it is wrong, or others take it, `DiskGuard` finds the disk full.
 *
 * - The reserve starts at 64 KiB, and grows to the size of the newest snapshot plus the log. With ample free space
 *   it grows gradually: see `GrowthPause`. Existing files keep their size.
 * - A disk that is running short gives up the entries that a snapshot covers, except those that a follower
 *   is known to need. One that is full keeps only those that the state machine has yet to read.
 * - With a fixed `segmentBytes`, which is then also the default size of the reserve, there is no budget.
 *   Space is then freed only after something has failed to fit, as under a quota that `statfs` does not show.
 */
export class DiskBudget {
  readonly #components: UsedComponents;
  readonly #freeBytes: () => Promise<number>;
  /** What the last update was based on. */
  #seen = { logBytes: 0, storedBytes: 0, writtenBytes: 0, isBusy: false };
  /** How long the next snapshot may be; while one is being taken, that one. */
  #snapshotBytes = 0;
  /** How long the log was when it was last to be compacted. */
  #triedBytes = 0;
  #isTight = false;
  #isSpent = false;
  #hasAmpleSpace = false;

  /** `freeBytes` is `Disk.freeBytes`. */
  constructor(components: UsedComponents, freeBytes: () => Promise<number>) {
    this.#freeBytes = freeBytes;
    this.#components = components;
  }

  /** Whether files have come or gone since the last update, or a snapshot has begun, advanced or ended. */
  get isStale(): boolean {
    const { log, store } = this.#components;
    const { logBytes, storedBytes, writtenBytes, isBusy } = this.#seen;
    return (
      log.bytes !== logBytes ||
      store.bytes !== storedBytes ||
      (isBusy && store.unfinishedBytes - writtenBytes >= aheadBytes / 4) ||
      this.#components.snapshots.snapshotter.isBusy !== isBusy
    );
  }

  /** Whether the log must be compacted now, while a snapshot and the writes beside it still fit. */
  get isTight(): boolean {
    return this.#isTight;
  }

  /** Whether the snapshot that is due, or being taken, may need all the space that is left. */
  get isSpent(): boolean {
    return this.#isSpent && (this.#isTight || this.#components.snapshots.snapshotter.isBusy);
  }

  /** Whether the disk is known to be far from full. */
  get hasAmpleSpace(): boolean {
    return this.#hasAmpleSpace;
  }

  get needsAttention(): boolean {
    return this.#isTight || this.isStale;
  }

  /** The log is being compacted: even if that fails, it is not tight again before its length has changed. */
  onCompacting(): void {
    this.#triedBytes = this.#components.log.bytes;
    this.#isTight = false;
  }

  /** Asks the disk, and sets the limits of segments and the reserve. Rejects like `Reserve.shrink`. */
  async update(): Promise<void> {
    const { log, store, reserve } = this.#components;
    const isBusy = this.#components.snapshots.snapshotter.isBusy;
    const stateBytes = store.newest?.contentBytes ?? 0;
    if (!isBusy || !this.#seen.isBusy || store.bytes !== this.#seen.storedBytes) {
      this.#snapshotBytes = stateBytes + this.#growthBytes();
    }
    const writtenBytes = store.unfinishedBytes;
    this.#seen = { logBytes: log.bytes, storedBytes: store.bytes, writtenBytes, isBusy };
    const freeBytes = await this.#freeBytes().catch(orElse(Infinity));
    const availableBytes = freeBytes + reserve.looseBytes;
    const usable = availableBytes * (1 - marginShare);
    // If the snapshot cannot fit anyway, the reserve does not shrink for it, and writes do not wait for it.
    const mayFit = availableBytes >= stateBytes - writtenBytes;
    const isShort =
      availableBytes < stateBytes + 2 * log.bytes || freeBytes < 2 * segmentShare * availableBytes;
    const isWorthIt = log.bytes >= worthShare * stateBytes && log.bytes !== this.#triedBytes;
    const dueBytes = Math.max(0, this.#snapshotBytes - writtenBytes);
    const besideSnapshot = usable - Math.min(dueBytes, aheadBytes);

    log.limitSegments(availableBytes * segmentShare);
    this.#hasAmpleSpace = freeBytes >= ampleBytes && freeBytes < Infinity && !isShort;
    this.#isTight = mayFit && !isBusy && isShort && isWorthIt;
    this.#isSpent = mayFit && usable < dueBytes;
    if (mayFit && isBusy) {
      reserve.limitBytes = besideSnapshot;
      await reserve.shrink();
    } else if (this.#isTight) {
      // The snapshot that is due waits while the reserve grows, so the reserve grows only to the state's size
      // and a margin.
      reserve.limitBytes = Math.min(besideSnapshot, stateBytes * (1 + marginShare));
    } else {
      reserve.limitBytes = Math.max(usable, this.#snapshotBytes);
    }
  }

  /** By how much the next snapshot may be longer than the newest, in bytes. */
  #growthBytes(): number {
    const { options, store, snapshots } = this.#components;
    if (options.stateMachine.snapshots?.kind !== "memory") return 0;
    return snapshots.compactor.bytesAfter(store.newest?.snapshot.index ?? none);
  }
}
