import type { DatabaseSync } from "node:sqlite";

/** What a connection takes without its cache, with a small schema and its statements. The value is measured. */
const connectionBytes = 300 * 1024;
/** SQLite's own limit on the cache of one connection. */
const cacheBytesMax = 2000 * 1024;
/** How many databases of a process keep their caches. */
const cacheCountMax = 16;

/** The databases that have a cache, with the one that was used last at the end. */
const cached = new Set<DatabaseSync>();
let latest: DatabaseSync | undefined;
/**
 * The databases that report one cache each. These are not the ones above, since an idle replica is not asked again,
 * and so would go on reporting a cache that it has lost.
 */
const reporting = new Set<DatabaseSync>();

/** Notes that `database` is about to be used. The one that has not been used for longest may lose its cache. */
export function useCache(database: DatabaseSync): void {
  if (database === latest || !database.isOpen) return;
  latest = database;
  cached.delete(database);
  cached.add(database);
  const [oldest] = cached;
  if (oldest === undefined || cached.size <= cacheCountMax) return;
  cached.delete(oldest);
  oldest.exec("PRAGMA shrink_memory");
}

/** The part of `database` in the memory of all connections and caches. */
export function memoryBytesOf(database: DatabaseSync): number {
  if (reporting.size < cacheCountMax && database.isOpen) reporting.add(database);
  return connectionBytes + (reporting.has(database) ? cacheBytesMax : 0);
}

/** Call this when `database` closes. */
export function dropCache(database: DatabaseSync): void {
  cached.delete(database);
  reporting.delete(database);
}
