import { readdir, rename, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { LogIndex } from "@quorate/core";
import { isGone, NodeDisk } from "@quorate/node";
import { Connection } from "./connection.ts";

/** The databases that have arrived in a replica's folder, and are ready to replace its own. */
export class Inbox {
  readonly #dir: string;

  constructor(dir: string) {
    this.#dir = dir;
  }

  pathOf(index: LogIndex): string {
    return join(this.#dir, `received-${index}`);
  }

  /** Keeps the file in `chunks`, once `adapt` has changed it. If this rejects, nothing of it is left. */
  async store(
    chunks: AsyncIterable<Uint8Array>,
    index: LogIndex,
    adapt: (incoming: Connection) => void,
  ): Promise<void> {
    const path = join(this.#dir, "incoming");
    try {
      // The flag syncs each chunk. One sync of gigabytes at the end would hold up the syncs of the log.
      await writeFile(path, chunks, { flag: "as", mode: 0o600 });
      const incoming = new Connection(path);
      try {
        incoming.database.exec("PRAGMA fullfsync = ON; PRAGMA journal_mode = DELETE; BEGIN");
        adapt(incoming);
        incoming.database.exec("COMMIT");
      } finally {
        incoming.database.close();
      }
      await rename(path, this.pathOf(index));
      await new NodeDisk(this.#dir).syncDirectory();
    } finally {
      for (const ending of ["", "-journal", "-wal", "-shm"]) {
        await rm(path + ending, { force: true });
      }
    }
  }

  async has(index: LogIndex): Promise<boolean> {
    return !(await isGone(this.pathOf(index)));
  }

  async keepOnly(index: LogIndex): Promise<void> {
    for (const name of await readdir(this.#dir)) {
      const path = join(this.#dir, name);
      if (/^received-\d+$/.test(name) && path !== this.pathOf(index))
        await rm(path, { force: true });
    }
  }
}
