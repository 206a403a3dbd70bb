import {
  assert,
  at,
  type Entry,
  type EntryId,
  type HardState,
  initialHardState,
  type LogIndex,
  none,
  origin,
  type Snapshot,
  type Storage,
} from "@quorate/core";

/** What one Ready writes to the disk, all or nothing. */
export interface DiskWrite {
  /** Replaces the stored log, which starts again after this snapshot. Its state is already on the disk. */
  readonly snapshot: Snapshot | undefined;
  readonly hardState: HardState | undefined;
  readonly entries: readonly Entry[];
  readonly mustSync: boolean;
}

/**
 * How many writes a crash may lose although they were reported as done, because they did not require a sync.
 */
const unsyncedCountMax = 8;

/**
 * One node's disk. Writes wait in order; `complete` reports the oldest ones as done. Those that require a
 * sync, and all writes before them, then survive anything. Of the others, a crash keeps only the first few:
 * it may happen before a write, in the middle of a group, or after the whole group but before the report. The
 * state of a snapshot is stored as soon as `keep` is called.
 */
export class SimDisk {
  #hardState: HardState = initialHardState;
  #snapshot: Snapshot | undefined;
  #base: EntryId = origin;
  /** The entries after the base. */
  #entries: Entry[] = [];
  /** Writes that may not survive; the first `#reportedCount` of them were reported as done. */
  #waiting: DiskWrite[] = [];
  #reportedCount = 0;

  /** An empty disk, except that it may have a snapshot before the first entry. */
  constructor(snapshot?: Snapshot) {
    this.#snapshot = snapshot;
  }

  /**
   * What would be left after a power failure now, in the worst case. A snapshot that was received and that
   * the log does not reach replaces the log (§7).
   */
  get storage(): Storage {
    const snapshot = this.#snapshot;
    const hardState = this.#hardState;
    if (snapshot === undefined || this.#logHolds(snapshot)) {
      return { hardState, snapshot, base: this.#base, entries: [...this.#entries] };
    }
    // Nothing was promised in a term that the disk did not have.
    const isNewTerm = snapshot.term > hardState.term;
    const { term, vote } = isNewTerm ? { term: snapshot.term, vote: none } : hardState;
    const base = { term: snapshot.term, index: snapshot.index };
    return { hardState: { term, vote, commitIndex: base.index }, snapshot, base, entries: [] };
  }

  get hardState(): HardState {
    return this.#hardState;
  }

  /** The index of the latest snapshot. */
  get snapshotIndex(): LogIndex {
    return this.#snapshot?.index ?? none;
  }

  get lastIndex(): LogIndex {
    return this.#base.index + this.#entries.length;
  }

  /** How many writes have not been reported as done. */
  get pendingCount(): number {
    return this.#waiting.length - this.#reportedCount;
  }

  /** Whether the entry identified by `id` is certain to survive, by itself or in the state of a snapshot. */
  holds(id: EntryId): boolean {
    return id.index <= this.snapshotIndex || this.#logHolds(id);
  }

  #logHolds({ index, term }: EntryId): boolean {
    if (index === this.#base.index) return term === this.#base.term;
    return this.#entries[index - this.#base.index - 1]?.term === term;
  }

  /** Adds a write. */
  submit(write: DiskWrite): void {
    this.#waiting.push(write);
  }

  /** Makes the state of `snapshot` durable, unless there is a newer one. */
  keep(snapshot: Snapshot): void {
    if (this.#snapshot === undefined || snapshot.index > this.#snapshot.index) {
      this.#snapshot = snapshot;
    }
  }

  /**
   * Removes the entries up to `upTo`, which a snapshot covers, as far as the disk knows them to be committed:
   * the others may still be replaced by a pending write.
   */
  compact(upTo: LogIndex): void {
    assert(upTo <= this.snapshotIndex, "a snapshot stands in for what is forgotten");
    const index = Math.min(upTo, this.#hardState.commitIndex);
    const last = this.#entries[index - this.#base.index - 1];
    if (last === undefined) return;
    this.#entries = this.#entries.slice(index - this.#base.index);
    this.#base = { term: last.term, index };
  }

  /** Reports the `count` oldest unreported writes as done. */
  complete(count: number): void {
    assert(count <= this.pendingCount, "only what was submitted completes");
    const reportedBefore = this.#reportedCount;
    this.#reportedCount += count;
    // Even a write without a sync reaches the disk eventually.
    let written = Math.max(0, this.#reportedCount - unsyncedCountMax);
    for (let offset = reportedBefore; offset < this.#reportedCount; offset++) {
      if (at(this.#waiting, offset).mustSync) written = Math.max(written, offset + 1);
    }
    for (const write of this.#waiting.splice(0, written)) this.#write(write);
    this.#reportedCount -= written;
  }

  /** The power fails: the first `survivorCount` of the uncertain writes survive, and the others are lost. */
  crash(survivorCount: number): void {
    assert(survivorCount <= this.#waiting.length, "only what was submitted survives");
    for (let offset = 0; offset < survivorCount; offset++) this.#write(at(this.#waiting, offset));
    this.#waiting = [];
    this.#reportedCount = 0;
    this.#repair();
  }

  /** The node continues from what it finds when it starts, so an interrupted installation is completed. */
  #repair(): void {
    const { hardState, base, entries } = this.storage;
    this.#hardState = hardState;
    this.#base = base;
    this.#entries = [...entries];
  }

  /** The writes that would be at risk in a crash now, oldest first. */
  get uncertain(): readonly DiskWrite[] {
    return this.#waiting;
  }

  /** Whether `entry` is in a write that has not been reported as done. */
  isWriting(entry: Entry): boolean {
    const unreported = this.#waiting.slice(this.#reportedCount);
    return unreported.some(({ entries }) => entries.includes(entry));
  }

  /** Loses the stored vote, which no disk may do. For tests of the checkers. */
  forgetVote(): void {
    this.#hardState = { ...this.#hardState, vote: 0 };
  }

  /** Reports writes as done without a sync, even if they require one. For tests of the checkers. */
  lie(count: number): void {
    assert(count <= this.pendingCount, "only what was submitted completes");
    this.#reportedCount += count;
  }

  #write(write: DiskWrite): void {
    if (write.hardState !== undefined) this.#hardState = write.hardState;
    if (write.snapshot !== undefined) {
      const { term, index } = write.snapshot;
      this.#base = { term, index };
      this.#entries = [];
    }
    const first = write.entries[0];
    if (first === undefined) return;
    assert(first.index <= this.lastIndex + 1, "a write leaves no hole in the stored log");
    assert(first.index > this.#base.index, "a write does not replace what is compacted");
    this.#entries.length = first.index - this.#base.index - 1;
    for (const entry of write.entries) this.#entries.push(entry);
  }
}
