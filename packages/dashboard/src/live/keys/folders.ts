// The store has no folders. The page makes them of the keys up to the next `/`, and skips what is in them.
import { type Bytes, endOf } from "./bytes.ts";
import { type Entry, type KeysLocation, list } from "./store.ts";

/** A key, or the keys of one folder. */
export interface Row {
  /** The folder with its final slash; undefined for a key that is in none. */
  readonly folder: Bytes | undefined;
  /** One of the row's keys, without the value. */
  readonly entry: Entry;
  count: number;
}

/** Some rows, in order, as they were at `revision`. */
export interface Rows {
  readonly revision: number;
  readonly rows: readonly Row[];
  readonly more: boolean;
}

/** How many rows a page has. */
const pageLength = 50;
/** How many keys are read at once, and among large folders. A folder costs at most one read of its own. */
const readLengths = { usual: 200, amongLarge: 10 };

/** Where the page at `place` begins. */
export function startOf({ prefix, from }: KeysLocation): Bytes {
  return from.startsWith(prefix) ? from : prefix;
}

/** The first key after those of `row`. */
export function after({ folder, entry }: Row): Bytes {
  return folder === undefined ? `${entry.key}\0` : `${folder.slice(0, -1)}0`;
}

/** The page at `place`. */
export function pageAt(place: KeysLocation, signal: AbortSignal): Promise<Rows> {
  return rowsIn(place.prefix, { from: startOf(place), to: endOf(place.prefix) }, signal);
}

/** Where the page before the one at `place` begins; empty if that is the first. */
export async function startBefore(place: KeysLocation, signal: AbortSignal): Promise<Bytes> {
  const range = { from: place.prefix, to: startOf(place), descending: "true" };
  const { rows, more } = await rowsIn(place.prefix, range, signal);
  const first = more ? rows.at(-1) : undefined;
  return first?.folder ?? first?.entry.key ?? "";
}

async function rowsIn(
  prefix: Bytes,
  range: { from: Bytes; to: Bytes | undefined; readonly descending?: string },
  signal: AbortSignal,
): Promise<Rows> {
  const rows: Row[] = [];
  let revision: number | undefined;
  let limit = readLengths.usual;
  for (let unreadCount = 0; ;) {
    // Any node that has the revision of the first read can answer the others by itself.
    const same = revision && { revision, atLeastRevision: revision, consistency: "local" };
    const query = { ...range, ...same, limit, keysOnly: "true", count: "also" };
    const { entries, more, count = 0, ...read } = await list(query, signal);
    revision ??= read.revision;
    let last = rows.at(-1);
    // Whatever was skipped is in the folder where the last read ended.
    if (last !== undefined) last.count += unreadCount - count;
    for (const entry of entries) {
      const end = entry.key.indexOf("/", prefix.length);
      const folder = end < 0 ? undefined : entry.key.slice(0, end + 1);
      if (folder !== undefined && folder === last?.folder) last.count += 1;
      else if (rows.length === pageLength) return { revision, rows, more: true };
      else rows.push((last = { folder, entry, count: 1 }));
    }
    if (!more || last === undefined) return { revision, rows, more: false };
    limit = last.count < entries.length ? readLengths.usual : readLengths.amongLarge;
    unreadCount = count - entries.length;
    if (range.descending === undefined) range.from = after(last);
    else range.to = last.folder ?? last.entry.key;
  }
}
