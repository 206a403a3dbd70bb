import { AssertionError, type Entry, ignoreError, isDiskFull, orElse } from "@quorate/core";
import type { Disk, DiskFile } from "../files/disk.ts";
import { ignorePassingDiskError, isPassingDiskError } from "../files/failure.ts";
import type { WalIdentity } from "../files/header.ts";
import type { Lifecycle } from "../files/lifecycle.ts";
import { temporaryName } from "../files/name.ts";
import { isGone, type Leftovers } from "../files/removal.ts";
import { closeUnneeded } from "../files/with-file.ts";
import { batchBytesIn } from "./batch.ts";
import { createSegment, hasSpace, reuseSegment, type Segment, usedBytesOf } from "./file.ts";
import { FillPace, firstChunkBytes, slowSyncMsMin } from "./fill-pace.ts";
import type { KeptFiles } from "./kept.ts";
import { nextLength, type SegmentLengths } from "./lengths.ts";
import { writtenBytes } from "./sectors.ts";
import {
  pageBytes,
  type SegmentHeader,
  segmentHeaderBytes,
  segmentHeaderOf,
  segmentName,
  segmentVersion,
} from "./segment.ts";

/** A segment and its open file. */
export interface OpenSegment {
  readonly segment: Segment;
  readonly file: DiskFile;
}

/** What is needed to create the segments of a log, and the life that ends if that fails. */
export interface NextSegmentDeps {
  readonly disk: Disk;
  readonly identity: WalIdentity;
  readonly incarnation: Uint8Array;
  readonly lengths: SegmentLengths;
  /** See `WalOptions.keepsVersion3`. */
  readonly keepsVersion3: () => boolean;
  /** See `WalOptions.now`. */
  readonly now: (() => number) | undefined;
  readonly kept: KeptFiles;
  readonly leftovers: Leftovers;
  /** The life of the log. */
  readonly lifecycle: Lifecycle;
  /** The segments that hold batches, as the log changes them. The last is the current one. */
  readonly segments: readonly Segment[];
}

/** The segment after the current one. At most one is created ahead of time. */
type Spare =
  | { readonly kind: "none" }
  /** One is being written. `done` never rejects. */
  | { readonly kind: "preparing"; readonly done: Promise<void> }
  | { readonly kind: "ready"; readonly next: OpenSegment };

/** How long a segment is to be, in bytes. */
interface Sizes {
  /** What it needs in any case. */
  readonly least: number;
  /** What to try for a new file. */
  readonly sizes: readonly number[];
  /** With less, the log is short of space. */
  readonly usual: number;
}

/**
 * From this mean length of its batches on, in bytes, a log leaves new files sparse. An append to one takes a
 * second write, for the file system's journal, which then costs less than writing every byte twice.
 */
const sparseBatchBytesMin = 32 * 1024;
/** Below this mean, it moves on from a sparse file to a filled one, in which more damage is detected. */
const calmBatchBytes = sparseBatchBytesMin / 8;
/** How much the latest batch counts in that mean. */
const latestShare = 1 / 8;

/** Creates the segment after a log's current one, ahead of time or on demand. */
export class NextSegment {
  /** See `Wal.limitSegments`. */
  limitBytes: number = Infinity;
  readonly #deps: NextSegmentDeps;
  readonly #pace: FillPace | undefined;
  #spare: Spare;
  #isShortOfRoom = false;
  /** Whether the last attempt met a transient error. The append that needs the segment makes the next one. */
  #hasFailed = false;
  /** Whether a segment is being created for a batch that waits for it. */
  #isMaking = false;
  /** Settles when the last such attempt has ended. Never rejects. */
  #making: Promise<unknown> | undefined;
  /** When the latest batch began, and whether the last short one has shown that syncs are slow. */
  #batchAt = 0;
  #areSyncsSlow = false;
  /** The mean length of recent batches, in bytes. */
  #batchBytes = 0;
  #latestBatchBytes = 0;

