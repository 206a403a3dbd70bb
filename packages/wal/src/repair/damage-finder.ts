import { type Entry, type LogIndex, RaftError } from "@quorate/core";
import { type BatchHeader, beginsAnew } from "../segments/batch.ts";
import {
  type Damage,
  headerDamage,
  lostTrailer,
  type BatchPosition,
  rottenPayload,
  type WholeBatch,
} from "./damage-kinds.ts";
import { corrupt } from "../files/damage.ts";
import type { Disk } from "../files/disk.ts";
import { findSnapshots, newestOf } from "../snapshots/disk-store.ts";
import {
  checkFileHeader,
  decodeFileHeader,
  fileHeaderBytes,
  type WalIdentity,
} from "../files/header.ts";
import { parseFileName } from "../files/name.ts";
import { gapDamage, type NextBatch } from "./gap.ts";
import { closedBatchAmong } from "../log/marks.ts";
import { listSegments } from "../log/recovery.ts";
import { Replay } from "../log/replay.ts";
import { newSegment, type Segment } from "../segments/file.ts";
import { type BatchRead, readSegment, type SegmentReader } from "../segments/reader.ts";
import { hasStamps } from "../segments/sectors.ts";
import {
  alignmentBytes,
  decodeSegmentHeader,
  newSegmentHeader,
  sectorBytes,
  type SegmentHeader,
  segmentHeaderBytes,
  segmentHeaderOf,
  segmentKind,
  segmentName,
} from "../segments/segment.ts";
import { snapshotKind } from "../snapshots/file.ts";
import { withFile } from "../files/with-file.ts";

/** A log that was refused as `corrupt`, and what can be done about the first damage in it. */
export interface DamagedLog {
  /** The 16 bytes that identify this log. */
  readonly incarnation: Uint8Array;
  /** The members as of the newest snapshot. */
  readonly members: Uint8Array;
  /** The ways to repair the first damage, the best one first. */
  readonly ways: readonly Damage[];
  /**
   * Reads the changes of members in all batches that are intact, before the damage and after it.
   * @internal
   */
  readonly readChanges: () => Promise<readonly Entry[]>;
}

/**
 * Looks for the first damage in a log that `openWal` refused as `corrupt`, without changing
 * anything. Undefined if nothing can be repaired: the refusal then stands. If there is more damage,
 * it is found once the first is repaired.
 *
 * Throws what the disk throws, `wrong_identity` and `unsupported_version`.
 */
export async function findDamage(
  disk: Disk,
  identity: WalIdentity,
): Promise<DamagedLog | undefined> {
  try {
    return await new DamageFinder(disk, identity).find();
  } catch (error) {
    // A snapshot is damaged, or a file is missing.
    if (error instanceof RaftError && error.code === "corrupt") return undefined;
    throw error;
  }
}

/** The most ways to repair the same damage that are looked for. */
const wayCountMax = 8;
/** In how many sectors a stamp is looked for if a header is lost. */
const sampleSectorCount = 2048;

/** What was found where the next batch should be. */
interface Stop extends BatchPosition {
  readonly read: Exclude<BatchRead, { readonly kind: "end" }>;
}

class DamageFinder {
  readonly #disk: Disk;
  readonly #identity: WalIdentity;
  readonly #segments: Segment[] = [];
  readonly #replay = new Replay();
  /** Where the log ends in the earlier segments, if no batch was found since. */
  #end: BatchPosition | undefined;
  #lastBatch: WholeBatch | undefined;
  #snapshotIndex: LogIndex | undefined;

  constructor(disk: Disk, identity: WalIdentity) {
    this.#disk = disk;
    this.#identity = identity;
  }

