// With `discover: "local"`, the processes of one machine share a data directory. Each takes a numbered
// folder in it, and writes its address there. The secret is in a file that only their user can read.
//
// A folder is taken only under the lock of the directory itself. So a process that holds this lock, and
// finds no log in use, has all logs that are left of the group to itself.
import { appendFile, constants, readFile, rename, rm } from "node:fs/promises";
import { join, resolve } from "node:path";
import { hasCode, RaftError } from "@quorate/core";
import { type FolderPool, instanceCountMax, InstanceFolder } from "@quorate/forming";
import { type AbortSignalLike, checkWanted, type Disk, Scope } from "@quorate/runtime";
import { addressName, secretName } from "../disk/data-names.ts";
import { type DirectoryLock, lockDirectory } from "../disk/directory-lock.ts";
import { NodeDisk, openDataDirectory } from "../disk/disk.ts";
import { privateFileMode, restrictLocalData, writePrivateFile } from "../disk/private-files.ts";
import { storageError } from "../system/storage-error.ts";
import { systemCode } from "../system/system-code.ts";
import { UnfakedClock } from "../system/unfaked-clock.ts";
import { newSecret } from "../tls/secret.ts";
import {
  addressesIn,
  addressOf,
  type FoundFolder,
  foldersIn,
  keepBestLog,
} from "./local-folders.ts";

/**
 * The pause between two tries, how many tries the lock of the directory gets, and for how many an exchange
 * waits for the other processes to give back their logs.
 */
const pauseMs = 100;
const lockTryCount = 300;
const exchangeTryCount = 50;

/** The pool of folders of a local group, as one process uses it. The process holds at most one folder. */
export class LocalPool implements FolderPool {
  readonly secretFile: string;
  /** A disk that always leads to the folder which this process currently holds. */
  readonly disk: Required<Omit<Disk, "lockForReplica">> = {
    list: () => this.#disk.list(),
    create: (name) => this.#disk.create(name),
    open: (name) => this.#disk.open(name),
    rename: (from, to) => this.#disk.rename(from, to),
    remove: (name) => this.#disk.remove(name),
    syncDirectory: () => this.#disk.syncDirectory(),
    isOutOfFiles: () => this.#disk.isOutOfFiles(),
    freeBytes: () => this.#disk.freeBytes(),
    saveOutside: (write, onTurn) => this.#disk.saveOutside(write, onTurn),
    opensTwice: true,
  };
  readonly #root: string;
  readonly #scope = new Scope(new UnfakedClock());
  #path = "";
  #disk = new NodeDisk("");
  #lock: DirectoryLock | undefined;
  #address = "";

  private constructor(root: string) {
    this.#root = root;
    this.secretFile = join(root, secretName);
  }

