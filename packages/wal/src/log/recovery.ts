import { assert, at, type EntryId, RaftError, sameBytes } from "@quorate/core";
import { type Batch, encodeTrailer, trailerBytes } from "../segments/batch.ts";
import { corrupt } from "../files/damage.ts";
import type { Disk, ReadableDisk } from "../files/disk.ts";
import { doubtsAmong, openDoubt, reachAfterClosed, reachOfTorn } from "./doubt.ts";
import { closedBatchAmong, removeMarks, setMark } from "./marks.ts";
import { type Keeping, Replay } from "./replay.ts";
import { ignorePassingDiskError, syncNames } from "../files/failure.ts";
import { removeFile } from "../files/removal.ts";
import type { Reserve } from "../files/reserve.ts";
import { newSegment, noteBatch, type Segment } from "../segments/file.ts";
import { type BatchRead, readSegment, SegmentReader } from "../segments/reader.ts";
import { positionOf, stamp } from "../segments/sectors.ts";
import { repeatInto, roundUp } from "../files/bytes.ts";
import { checkFileHeader, fileSeed, type WalIdentity } from "../files/header.ts";
import { parseFileName } from "../files/name.ts";
import {
  decodeSegmentHeader,
  sectorBytes,
  type SegmentHeader,
  segmentHeaderBytes,
  segmentKind,
  segmentName,
} from "../segments/segment.ts";
import { withFile } from "../files/with-file.ts";

/** A repaired log: it ends with its last complete batch, which is durable. */
export interface RepairedLog {
  /** The segments that hold batches, in order. Only the last may have space left. */
  readonly segments: Segment[];
  /** The segment after those, if it exists: empty, and ready to be written. */
  readonly spare: Segment | undefined;
}

/** A log as it was found. Nothing has been changed yet. */
export interface FoundLog {
  /** The segments, with batches or without; none if there is no log. */
  readonly segments: readonly Segment[];
  /** What the segments say; undefined if there are none. */
  readonly incarnation: Uint8Array | undefined;
  readonly replay: Replay;
  /**
   * Present if `segments` follow a hole. It is the refusal of this log unless a snapshot covers all that
   * comes before them. @internal
   */
  readonly hole: RaftError | undefined;
  /** Where a write was cut short, if one was: what is there does not count. */
  readonly torn: readonly TornPlace[];
  /** See `Storage.doubted`. @internal */
  readonly doubted: EntryId | undefined;
  /**
   * On the disk that was read, removes unfinished files, segments without batches and those before a hole,
   * and syncs the rest. If there is no space even for that, `reserve` lends some.
   */
  repair(disk: Disk, reserve: Pick<Reserve, "lend">): Promise<RepairedLog>;
}

/**
 * The place of a write that a crash has cut short. The write was never acknowledged, unless damage
 * has only made it look torn.
 */
export interface TornPlace {
  /** The name of the file. */
  readonly name: string;
  /** The offset at which the file's last complete batch ends. */
  readonly offset: number;
}

/** How to read a log. */
export interface LogReading extends Keeping {
  /**
   * Whose log it must be.
   *
   * @default the owner that its first segment names
   */
  readonly identity?: WalIdentity;
  /** Is told what is read, as far as the log is intact. */
  readonly watcher?: LogWatcher | undefined;
}

/**
 * Receives the parts of a log, in order, while the log is read. Reading waits for the promises that
 * it returns.
 */
export interface LogWatcher {
  /** A segment begins, in a file of `bytes` bytes. */
  onSegment(header: SegmentHeader, bytes: number): Promise<void>;
  /**
   * Called with the next batch of the current segment. The batch is complete, and contradicts
   * nothing before it.
   */
  onBatch(found: FoundBatch): Promise<void>;
}

/** A batch and where it is. */
export interface FoundBatch {
  readonly batch: Batch;
  /** The offset at which the batch starts in its file. `bytes` is its length there. */
  readonly offset: number;
  readonly bytes: number;
}

/** A log as far as it could be read. */
export interface LogSoFar {
  readonly log: FoundLog;
  /** Why it is refused; undefined if it is not. */
  readonly damage: RaftError | undefined;
}

/** Where the batches of a segment end, and how. */
interface Stop {
  readonly segment: Segment;
  readonly read: Exclude<BatchRead, { readonly kind: "batch" }>;
}

/** The last complete batch, which must be made durable again. */
interface LastBatch {
  readonly segment: Segment;
  readonly trailer: Uint8Array;
  readonly offset: number;
  readonly bytes: Uint8Array;
}

/**
 * Reads the log on `disk` in one pass and checks it, without changing anything.
 *
 * Throws `corrupt`, `wrong_identity`, `unsupported_version`, or what the disk throws.
 */
