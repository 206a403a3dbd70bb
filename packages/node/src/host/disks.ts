import { rename, rm } from "node:fs/promises";
import { dirname, join, resolve } from "node:path";
import { assert } from "@quorate/core";
import type { Disks } from "@quorate/host";
import { allEnded, type Disk, type MachineFolder, Scope } from "@quorate/runtime";
import {
  FatalDiskError,
  guardedDisk,
  isPlainName,
  type SavedFile,
  SerialQueue,
} from "@quorate/wal";
import { despiteReaders } from "../disk/busy-files.ts";
import { NodeDisk, openDirectory, saveRescued } from "../disk/disk.ts";
import { poolCalls, poolWatch } from "../disk/file-calls.ts";
import { hostFolderName } from "../disk/host-directory.ts";
import { listDirectory } from "../disk/listing.ts";
import { openCopyFolder } from "../disk/machine-folder.ts";
import { makePrivateFolder } from "../disk/private-files.ts";
import { GuestClock } from "../system/clock.ts";
import { isDeno } from "../system/host.ts";
import { storageError } from "../system/storage-error.ts";
import { systemCode } from "../system/system-code.ts";
import { BusyDisks, GroupDisk } from "./group-disk.ts";
import { isLocal } from "./local-directory.ts";

/** A directory has this before its name while its files are being removed. */
const removedPrefix = ".removed-";

/** A log has its last file open, and often the next one or a snapshot. */
const descriptorsPerLog = 2;
/** The part of all descriptors that is left to the rest of the program, and the part for busy logs. */
const otherShare = 1 / 8;
const busyShare = 1 / 4;
/** Three more for each of two files. */
const descriptorsPerBusyLog = 6;
/** Each takes up to 5 MiB of memory, and mostly a tenth of that. */
const busyCountMax = 128;
/** How long one rescued state keeps the next from being saved, in milliseconds. Its state machine may hang. */
const saveTurnMs = 1000;

/**
 * The logs of the host in `dataDir`, which must be locked, for a process that may have `descriptorCount`
 * files open. Finishes removals that a crash has interrupted.
 */
export async function openHostDisks(dataDir: string, descriptorCount: number): Promise<HostDisks> {
  const path = resolve(dataDir, hostFolderName);
  const folder = await openDirectory(path);
  // An earlier run may have crashed before it had synced a name that it made or changed.
  await folder.syncDirectory();
  const names = await directoriesIn(path);
  for (const name of names) {
    if (name.startsWith(removedPrefix)) await removeAll(join(path, name));
  }
  return new HostDisks(path, folder, descriptorCount, { names, isLocal: await isLocal(path) });
}

/** What a host finds at its start. */
interface Found {
  /** Of the directories. They are durable. */
  readonly names: readonly string[];
  /** See `isLocal`. */
  readonly isLocal: boolean;
}

/**
 * A directory for each log. A host makes dozens of calls for each log that it opens, and handing one to a
 * thread costs more than most of them do. So on Linux a directory is synced only if its names may have
 * changed, and new directories share a sync of their folder.
 */
export class HostDisks implements Disks {
  readonly #path: string;
  readonly #folder: Disk;
  readonly #descriptorCount: number;
  readonly #logCountMax: number;
  readonly #busyDisks: BusyDisks;
  readonly #isLocal: boolean;
  /** The directories that were there at the start, and have not been opened or removed since. */
  readonly #found: Set<string>;
  /** A copy may be opened again, so its guarded disk is kept. */
  readonly #opened = new Map<string, { readonly disk: NodeDisk; readonly guarded: Disk }>();
  /** The directories whose names may not be durable yet. */
  readonly #unsynced = new Set<string>();
  /** The latest sync of the folder, which never rejects, and the one that waits for it. */
  #syncing: Promise<unknown> = Promise.resolve();
  #nextSync: Promise<void> | undefined;
  /** If the data directory is deleted, thousands of copies may want to save their states at once. */
  readonly #saves = new SerialQueue();

  constructor(path: string, folder: NodeDisk, descriptorCount: number, found: Found) {
    this.#path = path;
    this.#isLocal = found.isLocal;
    this.#found = new Set(found.names);
    this.#folder = guardedDisk(folder);
    this.#descriptorCount = descriptorCount;
    const busyCount = Math.floor((descriptorCount * busyShare) / descriptorsPerBusyLog);
    this.#busyDisks = new BusyDisks(new GuestClock(), Math.min(busyCountMax, busyCount));
    const forBusy = Math.min(busyCountMax, busyCount) * descriptorsPerBusyLog;
    const forLogs = descriptorCount * (1 - otherShare) - forBusy;
    this.#logCountMax = Math.floor(forLogs / descriptorsPerLog);
  }

