import {
  type Entry,
  type EntryId,
  ignoreError,
  isSafe,
  none,
  RaftError,
  sameBytes,
  shownForNumber,
  type Snapshot,
  type Storage,
} from "@quorate/core";
import { logRemedy, remedied } from "../files/damage.ts";
import type { Disk } from "../files/disk.ts";
import { syncNames } from "../files/failure.ts";
import { guardedDisk } from "../files/guarded-disk.ts";
import { divergedError } from "../files/divergence-mark.ts";
import {
  DiskSnapshotStore,
  findSnapshots,
  type FoundSnapshots,
  newestOf,
  withPresentNames,
} from "../snapshots/disk-store.ts";
import { clusterIdUnitsMax, incarnationBytes, type WalIdentity } from "../files/header.ts";
import { committedBy, hardStateAfterReset, reconcile } from "./reconcile.ts";
import { type FoundLog, type RepairedLog, readLog } from "./recovery.ts";
import type { OpenSegment } from "../segments/next.ts";
import { openReserve, type Reserve } from "../files/reserve.ts";
import { bytesAfter, createSegment, type Segment } from "../segments/file.ts";
import { growingLengths, type SegmentLengths } from "../segments/lengths.ts";
import { sectorBytes, segmentHeaderOf, segmentVersion } from "../segments/segment.ts";
import { metadataProblem, snapshotIdBytes } from "../snapshots/file.ts";
import type { SnapshotStore } from "../snapshots/store.ts";
import type { WalParts } from "./parts.ts";
import { Wal } from "./wal.ts";

/** What a node starts from before its first entry. */
export interface WalStart {
  /** At index 0: the first configuration of the group, or `joiningSnapshot`. */
  readonly snapshot: Snapshot;
  /** The encoded table of members, which the log never interprets. */
  readonly members: Uint8Array;
}

/** Options of `openWal`. */
export interface WalOptions {
  /** Whose log it is. A log of another node or cluster is refused. */
  readonly identity: WalIdentity;
  /**
   * 16 unpredictable bytes. They become the log's incarnation if it is created now, and are ignored
   * if it exists: `Wal.incarnation` then returns those of its creation.
   */
  readonly incarnation: Uint8Array;
  /**
   * The length of a segment file, in bytes: a multiple of 512 from 2 KiB to 1 GiB. A longer batch
   * gets a segment of its own length. The log takes up to two segments more than its entries need.
   *
   * @default about as long as the log so far, from 16 KiB to 16 MiB
   */
  readonly segmentBytes?: number;
  /**
   * Stored as the first snapshot if there is none yet, and ignored otherwise, so that a restarted
   * node does not depend on what it is told.
   *
   * @default nothing is stored, and there is no snapshot
   */
  readonly start?: WalStart;
  /**
   * How much of the disk to set aside, in bytes, at least 0: see `Reserve`. The space is taken now,
   * if there is space, so that it is there when needed. With 0, none is kept, and an existing
   * reserve is removed.
   *
   * @default 0
   */
  readonly reserveBytes?: number;
  /**
   * Whether `reserveBytes` is only the maximum size of the reserve. The reserve then begins with
   * what the state needs, and `Reserve.grow` lets it follow the log.
   *
   * @default false
   * @internal
   */
  readonly reserveGrows?: boolean;
  /**
   * How much memory may be taken by those of the returned entries that the newest snapshot covers,
   * in bytes. At least 0.
   *
   * @default all such entries that the log still holds are returned
   */
  readonly coveredBytesMax?: number;
  /**
   * How much memory the returned entries may take, in bytes. Beyond that, the oldest committed ones are
   * returned as an outline, and `Wal.read` gives their data.
   *
   * @default no limit
   * @internal
   */
  readonly tailBytes?: number | undefined;
  /**
   * Asked before a segment is created. With true, a log that has none of a later version gets one of version
   * 3. Tests thus make the logs that earlier releases have left.
   *
   * @default never
   * @internal
   */
  readonly keepsVersion3?: () => boolean;
  /**
   * Whether the log can ever be compacted. That of a state machine without snapshots cannot.
   *
   * @default true
   * @internal
   */
  readonly canCompact?: boolean;
  /**
   * Gives the time in milliseconds, with which the log fits the filling of new files to the rate of the disk.
   *
   * @internal
   */
  readonly now?: () => number;
}

/** An open log with its snapshots, and everything that was durable. Close both after use. */
export interface OpenedWal {
  readonly wal: Wal;
  /**
   * What to start the node from: `snapshot` is the newest one stored, and the entries include its last
   * one or begin after it. `wal` itself keeps no entries in memory.
   */
  readonly storage: Storage;
  readonly snapshots: SnapshotStore;
  /**
   * The disk space that snapshots can fall back on. It is not whole if the disk has no space for it.
   */
  readonly reserve: Reserve;
  /** The members as of the newest snapshot; empty without one. */
  readonly members: Uint8Array;
}