  /** `spare` is the next segment, if it exists already. */
  constructor(deps: NextSegmentDeps, spare: OpenSegment | undefined) {
    this.#deps = deps;
    this.#pace = deps.now && new FillPace(deps.now);
    this.#spare = spare === undefined ? { kind: "none" } : { kind: "ready", next: spare };
  }

  /** The length of the next segment, in bytes; 0 if there is none yet. */
  get bytes(): number {
    return this.#spare.kind === "ready" ? this.#spare.next.segment.size : 0;
  }

  /** The next segment, if it exists already. */
  get ready(): OpenSegment | undefined {
    return this.#spare.kind === "ready" ? this.#spare.next : undefined;
  }

  /** Whether the last attempt found no space for a segment of the usual length. Then none is created ahead. */
  get isShortOfRoom(): boolean {
    return this.#isShortOfRoom;
  }

  /** A batch of `length` bytes is written next. */
  onBatch(length: number): void {
    this.#batchAt = this.#deps.now?.() ?? 0;
    this.#latestBatchBytes = length;
    this.#batchBytes += Math.round((length - this.#batchBytes) * latestShare);
  }

  /** That batch was written into the current segment. */
  onWritten(): void {
    if (this.#latestBatchBytes >= sparseBatchBytesMin) return;
    this.#areSyncsSlow = (this.#deps.now?.() ?? 0) - this.#batchAt >= slowSyncMsMin;
  }

  /**
   * The next segment, for a batch with these entries. With `makesDo`, one that has to be created is short.
   * Rejects with `disk_full` or a transient error, after which it may be called again, or kills the log.
   */
  async take(
    entries: readonly Entry[],
    records: readonly Uint8Array[] | undefined,
    makesDo: boolean,
  ): Promise<OpenSegment> {
    if (this.#spare.kind === "preparing") await this.#spare.done;
    const { ready } = this;
    if (ready?.file.statLinks !== undefined && (await this.#isDeleted(ready))) {
      // It has never had a batch, so another file may take its name.
      await this.#orFail(closeUnneeded(ready.file), "closing");
      this.#spare = { kind: "none" };
    }
    this.#deps.lifecycle.check();
    const spare = this.#spare.kind === "ready" ? this.#spare.next : undefined;
    if (
      spare !== undefined &&
      hasSpace(spare.segment, batchBytesIn(spare.segment.header, entries, records))
    ) {
      return spare;
    }

    const header = this.#header();
    const length = writtenBytes(header, segmentHeaderBytes, batchBytesIn(header, entries, records));
    // The first batch of a log has no length until now, since that depends on the segment's version.
    this.#latestBatchBytes = length;
    this.#isMaking = true;
    try {
      // The new one takes over the name of a spare that is too short. On Windows, that must not be open.
      this.#spare = { kind: "none" };
      if (spare !== undefined) await this.#orFail(closeUnneeded(spare.file), "closing");
      const making = this.#createOneOf(header, this.#sizesFor(length, makesDo));
      this.#making = making.catch(ignoreError);
      const next = await making;
      this.#spare = { kind: "ready", next };
      return next;
    } catch (error) {
      if (spare !== undefined && isDiskFull(error)) await this.#reopen(spare.segment);
      throw error;
    } finally {
      this.#isMaking = false;
    }
  }

  /** Like `take` on a full disk, for a batch that can do without. Resolves with undefined if it has to. */
  async takeIfPossible(
    entries: readonly Entry[],
    records: readonly Uint8Array[] | undefined,
  ): Promise<OpenSegment | undefined> {
    this.#isShortOfRoom = true;
    try {
      return await this.take(entries, records, true);
    } catch (error) {
      return isDiskFull(error) ? undefined : ignorePassingDiskError(error);
    }
  }

  /** Starts creating a segment with space for an empty batch, unless there is a next one. */
  prepareLeast(): void {
    if (this.#spare.kind !== "none" || this.#isMaking) return;
    this.#isShortOfRoom = true;
    this.#makeSpare(pageBytes);
  }

  /** What `take` returned is the current segment from now on. */
  onTaken(): void {
    this.#spare = { kind: "none" };
  }

  /** Whether the next batch goes to the next segment, even if `current` has space for it. */
  replaces(current: Segment): boolean {
    return this.#isLeaving(current) && this.#spare.kind === "ready";
  }

  /** Starts creating the next segment once half of `current` is used, so that no append waits for it. */
  maybePrepare(current: Segment): void {
    if (this.#spare.kind !== "none" || this.#isShortOfRoom || this.#hasFailed) return;
    const isHalfUsed = 2 * (current.end - segmentHeaderBytes) >= current.size - segmentHeaderBytes;
    if (isHalfUsed || this.#isLeaving(current)) this.#makeSpare();
  }

  /** Tries again if there was no space. Resolves with whether there is now, as far as any is needed. */
  async prepare(): Promise<boolean> {
    this.#deps.lifecycle.check();
    const isDue = this.#isShortOfRoom && !this.#isMaking;
    if (this.#spare.kind === "none" && isDue) this.#makeSpare();
    if (this.#spare.kind === "preparing") await this.#spare.done;
    else if (this.#isMaking) await this.#making;
    this.#deps.lifecycle.check();
    return !this.#isShortOfRoom;
  }

  /** Waits for the segment being created, and closes it. */
  async close(): Promise<void> {
    if (this.#spare.kind === "preparing") await this.#spare.done;
    const file = this.#spare.kind === "ready" ? this.#spare.next.file : undefined;
    this.#spare = { kind: "none" };
    if (file !== undefined) await closeUnneeded(file);
  }

  get #sequence(): number {
    return (this.#deps.segments.at(-1)?.header.sequence ?? 0) + 1;
  }

  /** Not before it has a batch: only one segment may follow the last batch. */
  #isLeaving({ header, lowest }: Segment): boolean {
    return header.isSparse && lowest !== undefined && this.#batchBytes < calmBatchBytes;
  }

  /** Only on a disk that is known to have plenty of free space, and never if the length of segments is given. */
  get #staysSparse(): boolean {
    const { least, most } = this.#deps.lengths;
    const isRoomy = most <= this.limitBytes && this.limitBytes < Infinity && !this.#isShortOfRoom;
    return isRoomy && least < most && this.#batchBytes >= sparseBatchBytesMin;
  }

  /** The sizes for a segment that a batch, which takes `length` bytes of it, waits for. */
  #sizesFor(length: number, makesDo: boolean): Sizes {
    const least = segmentHeaderBytes + length;
    const usual = this.#usualBytes(length);
    const whole = Math.max(usual, least);
    // Not the least first, so that a slow stream of appends does not create a file for each.
    const part = Math.max(segmentHeaderBytes + (whole >> 4), least);
    return { least, sizes: makesDo ? [part, least] : [whole], usual };
  }

  /** The header of the next segment. A log never goes back to an older version. */
  #header(): SegmentHeader {
    const { identity, incarnation, segments, keepsVersion3 } = this.#deps;
    const isOld = segments.at(-1)?.header.version !== segmentVersion && keepsVersion3();
    const version = isOld ? 3 : segmentVersion;
    return segmentHeaderOf({ version, sequence: this.#sequence, identity, incarnation });
  }

  /** The usual length of the next segment, if `waitingBytes` are about to be appended. */
  #usualBytes(waitingBytes: number): number {
    const { lengths, segments } = this.#deps;
    const limited = { least: lengths.least, most: Math.min(lengths.most, this.limitBytes) };
    // A burst would wait for two slow syncs at each doubling, and a long sparse file costs no more.
    if (this.#areSyncsSlow && this.#staysSparse) return limited.most;
    // A file that is shorter than a chunk takes as many syncs to create, and is outgrown sooner.
    const bytesMin = this.#areSyncsSlow ? firstChunkBytes : 0;
    const usedBytes = Math.max(bytesMin, usedBytesOf(segments) + waitingBytes);
    return nextLength(limited, usedBytes, this.#isShortOfRoom);
  }

  /** Whether somebody has certainly deleted the spare, as a cleaner of old files does in a quiet log. */
  async #isDeleted({ segment, file }: OpenSegment): Promise<boolean> {
    // Not every file system counts names, so the listing decides. The `stat` keeps it from being a cached one.
    if ((await file.statLinks?.().catch(ignoreError)) === undefined) return false;
    return await isGone(this.#deps.disk, segment.name).catch(orElse(false));
  }

  /** Goes on with the spare `segment`: only a longer one had no space. */
  async #reopen(segment: Segment): Promise<void> {
    const file = await this.#orFail(this.#deps.disk.open(segment.name), "opening");
    this.#spare = { kind: "ready", next: { segment, file } };
    this.#isShortOfRoom = false;
  }

  async #orFail<T>(work: Promise<T>, doing: string): Promise<T> {
    try {
      return await work;
    } catch (error) {
      throw this.#deps.lifecycle.failUnlessPassing(
        error,
        `${doing} ${segmentName(this.#sequence)} failed`,
      );
    }
  }

  #makeSpare(size?: number): void {
    const usual = this.#usualBytes(0);
    const sizes = [size ?? usual];
    const done = this.#createOneOf(this.#header(), { least: 0, sizes, usual }).then(
      (next) => {
        this.#spare = { kind: "ready", next };
      },
      (failure: unknown) => {
        ignoreError(failure);
        // The append that needs the segment tries again, or finds that the error has killed the log.
        this.#spare = { kind: "none" };
      },
    );
    this.#spare = { kind: "preparing", done };
  }

  /** Creates the next segment in a kept file, or else in the first of `sizes` that there is space for. */
  async #createOneOf(header: SegmentHeader, { least, sizes, usual }: Sizes): Promise<OpenSegment> {
    const { disk, kept, leftovers, lengths } = this.#deps;
    if (!leftovers.isEmpty) await this.#orFail(leftovers.sweep(), "creating");
    const file =
      kept.bytes === 0 ? undefined : await kept.take(least, Math.max(usual, this.limitBytes));
    for (const [place, size] of sizes.entries()) {
      try {
        const isReused = file !== undefined && place === 0;
        const isSparse = header.version !== 3 && this.#staysSparse;
        this.#pace?.expect(Math.max(least, lengths.least), this.#latestBatchBytes);
        const made = isReused
          ? reuseSegment(disk, header, file)
          : createSegment(disk, segmentHeaderOf(header, isSparse), size, this.#pace);
        const next = await this.#unlessFull(header, made);
        this.#isShortOfRoom = !isReused && size < usual;
        this.#hasFailed = false;
        return next;
      } catch (error) {
        if (isPassingDiskError(error)) {
          // The next attempt begins anew: after a failed sync, nothing is known about this file.
          leftovers.add(temporaryName(segmentName(header.sequence)));
          if (file !== undefined) leftovers.add(file.name);
          this.#hasFailed = true;
        }
        if (!isDiskFull(error)) throw error;
        this.#isShortOfRoom = true;
        if (place === sizes.length - 1) throw error;
      }
    }
    throw new AssertionError("there is a size to try");
  }

  /** The segment that is being `made`. Any failure but a full disk or a transient error kills the log. */
  async #unlessFull(header: SegmentHeader, made: Promise<OpenSegment>): Promise<OpenSegment> {
    try {
      return await made;
    } catch (error) {
      if (isDiskFull(error)) throw error;
      const what = `creating ${segmentName(header.sequence)} failed`;
      throw this.#deps.lifecycle.failUnlessPassing(error, what);
    }
  }
}
