import {
  assert,
  AssertionError,
  type Entry,
  type EntryId,
  type HardState,
  ignoreError,
  isDiskFull,
  lastOf,
  type LogIndex,
  none,
  orElse,
} from "@quorate/core";
import { type Batch, batchBytesIn, encodeBatch } from "../segments/batch.ts";
import type { Disk, DiskFile } from "../files/disk.ts";
import type { Append, AppendOptions } from "./append.ts";
import { setMark } from "./marks.ts";
import type { LogFiles } from "./missing.ts";
import type { WalParts } from "./parts.ts";
import { isPassingDiskError, syncNames } from "../files/failure.ts";
import { Leftovers, removeFile } from "../files/removal.ts";
import { Lifecycle } from "../files/lifecycle.ts";
import { contradiction, type LogShape } from "./shape.ts";
import { NextSegment, type OpenSegment } from "../segments/next.ts";
import { readEntries } from "./read.ts";
import { SerialQueue } from "../files/serial-queue.ts";
import { closeUnneeded } from "../files/with-file.ts";
import { committedBy } from "./reconcile.ts";
import type { Reserve } from "../files/reserve.ts";
import {
  finishSegment,
  hasSpace,
  isCovered,
  type KeptFile,
  lowestOf,
  noteBatch,
  reusableBytes,
  type Segment,
  usedBytesOf,
} from "../segments/file.ts";
import { KeptFiles } from "../segments/kept.ts";
import { nextLength, type SegmentLengths } from "../segments/lengths.ts";
import type { SnapshotStore } from "../snapshots/store.ts";
import { offsetAfter, stamp } from "../segments/sectors.ts";
import { sectorBytes } from "../segments/segment.ts";
import { roundUp } from "../files/bytes.ts";

/** Batches up to this length share one buffer; longer ones get one of their own. */
const sharedBufferBytesMax = 1024 * 1024;
/** How many kept files may stay unused from one compaction to the next. */
const unusedCountMax = 2;
/** A file is kept only if it is at least this part of the current segment: the log has outgrown others. */
const keptShareMin = 1 / 4;

/**
 * The durable log of one node: entries and hard state, appended in batches. Created by `openWal`.
 *
 * Calls of `append` must not overlap one another, and neither may calls of `compact`; but `compact`
 * may run alongside `append`. Call `close` after all of them have settled.
 *
 * If the write or the sync of a batch fails, or a sync of the directory, the log is dead: nothing is retried,
 * and every later call rejects with the same `storage_failed`. What was pending then may or may not be
 * durable. Any other error of the disk fails only one call, which may be made again.
 */
export class Wal {
  readonly #disk: Disk;
  readonly #incarnation: Uint8Array;
  readonly #segments: Segment[];
  /** The sum of their sizes, which is asked for after every append. A segment in use keeps its size. */
  #segmentBytes: number;
  readonly #snapshots: Pick<SnapshotStore, "newest">;
  readonly #shape: LogShape;
  #file: DiskFile | undefined;
  readonly #next: NextSegment;
  readonly #kept: KeptFiles;
  readonly #lengths: SegmentLengths;
  readonly #reserve: Pick<Reserve, "isWhole" | "spareBytes">;
  readonly #canCompact: boolean;
  #hardState: HardState;
  #nextNumber: number;
  #buffer = new Uint8Array(0);
  readonly #lifecycle = new Lifecycle("the log");
  /** Reads and removals are serialized: on Windows, a file that is open outlasts the removal of later ones. */
  readonly #turns = new SerialQueue();
  #isAppending = false;
  #isCompacting = false;
  /** Whether a segment was removed, and the directory has not been synced since. */
  #hasUnsyncedRemoval = false;