/** The parts of a log, except its segments. */
type WalSetup = Pick<
  WalParts,
  | "disk"
  | "identity"
  | "incarnation"
  | "lengths"
  | "keepsVersion3"
  | "canCompact"
  | "now"
  | "snapshots"
  | "reserve"
>;

const segmentBytesMin = 2 * 1024;
const segmentBytesMax = 1024 * 1024 * 1024;

/**
 * Opens the log on `disk`, or creates it if there is none. Everything that was ever reported
 * durable (entries, hard state and snapshot) is in the result, and durable; what was under way at a
 * crash is there completely or not at all. If a crash came between storing a received snapshot and
 * resetting the log, the log is reset now.
 *
 * Rejects with `corrupt` (bytes that were durable are damaged or gone; the message names file,
 * offset and remedy), `diverged` (see `markDiverged`), `wrong_identity`, `unsupported_version`,
 * `invalid_options`, or what the disk rejects with. Nothing has been cut or removed then, except a
 * torn last write, and what no longer counts.
 *
 * The content of snapshots is not read here; it is verified when it is read.
 */
export async function openWal(disk: Disk, options: WalOptions): Promise<OpenedWal> {
  // The log, the snapshots and the reserve share the directory, and so the failure of its sync.
  return await openGuarded(guardedDisk(disk), options);
}

async function openGuarded(disk: Disk, options: WalOptions): Promise<OpenedWal> {
  const lengths = validateOptions(options);
  const { identity, start, now, keepsVersion3 = () => false, canCompact } = options;
  const { log, found, reset } = await find(disk, options);

  for (const name of found.temporaries) await disk.remove(name);
  const reserve = await openReserve(disk, options.reserveBytes ?? 0, options.reserveGrows);
  const repaired = await log.repair(disk, reserve);
  const files = await withPresentNames(disk, found.files, reserve);
  // Makes durable what an earlier run named or removed but did not live to sync.
  await syncNames(disk);
  const incarnation = log.incarnation ?? options.incarnation.slice();
  const snapshots = new DiskSnapshotStore(disk, { identity, incarnation }, files, reserve);
  const setup = { disk, identity, incarnation, lengths, keepsVersion3, now, snapshots, reserve };
  const wal = await createWal({ canCompact, ...setup }, log, repaired);
  reserve.freeOther = () => wal.dropKept();
  if (options.reserveGrows === true) {
    // A snapshot is taken to be no longer than the one before it and the entries since.
    const stateBytes = (): number => snapshots.newest?.contentBytes ?? 0;
    reserve.follow({
      now: () =>
        stateBytes() + bytesAfter(repaired.segments, snapshots.newest?.snapshot.index ?? none),
      soon: () => stateBytes() + wal.bytes,
    });
  }
  try {
    if (snapshots.newest === undefined && start !== undefined) await storeStart(snapshots, start);
    if (reset !== undefined) await resetLog(wal, reset, reserve);
    await snapshots.prune();
    await reserve.restore();
  } catch (error) {
    await Promise.all([wal.abandon().catch(ignoreError), snapshots.close().catch(ignoreError)]);
    throw error;
  }
  const { newest } = snapshots;
  const { hardState } = wal;
  const { entries, entriesBase: base } =
    reset === undefined ? log.replay : { entries: nothing, entriesBase: wal.base };
  const outline = reset === undefined ? log.replay.outline : undefined;
  const doubt = log.doubted && { doubted: log.doubted };
  return {
    wal,
    storage: {
      hardState,
      snapshot: newest?.snapshot,
      base,
      entries,
      ...doubt,
      ...(outline && { outline }),
    },
    snapshots,
    reserve,
    members: newest?.members ?? new Uint8Array(0),
  };
}

const nothing: readonly Entry[] = [];

/** What was found on a disk. Nothing has been changed yet. */
interface Found {
  readonly log: FoundLog;
  readonly found: FoundSnapshots;
  /** The entry after which the log must start afresh; undefined if it need not. */
  readonly reset: EntryId | undefined;
}

async function find(disk: Disk, options: WalOptions): Promise<Found> {
  const { identity, coveredBytesMax: bytesMax = Infinity, tailBytes } = options;
  try {
    // Only what the newest one covers matters now. What is wrong with snapshots is found out later.
    const early =
      bytesMax === Infinity
        ? undefined
        : await findSnapshots(disk, identity, undefined).catch(ignoreError);
    const covered = early && {
      index: newestOf(early.files)?.stored.snapshot.index ?? none,
      bytesMax,
    };
    const log = await readLog(disk, { identity, covered, tailBytes });
    const found =
      early !== undefined && areOf(early, log)
        ? early
        : await findSnapshots(disk, identity, log.incarnation);
    if (found.isMarked) {
      // Whoever set the mark may have been killed before it was durable.
      await syncNames(disk);
      throw await divergedError(disk);
    }
    return { log, found, reset: reconcile(log, found) };
  } catch (error) {
    throw remedied(error, logRemedy);
  }
}

