import assert from "node:assert";
import { accessSync, closeSync, fsync, mkdirSync, openSync, readdirSync, rmSync } from "node:fs";
import { rename, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { setImmediate } from "node:timers/promises";
import { promisify } from "node:util";
import Database from "libsql";
import AsyncDatabase from "libsql/promise";
import type { PinnedState } from "quorate";

const pagesPerChunk = 256;

/**
 * A SQLite database that can be copied and replaced while it is in use. Its file is `0.db` at first, and each
 * replacement has the next number. So a new file never meets the `-wal` or `-shm` file of an old one.
 */
export class DatabaseFiles {
  readonly #folder: string;
  readonly #setup: string;
  #number = 0;
  #pinCount = 0;
  #database: Database.Database | undefined;

  /** The SQL in `setup` runs whenever a file is opened. */
  constructor(folder: string, setup: string) {
    this.#folder = folder;
    this.#setup = setup;
  }

  /** The connection. It opens at its first use, when the replica has locked out any second process. */
  get database(): Database.Database {
    return (this.#database ??= this.#open());
  }

  /** Makes all commits so far durable, without blocking the event loop. */
  async sync(): Promise<void> {
    await syncPath(`${this.#path()}-wal`);
    await syncPath(this.#folder);
    await syncPath(dirname(this.#folder));
  }

  /** Keeps the present version readable. This copies nothing: it only begins a read transaction. */
  pin(): PinnedState {
    const reader = new Database(this.#existingPath());
    reader.exec("BEGIN; SELECT count(*) FROM sqlite_schema");
    const pages = reader
      .prepare("SELECT data FROM generate_series(?, ?) CROSS JOIN sqlite_dbpage ON pgno = value")
      .pluck();
    this.#countPins(1);
    return {
      // The pages of a database, in their order, are a database file.
      async *chunks() {
        for (let first = 1; ; first += pagesPerChunk) {
          const chunk = Buffer.concat(pages.all(first, first + pagesPerChunk - 1).map(bytesOf));
          if (chunk.length === 0) return;
          yield await setImmediate(chunk); // Reading blocks, so let heartbeats go first.
        }
      },
      release: async () => {
        reader.exec("ROLLBACK");
        reader.close();
        await this.#checkpoint().finally(() => this.#countPins(-1));
      },
    };
  }

  /** Replaces the database with the file in `chunks`, changed by `sql`. A crash leaves one of them. */
  async replace(chunks: AsyncIterable<Uint8Array>, sql: string): Promise<void> {
    const old = this.database;
    const incoming = join(this.#folder, "incoming");
    this.#removeOtherFiles();
    // The flag syncs each chunk. One sync of gigabytes at the end would hold up the syncs of the log.
    await writeFile(incoming, chunks, { flag: "as" });
    const copy = new Database(incoming);
    try {
      copy.exec(`PRAGMA fullfsync = ON; PRAGMA journal_mode = DELETE; ${sql}`);
    } finally {
      copy.close();
    }
    await rename(incoming, this.#path(this.#number + 1));
    await syncPath(this.#folder);
    old.close();
    this.#database = this.#open();
  }

  close(): void {
    this.#database?.close();
    this.#database = undefined;
  }

  /**
   * A pin keeps all later writes in the `-wal` file. Afterwards, SQLite's automatic checkpoint would move
   * them into the database in the next commit, and block the event loop for seconds. So pins turn it off.
   */
  #countPins(change: number): void {
    this.#pinCount += change;
    this.#database?.exec(`PRAGMA wal_autocheckpoint = ${this.#pinCount > 0 ? 0 : 1000}`);
  }

  /** Makes checkpoints on another thread. Each is shorter, as it moves the writes made during the last. */
  async #checkpoint(): Promise<void> {
    if (this.#database === undefined) return;
    const background = new AsyncDatabase(this.#existingPath(), {});
    try {
      await background.exec("PRAGMA fullfsync = ON");
      for (let round = 0; round < 4; round++) await background.exec("PRAGMA wal_checkpoint");
    } finally {
      background.close();
    }
  }

  #open(): Database.Database {
    mkdirSync(this.#folder, { recursive: true, mode: 0o700 });
    const names = readdirSync(this.#folder).filter((name) => /^\d+\.db$/.test(name));
    this.#number = Math.max(0, ...names.map((name) => Number.parseInt(name, 10)));
    const database = new Database(this.#path());
    // The `-wal` file grows while a version is pinned, and the limit shrinks it. Only macOS needs fullfsync.
    database.exec(`
      PRAGMA fullfsync = ON;
      PRAGMA journal_mode = WAL;
      PRAGMA synchronous = NORMAL;
      PRAGMA journal_size_limit = 16777216;
      ${this.#setup}
    `);
    this.#removeOtherFiles();
    return database;
  }

  /** Removes earlier databases, and what is left of an interrupted replacement. */
  #removeOtherFiles(): void {
    for (const name of readdirSync(this.#folder)) {
      if (!name.startsWith(`${this.#number}.db`)) rmSync(join(this.#folder, name), { force: true });
    }
  }

  /** Throws if a file was deleted. SQLite would create an empty one, which would pass for the state. */
  #existingPath(): string {
    for (const ending of ["", "-wal"]) accessSync(this.#path() + ending);
    return this.#path();
  }

  #path(number = this.#number): string {
    return join(this.#folder, `${number}.db`);
  }
}

function bytesOf(blob: unknown): Uint8Array {
  assert(blob instanceof ArrayBuffer);
  return new Uint8Array(blob);
}

/** Opens `path` at once, since a replacement may remove it a moment later. */
async function syncPath(path: string): Promise<void> {
  const descriptor = openSync(path, "r");
  await promisify(fsync)(descriptor).finally(() => closeSync(descriptor));
}