  async find(): Promise<DamagedLog | undefined> {
    const { sequences } = await listSegments(this.#disk);
    const incarnation = await this.#findIncarnation(sequences);
    if (incarnation === undefined) return undefined;
    const snapshots = await findSnapshots(this.#disk, this.#identity, incarnation);
    const newest = newestOf(snapshots.files)?.stored;
    this.#snapshotIndex = newest?.snapshot.index;
    const header = await this.#findHeader(sequences, incarnation);
    const ways = header === undefined ? await this.#findBatch() : [header];
    if (ways.length === 0) return undefined;
    const members = newest?.members ?? new Uint8Array(0);
    return { incarnation, members, ways, readChanges: () => this.#readChanges() };
  }

  async #readChanges(): Promise<Entry[]> {
    const changes: Entry[] = [];
    for (const segment of this.#segments) {
      await readSegment(this.#disk, segment, async (reader) => {
        for (let offset: number | undefined = segmentHeaderBytes; offset !== undefined;) {
          const read: BatchRead = await reader.readBatch(offset);
          if (read.kind === "end") return;
          if (read.kind === "batch") {
            changes.push(...read.batch.entries.filter(({ kind }) => kind === "conf-change"));
            offset = read.next;
          } else offset = (await reader.findHeadAfter(read.resume, 0))?.offset;
        }
      });
    }
    return changes;
  }

  /** The incarnation of the log, taken from the first file with an intact header. */
  async #findIncarnation(sequences: readonly number[]): Promise<Uint8Array | undefined> {
    const segments = sequences.map((sequence) => ({
      name: segmentName(sequence),
      kind: segmentKind,
    }));
    const snapshots = (await this.#disk.list())
      .filter((name) => parseFileName(name)?.kind === "snap")
      .map((name) => ({ name, kind: snapshotKind }));
    for (const { name, kind } of [...segments, ...snapshots]) {
      const header = await this.#unlessCorrupt(async () =>
        decodeFileHeader(kind, await this.#readHeader(name), name),
      );
      if (header !== undefined) return header.incarnation;
    }
    return undefined;
  }

  /** Finds the segments, and the first damaged header: all that it held is known from elsewhere. */
  async #findHeader(
    sequences: readonly number[],
    incarnation: Uint8Array,
  ): Promise<Damage | undefined> {
    for (const sequence of sequences) {
      const name = segmentName(sequence);
      const bytes = await this.#readHeader(name);
      const header = await this.#unlessCorrupt(async () => {
        const found = decodeSegmentHeader(bytes, name);
        const wanted = { sequence, identity: this.#identity, incarnation };
        checkFileHeader(segmentKind, found, name, wanted);
        return found;
      });
      if (header === undefined) {
        // A file this short was cut off, and nothing tells what it held.
        if (bytes.length < segmentHeaderBytes) throw corrupt(name, bytes.length, "the file ends");
        return headerDamage(this.#disk, await this.#lostHeader(sequence, incarnation));
      }
      const size = await withFile(this.#disk, name, async (file) => await file.size());
      this.#segments.push(newSegment(header, size));
    }
    return undefined;
  }

  /** The header that segment `sequence` had. Its sectors tell the version, and whether it is sparse. */
  async #lostHeader(sequence: number, incarnation: Uint8Array): Promise<SegmentHeader> {
    const header = newSegmentHeader(this.#identity, incarnation, sequence);
    const sectors = await withFile(this.#disk, segmentName(sequence), async (file) => {
      return await file.read(segmentHeaderBytes, sampleSectorCount * sectorBytes);
    });
    const stamped = [header, segmentHeaderOf(header, true)].find((one) => hasStamps(one, sectors));
    return stamped ?? segmentHeaderOf({ ...header, version: 3 });
  }

  /** What can be done about the first place where a complete batch should be, but is not. */
  async #findBatch(): Promise<readonly Damage[]> {
    for (const segment of this.#segments) {
      const found = await readSegment(this.#disk, segment, async (reader) => {
        return await this.#scan(segment, reader);
      });
      if (found === "nothing") return [];
      if (found !== "end" && !(await this.#goesOn(found))) return await this.#classify(found);
    }
    return [];
  }