export async function readLog(disk: ReadableDisk, reading: LogReading): Promise<FoundLog> {
  const { log, damage } = await readLogSoFar(disk, reading);
  if (damage !== undefined) throw damage;
  return log;
}

/**
 * Like `readLog`, but also returns a log that is refused: `log` is then what comes before the
 * damage, and must not be repaired. Throws what the disk throws.
 */
export async function readLogSoFar(disk: ReadableDisk, reading: LogReading): Promise<LogSoFar> {
  const recovery = new Recovery(disk, reading);
  try {
    await recovery.read();
    return { log: recovery, damage: undefined };
  } catch (error) {
    if (!isRefusal(error)) throw error;
    return { log: recovery, damage: error };
  }
}

/** The codes with which files are refused because of their contents. */
const refusals: ReadonlySet<string> = new Set([
  "corrupt",
  "wrong_identity",
  "unsupported_version",
  "diverged",
]);

/** Whether `error` refuses files because of their contents, and not because they cannot be read. */
export function isRefusal(error: unknown): error is RaftError {
  return error instanceof RaftError && refusals.has(error.code);
}

/** The segments in a directory. */
interface ListedSegments {
  /** The sequence numbers of those after the last hole, or of all if there is no hole. */
  readonly sequences: readonly number[];
  /** The names of those before that hole. They are no part of the log. */
  readonly detached: readonly string[];
  /** The names of unfinished ones. */
  readonly temporaries: readonly string[];
}

/** Lists the segments. Whether the log can do without the detached ones is for `reconcile` to say. */
export async function listSegments(disk: Pick<ReadableDisk, "list">): Promise<ListedSegments> {
  const all: number[] = [];
  const temporaries: string[] = [];
  for (const name of await disk.list()) {
    const parsed = parseFileName(name);
    if (parsed?.kind !== "wal") continue;
    if (parsed.isTemporary) temporaries.push(name);
    else all.push(parsed.sequence);
  }
  all.sort((a, b) => a - b);
  const start = all.findLastIndex((sequence, place) => all[place - 1] !== sequence - 1);
  return {
    sequences: all.slice(start),
    detached: all.slice(0, start).map(segmentName),
    temporaries,
  };
}

class Recovery implements FoundLog {
  readonly #disk: ReadableDisk;
  readonly #watcher: LogWatcher | undefined;
  #identity: WalIdentity | undefined;
  #temporaries: readonly string[] = [];
  #detached: readonly string[] = [];
  hole: RaftError | undefined;
  readonly replay: Replay;
  /** All segments seen so far, with batches or without. */
  readonly #segments: Segment[] = [];
  /** How the segments end, from the last one with batches on; earlier ends no longer matter. */
  #stops: Stop[] = [];
  #lastBatch: LastBatch | undefined;
  /** How far the log may once have reached, according to its marks and to its torn batches. */
  readonly #doubts: EntryId[] = [];

  constructor(disk: ReadableDisk, { identity, watcher, ...keeping }: LogReading) {
    this.#disk = disk;
    this.#identity = identity;
    this.#watcher = watcher;
    this.replay = new Replay(keeping);
  }

  get segments(): readonly Segment[] {
    return this.#segments;
  }

  get incarnation(): Uint8Array | undefined {
    return this.#segments[0]?.header.incarnation;
  }