  /** Takes over the files of `parts`. */
  constructor(parts: WalParts) {
    this.#disk = parts.disk;
    this.#incarnation = parts.incarnation;
    this.#segments = parts.segments;
    this.#segmentBytes = parts.segments.reduce((bytes, { size }) => bytes + size, 0);
    this.#snapshots = parts.snapshots;
    this.#file = parts.file;
    const { disk, identity, incarnation, lengths, keepsVersion3, now, segments } = parts;
    const lifecycle = this.#lifecycle;
    const leftovers = new Leftovers(disk);
    const kept = new KeptFiles(disk, lifecycle, leftovers);
    this.#kept = kept;
    this.#next = new NextSegment(
      {
        disk,
        identity,
        incarnation,
        lengths,
        keepsVersion3,
        now,
        kept,
        leftovers,
        lifecycle,
        segments,
      },
      parts.spare,
    );
    this.#lengths = lengths;
    this.#reserve = parts.reserve;
    this.#canCompact = parts.canCompact ?? true;
    this.#shape = parts.shape;
    this.#hardState = parts.hardState;
    this.#nextNumber = parts.nextNumber;
  }

  /** 16 bytes drawn when this log was created. The same node on a new disk has different ones. */
  get incarnation(): Uint8Array {
    return this.#incarnation.slice();
  }

  /** The total length of the log's files, in bytes. */
  get bytes(): number {
    return this.#segmentBytes + this.#next.bytes + this.#kept.bytes;
  }

  /** How many of `bytes` `dropKept` would free. @internal */
  get keptBytes(): number {
    return this.#kept.bytes;
  }

  /**
   * Whether there was no space for the next segment. `prepare` tries to create it again, and so does
   * an append that needs it.
   */
  get isShortOfRoom(): boolean {
    return this.#next.isShortOfRoom;
  }

  /**
   * Whether the next append begins a short segment if it can, even an append without content. That is so if
   * the disk is full and the last segment is sparse. Each batch in that file would take more of the space that
   * the reserve has left, and no compaction could free any of it.
   *
   * A log that is never compacted stays: it would free nothing, and the unused ends of short files waste space.
   * @internal
   */
  get isLeavingSparse(): boolean {
    if (this.#reserve.isWhole || !this.#canCompact) return false;
    const last = lastOf(this.#segments);
    return last?.header.isSparse === true && last.lowest !== undefined;
  }

  /** How far the log is committed, according to itself or to the newest snapshot. */
  get committedIndex(): LogIndex {
    const hardState = this.#hardState;
    return committedBy(this.#snapshots.newest?.snapshot, { shape: this.#shape, hardState })
      .commitIndex;
  }

  /**
   * Keeps further segments within `bytes`, if they grow with use. A longer batch still gets its own. A finite
   * limit that no segment reaches allows sparse files, so appends must then come with `untilRoom`.
   * @internal
   */
  limitSegments(bytes: number): void {
    this.#next.limitBytes = bytes;
  }

  /** Whether a compaction up to `index` would free anything. */
  frees(index: LogIndex): boolean {
    return isCovered(this.#segments, 0, index);
  }

  /** The files that the log counts on at this moment, given the name of its newest snapshot. @internal */
  files(snapshotName: string | undefined): LogFiles {
    const [segments, file, next] = [this.#segments, this.#file, this.#next.ready];
    const names = segments.map(({ name }) => name);
    // A new log, and one that is just moving on, has its open file in the next segment.
    const upcoming = next && { name: next.segment.name, file: next.file };
    const open = file === undefined ? upcoming : { name: names.pop() ?? "", file };
    const index = this.#snapshotIndex();
    const firstNeeded = segments.findIndex((_, place) => !isCovered(segments, place, index));
    const coveredCount = Math.max(0, firstNeeded);
    return {
      open,
      needed: [...(snapshotName === undefined ? [] : [snapshotName]), ...names.slice(coveredCount)],
      covered: names.slice(0, coveredCount),
      isCompacting: this.#isCompacting,
    };
  }

  /** The entry before the first that the log holds; `origin` until something is compacted. */
  get base(): EntryId {
    return this.#shape.base;
  }

  /** The current hard state, including a commit index that becomes durable only with the next append. */
  get hardState(): HardState {
    return this.#hardState;
  }

  /** The index of the last durable entry; that of `base` if there is none. */
  get lastIndex(): LogIndex {
    return this.#shape.lastIndex;
  }

  /**
   * Makes entries and hard state durable, with one write and one sync, before it resolves. An
   * append that contradicts the log (a hole, a term that decreases, a committed entry replaced), or
   * is longer than 1 GiB, is a defect in the caller and fails an assertion.
   *
   * Rejects with `disk_full` if there is no space for another segment: nothing has happened, the log
   * stays usable, and the same append may be tried again. Rejects with `storage_failed` if the disk
   * failed, which is for good only if the log is dead, and with `closed` after `close`.
   */
  async append(append: Append, options: AppendOptions = {}): Promise<void> {
    this.#lifecycle.check();
    assert(!this.#isAppending, "appends do not overlap");
    const batch = this.#newBatch(append);
    if (options.sync === false) {
      this.#noteCommit(batch);
      return;
    }
    const { entries, hardState, reset, records } = append;
    const isEmpty = entries.length === 0 && hardState === undefined && reset === undefined;
    this.#isAppending = true;
    // The usual append waits once, here: every further asynchronous function allocates half a kilobyte.
    try {
      let next = this.isLeavingSparse
        ? await this.#next.takeIfPossible(entries, records)
        : undefined;
      if (isEmpty && next === undefined) return;
      let segment = lastOf(this.#segments);
      let length = segment === undefined ? 0 : batchBytesIn(segment.header, entries, records);
      this.#next.onBatch(length);
      if (next !== undefined || segment === undefined || !this.#takes(segment, length)) {
        next ??= await this.#takeNext(append, options);
        segment = next.segment;
        length = batchBytesIn(segment.header, entries, records);
      }
      const file = next?.file ?? this.#file;
      assert(file !== undefined, "the segment with room is open");
      const end = offsetAfter(segment.header, segment.end, length);
      const bytes = this.#encode(batch, append, { segment, file }, end);
      try {
        await file.writeSynced(segment.end, [bytes], segment.header.fill);
      } catch (error) {
        await this.#writeAgain(error, { segment, file }, bytes, options.untilRoom);
      }
      if (next === undefined) {
        this.#next.onWritten();
        this.#noteWritten(batch, segment, end);
      } else await this.#moveOn(next, batch, end);
    } finally {
      this.#isAppending = false;
    }
  }

  /**
   * Reads the entry at `index` from the disk, with some of those that follow it: usually half a mebibyte
   * at most, but always to the end of its batch. Resolves with undefined if the log does not hold that
   * entry. May run alongside any call but `close`; entries that are not committed may be replaced meanwhile.
   *
   * Rejects with `corrupt` if the disk has lost them, and otherwise like `compact`.
   * @internal
   */
  read(index: LogIndex): Promise<readonly Entry[] | undefined> {
    return this.#turns.take(async () => {
      this.#lifecycle.check();
      if (index <= this.base.index || index > this.lastIndex) return undefined;
      return await readEntries(this.#disk, this.#segments, index, this.lastIndex);
    });
  }

  /**
   * Removes segments that hold only entries up to `index`, entries that were replaced, or what is
   * from before a reset, and returns the new base: at most `index`, unless there was a reset, and
   * lower if a segment also holds later entries. `index` must be committed, and not lie beyond the
   * newest snapshot. Only whole segments are removed, and never the last. Resolves when the removal
   * is durable; a crash before that leaves a log that reaches further back. Rejects like `append`,
   * but never with `disk_full`.
   */
  compact(index: LogIndex): Promise<EntryId> {
    return this.#compact(index, false);
  }

  /**
   * Like `compact`, but keeps the files for later segments if the disk has plenty of free space. The log then
   * takes no more space than before, and no less until `dropKept`, which the caller must call once it is
   * idle.
   * @internal
   */
  recycle(index: LogIndex): Promise<EntryId> {
    return this.#compact(index, true);
  }

  /**
   * Removes the files that `recycle` has kept. Resolves with whether there were any. May run alongside any
   * other call. Rejects with `storage_failed`.
   * @internal
   */
  dropKept(): Promise<boolean> {
    return this.#kept.drop();
  }

  /**
   * Creates the next segment ahead of time, if the last attempt found no space for it, or waits for the
   * append that is creating it now. Resolves with whether there is space now, as far as the log needs any.
   * Rejects like `append`, but never with `disk_full`.
   */
  async prepare(): Promise<boolean> {
    return await this.#next.prepare();
  }

  /**
   * If the log `isLeavingSparse`, starts creating the segment for an empty batch. That takes next to no space,
   * so it may run beside a snapshot that needs the reserve, and while an append waits for space.
   * @internal
   */
  prepareToLeave(): void {
    if (this.#lifecycle.isOpen && this.isLeavingSparse) this.#next.prepareLeast();
  }

  /**
   * Closes all files, and leaves a mark by which a reader knows that the last batch was whole. The log takes
   * no more calls; closing again does nothing.
   */
  close(): Promise<void> {
    return this.#close(true);
  }

  /** Like `close`, for a start that has failed: it leaves no close mark, and so changes nothing. @internal */
  abandon(): Promise<void> {
    return this.#close(false);
  }

  async #close(leavesMark: boolean): Promise<void> {
    if (this.#lifecycle.isClosed) return;
    assert(
      !this.#isAppending && !this.#isCompacting,
      "the log is closed after the last call has settled",
    );
    const lastNumber = leavesMark && this.#lifecycle.isOpen ? this.#nextNumber - 1 : 0;
    this.#lifecycle.close();
    const file = this.#file;
    this.#file = undefined;
    await Promise.all([file && closeUnneeded(file), this.#next.close()]);
    // What cannot be removed now is removed at the next start.
    await this.#kept.drop().catch(orElse(false));
    if (lastNumber === 0) return;
    // A disk that cannot take the mark leaves the log as a crash would, which loses nothing.
    await setMark(this.#disk, "closed", this.#incarnation, [lastNumber]).catch(ignoreError);
  }

  async #compact(index: LogIndex, mayKeep: boolean): Promise<EntryId> {
    this.#lifecycle.check();
    assert(!this.#isCompacting, "compactions do not overlap");
    assert(index <= this.committedIndex, "only committed entries are removed");
    assert(index <= this.#snapshotIndex(), "what is removed is in a stored snapshot");
    this.#isCompacting = true;
    try {
      if (this.#hasUnsyncedRemoval) await this.#syncRemoval();
      const keeps = mayKeep && this.frees(index) && (await this.#hasPlentyOfSpace());
      if (this.#kept.bytes > 0 && this.frees(index)) {
        await this.#kept.drop(keeps ? unusedCountMax : 0);
      }
      for (;;) {
        const [first] = this.#segments;
        if (first === undefined || !this.frees(index)) break;
        // One by one, oldest first: otherwise a crash might leave a hole between two segments.
        const file = await this.#turns.take(() => this.#removeFirst(first, keeps));
        // Reads do not wait for the sync, which may queue behind those of the next segment.
        if (file === undefined) await this.#syncRemoval();
        else await this.#kept.keep(file, () => this.#syncRemoval());
      }
      return this.#shape.base;
    } catch (error) {
      throw this.#lifecycle.failUnlessPassing(error, "compacting the log failed");
    } finally {
      this.#isCompacting = false;
    }
  }

  /** Takes the name from the first segment, which is not durable yet. Resolves with its file if that is to be kept. */
  async #removeFirst(first: Segment, keeps: boolean): Promise<KeptFile | undefined> {
    const file = keeps && this.#isWorthKeeping(first) ? await this.#kept.rename(first) : undefined;
    if (file === undefined) await removeFile(this.#disk, first.name);
    this.#segments.shift();
    this.#segmentBytes -= first.size;
    this.#shape.compact(lowestOf(this.#segments));
    return file;
  }

  async #syncRemoval(): Promise<void> {
    this.#hasUnsyncedRemoval = true;
    await syncNames(this.#disk);
    this.#hasUnsyncedRemoval = false;
  }

  /** Whether the log and its snapshot would fit into the free space twice, as far as the disk tells. */
  async #hasPlentyOfSpace(): Promise<boolean> {
    const freeBytes = (await this.#disk.freeBytes?.().catch(orElse(Infinity))) ?? Infinity;
    return freeBytes >= 2 * (this.bytes + (this.#snapshots.newest?.contentBytes ?? 0));
  }

  #isWorthKeeping(segment: Segment): boolean {
    const { isReusable } = segment;
    const isOutgrown = reusableBytes(segment) < keptShareMin * (lastOf(this.#segments)?.size ?? 0);
    return isReusable && !isOutgrown && this.#reserve.isWhole && !this.isShortOfRoom;
  }

  #newBatch(append: Append): Batch {
    const { entries, hardState = this.#hardState, reset } = append;
    const isReset = reset !== undefined;
    assert(
      !isReset || reset.index <= this.#snapshotIndex(),
      "a snapshot is stored before the log begins anew after it",
    );
    const prev = reset ?? this.#beforeFirst(entries);
    const batch = { number: this.#nextNumber, prev, entries, hardState, isReset };
    const problem = contradiction({ shape: this.#shape, hardState: this.#hardState }, batch);
    if (problem !== undefined) {
      throw new AssertionError(`an append contradicts the log: ${problem}`);
    }
    return batch;
  }

  /** The last entry that a stored snapshot covers. */
  #snapshotIndex(): LogIndex {
    return this.#snapshots.newest?.snapshot.index ?? none;
  }

  /** The entry that `entries` follow: the last one, if there are none. */
  #beforeFirst(entries: readonly Entry[]): EntryId {
    const first = entries[0];
    const index = first === undefined ? this.lastIndex : first.index - 1;
    assert(this.#shape.has(index), "the entries leave no hole, and stay after the log's base");
    return this.#shape.idAt(index);
  }

  /** Keeps the commit index of `batch`, which is not written, for the next one. */
  #noteCommit({ entries, isReset, hardState }: Batch): void {
    const { term, vote } = this.#hardState;
    const isCommitOnly = hardState.term === term && hardState.vote === vote;
    assert(
      entries.length === 0 && !isReset && isCommitOnly,
      "only a commit index may wait for a later sync",
    );
    this.#hardState = hardState;
  }

  /** Returns what is written for `batch`, which is to end at `end` of the `open` segment. */
  #encode(batch: Batch, { records }: Append, open: OpenSegment, end: number): Uint8Array {
    const { segment, file } = open;
    const span = roundUp(end, sectorBytes) - segment.end;
    const bytes = file.memoryFor?.(segment.end, span) ?? this.#bufferOf(span);
    stamp(segment.header, segment.end, bytes, encodeBatch(batch, segment, bytes, records));
    return bytes;
  }

  /** Whether a batch of `length` bytes goes into `segment`, which is the last. */
  #takes(segment: Segment, length: number): boolean {
    return hasSpace(segment, length) && !this.#next.replaces(segment);
  }

  /** The segment for a batch that the last one does not take. */
  async #takeNext({ entries, records }: Append, options: AppendOptions): Promise<OpenSegment> {
    const { makesDo = false, untilRetry } = options;
    for (;;) {
      try {
        return await this.#next.take(entries, records, makesDo);
      } catch (error) {
        if (!isPassingDiskError(error) || untilRetry === undefined) throw error;
        await untilRetry(error);
      }
    }
  }

  /** Records that `batch` is durable in `segment`, which is the last, and ends there at `end`. */
  #noteWritten(batch: Batch, segment: Segment, end: number): void {
    noteBatch(this.#segments, batch, end);
    if (batch.isReset) this.#shape.reset(batch.prev);
    this.#shape.replace(batch.prev, batch.entries);
    this.#hardState = batch.hardState;
    this.#nextNumber++;
    this.#next.maybePrepare(segment);
  }

  /** Like `#noteWritten`, for the first batch of `next`, which becomes the last segment. */
  async #moveOn(next: OpenSegment, batch: Batch, end: number): Promise<void> {
    const previous = lastOf(this.#segments);
    const before = this.#file;
    this.#file = undefined;
    // This comes first: a concurrent compaction must not remove a file that is open. On Windows, that would
    // outlast the removal of later ones, and a crash could leave a hole.
    if (previous !== undefined && before !== undefined) {
      await this.#orFail(finishSegment(before, previous));
    }
    this.#segments.push(next.segment);
    this.#segmentBytes += next.segment.size;
    this.#file = next.file;
    this.#next.onTaken();
    this.#noteWritten(batch, next.segment, end);
  }

  /**
   * Deals with the `failure` of a write into a segment. Sparse files and copy-on-write file systems need space
   * even for that. Some of it may be there already, so the same bytes are written again once there is space.
   */
  async #writeAgain(
    failure: unknown,
    { segment, file }: OpenSegment,
    bytes: Uint8Array,
    untilRoom: AppendOptions["untilRoom"],
  ): Promise<void> {
    for (let error = failure; ;) {
      if (!isDiskFull(error) || untilRoom === undefined) {
        throw this.#lifecycle.fail(error, "writing the log failed");
      }
      this.#reserve.spareBytes = 2 * nextLength(this.#lengths, usedBytesOf(this.#segments), true);
      await this.#orFail(untilRoom());
      try {
        await file.writeSynced(segment.end, [bytes]);
        return;
      } catch (again) {
        error = again;
      }
    }
  }

  #bufferOf(length: number): Uint8Array {
    if (length > sharedBufferBytesMax) return new Uint8Array(length);
    if (length > this.#buffer.length) {
      const doubled = Math.max(length, 2 * this.#buffer.length);
      this.#buffer = new Uint8Array(Math.min(doubled, sharedBufferBytesMax));
    }
    return this.#buffer.subarray(0, length);
  }

  async #orFail<T>(work: Promise<T>): Promise<T> {
    try {
      return await work;
    } catch (error) {
      throw this.#lifecycle.fail(error, "writing the log failed");
    }
  }
}