  async list(): Promise<readonly string[]> {
    return (await directoriesIn(this.#path)).filter((name) => isPlainName(name));
  }

  async open(name: string): Promise<Disk> {
    // Otherwise any log, also one that has run for long, would fail when it next needs a file.
    if (this.#opened.size >= this.#logCountMax && !this.#opened.has(name)) {
      throw new FatalDiskError(
        undefined,
        `this process may have ${this.#descriptorCount} files open, which is enough for ` +
          `${this.#logCountMax} logs: raise the limit (ulimit -n, LimitNOFILE), or add hosts`,
      );
    }
    const path = this.pathOf(name);
    const known = this.#opened.get(name);
    const disk = known?.disk ?? this.#newDisk(path);
    const guarded: Disk = known?.guarded ?? {
      ...guardedDisk(disk),
      saveOutside: (write, onTurn) => this.#save(name, write, onTurn),
    };
    this.#opened.set(name, { disk, guarded });
    const isMade = !this.#found.delete(name) && (await this.#make(path));
    if (disk instanceof GroupDisk) disk.onOpened(isMade);
    return guarded;
  }

  openFolder(name: string, isNew: boolean): Promise<MachineFolder> {
    return openCopyFolder(this.pathOf(name), isNew);
  }

  async remove(name: string): Promise<void> {
    const [path, aside] = [this.pathOf(name), join(this.#path, removedPrefix + name)];
    this.#found.delete(name);
    // An earlier attempt may have failed after the renaming.
    if (this.#unsynced.has(aside)) await this.#syncFolder();
    await removeAll(aside);
    this.#unsynced.add(aside);
    await despiteReaders(() => poolWatch.counted(rename(path, aside))).catch((error: unknown) => {
      if (systemCode(error) !== "ENOENT") throw storageError(`remove ${path}`, error);
    });
    this.#opened.delete(name);
    // No file goes before the name has: a log that lacks some would be taken for a damaged one.
    await this.#syncFolder();
    this.#unsynced.delete(aside);
    await removeAll(aside);
  }

  /** Where the log `name` is. */
  pathOf(name: string): string {
    assert(isPlainName(name), "a log of a host has a plain name");
    return join(this.#path, name);
  }

  /** Saves outside the folder of the logs, in which the host removes what it does not need. */
  #save(
    name: string,
    write: (disk: Disk) => Promise<unknown>,
    onTurn: () => void,
  ): Promise<SavedFile> {
    const save = async (): Promise<SavedFile> => {
      onTurn();
      return saveRescued(dirname(this.#path), write, name);
    };
    return new Promise((done) => {
      void this.#saves.take(() => {
        const saving = save();
        done(saving);
        return new Scope(new GuestClock()).within(saveTurnMs, allEnded([saving]));
      });
    });
  }

  #newDisk(path: string): NodeDisk {
    // Elsewhere, a file has no further descriptors, or cannot do without them.
    const isPlain = process.platform !== "linux" || isDeno();
    return isPlain ? new NodeDisk(path) : new GroupDisk(path, this.#busyDisks, this.#isLocal);
  }

  /** Creates the directory durably, unless it exists. Returns whether it did. */
  async #make(path: string): Promise<boolean> {
    let isMade = false;
    try {
      await poolWatch.counted(makePrivateFolder(path));
      isMade = true;
      this.#unsynced.add(path);
    } catch (error) {
      if (systemCode(error) !== "EEXIST") throw storageError(`create the directory ${path}`, error);
    }
    if (this.#unsynced.has(path)) await this.#syncFolder();
    this.#unsynced.delete(path);
    return isMade;
  }

  /**
   * Syncs the folder. All callers that ask while a sync is in progress share the next one. After one has
   * failed, all fail, so no directory is created or emptied until the host starts again.
   */
  #syncFolder(): Promise<void> {
    if (this.#nextSync !== undefined) return this.#nextSync;
    const sync = this.#syncing.then(() => {
      this.#nextSync = undefined;
      return this.#folder.syncDirectory();
    });
    this.#nextSync = sync;
    this.#syncing = allEnded([sync]);
    return sync;
  }
}

async function directoriesIn(path: string): Promise<string[]> {
  const found = await listDirectory(poolCalls, path).catch((error: unknown) => {
    throw storageError(`list ${path}`, error);
  });
  return found.filter((entry) => !entry.isFile()).map(({ name }) => name);
}

function removeAll(path: string): Promise<void> {
  return despiteReaders(() => poolWatch.counted(rm(path, { recursive: true, force: true }))).catch(
    (error: unknown) => {
      throw storageError(`remove ${path}`, error);
    },
  );
}
