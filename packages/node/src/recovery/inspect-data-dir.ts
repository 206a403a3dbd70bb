import { join } from "node:path";
import { type ConfState, emptyConfState, type Entry, newEntry, RaftError } from "@quorate/core";
import {
  foldMembership,
  type GroupOrigin,
  type Membership,
  readableOrigin,
  restoredMembership,
  Scope,
} from "@quorate/runtime";
import {
  type FoundBatch,
  type InspectedLog,
  inspectLog,
  type InspectOptions,
  type LogWatcher,
} from "@quorate/wal";
import { isRemoved } from "../disk/busy-files.ts";
import { type DirectoryHolder, findHolder } from "../disk/directory-lock.ts";
import { hostFolderName, ownerOf } from "../disk/host-directory.ts";
import { type LineageStep, readLineage } from "./lineage.ts";
import { type LogTrail, trailOf } from "./log-trail.ts";
import { ReadOnlyDisk } from "../disk/read-only.ts";
import { UnfakedClock } from "../system/unfaked-clock.ts";
import { type ArchivedMember, archivedMembers } from "./snapshot-archive.ts";

/** The members of a group, according to a log. */
export interface LoggedMembers {
  /** The configuration at the last entry that the log knows to be committed. */
  readonly confState: ConfState;
  /**
   * The configuration before the last change up to that committed entry. Its voters may have
   * committed later entries, too.
   */
  readonly confStateBefore: ConfState;
  /** What the group knew about its members. `removed` has the ids of the removed members. */
  readonly members: readonly ArchivedMember[];
  readonly removed: readonly number[];
  /** The origin of the group. Undefined if the log does not record one. */
  readonly origin?: GroupOrigin | undefined;
  /** How many configuration changes follow the last entry that is known to be committed. */
  readonly changeCountAfter: number;
}

/** The contents of a data directory. */
export interface InspectedDataDir extends LoggedMembers {
  readonly path: string;
  /** The process that had the directory open when it was inspected. Undefined if there was none. */
  readonly holder: DirectoryHolder | undefined;
  /** The earlier groups that this one was recovered from. */
  readonly lineage: readonly LineageStep[];
  readonly log: InspectedLog;
  /** What is needed to compare the log with others. */
  readonly trail: LogTrail;
}

/** How often to look at damage in a directory in use, and how long to wait in between. */
const lookMax = 5;
const againMs = 200;
/** How often to begin again because the node that uses the directory has removed a file. */
const beginMax = 100;

/**
 * Reads the log and the snapshots in the data directory `path`, whichever node they belong to, and checks
 * them as a start would. Changes nothing, locks nothing, and needs only read permission. The result lists
 * any damage.
 *
 * A directory in use can be read, but anything that is being written at that moment looks torn, or even
 * damaged: see `verifyDataDir`. Rejects with `storage_failed`, or with the error of the watcher; and with
 * `invalid_options` for the directory of a host, whose logs are each in a directory below `host-logs`.
 */
export async function inspectDataDir(
  path: string,
  options: InspectOptions = {},
): Promise<InspectedDataDir> {
  const holder = await findHolder(path);
  if ((await ownerOf(path)) === "host") {
    const reason = `${path} is the data directory of a host, which has a log for each group`;
    const remedy = `name one of the directories in ${join(path, hostFolderName)}`;
    throw new RaftError("invalid_options", `${reason}: ${remedy}`);
  }
  const lineage = await readLineage(path);
  const changes = new ConfChanges(options.watcher);
  const log = await inspectLog(new ReadOnlyDisk(path), { ...options, watcher: changes });
  return { path, holder, lineage, log, trail: trailOf(log), ...membersOf(log, changes.entries) };
}

/**
 * Like `inspectDataDir`, but also reads the contents of all snapshots. In a directory in use,
 * damage is reported only if a second inspection finds the same damage, since anything that was
 * just being written is complete by then.
 */
export async function verifyDataDir(path: string): Promise<InspectedDataDir> {
  let before = "";
  for (let look = 1; ; look++) {
    const found = await inspectInUse(path);
    const damages = found.log.damages.map(({ message }) => message).join("\n");
    const isSettled = found.holder === undefined || damages === "" || damages === before;
    if (isSettled || look === lookMax) return found;
    before = damages;
    await new Scope(new UnfakedClock()).sleep(againMs);
  }
}

/** Begins again if the node that uses the directory removes a file before it was read. */
async function inspectInUse(path: string): Promise<InspectedDataDir> {
  for (let begin = 1; ; begin++) {
    try {
      return await inspectDataDir(path, { readsContent: true });
    } catch (error) {
      const isGone = isRemoved(error);
      if (!isGone || begin === beginMax || (await findHolder(path)) === undefined) throw error;
    }
  }
}

/** Collects the configuration changes in a log while it is read, and passes everything on. */
class ConfChanges implements LogWatcher {
  readonly #watcher: LogWatcher | undefined;
  readonly entries: Entry[] = [];

  constructor(watcher: LogWatcher | undefined) {
    this.#watcher = watcher;
  }

  async onSegment(...told: Parameters<LogWatcher["onSegment"]>): Promise<void> {
    await this.#watcher?.onSegment(...told);
  }

  async onBatch(found: FoundBatch): Promise<void> {
    const { prev, entries, isReset } = found.batch;
    if (isReset) this.entries.length = 0;
    while ((this.entries.at(-1)?.index ?? 0) > prev.index) this.entries.pop();
    for (const entry of entries) {
      // Copied: a view would keep everything that was read with it in memory.
      if (entry.kind === "conf-change") {
        this.entries.push(newEntry(entry, entry.kind, entry.data.slice()));
      }
    }
    await this.#watcher?.onBatch(found);
  }
}

function membersOf(log: InspectedLog, changes: readonly Entry[]): LoggedMembers {
  const { commitIndex } = log.hardState;
  const changeCountAfter = changes.filter(({ index }) => index > commitIndex).length;
  const { confState, table } = membershipOf(log, changes, commitIndex);
  const lastIndex = changes.findLast(({ index }) => index <= commitIndex)?.index ?? commitIndex + 1;
  const { confState: confStateBefore } = membershipOf(log, changes, lastIndex - 1);
  const members = archivedMembers(table);
  const origin = table.origin && readableOrigin(table.origin);
  return { confState, confStateBefore, members, removed: table.removed, origin, changeCountAfter };
}

const nobody: Membership = {
  confState: emptyConfState,
  table: { members: [], removed: [], leaving: [] },
};

/** The membership at the entry at `index`, or at the newest snapshot if that is later. */
function membershipOf(log: InspectedLog, changes: readonly Entry[], index: number): Membership {
  const newest = log.snapshots.find(({ isNewest }) => isNewest)?.stored;
  try {
    const start =
      newest === undefined ? nobody : restoredMembership(newest.snapshot.confState, newest.members);
    const startIndex = newest?.snapshot.index ?? 0;
    return foldMembership(start, startIndex, changes, index);
  } catch (error) {
    // If something is missing, the changes may not fit together.
    if (error instanceof RaftError && log.damages.length > 0) return nobody;
    throw error;
  }
}
