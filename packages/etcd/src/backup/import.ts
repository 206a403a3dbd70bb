import { createHash } from "node:crypto";
import { readdir, readFile, stat } from "node:fs/promises";
import { join } from "node:path";
import { isError, RaftError } from "@quorate/core";
import { seedDataDir, type SeedOptions } from "@quorate/node";
import { indexFor, type Revision } from "@quorate/store";
import { withFile } from "../bolt/file.ts";
import { damaged, readBuckets, type Source } from "../bolt/reader.ts";
import { readDatabase, snapshotOfDatabase } from "./database.ts";
import { type Applied, readMissedIndex } from "./etcd-log.ts";

/** What to import, and for which node of which new group. */
export interface ImportOptions extends Pick<
  SeedOptions,
  "dataDir" | "id" | "cluster" | "clusterId"
> {
  /** A snapshot of etcd, or the data directory of a member that is not running. It is only read. */
  readonly from: string;
  /** Aborts the import, which then leaves nothing behind. */
  readonly signal?: AbortSignal | undefined;
}

/** What was imported. */
export interface Imported {
  readonly revision: Revision;
  readonly compactedRevision: Revision;
  /**
   * The origin of the new group. It is the same on all nodes that have imported the same data, and
   * nodes with different origins refuse each other.
   */
  readonly origin: string;
}

const hashBytes = 32;
const saveOne = "start etcd, save a snapshot with etcdctl snapshot save, and import that";

/**
 * Creates the data directory of a node of a new group, with the keys, history, leases, users and roles of an
 * etcd from 3.4 to 3.7. Do this for each node that the group begins with. In the end, either the whole
 * directory is there, or nothing. Resolves with undefined, and reads nothing, if `dataDir` has a log already.
 *
 * Rejects with `invalid_options`, `malformed`, `corrupt`, `unsupported_version`, `too_large` (beyond the
 * limits of the store), `locked` (etcd is running), `log_lost` (its database lacks changes that are in its
 * log), `aborted`, `disk_full` or `storage_failed`.
 */
export async function importEtcd(options: ImportOptions): Promise<Imported | undefined> {
  const { from, dataDir } = options;
  try {
    const hasLog = (await namesIn(dataDir)).some((name) => name.endsWith(".wal"));
    return hasLog ? undefined : await seedFrom(options);
  } catch (error) {
    if (error instanceof RaftError) {
      throw new RaftError(error.code, `cannot import ${from}: ${error.reason}`, { cause: error });
    }
    if (!(isError(error) && "syscall" in error)) throw error;
    throw new RaftError("storage_failed", `cannot import ${from}: ${error.message}`, {
      cause: error,
    });
  }
}

async function seedFrom({ from, signal, ...node }: ImportOptions): Promise<Imported> {
  const logs = (await stat(from)).isDirectory() ? await logsOfStopped(from) : undefined;
  const path = logs === undefined ? from : join(from, "member", "snap", "db");
  return withFile(path, signal, async (source) => {
    if (logs === undefined) await checkHash(source);
    const database = await readDatabase(source);
    const { revision, compactedRevision, applied } = database;
    if (logs !== undefined) await checkLogs(logs, applied);
    async function* content(): AsyncGenerator<Uint8Array, undefined> {
      yield* snapshotOfDatabase(database);
      await source.checkUnchanged();
    }
    const origin = await seedDataDir({ ...node, index: indexFor(revision), content });
    return { revision, compactedRevision, origin };
  });
}

/** A snapshot is whole sectors, and their SHA-256. */
async function checkHash(source: Source): Promise<void> {
  if (source.bytes % 512 !== hashBytes) {
    // If it is something else, or has lost more than its end, that says more.
    await readBuckets(source);
    throw new RaftError(
      "malformed",
      "it does not end with a checksum, so it is cut short, or is a member's database, which may lack the " +
        "last changes: name the data directory, or the one that " +
        "etcdutl snapshot restore --skip-hash-check makes",
    );
  }
  const hash = createHash("sha256");
  const end = source.bytes - hashBytes;
  for (let offset = 0; offset < end; offset += 2 ** 20) {
    hash.update(await source.read(offset, Math.min(2 ** 20, end - offset)));
  }
  if (hash.digest().equals(await source.read(end, hashBytes))) return;
  await readBuckets(source);
  throw damaged(
    "it does not match the SHA-256 at its end; copy it again, or save another snapshot",
  );
}

/** The files of the log in a data directory of etcd, oldest first. */
async function logsOfStopped(directory: string): Promise<string[]> {
  const folder = join(directory, "member", "wal");
  const names = await namesIn(folder);
  // etcd keeps its next file ready under such a name while it runs. Its locks cannot be seen from Node.js.
  const spare = names.find((name) => name.endsWith(".tmp"));
  if (spare !== undefined) {
    throw new RaftError(
      "locked",
      `etcd is running there, or was killed, since it has left member/wal/${spare}: let it run and stop it ` +
        "with SIGTERM, or save a snapshot with etcdctl snapshot save, and import that",
    );
  }
  const logs = names.filter((name) => /^[\da-f]{16}-[\da-f]{16}\.wal$/.test(name)).toSorted();
  if (logs.length > 0) return logs.map((name) => join(folder, name));
  throw new RaftError(
    "malformed",
    "it has no log of etcd in member/wal: name etcd's --data-dir, and if it has a --wal-dir, link that there",
  );
}

async function checkLogs(paths: readonly string[], applied: Applied): Promise<void> {
  // The name of a file ends with the index that was next when it was begun.
  const first = paths.findLastIndex(
    (path) => Number(`0x${path.slice(-20, -4)}`) <= applied.index + 1,
  );
  let missed = first < 0 ? applied.index : Infinity;
  for (const path of paths.slice(Math.max(0, first - 1))) {
    try {
      missed = readMissedIndex(await readFile(path), applied, missed);
    } catch (error) {
      throw error instanceof RaftError
        ? new RaftError(error.code, `${error.reason}; ${saveOne}`)
        : error;
    }
  }
  if (missed === Infinity) return;
  const reason = `its database ends at entry ${applied.index}, and its log has later changes`;
  throw new RaftError("log_lost", `${reason}: ${saveOne}`);
}

async function namesIn(directory: string): Promise<string[]> {
  try {
    return await readdir(directory);
  } catch (error) {
    if (isError(error) && "code" in error && error.code === "ENOENT") return [];
    throw error;
  }
}
