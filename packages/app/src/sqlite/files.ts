import { accessSync, createReadStream } from "node:fs";
import { open, readdir, rename, rm } from "node:fs/promises";
import { join } from "node:path";
import { backup, DatabaseSync } from "node:sqlite";
import { ignoreError, type LogIndex, messageOf, RaftError } from "@quorate/core";
import { isGone, NodeDisk, UnfakedClock } from "@quorate/node";
import { allEnded, type PinnedState, Scope } from "@quorate/runtime";
import { checkpoint } from "./checkpoints.ts";
import { Connection } from "./connection.ts";
import { faultIn } from "./faults.ts";
import { Inbox } from "./inbox.ts";

/** A checkpoint begins when the `-wal` file has this many pages, and commands wait for one of this many at most. */
const pageCounts = { due: 4000, few: 500 };
/** How many checkpoints run beside the commands, before one for which they wait. */
const passCountMax = 3;
/** How long commands wait for that last checkpoint, in milliseconds. The thread may be busy with other databases. */
const holdMsMax = 500;

/** Commits are not synced, since the log can repeat them. Unlike `OFF`, this never leaves a damaged file. */
const settings = `
  PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL; PRAGMA checkpoint_fullfsync = ON;
  PRAGMA wal_autocheckpoint = 0; PRAGMA journal_size_limit = ${64 * 1024 * 1024};`;

/**
 * The database in one replica's folder, which can be copied and replaced while it is in use. Its file is
 * `0.sqlite` at first, and each replacement has the next number, so it never meets the `-wal` file of another.
 *
 * Only SQLite may open the file itself, since closing any descriptor of a file ends the process's locks on it.
 */
export class DatabaseFiles {
  /** Is pending while commands must wait for a checkpoint. */
  hold: Promise<unknown> | undefined;
  readonly inbox: Inbox;
  readonly #dir: string;
  #number: number;
  #connection: Connection;
  #copyCount = 0;
  #commitCount = 0;
  /** How many pinned states still read the database. No checkpoint can pass them. */
  #readerCount = 0;
  #checkpointing: Promise<void> | undefined;
  /** The first sync that has failed. A later one would succeed, although the system has dropped the writes. */
  #failure: RaftError | undefined;

  /** Opens the database in `dir`, which is created if there is none. Rejects with `corrupt` or `storage_failed`. */
  static async open(dir: string): Promise<DatabaseFiles> {
    const numbers = (await readdir(dir)).map((name) =>
      Number(/^(\d+)\.sqlite$/.exec(name)?.[1] ?? 0),
    );
    const files = new DatabaseFiles(dir, Math.max(0, ...numbers));
    await files.#removeOthers();
    return files;
  }

  private constructor(dir: string, number: number) {
    this.#dir = dir;
    this.inbox = new Inbox(dir);
    this.#number = number;
    this.#connection = this.#connect();
  }

