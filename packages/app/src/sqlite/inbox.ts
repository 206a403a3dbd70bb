import { readdir, rename, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { type LogIndex, messageOf, punctuated, RaftError } from "@quorate/core";
import { isGone, NodeDisk, privateFileMode, storageError, systemCode } from "@quorate/node";
import type { Scope } from "@quorate/runtime";
import { check } from "./check.ts";
import { Connection } from "./connection.ts";
import { errcodeOf, isDamage, notADatabase, whileUnopened } from "./faults.ts";
import { bytesOf } from "./sizes.ts";

/** Removes the database at `path` with the files beside it. */
export async function removeDatabase(path: string): Promise<void> {
  for (const ending of ["", "-journal", "-wal", "-shm"]) await rm(path + ending, { force: true });
}

/** The databases that have arrived in a replica's folder, and are ready to replace its own. */
export class Inbox {
  readonly #scope: Scope;
  readonly #dir: string;
  #count = 0;

  /** `scope` ends when the replica's database is closed. */
  constructor(dir: string, scope: Scope) {
    this.#scope = scope;
    this.#dir = dir;
  }

  pathOf(index: LogIndex): string {
    return join(this.#dir, `received-${index}`);
  }

  /** Keeps the file in `chunks`, once it is checked and `adapt` has changed it. If this rejects, nothing is left. */
  async store(
    chunks: AsyncIterable<Uint8Array>,
    index: LogIndex,
    adapt: (incoming: Connection) => void,
  ): Promise<void> {
    const path = join(this.#dir, `incoming-${++this.#count}`);
    try {
      // The flag syncs each chunk. One sync of gigabytes at the end would hold up the syncs of the log.
      await writeFile(path, chunks, { flag: "as", mode: privateFileMode });
      await this.#scope.retry(() => this.#prepare(path, adapt), whileUnopened);
      await rename(path, this.pathOf(index));
      await this.syncFolder().catch(async (error: unknown) => {
        await removeDatabase(this.pathOf(index));
        throw error;
      });
    } catch (cause) {
      await removeDatabase(path);
      // The replica gives up some of its reserve after this code.
      if (systemCode(cause) === "ENOSPC") throw storageError(`write ${path}`, cause);
      // The caller knows more about a file that is no database at all.
      if (!isDamage(cause) || errcodeOf(cause) === notADatabase) throw cause;
      const reason =
        `the database that has arrived is damaged, and is refused: ${punctuated(messageOf(cause))} ` +
        "If it was to found or restore the group, take a sound file, and a new directory";
      throw new RaftError("state_machine_failed", reason, { cause });
    }
  }

  async has(index: LogIndex): Promise<boolean> {
    return !(await isGone(this.pathOf(index)));
  }

  async keepOnly(index: LogIndex): Promise<void> {
    for (const name of await readdir(this.#dir)) {
      const path = join(this.#dir, name);
      if (/^received-\d+$/.test(name) && path !== this.pathOf(index)) await removeDatabase(path);
    }
  }

  /** Makes the names in the folder durable. */
  syncFolder(): Promise<void> {
    return this.#scope.retry(() => new NodeDisk(this.#dir).syncDirectory(), whileUnopened);
  }

  async #prepare(path: string, adapt: (incoming: Connection) => void): Promise<void> {
    const incoming = new Connection(path);
    try {
      // SQLite would take it for a new database.
      if (bytesOf(incoming.database) === 0) throw emptyFile();
      incoming.database.exec("PRAGMA fullfsync = ON; PRAGMA journal_mode = DELETE");
      await check(incoming.database, this.#scope);
      incoming.database.exec("BEGIN");
      adapt(incoming);
      incoming.database.exec("COMMIT");
    } finally {
      incoming.database.close();
    }
  }
}

function emptyFile(): RaftError {
  return new RaftError(
    "state_machine_failed",
    "the file that founds this group is empty, so its copy may have failed. " +
      "Seed a new directory with the database, or start without seedDataDir to get an empty one",
  );
}
