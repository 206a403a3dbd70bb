import type { DatabaseSync } from "node:sqlite";

/** A database of at most this many bytes is scanned, checked and copied at once, which costs less than a thread. */
const tinyBytes = 512 * 1024;

/** The value of a pragma that has one number. */
export function numberOf(database: DatabaseSync, pragma: string): number {
  return Number(Object.values(database.prepare(`PRAGMA main.${pragma}`).get() ?? {})[0]);
}

/** The size of the database, with the commits in its `-wal` file. */
export function bytesOf(database: DatabaseSync): number {
  return numberOf(database, "page_count") * numberOf(database, "page_size");
}

/** Whether the database has at most `tinyBytes`. */
export function isTiny(database: DatabaseSync): boolean {
  return bytesOf(database) <= tinyBytes;
}
