import type { Entry, EntryId, HardState, RaftError } from "@quorate/core";
import { logRemedy, remedied } from "../files/damage.ts";
import type { ReadableDisk } from "../files/disk.ts";
import { divergedError, divergenceMarkName } from "../files/divergence-mark.ts";
import { findSnapshot, type FoundSnapshot, newestOf } from "../snapshots/disk-store.ts";
import type { WalIdentity } from "../files/header.ts";
import { parseFileName } from "../files/name.ts";
import { committedBy, hardStateAfterReset, reconcile } from "./reconcile.ts";
import {
  type FoundLog,
  isRefusal,
  type LogWatcher,
  readLogSoFar,
  type TornPlace,
} from "./recovery.ts";
import type { SnapshotFile } from "../snapshots/file.ts";
import { FileSnapshotReader } from "../snapshots/reader.ts";
import type { StoredSnapshot } from "../snapshots/store.ts";

/** How to inspect a log. */
export interface InspectOptions {
  /** Receives every segment and every batch, as far as the log is intact. */
  readonly watcher?: LogWatcher;
  /**
   * Whether the result includes all entries. Without them, a log of any length takes little memory.
   *
   * @default false
   */
  readonly keepsEntries?: boolean;
  /**
   * Whether the content of snapshots is verified as well. A start reads only the content of the
   * newest snapshot.
   *
   * @default false
   */
  readonly readsContent?: boolean;
}

/** One file of a log. */
export interface SegmentFound {
  readonly name: string;
  /** The length of the file. */
  readonly bytes: number;
  /** The offset at which the next batch would be written. */
  readonly end: number;
}

/** One stored snapshot. */
export interface SnapshotFound {
  readonly name: string;
  /** The length of the file. */
  readonly bytes: number;
  readonly stored: StoredSnapshot;
  /** Whether this is the newest snapshot, which a start would use. */
  readonly isNewest: boolean;
  /**
   * What is wrong with the snapshot's content, if that was read. The error is also listed in the
   * `damages` of the log.
   */
  readonly flaw: RaftError | undefined;
}

/** A log and its snapshots as they were found: what a start would make of them, or as much as is intact. */
export interface InspectedLog {
  /** Whose log it is; undefined if there is none, or if nothing of it can be read. */
  readonly identity: WalIdentity | undefined;
  /** 16 bytes that were drawn when the log was created. Undefined whenever `identity` is. */
  readonly incarnation: Uint8Array | undefined;
  /** The segments in order: all that have batches, and at most two that have none. */
  readonly segments: readonly SegmentFound[];
  readonly snapshots: readonly SnapshotFound[];
  /** Files that were being written at a crash, or are being written now. A start ignores them. */
  readonly temporaries: readonly string[];
  /** The entry before the first. */
  readonly base: EntryId;
  /** The last entry, or the base of an empty log. */
  readonly last: EntryId;
  /** The last entry of each term, beginning with the base's and ending with `last`. */
  readonly termEnds: readonly EntryId[];
  readonly hardState: HardState;
  /** The entries after `base`, if they were asked for. */
  readonly entries: readonly Entry[];
  /**
   * The places where a write was cut short by a crash, or is in progress now. A start ignores what
   * they hold.
   */
  readonly torn: readonly TornPlace[];
  /** How far the log may once have reached, if it may have lost entries. See `Storage.doubted`. @internal */
  readonly doubted?: EntryId;
  /**
   * Whether the log lacks the entry of the newest snapshot, because a crash interrupted an install
   * or the log is damaged. In the first case, a start resets the log. In both, `base`, `last`,
   * `termEnds` and `entries` are what they would be after such a reset, though the commit index of
   * a damaged log may lie beyond them.
   */
  readonly isReset: boolean;
  /**
   * Why `openWal` would refuse this, and damage to the content of snapshots, if that was read; none if
   * all is well. Each is `corrupt`, `wrong_identity`, `unsupported_version` or `diverged`.
   */
  readonly damages: readonly RaftError[];
}

/**
 * Reads the log on `disk` and its snapshots, whichever node they belong to, and checks them as
 * `openWal` does. Changes nothing, and reports damage instead of throwing. In a log that is in use,
 * it may see unfinished writes, or miss a file that was just removed.
 *
 * Rejects with what the disk or the watcher rejects with.
 */