  /** Throws `storage_failed` once a sync has failed. */
  get connection(): Connection {
    if (this.#failure !== undefined) throw this.#failure;
    return this.#connection;
  }

  /** Roughly how much memory the connection takes, with its cache of pages. */
  get memoryBytes(): number {
    return 0;
  }

  /** The digest of the contents at this call, or undefined if the scan cannot begin. */
  async digest(): Promise<Uint8Array | undefined> {
    return undefined;
  }

  /** Pins the state for a backup. */
  pinForBackup(): Promise<PinnedState> {
    return this.pin();
  }

  isDeleted(): Promise<boolean> {
    return isGone(this.#path());
  }

  /** Makes all commits so far durable, without blocking the event loop. */
  async sync(): Promise<void> {
    const file = await open(`${this.#path()}-wal`, "r+");
    try {
      await file.datasync().finally(() => file.close());
      await new NodeDisk(this.#dir).syncDirectory();
    } catch (error) {
      this.#fail(error);
    }
    if (this.#failure !== undefined) throw this.#failure;
  }

  /** Begins a checkpoint if one is due. */
  onCommit(): void {
    if (this.#checkpointing !== undefined || this.#readerCount > 0) return;
    // To ask SQLite takes as long as a small commit.
    if (this.#commitCount++ % 4 !== 0 || this.#pages().log < pageCounts.due) return;
    this.#checkpointing = this.#checkpoint()
      .catch((error: unknown) => this.#fail(error))
      .finally(() => (this.#checkpointing = undefined));
  }

  /** Begins a read transaction. The state is copied into a file when it is first read, on a thread of the pool. */
  async pin(): Promise<PinnedState> {
    // SQLite would create an empty file, which would pass for the state.
    for (const ending of ["", "-wal"]) accessSync(this.#path() + ending);
    const reader = new DatabaseSync(this.#path(), { readOnly: true, timeout: 1000 });
    const path = join(this.#dir, `copy-${++this.#copyCount}`);
    let [copying, isReleased]: [Promise<unknown> | undefined, boolean] = [undefined, false];
    const endReading = (): void => {
      if (!reader.isOpen) return;
      reader.close();
      this.#readerCount -= 1;
    };
    const progress = (): void => {
      if (isReleased) throw new RaftError("aborted", "the copy is no longer needed");
    };
    this.#readerCount += 1;
    try {
      reader.exec("BEGIN; SELECT count(*) FROM sqlite_schema");
    } catch (error) {
      endReading();
      throw error;
    }
    return {
      async *chunks() {
        await (copying ??= backup(reader, path, { rate: 4096, progress }).finally(endReading));
        yield* createReadStream(path, { highWaterMark: 256 * 1024 });
      },
      async release() {
        isReleased = true;
        await allEnded([Promise.resolve(copying)]);
        endReading();
        for (const ending of ["", "-journal"]) await rm(path + ending, { force: true });
      },
    };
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
    const path = this.inbox.pathOf(index);
    await this.#checkpointing;
    await rename(path, this.#path(this.#number + 1));
    await new NodeDisk(this.#dir).syncDirectory();
    const [old, oldPath] = [this.#connection, this.#path()];
    this.#number += 1;
    this.#connection = this.#connect();
    old.database.close();
    // A pinned state may still have the file open, which Windows minds. The next start removes what is left.
    for (const ending of ["", "-wal", "-shm"]) {
      await rm(oldPath + ending, { force: true }).catch(ignoreError);
    }
  }

  async close(): Promise<void> {
    await this.#checkpointing;
    // Closing makes a checkpoint of what is left.
    if (this.#pages().left > pageCounts.few) await checkpoint(this.#path()).catch(ignoreError);
    this.#connection.database.close();
  }

  /**
   * SQLite begins the `-wal` file anew only after a checkpoint has reached its end, which a steady load prevents.
   * So each pass takes what was written during the one before, and commands wait for the last.
   */
  async #checkpoint(): Promise<void> {
    for (let pass = 0; pass < passCountMax && this.#pages().left > pageCounts.few; pass++) {
      await checkpoint(this.#path());
    }
    if (this.#readerCount > 0 || this.#pages().left === 0) return;
    const last = checkpoint(this.#path());
    this.hold = new Scope(new UnfakedClock()).within(holdMsMax, allEnded([last]));
    await this.hold;
    this.hold = undefined;
    await last;
  }

  /** How many pages the `-wal` file has, and how many of them the database lacks. */
  #pages(): { readonly log: number; readonly left: number } {
    const { log, checkpointed } = this.#connection.own("PRAGMA wal_checkpoint(NOOP)").get() ?? {};
    return { log: Number(log), left: Number(log) - Number(checkpointed) };
  }

  #fail(cause: unknown): void {
    const reason = `the database in ${this.#dir} may have lost writes: ${messageOf(cause)}`;
    this.#failure ??= new RaftError("storage_failed", reason, { cause });
  }

  #connect(): Connection {
    let connection: Connection | undefined;
    try {
      connection = new Connection(this.#path());
      connection.database.exec(settings);
      connection.guard();
      return connection;
    } catch (cause) {
      connection?.database.close();
      throw faultIn(this.#path(), cause);
    }
  }

  /** Removes earlier databases, and what a crash has left of a copy or a replacement. */
  async #removeOthers(): Promise<void> {
    for (const name of await readdir(this.#dir)) {
      const isOwn = /^(\d+\.sqlite|copy-\d+|incoming)(-wal|-shm|-journal)?$/.test(name);
      if (isOwn && !name.startsWith(`${this.#number}.`)) {
        await rm(join(this.#dir, name), { force: true });
      }
    }
  }

  #path(number = this.#number): string {
    return join(this.#dir, `${number}.sqlite`);
  }
}
