import { statSync } from "node:fs";
import { readdir, rename, rm } from "node:fs/promises";
import { join } from "node:path";
import { ignoreError, type LogIndex } from "@quorate/core";
import { isGone, storageError, UnfakedClock } from "@quorate/node";
import { allEnded, type PinnedState, Scope } from "@quorate/runtime";
import { withLiveRows } from "./backup.ts";
import { memoryBytesOf } from "./caches.ts";
import type { Connection } from "./connection.ts";
import { whileUnopened } from "./faults.ts";
import { DatabaseFile } from "./file.ts";
import { Inbox, removeDatabase } from "./inbox.ts";
import { bytesOf } from "./sizes.ts";
import { offerFolder } from "./temporary-folder.ts";

/** A database of at most this size is checked before it serves, unless no thread has done so within this time. */
const startCheck = { bytesMax: 64 * 1024 * 1024, msMax: 10_000 };

/**
 * The database in one replica's folder, which can be read and replaced while it is in use. Its file is
 * `0.sqlite` at first, and each replacement has the next number, so it never meets the `-wal` file of another.
 */
export class DatabaseFiles {
  readonly inbox: Inbox;
  readonly #dir: string;
  /** Ends at `close`. */
  readonly #scope = new Scope(new UnfakedClock());
  readonly #withdrawFolder: () => void;
  #number: number;
  #file: DatabaseFile;
  #measured = { atMs: -Infinity, bytes: 0 };

  /** Opens the database in `dir`, which is created if there is none. Rejects with `corrupt` or `storage_failed`. */
  static async open(dir: string): Promise<DatabaseFiles> {
    const names = await readdir(dir).catch((cause: unknown) => {
      throw storageError(`list ${dir}`, cause);
    });
    const numbers = names.map((name) => Number(/^(\d+)\.sqlite$/.exec(name)?.[1] ?? 0));
    const files = new DatabaseFiles(dir, Math.max(0, ...numbers));
    try {
      if (bytesOf(files.connection.database) <= startCheck.bytesMax) {
        await files.#scope.within(startCheck.msMax, allEnded([files.#file.check()]));
      }
      files.#file.use();
      // These are earlier databases, and what a crash has left of a copy or a replacement.
      for (const name of names) {
        const isOwn = /^(\d+\.sqlite|copy-\d+|incoming(-\d+)?)(-wal|-shm|-journal)?$/.test(name);
        if (!isOwn || name.startsWith(`${files.#number}.`)) continue;
        await rm(join(dir, name), { force: true });
      }
      return files;
    } catch (error) {
      await files.close();
      throw error;
    }
  }

  private constructor(dir: string, number: number) {
    this.#dir = dir;
    this.#number = number;
    this.#file = new DatabaseFile(this.#path(number));
    this.inbox = new Inbox(dir, this.#scope);
    this.#withdrawFolder = offerFolder(dir);
  }

  /** Throws `storage_failed` once a sync has failed, and `corrupt` once damage was found. */
  get connection(): Connection {
    return this.#file.use();
  }

  /** Is pending while commands must wait for a checkpoint, or for a scan to begin. */
  get hold(): Promise<unknown> | undefined {
    return this.#file.checkpoints.hold;
  }

  /** Roughly how much memory the connection takes, with its part of the caches of pages. */
  get memoryBytes(): number {
    return memoryBytesOf(this.#file.connection.database);
  }

  /** The size of the file and its `-wal` file, as of the last second. A status may be asked for at every call. */
  get diskBytes(): number {
    if (performance.now() - this.#measured.atMs > 1000) {
      const [file, wal] = ["", "-wal"].map((ending) => sizeOf(this.#file.path + ending));
      this.#measured = { atMs: performance.now(), bytes: (file ?? 0) + (wal ?? 0) };
    }
    return this.#measured.bytes;
  }

  isDeleted(): Promise<boolean> {
    return isGone(this.#file.path);
  }

  /** Makes all commits so far durable, without blocking the event loop. If it could not begin, it may be repeated. */
  sync(): Promise<void> {
    return this.#file.sync();
  }

  /** Must follow each commit at once, since that tells a scan that it has begun too late. */
  onCommit(): void {
    this.#file.checkpoints.onCommit();
  }

  /** The digest of the contents at this call, or undefined if the scan was skipped. Rejects if the file has failed. */
  digest(): Promise<Uint8Array | undefined> {
    return this.#file.digest();
  }

  /** Pins the present state. This or its chunks reject with `corrupt` if the database is damaged. */
  pin(): Promise<PinnedState> {
    return this.#file.pin();
  }

  /** Does what `pin` does, for a file without deleted data. */
  async pinForBackup(): Promise<PinnedState> {
    return withLiveRows(await this.pin(), this.#dir, this.#scope);
  }

  /** Replaces the database with the file in `chunks`, once `adapt` has changed that. A crash leaves one of the two. */
  async replace(
    chunks: AsyncIterable<Uint8Array>,
    adapt: (incoming: Connection) => void,
  ): Promise<void> {
    await this.inbox.store(chunks, 0, adapt);
    await this.replaceFromInbox(0);
  }

  /** Replaces the database with the one that the inbox keeps for `index`. */
  async replaceFromInbox(index: LogIndex): Promise<void> {
    const [old, path] = [this.#file, this.#path(this.#number + 1)];
    await rename(this.inbox.pathOf(index), path);
    await this.inbox.syncFolder();
    this.#file = await this.#scope.retry(async () => new DatabaseFile(path), whileUnopened);
    this.#number += 1;
    await old.close();
    // A pinned state may still have the file open, which Windows minds. The next start removes what is left.
    await removeDatabase(old.path).catch(ignoreError);
  }

  close(): Promise<void> {
    this.#scope.stop();
    this.#withdrawFolder();
    return this.#file.close();
  }

  #path(number: number): string {
    return join(this.#dir, `${number}.sqlite`);
  }
}

/** Undefined if the file is gone, or the disk fails, which the replica finds out elsewhere. */
function sizeOf(path: string): number | undefined {
  try {
    return statSync(path).size;
  } catch (error) {
    return ignoreError(error);
  }
}