/** Whether the snapshots are those of `log`, so that they need not be read again. */
function areOf({ files }: FoundSnapshots, { incarnation }: FoundLog): boolean {
  return files.every(
    (file) => incarnation === undefined || sameBytes(file.incarnation, incarnation),
  );
}

/** The log that was found and repaired, or a new one if there was none. */
async function createWal(setup: WalSetup, log: FoundLog, repaired: RepairedLog): Promise<Wal> {
  const { disk, identity, incarnation, lengths, keepsVersion3, snapshots } = setup;
  const { segments } = repaired;
  const last = segments.at(-1);
  const file = last === undefined ? undefined : await disk.open(last.name);
  let spare: OpenSegment | undefined;
  try {
    spare = await openSpare(disk, repaired.spare);
    if (last === undefined && spare === undefined) {
      const version = keepsVersion3() ? 3 : segmentVersion;
      const header = segmentHeaderOf({ version, sequence: 1, identity, incarnation });
      spare = await createSegment(disk, header, lengths.least);
    }
  } catch (error) {
    await file?.close();
    throw error;
  }
  const { shape, nextNumber = 1 } = log.replay;
  const hardState = committedBy(snapshots.newest?.snapshot, log.replay);
  return new Wal({ ...setup, segments, file, spare, shape, hardState, nextNumber });
}

async function storeStart(snapshots: SnapshotStore, start: WalStart): Promise<void> {
  const id = new Uint8Array(snapshotIdBytes);
  const writer = await snapshots.create({ ...start, id, external: false });
  await writer.commit();
}

/** Makes the log start afresh after `base`, the last entry of a stored snapshot. */
async function resetLog(wal: Wal, base: EntryId, reserve: Reserve): Promise<void> {
  const append = {
    entries: nothing,
    hardState: hardStateAfterReset(wal.hardState, base),
    reset: base,
  };
  const untilRoom = async (): Promise<void> => {
    if (!(await reserve.giveUp())) throw new RaftError("disk_full", "there is no room for the log");
  };
  await reserve.lend(() => wal.append(append, { makesDo: true, untilRoom }));
}

async function openSpare(
  disk: Disk,
  segment: Segment | undefined,
): Promise<OpenSegment | undefined> {
  return segment === undefined ? undefined : { segment, file: await disk.open(segment.name) };
}

function validateOptions(options: WalOptions): SegmentLengths {
  const { identity, incarnation, segmentBytes, start, reserveBytes = 0 } = options;
  const units = identity.clusterId.length;
  if (units < 1 || units > clusterIdUnitsMax) {
    throw invalid(
      `identity.clusterId must have 1 to ${clusterIdUnitsMax} characters: got ${units}`,
    );
  }
  if (!isSafe(identity.nodeId) || identity.nodeId === none) {
    throw invalid(
      `identity.nodeId must be a safe integer of at least 1: got ${shownForNumber(identity.nodeId)}`,
    );
  }
  if (incarnation.length !== incarnationBytes) {
    throw invalid(`incarnation must have ${incarnationBytes} bytes: got ${incarnation.length}`);
  }
  if (!isSafe(reserveBytes)) {
    throw invalid(
      `reserveBytes must be an integer of at least 0: got ${shownForNumber(reserveBytes)}`,
    );
  }
  if (start !== undefined) validateStart(start);
  return segmentBytes === undefined ? growingLengths : fixedLengths(segmentBytes);
}

function fixedLengths(segmentBytes: number): SegmentLengths {
  const isInRange = segmentBytes >= segmentBytesMin && segmentBytes <= segmentBytesMax;
  if (!isInRange || segmentBytes % sectorBytes !== 0) {
    throw invalid(
      `segmentBytes must be a multiple of ${sectorBytes} from ${segmentBytesMin} to ${segmentBytesMax}: ` +
        `got ${segmentBytes}`,
    );
  }
  return { least: segmentBytes, most: segmentBytes };
}

function validateStart({ snapshot, members }: WalStart): void {
  const id = new Uint8Array(snapshotIdBytes);
  const problem = metadataProblem({ snapshot, members, id, external: false });
  if (problem !== undefined) throw invalid(`start cannot be stored: ${problem}`);
  if (snapshot.index !== 0) {
    throw invalid(`start.snapshot must be at index 0: got ${snapshot.index}`);
  }
}

function invalid(detail: string): RaftError {
  return new RaftError("invalid_options", detail);
}