  /** Takes a folder. Rejects with `locked`, `invalid_options`, `aborted`, `corrupt` or `storage_failed`. */
  static async enter(directory: string, signal?: AbortSignalLike): Promise<LocalPool> {
    const root = resolve(directory);
    if ((await InstanceFolder.peek(await openDataDirectory(root))).hasLog) {
      throw new RaftError(
        "invalid_options",
        `${root} has the log of a single process, but local processes have a folder each: stop that ` +
          `process and move its files to ${join(root, "1")}, or use another data directory`,
      );
    }
    const pool = new LocalPool(root);
    await pool.#locked(signal, async () => {
      await restrictLocalData(root);
      await pool.#makeSecret();
      await pool.#take(await foldersIn(root));
    });
    return pool;
  }

  get path(): string {
    return this.#path;
  }

  /** Publishes `address` as that of this process, and resolves with the addresses of all processes. */
  async find(address: string): Promise<string[]> {
    if (this.#address === "") {
      const { O_WRONLY, O_CREAT, O_APPEND, O_NOFOLLOW } = constants;
      const flag = O_WRONLY | O_CREAT | O_APPEND | O_NOFOLLOW;
      await appendFile(join(this.#path, addressName), address, { flag, mode: privateFileMode });
      this.#address = address;
    }
    return addressesIn(this.#root);
  }

  /**
   * Whether no folder has a log, or a running process that is bound to another founding. A proposer binds
   * its own folder before it asks, so of two concurrent proposers, at least one sees the other.
   */
  async mayFound(origin: string): Promise<boolean> {
    return (await foldersIn(this.#root)).every(
      ({ hasLog, holder, accepted = origin }) =>
        !hasLog && (accepted === origin || holder === undefined),
    );
  }

  async hasFreeLog(): Promise<boolean> {
    return (await foldersIn(this.#root)).some(({ hasLog, holder }) => hasLog && !holder);
  }

  async exchange(isWanted: () => boolean): ReturnType<FolderPool["exchange"]> {
    await this.release();
    let choice: Awaited<ReturnType<FolderPool["exchange"]>>;
    for (let count = 1; isWanted(); count++) {
      await this.#locked(undefined, async () => {
        const logs = (await foldersIn(this.#root)).filter(({ hasLog }) => hasLog);
        const isWaiting = logs.some(({ path, holder }) => path === this.#path && !holder);
        if (logs.every(({ holder }) => !holder)) {
          choice = await keepBestLog(logs.map(({ path }) => path));
        } else if (isWaiting && count < exchangeTryCount) return;
        await this.#take(await foldersIn(this.#root));
      });
      if (this.#lock !== undefined) break;
      await this.#scope.sleep(pauseMs);
    }
    return choice;
  }

  /** Unlocks the folder that this process holds. It is safe to call again. */
  async release(): Promise<void> {
    await this.#lock?.release();
    this.#lock = undefined;
  }

  async #locked(signal: AbortSignalLike | undefined, work: () => Promise<void>): Promise<void> {
    let lock: DirectoryLock | undefined;
    for (let count = 1; lock === undefined; count++) {
      if (count > 1) await this.#scope.sleep(2 * pauseMs * Math.random());
      checkWanted(signal);
      lock = await lockDirectory(this.#root, signal).catch((error: unknown) => {
        if (!hasCode(error, "locked") || count === lockTryCount) throw error;
        return undefined;
      });
    }
    try {
      await work();
    } finally {
      await lock.release();
    }
  }

  /**
   * Takes the free folder with the latest log, or a new one. When processes stop one after another, the
   * last ones are the voters, so the group needs their logs first.
   */
  async #take(folders: readonly FoundFolder[]): Promise<void> {
    for (const folder of folders) await checkLocal(folder);
    const taken = new Set(folders.flatMap(({ path, holder }) => (holder ? path : [])));
    if (taken.size >= instanceCountMax) {
      const remedy = "run fewer, or make the rest clients";
      throw new RaftError("locked", `${taken.size} processes use ${this.#root} already: ${remedy}`);
    }
    let path = folders.find(({ holder }) => !holder)?.path ?? join(this.#root, "1");
    for (let number = 2; taken.has(path); number++) path = join(this.#root, `${number}`);
    this.#disk = await openDataDirectory(path);
    this.#path = path;
    // The file is written before the folder is locked, so that nobody reads an earlier holder's address.
    try {
      await rm(join(path, addressName), { force: true });
      await writePrivateFile(join(path, addressName), `${process.pid} ${this.#address}`);
    } catch (error) {
      throw storageError(`write to ${path}`, error);
    }
    this.#lock = await lockDirectory(path);
  }

  async #makeSecret(): Promise<void> {
    const draft = `${this.secretFile}.tmp`;
    try {
      await readFile(this.secretFile).catch(async (error: unknown) => {
        if (systemCode(error) !== "ENOENT") throw error;
        await rm(draft, { force: true });
        await writePrivateFile(draft, `${newSecret()}\n`, { flush: true });
        await rename(draft, this.secretFile);
      });
    } catch (error) {
      throw storageError(`keep a secret in ${this.#root}`, error);
    }
  }
}

/** Throws `locked` if a process outside the local group holds the folder: its group would never be found. */
async function checkLocal({ path, holder }: FoundFolder): Promise<void> {
  if (holder === undefined || (await addressOf(path, holder)) !== undefined) return;
  throw new RaftError(
    "locked",
    `${path} is in use by process ${holder.pid ?? "unknown"}, which does not use ` +
      "QUORATE_DISCOVER=local: stop that process first",
  );
}
