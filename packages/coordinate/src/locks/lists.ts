import { hasCode } from "@quorate/core";
import type { CallOptions } from "@quorate/runtime";
import { type ByteString, type KeyValue, type LeaseId, noLease } from "@quorate/store";
import { anything } from "@quorate/wire";
import { CallScope, type Connection } from "../front/connection.ts";
import { keyOf } from "../front/keys.ts";
import { escapedName, unescapedName } from "./claims.ts";
import { parsed } from "./json.ts";
import { type Folder, limitOf, type NamedKeys, oldestKeys, pageOf } from "./pages.ts";
import { noteOf, placeOf } from "./places.ts";
import { processKeyOf, processOf } from "./reaper.ts";
import type {
  LeaseStatus,
  LockPlace,
  LockStatus,
  PresenceStatus,
  StatusPage,
  StatusPageOptions,
} from "./status.ts";

/** How many holders, waiters or members of a name are listed. */
const placeCountMax = 20;
const valueBytesMax = 1024;
/** How many calls are made at once to fill a page. */
const callCountMax = 50;

/** Reads a page of the locks that are held, or of the names that have a leader. */
export function listQueues(
  connection: Connection,
  kind: "locks" | "leaders",
  options: StatusPageOptions,
): Promise<StatusPage<LockStatus>> {
  const folder = folderOf(connection, kind);
  return pageOf(connection, folder, options, ({ prefix, entries, count }) => {
    if (count === 0) return undefined;
    const [holders, waiters]: [KeyValue[], KeyValue[]] = [[], []];
    for (const [aheadCount, entry] of byAge(entries).entries()) {
      const holdersMax = kind === "locks" ? (noteOf(entry).holders ?? 1) : 1;
      (aheadCount < holdersMax ? holders : waiters).push(entry);
    }
    const listed = (entry: KeyValue): LockPlace => {
      const place = placeOf(connection.platform, prefix, entry);
      return kind === "leaders" ? { ...place, priority: noteOf(entry).priority } : place;
    };
    return {
      name: nameOf(connection, folder, prefix),
      holders: holders.slice(0, placeCountMax).map(listed),
      waiters: waiters.slice(0, placeCountMax).map(listed),
      holderCount: holders.length,
      waiterCount: count - holders.length,
    };
  });
}

/** Reads a page of the names that processes have joined. */
export async function listPresence(
  connection: Connection,
  options: StatusPageOptions,
): Promise<StatusPage<PresenceStatus>> {
  const { platform } = connection;
  const folder = folderOf(connection, "members");
  limitOf(options);
  const scope = new CallScope(platform, options);
  const statusOf = async ({ prefix, entries, count }: NamedKeys): Promise<PresenceStatus[]> => {
    const notes = await processesOf(connection, prefix, scope.next);
    const alive = byAge(entries).filter(({ key }) => {
      const note = notes.get(processKeyOf(key));
      const process = note && processOf(note);
      return process === undefined || platform.processes?.isGone(process) !== true;
    });
    const members = alive.slice(0, placeCountMax).map(({ key, value, lease }) => {
      const { by, since } = noteOf(notes.get(processKeyOf(key)));
      const text = value.length > valueBytesMax ? "" : platform.decodeText(value);
      const id = platform.decodeText(key.slice(prefix.length));
      return { id, value: parsed(text, anything), process: by, since, lease };
    });
    const memberCount = count - (entries.length - alive.length);
    return memberCount > 0
      ? [{ name: nameOf(connection, folder, prefix), members, memberCount }]
      : [];
  };
  const page = await pageOf(connection, folder, options, (keys) => keys);
  return { ...page, items: await flatMapped(page.items, statusOf) };
}

/** Reads a page of the store's leases. */
export async function listLeases(
  { raw, platform }: Connection,
  options: StatusPageOptions,
): Promise<StatusPage<LeaseStatus>> {
  const limit = limitOf(options);
  const { name, prefix = "", cursor = noLease } = options;
  const scope = new CallScope(platform, options);
  const start = name ?? prefix;
  let ids: readonly LeaseId[] = [];
  if (/^[\da-f]{16}$/.test(start)) ids = /[^0]/.test(start) ? [start] : [];
  else if (name === undefined && /^[\da-f]*$/.test(prefix)) {
    const found = await raw.leases(cursor > prefix ? cursor : prefix, limit + 1, scope.next);
    ids = found.filter((id) => id.startsWith(prefix));
  }
  const items = await flatMapped(ids.slice(0, limit), async (id) => {
    const lease = await raw.lease(id, scope.next);
    return lease ? [{ id, ttlMs: lease.ttlMs, leftMs: Math.max(0, Math.floor(lease.leftMs)) }] : [];
  });
  const more = ids.length > limit;
  return { items, more, cursor: more ? ids[limit - 1] : undefined };
}

function folderOf(connection: Connection, kind: "locks" | "leaders" | "members"): Folder {
  return {
    root: `_quorate/${kind}/`,
    encode: (name) => escapedName(keyOf(connection.platform, name)),
    readLarge: (prefix, options) => oldestKeys(connection, prefix, options),
  };
}

function nameOf({ platform }: Connection, { root }: Folder, prefix: ByteString): string {
  return platform.decodeText(unescapedName(prefix.slice(root.length, -1)));
}

function byAge(entries: readonly KeyValue[]): KeyValue[] {
  return entries.toSorted((one, other) => one.createRevision - other.createRevision);
}

/**
 * Reads the keys that identify the processes of the presences under `prefix`. The result is empty
 * if the user may not read them.
 */
async function processesOf(
  connection: Connection,
  prefix: ByteString,
  options: CallOptions,
): Promise<ReadonlyMap<ByteString, KeyValue>> {
  try {
    const { entries } = await oldestKeys(connection, processKeyOf(prefix), options);
    return new Map(entries.map((entry) => [entry.key, entry]));
  } catch (error) {
    if (hasCode(error, "permission_denied")) return new Map();
    throw error;
  }
}

async function flatMapped<From, To>(
  all: readonly From[],
  map: (one: From) => Promise<To[]>,
): Promise<To[]> {
  const results: To[] = [];
  for (let offset = 0; offset < all.length; offset += callCountMax) {
    results.push(...(await Promise.all(all.slice(offset, offset + callCountMax).map(map))).flat());
  }
  return results;
}