  get torn(): readonly TornPlace[] {
    return this.#stops.flatMap(({ segment: { name }, read: { kind, offset } }) => {
      return kind === "torn" ? [{ name, offset }] : [];
    });
  }

  get doubted(): EntryId | undefined {
    return openDoubt(this.#doubts, this.replay.shape.last);
  }

  /** Reads all segments, and checks what was found. Called once. */
  async read(): Promise<void> {
    // One listing serves both, so that a mark is never newer than the segments of a log that is in use.
    const names = await this.#disk.list();
    const { sequences, detached, temporaries } = await listSegments({ list: async () => names });
    this.#temporaries = temporaries;
    this.#detached = detached;
    if (detached.length > 0) {
      this.hole = corrupt(segmentName(at(sequences, 0) - 1), 0, "the segment is missing");
    }
    for (const sequence of sequences) await this.#scan(sequence);
    await this.#check();
    if (this.incarnation === undefined) return;
    const closed = closedBatchAmong(names, this.incarnation);
    this.#checkClosed(closed);
    const last = this.#lastWithoutTrailer;
    const beyond = last && (await reachAfterClosed(this.#disk, last.segment, last.offset, closed));
    if (beyond !== undefined) this.#doubts.push(beyond);
    this.#doubts.push(...doubtsAmong(names, this.incarnation));
    for (const { segment, read } of this.#stops) {
      if (read.kind !== "torn") continue;
      const reach = await reachOfTorn(this.#disk, segment, read, this.replay.hardState.term);
      if (reach !== undefined) this.#doubts.push(reach);
    }
  }

  /** Refuses the log if it ends before the batch `closed`, which it had when it was closed. */
  #checkClosed(closed: number): void {
    const expected = this.replay.nextNumber ?? 1;
    const stop = this.#stops.find(({ read }) => read.kind === "torn") ?? this.#stops[0];
    if (stop === undefined || expected > closed) return;
    throw missing(
      stop,
      `batch ${expected} is damaged or gone, but was whole when the log was closed`,
    );
  }

  /** Reads all batches of one segment. */
  async #scan(sequence: number): Promise<void> {
    const name = segmentName(sequence);
    await withFile(this.#disk, name, async (file) => {
      const header = decodeSegmentHeader(await file.read(0, segmentHeaderBytes), name);
      const incarnation = this.incarnation ?? header.incarnation;
      this.#identity ??= header.identity;
      const wanted = { sequence, identity: this.#identity, incarnation };
      checkFileHeader(segmentKind, header, name, wanted);
      const reader = new SegmentReader(file, header, await file.size());
      const segment = newSegment(header, reader.size);
      this.#segments.push(segment);
      await this.#watcher?.onSegment(header, reader.size);
      for (;;) {
        const read = await reader.readBatch(segment.end);
        if (read.kind !== "batch") {
          this.#stops.push({ segment, read });
          return;
        }
        this.#take(segment, read.batch);
        if (this.#watcher !== undefined) {
          const bytes = read.next - segment.end;
          await this.#watcher.onBatch({ batch: read.batch, offset: segment.end, bytes });
        }
        const trailer = encodeTrailer(read.batch.number, fileSeed(header));
        this.#lastBatch = { segment, trailer, offset: segment.end, bytes: read.bytes };
        noteBatch(this.#segments, read.batch, read.next);
        this.#stops = [];
      }
    });
  }

  /** Refuses the log if anything after its last complete batch is more than one write cut short. */
  async #check(): Promise<void> {
    const number = this.replay.nextNumber;
    const [first, next, beyond] = this.#stops;
    // Only in a new log, which has nothing but segment 1, may all batches be missing.
    const isNew = first?.segment.header.sequence === 1 && next === undefined;
    if (number === undefined && first !== undefined && !isNew) {
      throw this.hole ?? missing(first, noFirstBatch);
    }
    if (next !== undefined && beyond !== undefined) {
      throw missing(next, "the segment has no batch, but another segment follows it");
    }
    // Two may be torn: a batch that was cut short, and the next attempt at it, in the next segment.
    for (const stop of this.#stops) await this.#checkStop(stop, number ?? 1);
  }

  /** Refuses the log unless `stop` is what a crash leaves of batch `expected`, and that was the last. */
  async #checkStop(stop: Stop, expected: number): Promise<void> {
    const { segment, read } = stop;
    if (read.kind === "end") return;
    const later = await this.#findBatchAfter(segment, read.resume, expected);
    if (later !== undefined) throw followed(stop, `batch ${later}`);
    if (read.kind === "corrupt") throw corrupt(segment.name, read.offset, read.detail);
    this.#checkLastTrailer();
    if (read.header === undefined) return;
    if (read.header.number !== expected) {
      throw corrupt(segment.name, read.offset, misplaced(expected, read.header.number));
    }
    const isLast = await readSegment(this.#disk, segment, async (reader) => {
      return await reader.isUnwrittenFrom(read.resume);
    });
    if (!isLast) throw followed(stop, "something");
  }

  /**
   * Refuses the log if its last complete batch lost its trailer: that was durable before more was
   * written.
   */
  #checkLastTrailer(): void {
    const last = this.#lastWithoutTrailer;
    if (last === undefined) return;
    const { segment, offset } = last;
    throw corrupt(segment.name, offset, "the batch has no trailer, but something follows it");
  }

  /** The last complete batch, if its trailer is not as it should be. */
  get #lastWithoutTrailer(): LastBatch | undefined {
    if (this.#lastBatch === undefined) return undefined;
    const { segment, trailer, offset, bytes } = this.#lastBatch;
    const end = positionOf(segment.header, segment.end) - positionOf(segment.header, offset);
    const isWhole = sameBytes(bytes.subarray(end - trailerBytes, end), trailer);
    return isWhole ? undefined : this.#lastBatch;
  }

  async repair(disk: Disk, reserve: Pick<Reserve, "lend">): Promise<RepairedLog> {
    for (const name of this.#temporaries) await disk.remove(name);
    // This comes before any torn batch is removed, since nothing else remembers the doubt then.
    await reserve.lend(() => this.#keepDoubt(disk));
    const segments = this.#segments.filter((segment) => segment.lowest !== undefined);
    const last = segments.at(-1);
    if (last !== undefined) await this.#repairLast(disk, last, reserve);
    await this.#removeDetached(disk);

    let spare: Segment | undefined;
    for (const { segment, read } of this.#stops.toReversed()) {
      if (segment === last) continue;
      if (read.kind === "end" && segment.header.sequence === (last?.header.sequence ?? 0) + 1) {
        spare = segment;
      } else if (last !== undefined) {
        await disk.remove(segment.name);
        await syncNames(disk);
      }
      // The torn first segment of a new log is replaced, not removed: it alone knows the incarnation.
    }
    return { segments, spare };
  }

  /** Every reader ignores these files, so they may go in any order, and one that cannot be removed may stay. */
  async #removeDetached(disk: Disk): Promise<void> {
    // The process that stored the covering snapshot may have ended before its name was durable.
    if (this.#detached.length > 0) await syncNames(disk);
    for (const name of this.#detached) await removeFile(disk, name).catch(ignorePassingDiskError);
  }

  async #keepDoubt(disk: Disk): Promise<void> {
    const { doubted, incarnation } = this;
    if (this.#doubts.length === 0 || incarnation === undefined) return;
    if (doubted === undefined) await removeMarks(disk, "doubted");
    else await setMark(disk, "doubted", incarnation, [doubted.term, doubted.index]);
  }

  /**
   * Writes the last batch again and syncs it. It may never have been synced: the process was killed
   * before that, or the sync failed and left bytes in memory that look clean but are on no disk.
   * What this log reports is acknowledged at once, so it must be durable now. This also restores a
   * damaged trailer, which later readers need to tell a torn batch from a damaged one.
   */
  async #repairLast(disk: Disk, last: Segment, reserve: Pick<Reserve, "lend">): Promise<void> {
    const torn = this.#stops.find((stop) => stop.segment === last && stop.read.kind === "torn");
    assert(this.#lastBatch !== undefined, "the last segment ends with the last batch");
    const { trailer, offset } = this.#lastBatch;
    const { header } = last;
    await withFile(disk, last.name, async (file) => {
      // To the end of the last sector: if that has only the trailer, it may lack its stamp as well.
      const whole = new Uint8Array(roundUp(last.end, sectorBytes) - offset);
      const start = positionOf(header, offset);
      const length = positionOf(header, offset + whole.length) - start;
      repeatInto(whole, 0, header.fill);
      whole.set(await new SegmentReader(file, header, last.size).read(offset, length));
      whole.set(trailer, positionOf(header, last.end) - start - trailerBytes);
      stamp(header, offset, whole, length);
      await reserve.lend(() => file.write(offset, [whole]));
      await file.sync();
      // A later append goes to a new segment: it must not meet what is left of the torn batch. That stays
      // until then, since a power failure could turn a cut into zeros, which would look like damage.
      last.size = torn === undefined ? await file.size() : last.end;
    });
  }

  /** Adds a complete batch to the log, if it is the next one. */
  #take(segment: Segment, batch: Batch): void {
    const isFirst = segment.header.sequence === 1 && segment.lowest === undefined;
    const expected = isFirst ? 1 : this.replay.nextNumber;
    const [stop] = this.#stops;
    if (expected === undefined && stop !== undefined) throw missing(stop, noFirstBatch);
    if (expected !== undefined && batch.number !== expected) {
      const name = stop?.segment.name ?? segment.name;
      const offset = stop?.read.offset ?? segment.end;
      throw corrupt(name, offset, misplaced(expected, batch.number));
    }
    const isAtStart = batch.prev.index === 0 || batch.isReset;
    const problem = isFirst && !isAtStart ? "the beginning of the log is missing" : undefined;
    const contradiction = problem ?? this.replay.apply(batch);
    if (contradiction !== undefined) throw corrupt(segment.name, segment.end, contradiction);
  }

  /** Looks for a batch with a number above `number`, from `offset` in `from` to the end of the log. */
  async #findBatchAfter(
    from: Segment,
    offset: number,
    number: number,
  ): Promise<number | undefined> {
    for (const segment of this.#segments.slice(this.#segments.indexOf(from))) {
      const start = segment === from ? offset : segmentHeaderBytes;
      const found = await readSegment(this.#disk, segment, async (reader) => {
        return await reader.findBatchAfter(start, number);
      });
      if (found !== undefined) return found;
    }
    return undefined;
  }
}

const noFirstBatch = "the log has no first batch";

/** The error for a log that lacks a batch at `read`, which says what was found there instead, or `detail`. */
function missing({ segment, read }: Stop, detail: string): RaftError {
  return corrupt(segment.name, read.offset, read.kind === "corrupt" ? read.detail : detail);
}

function misplaced(expected: number, found: number): string {
  return `batch ${expected} belongs here, but batch ${found} was found`;
}

function followed({ segment, read }: Stop, what: string): RaftError {
  return corrupt(segment.name, read.offset, `a batch is damaged, but ${what} follows it`);
}