  /** Whether the next segment has the batch that should be at `stop`: what is there then never counted. */
  async #goesOn({ read, ...place }: Stop): Promise<boolean> {
    const later = this.#segments[this.#segments.indexOf(place.segment) + 1];
    if (read.kind === "batch" || later === undefined) return false;
    const first = await readSegment(this.#disk, later, async (reader) => {
      return await reader.readBatch(segmentHeaderBytes);
    });
    return first.kind === "batch" && first.batch.number === this.#expected(place);
  }

  /** Replays the batches of `segment`, up to its end or to something that cannot follow. */
  async #scan(segment: Segment, reader: SegmentReader): Promise<Stop | "end" | "nothing"> {
    for (let offset = segmentHeaderBytes; ;) {
      const read = await reader.readBatch(offset);
      const place = { segment, offset };
      if (read.kind === "end") {
        if (this.#lastBatch !== undefined) this.#end = place;
        return "end";
      }
      if (read.kind !== "batch") return { ...place, read };
      const expected = this.#expected(place) ?? read.batch.number;
      if (read.batch.number > expected) return { ...place, read };
      if (read.batch.number < expected || this.#replay.apply(read.batch) !== undefined) {
        return "nothing";
      }
      const { number } = read.batch;
      this.#lastBatch = { ...place, number, next: read.next, bytes: read.bytes };
      this.#end = undefined;
      offset = read.next;
    }
  }

  /** The number of the batch that must be at a place; undefined if any may be there. */
  #expected({ segment, offset }: BatchPosition): number | undefined {
    const isStart = segment.header.sequence === 1 && offset === segmentHeaderBytes;
    return isStart ? 1 : this.#replay.nextNumber;
  }

  /** What can be done about a place that holds another batch than the expected one, or no complete one. */
  async #classify({ segment, offset, read }: Stop): Promise<readonly Damage[]> {
    const place = { segment, offset };
    if (read.kind === "batch") {
      const { number, prev, entries, isReset, hardState } = read.batch;
      const entryCount = entries.length;
      const next = { ...place, number, prev, entryCount, isReset, hardState };
      return await this.#from(this.#end ?? place, next);
    }
    const expected = this.#expected(place);
    const { header, resume } = read;
    const isInPlace = header !== undefined && header.number === (expected ?? header.number);
    const isTorn = read.kind === "torn" && (!isInPlace || (await this.#isLast(segment, resume)));
    const least = isInPlace ? header.number : (expected ?? 1) - 1;
    const next = await this.#findNext(segment, resume, least);
    if (next === undefined && !(await this.#wasLastAtClose(segment, header))) {
      if (isTorn) return this.#trailer();
      // The damage may reach into the next batch, which would look torn once this one was whole.
      if (read.kind === "torn") return [];
    }
    const between = next === undefined ? [] : await this.#from(place, next);
    const payload = isInPlace ? rottenPayload(this.#disk, place, header) : undefined;
    if (payload === undefined) return between;
    // Restoring the payload bit for bit is best, unless another way needs nobody's help.
    const needsNobody = between.length > 0 && between[0]?.missing === undefined;
    return needsNobody ? between : [payload, ...between];
  }

  /** Whether the log was closed right after the batch of `header`, which therefore is not torn. */
  async #wasLastAtClose(segment: Segment, header: BatchHeader | undefined): Promise<boolean> {
    return header?.number === closedBatchAmong(await this.#disk.list(), segment.header.incarnation);
  }

  /** Whether nothing was written after a batch that ends at `offset`. */
  async #isLast(segment: Segment, offset: number): Promise<boolean> {
    const isUnwritten = await readSegment(this.#disk, segment, async (reader) => {
      return await reader.isUnwrittenFrom(offset);
    });
    if (!isUnwritten) return false;
    const later = this.#segments[this.#segments.indexOf(segment) + 1];
    return (
      later === undefined || (await this.#findNext(later, segmentHeaderBytes, 0)) === undefined
    );
  }

  /** The last batch may have lost its trailer, while another one, which was cut short, follows it. */
  #trailer(): readonly Damage[] {
    const damage =
      this.#lastBatch === undefined ? undefined : lostTrailer(this.#disk, this.#lastBatch);
    return damage === undefined ? [] : [damage];
  }

  /**
   * What can be done about a gap from `start` to `next`; and about longer ones, up to batches that
   * replace what came after `start`: the rest of the group may no longer have that.
   */
  async #from(start: BatchPosition, next: NextBatch): Promise<readonly Damage[]> {
    const ways: Damage[] = [];
    for (let to: NextBatch | undefined = next; to !== undefined && ways.length < wayCountMax;) {
      const way = await this.#between(start, to);
      if (way?.missing === undefined && way !== undefined) return [way];
      if (way !== undefined) ways.push(way);
      to = await this.#findNext(to.segment, to.offset + alignmentBytes, to.number, to.prev.index);
    }
    return ways;
  }

  async #between(start: BatchPosition, next: NextBatch): Promise<Damage | undefined> {
    return await gapDamage({
      disk: this.#disk,
      segments: this.#segments,
      start,
      next,
      expected: this.#expected(start),
      shape: this.#replay.shape,
      hardState: this.#replay.hardState,
      snapshotIndex: this.#snapshotIndex,
    });
  }

  /**
   * The first batch with a number above `number` and an intact head, from `offset` of `from` to the
   * end of the log. With `prevBefore`, only batches that follow an entry before it count.
   */
  async #findNext(
    from: Segment,
    offset: number,
    number: number,
    prevBefore?: LogIndex,
  ): Promise<NextBatch | undefined> {
    for (const segment of this.#segments.slice(this.#segments.indexOf(from))) {
      const start = segment === from ? offset : segmentHeaderBytes;
      const found = await readSegment(this.#disk, segment, async (reader) => {
        return await reader.findHeadAfter(start, number, prevBefore);
      });
      if (found === undefined) continue;
      const { header } = found;
      return { ...header, segment, offset: found.offset, isReset: beginsAnew(header) };
    }
    return undefined;
  }

  async #readHeader(name: string): Promise<Uint8Array> {
    return await withFile(this.#disk, name, async (file) => await file.read(0, fileHeaderBytes));
  }

  async #unlessCorrupt<T>(look: () => Promise<T>): Promise<T | undefined> {
    try {
      return await look();
    } catch (error) {
      if (error instanceof RaftError && error.code === "corrupt") return undefined;
      throw error;
    }
  }
}
