import { RaftError, shown } from "@quorate/core";
import {
  type AccessRules,
  type ByteString,
  encodeContents,
  keyBytesMax,
  type KeyVersion,
  type Revision,
  type StoreContents,
  storedValueBytesMax,
} from "@quorate/store";
import { type Buckets, damaged, type FoundItem, readBuckets, type Source } from "../bolt/reader.ts";
import type { Applied } from "./etcd-log.ts";
import { decodeCount, decodeFields, decodeLease, decodeVersion, revisionOf } from "./records.ts";
import { decodeRole, decodeUser } from "./rules.ts";

/** The database of a member of etcd. Its keys and leases are read from the file whenever they are walked. */
export interface Database extends StoreContents {
  readonly applied: Applied;
}

/** The number of the alarm that etcd raises when members differ. */
const corruptAlarm = 2;

/**
 * Reads a database of etcd 3.4 to 3.7. Rejects with `malformed`, `unsupported_version` or
 * `corrupt`. Iterating over its keys can also reject with `too_large`. The access rules in the
 * result have no secret.
 */
export async function readDatabase(source: Source): Promise<Database> {
  const buckets = await readBuckets(source);
  if (!buckets.has("key") || !buckets.has("meta")) {
    throw new RaftError("malformed", "it is a file of bbolt, but has no keys of etcd 3");
  }
  const meta = await itemsOf(buckets, "meta");
  checkVersion(meta.get("storageVersion")?.value.toString() ?? "");
  for (const alarm of (await itemsOf(buckets, "alarm")).keys()) {
    if (decodeFields(Buffer.from(alarm, "latin1")).count(2) !== corruptAlarm) continue;
    const remedy =
      "find an intact member, run etcdctl alarm disarm, and save a snapshot of that member";
    throw new RaftError("corrupt", `etcd has raised its alarm CORRUPT: ${remedy}`);
  }
  // A compaction counts from when it was scheduled, though its keys may still be in the file.
  const compactedRevision = Math.max(
    decodeCount(meta.get("finishedCompactRev")?.value),
    decodeCount(meta.get("scheduledCompactRev")?.value),
  );
  const { revision, kept } = await scanRevisions(buckets, compactedRevision);
  const isKept = ({ key, modRevision }: KeyVersion, place: number): boolean =>
    modRevision < compactedRevision ? kept.get(key) === place : key !== "";
  return {
    revision,
    compactedRevision,
    applied: {
      index: decodeCount(meta.get("consistent_index")?.value),
      isForKeysOnly: !meta.has("term"),
    },
    access: await accessOf(buckets),
    async *leases() {
      for await (const some of walk(buckets, "lease")) yield some.map(decodeLease);
    },
    async *versions() {
      let place = 0;
      for await (const some of walk(buckets, "key")) {
        const versions = some.map(decodeVersion).filter((version) => isKept(version, place++));
        for (const version of versions) checkLimits(version);
        yield versions;
      }
    },
  };
}

/**
 * Encodes the snapshot of a store with the same contents as `database`. The store keeps all
 * history, until a leader sets other limits.
 */
export function snapshotOfDatabase(database: Database): AsyncIterable<Uint8Array> {
  const most = Number.MAX_SAFE_INTEGER;
  return encodeContents(database, { countMax: most, bytesMax: most });
}

/** Finds the newest revision, and the place in the bucket of what each key was at the compacted one. */
async function scanRevisions(
  buckets: Buckets,
  compactedRevision: Revision,
): Promise<{ readonly revision: Revision; readonly kept: ReadonlyMap<ByteString, number> }> {
  const kept = new Map<ByteString, number>();
  let [revision, place] = [0, 0];
  for await (const some of walk(buckets, "key")) {
    for (const item of some) {
      revision = revisionOf(item);
      if (revision === 0) throw damaged("a change has no revision");
      if (revision > compactedRevision) continue;
      const { key, version } = decodeVersion(item);
      if (version > 0) kept.set(key, place);
      else kept.delete(key);
      place += 1;
    }
  }
  return { revision: Math.max(1, revision, compactedRevision), kept };
}

async function accessOf(buckets: Buckets): Promise<AccessRules> {
  const auth = await itemsOf(buckets, "auth");
  const revision = Math.max(1, decodeCount(auth.get("authRevision")?.value));
  const users = [...(await itemsOf(buckets, "authUsers"))];
  const roles = [...(await itemsOf(buckets, "authRoles"))];
  return {
    isEnabled: auth.get("authEnabled")?.value[0] === 1,
    revision,
    secret: "",
    users: new Map(users.map(([name, item]) => [name, decodeUser(item, revision)])),
    roles: new Map(roles.map(([name, item]) => [name, decodeRole(item)])),
  };
}

/** Versions before 3.6 do not say which they are. */
function checkVersion(version: string): void {
  if (/^(?:3\.[4-7]\..*)?$/.test(version)) return;
  const reason = `it is from etcd ${shown(version)}, and this program knows 3.4 to 3.7`;
  throw new RaftError("unsupported_version", `${reason}: upgrade Quorate, or downgrade etcd`);
}

function checkLimits({ key, value, modRevision }: KeyVersion): void {
  if (key.length <= keyBytesMax && value.length <= storedValueBytesMax) return;
  const problem =
    key.length > keyBytesMax
      ? `has ${key.length} bytes, and the limit is ${keyBytesMax}`
      : `has a value of ${value.length} bytes, and the limit is ${storedValueBytesMax}`;
  const name = shown(Buffer.from(key, "latin1").toString());
  throw new RaftError(
    "too_large",
    `the key ${name} at revision ${modRevision} ${problem}: ` +
      "delete it in etcd, put any other key, compact at the revision of that put, and save another snapshot",
  );
}

async function* walk(
  buckets: Buckets,
  name: string,
): AsyncGenerator<readonly FoundItem[], undefined> {
  for await (const some of buckets.get(name)?.() ?? []) {
    if (some.some(({ isBucket }) => isBucket)) {
      throw damaged(`the bucket ${name} has another in it`);
    }
    yield some;
  }
}

/** All of a small bucket. */
async function itemsOf(buckets: Buckets, name: string): Promise<Map<ByteString, FoundItem>> {
  const items = new Map<ByteString, FoundItem>();
  for await (const some of walk(buckets, name)) for (const item of some) items.set(item.key, item);
  return items;
}