export async function inspectLog(
  disk: ReadableDisk,
  { watcher, keepsEntries = false, readsContent = false }: InspectOptions = {},
): Promise<InspectedLog> {
  const { log, damage } = await readLogSoFar(disk, { keepsEntries, watcher });
  const found = await findAll(disk, log);
  const damages = [...(damage === undefined ? [] : [damage]), ...found.damages];
  const checked = check(log, found.files, damages);
  const problems = readsContent
    ? await findProblems(disk, found.files)
    : new Map<SnapshotFile, RaftError>();
  const newest = newestOf(found.files);
  return {
    identity: log.segments[0]?.header.identity,
    incarnation: log.incarnation,
    segments: log.segments.map(({ name, size, end }) => ({ name, bytes: size, end })),
    snapshots: found.files.map((file) => {
      const { name, size, stored } = file;
      return { name, bytes: size, stored, isNewest: file === newest, flaw: problems.get(file) };
    }),
    temporaries: found.temporaries,
    ...checked,
    torn: log.torn,
    ...(log.doubted && { doubted: log.doubted }),
    damages: [...damages.map((error) => remedied(error, logRemedy)), ...problems.values()],
  };
}

/** All intact snapshots, without their content, and what is wrong with the others. */
async function findAll(disk: ReadableDisk, log: FoundLog) {
  const files: FoundSnapshot[] = [];
  const temporaries: string[] = [];
  const damages: RaftError[] = [];
  const owner = { identity: log.segments[0]?.header.identity, incarnation: log.incarnation };
  let isMarked = false;
  for (const name of [...(await disk.list())].sort()) {
    isMarked ||= name === divergenceMarkName;
    const parsed = parseFileName(name);
    if (parsed === undefined) continue;
    if (parsed.isTemporary) temporaries.push(name);
    else if (parsed.kind === "snap") {
      try {
        files.push(await findSnapshot(disk, { name, sequence: parsed.sequence }, owner));
      } catch (error) {
        if (!isRefusal(error)) throw error;
        damages.push(error);
      }
    }
  }
  if (isMarked) damages.push(await divergedError(disk));
  return { files, temporaries, damages };
}

/** What a start would make of the log and the snapshots. Adds any contradictions to `damages`. */
function check(
  log: FoundLog,
  files: readonly FoundSnapshot[],
  damages: RaftError[],
): Pick<InspectedLog, "base" | "last" | "termEnds" | "hardState" | "entries" | "isReset"> {
  const { replay } = log;
  let reset: EntryId | undefined;
  try {
    // Otherwise, what is damaged would only be reported as missing.
    if (damages.length === 0) reset = reconcile(log, { files });
  } catch (error) {
    if (!isRefusal(error)) throw error;
    damages.push(error);
  }
  if (damages.length > 0) reset = newestBeyond(log, files);
  if (reset !== undefined) {
    const { commitIndex } = replay.hardState;
    const after = hardStateAfterReset(replay.hardState, reset);
    const hardState = { ...after, commitIndex: Math.max(commitIndex, reset.index) };
    const ends = { base: reset, last: reset, termEnds: [reset] };
    return { ...ends, hardState, entries: [], isReset: true };
  }
  const { base, last } = replay.shape;
  const hardState = committedBy(newestOf(files)?.stored.snapshot, replay);
  const ends = { base, last, termEnds: replay.shape.termEnds() };
  return { ...ends, hardState, entries: replay.entries, isReset: false };
}

/** The entry of the newest snapshot, if what is left of the log does not hold it, so cannot follow it. */
function newestBeyond(
  { replay: { shape } }: FoundLog,
  files: readonly SnapshotFile[],
): EntryId | undefined {
  const newest = newestOf(files)?.stored.snapshot;
  if (newest === undefined) return undefined;
  const { term, index } = newest;
  return shape.has(index) && shape.idAt(index).term === term ? undefined : { term, index };
}

/** Reads the content of all snapshots. Returns what is wrong with it, for those where something is. */
async function findProblems(
  disk: ReadableDisk,
  files: readonly SnapshotFile[],
): Promise<ReadonlyMap<SnapshotFile, RaftError>> {
  const problems = new Map<SnapshotFile, RaftError>();
  for (const file of files) {
    const reader = new FileSnapshotReader(disk, file, { remedy: logRemedy, onClosed: () => {} });
    await reader.begin();
    try {
      for await (const _chunk of reader.chunks());
    } catch (error) {
      if (!isRefusal(error)) throw error;
      problems.set(file, error);
    } finally {
      await reader.close();
    }
  }
  return problems;
}
