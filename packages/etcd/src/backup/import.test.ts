import { existsSync, readFileSync } from "node:fs";
import { mkdir, mkdtemp, readdir, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import {
  blankAdmin,
  contentsOf,
  endOfKeys,
  type KeyVersion,
  type StoreContents,
  storedValueBytesMax,
  StoreMember,
} from "@quorate/store";
import { afterAll, assert, expect, onTestFinished, test } from "vitest";
import { longTest } from "../../../../scripts/suite/effort.ts";
import { openStore } from "../../../app/src/open-store.ts";
import { madeByEtcd, sourceOf } from "../../test/backups.ts";
import { bytes, Connection } from "../../test/client.ts";
import { readBuckets } from "../bolt/reader.ts";
import { type BucketSource, planFile } from "../bolt/writer.ts";
import { Auth, KV } from "../proto/rpc_pb.ts";
import { createEtcdServer } from "../server.ts";
import { readDatabase } from "./database.ts";
import { bucketsOf, planBackup } from "./export.ts";
import { hashOfHistory } from "./hashes.ts";
import { importEtcd, type ImportOptions } from "./import.ts";
import { revisionKey } from "./records.ts";

const folder = await mkdtemp(join(tmpdir(), "quorate-import-"));
afterAll(() => rm(folder, { recursive: true }));
let pathCount = 0;
const newPath = (): string => join(folder, String(++pathCount));

function optionsFor(from: string): ImportOptions {
  return { from, dataDir: newPath(), id: 1, cluster: { 1: "127.0.0.1:1" }, clusterId: "default" };
}

async function fileWith(content: Uint8Array): Promise<ImportOptions> {
  const from = newPath();
  await writeFile(from, content);
  return optionsFor(from);
}

async function directoryOf(name: string, log = madeByEtcd(`${name}.wal`)): Promise<ImportOptions> {
  const from = newPath();
  for (const part of ["snap", "wal"]) await mkdir(join(from, "member", part), { recursive: true });
  await writeFile(join(from, "member/snap/db"), madeByEtcd(`${name}.db`));
  await writeFile(join(from, `member/wal/${"0".repeat(16)}-${"0".repeat(16)}.wal`), log);
  return optionsFor(from);
}

async function imported(options: ImportOptions): Promise<StoreMember> {
  await importEtcd(options);
  const store = await openStore({ dataDir: options.dataDir, segmentBytes: 65_536 });
  onTestFinished(() => store.close());
  assert(store.raw instanceof StoreMember);
  return store.raw;
}

async function expectRefusal(options: ImportOptions, code: string, text: string): Promise<void> {
  const message: unknown = expect.stringContaining(text);
  await expect(importEtcd(options)).rejects.toMatchObject({ code, message });
  expect(existsSync(options.dataDir)).toBe(false);
}

async function backupOf(contents: StoreContents): Promise<Buffer> {
  return Buffer.concat(await Array.fromAsync((await planBackup(contents)).chunks()));
}

/** Each key is put or deleted in a revision of its own, from 2 on. */
function historyOf(
  changes: readonly Pick<KeyVersion, "key" | "value" | "version">[],
): StoreContents {
  return {
    revision: changes.length + 1,
    compactedRevision: 0,
    access: blankAdmin.access,
    async *leases() {},
    async *versions() {
      yield changes.map((one, at) => ({
        ...one,
        createRevision: 2,
        modRevision: at + 2,
        lease: "",
      }));
    },
  };
}

async function databaseWith(
  contents: StoreContents,
  ...others: BucketSource[]
): Promise<StoreContents> {
  const buckets = bucketsOf(contents).map(
    (one) => others.find(({ name }) => name === one.name) ?? one,
  );
  const file = Buffer.concat(await Array.fromAsync((await planFile(buckets)).chunks()));
  return readDatabase(sourceOf(file));
}

const clock = { defer: (work: () => void) => void setImmediate(work) };
const everything = { key: "\0", end: endOfKeys };

test("importEtcd gives the keys and hashes that etcd had at each revision, its lease and users", async () => {
  const store = await imported(await fileWith(madeByEtcd("snapshot")));
  const contents = await contentsOf(await store.view({}), clock);
  expect(contents).toMatchObject({ revision: 15, compactedRevision: 10 });
  const found: string[] = [];
  for (let revision = 10; revision <= 15; revision++) {
    const { entries } = await store.range({ ...everything, revision });
    const keys = entries.map(
      ({ key, createRevision, modRevision, version, lease }) =>
        `{"key":"${btoa(key)}","create_revision":${createRevision},"mod_revision":${modRevision},` +
        `"version":${version}${lease && `,"lease":${BigInt(`0x${lease}`)}`}}`,
    );
    const head = `"revision":${revision},"hash":${await hashOfHistory(contents, revision)}`;
    found.push(`{${head},"kvs":[${keys.join()}],"count":${keys.length}}\n`);
  }
  const answers = new URL("../../test/backups/answers.jsonl", import.meta.url);
  expect(found.join("")).toBe(readFileSync(answers, "utf8"));
  await expect(store.range({ ...everything, revision: 9 })).rejects.toMatchObject({
    code: "compacted",
  });
  expect((await Array.fromAsync(contents.leases())).flat()).toMatchObject([{ ttlMs: 3_600_000 }]);
  const { isEnabled, users, roles } = store.admin.access;
  expect(isEnabled).toBe(true);
  expect(users.get("ada")?.roles).toEqual(["reader"]);
  expect(users.get("machine")).toMatchObject({ passwordHash: undefined });
  expect(roles.get("reader")).toEqual([
    { key: "old", may: "write" },
    { key: "pair/", end: "pair0", may: "read" },
    { key: "x", end: endOfKeys, may: "both" },
  ]);
  expect(await store.write({ kind: "put", key: "new", value: "" })).toMatchObject({ revision: 16 });
});

test("planBackup writes the very records that etcd had written, after an import", async () => {
  const original = madeByEtcd("snapshot");
  const store = await imported(await fileWith(original));
  const copy = await backupOf(await contentsOf(await store.view({}), clock));
  const [theirs, ours] = await Promise.all(
    [original, copy].map((file) => readBuckets(sourceOf(file))),
  );
  assert(theirs !== undefined && ours !== undefined);
  expect([...ours.keys()]).toEqual([...theirs.keys()]);
  for (const name of ["key", "lease", "auth", "authUsers", "authRoles"]) {
    const [expected, found] = [theirs.get(name), ours.get(name)];
    assert(expected !== undefined && found !== undefined);
    expect((await Array.fromAsync(found())).flat()).toEqual(
      (await Array.fromAsync(expected())).flat(),
    );
  }
  expect(await importEtcd(await fileWith(copy))).toMatchObject({
    revision: 15,
    compactedRevision: 10,
  });
});

longTest(
  "importEtcd gives the same origin for the same contents, in whichever form, and only then",
  async () => {
    const fromFile = await importEtcd(await fileWith(madeByEtcd("snapshot")));
    expect(await importEtcd(await directoryOf("stopped"))).toEqual(fromFile);
    const origins = new Set<string | undefined>();
    for (const value of ["one", "other"]) {
      const file = await backupOf(historyOf([{ key: "key", value, version: 1 }]));
      origins.add((await importEtcd(await fileWith(file)))?.origin);
    }
    expect(origins.size).toBe(2);
  },
);

longTest(
  "the first login after an import takes etcd's password, and gives the store a secret",
  async () => {
    const options = await fileWith(madeByEtcd("snapshot"));
    await importEtcd(options);
    const store = await openStore({ dataDir: options.dataDir, segmentBytes: 65_536 });
    onTestFinished(() => store.close());
    const server = await createEtcdServer({ store, listen: "127.0.0.1:0" });
    onTestFinished(() => server.close());
    const connection = new Connection(server.urls[0] ?? "");
    onTestFinished(() => connection.close());
    const logIn = () => connection.client(Auth).authenticate({ name: "ada", password: "lovelace" });
    // Each of the two proposes a secret, and the first one stays.
    for (const { token } of await Promise.all([logIn(), logIn()])) {
      const kv = connection.client(KV, { token });
      expect(await kv.range({ key: bytes("pair/b") })).toMatchObject({ count: 1n });
      await expect(kv.range({ key: bytes("old") })).rejects.toThrow("permission denied");
    }
  },
);

test("importEtcd takes revisions that are too large for log indexes", async () => {
  const revision = 1_800_000_000_000_000;
  const version = { key: "key", value: "", version: 1, lease: "" };
  const contents: StoreContents = {
    ...historyOf([]),
    revision,
    async *versions() {
      yield [{ ...version, createRevision: 2, modRevision: revision }];
    },
  };
  const store = await imported(await fileWith(await backupOf(contents)));
  expect(await store.write({ kind: "delete", key: "key" })).toMatchObject({
    revision: revision + 1,
  });
});

test("importEtcd leaves a data directory with a log alone, and refuses one with other things", async () => {
  const options = await directoryOf("stopped");
  await expect(importEtcd({ ...options, dataDir: options.from })).rejects.toThrow(
    "contains member",
  );
  // This is what a killed import leaves.
  await mkdir(join(options.dataDir, ".making-0123abcd"), { recursive: true });
  expect(await importEtcd(options)).toBeDefined();
  const names = await readdir(options.dataDir);
  expect(names).not.toContain(".making-0123abcd");
  expect(await importEtcd({ ...options, from: newPath() })).toBeUndefined();
  expect(await readdir(options.dataDir)).toEqual(names);
});

test("importEtcd refuses a snapshot that is missing, unwanted, cut short or changed", async () => {
  const file = madeByEtcd("snapshot");
  await expectRefusal(optionsFor(newPath()), "storage_failed", "ENOENT");
  await expectRefusal(
    { ...(await fileWith(file)), signal: AbortSignal.abort() },
    "aborted",
    "given up",
  );
  await expectRefusal(
    await fileWith(file.subarray(0, -32)),
    "malformed",
    "does not end with a checksum",
  );
  await expectRefusal(await fileWith(file.subarray(0, 9000)), "corrupt", "cut short");
  file.write("S", file.indexOf("second"));
  await expectRefusal(await fileWith(file), "corrupt", "SHA-256");
});

longTest(
  "importEtcd refuses the directory of an etcd that runs, was killed, or has a damaged log",
  async () => {
    const running = await directoryOf("stopped");
    await writeFile(join(running.from, "member/wal/0.tmp"), "");
    await expectRefusal(running, "locked", "etcd is running there");
    await expectRefusal(await directoryOf("killed"), "log_lost", "its log has later changes");
    const log = madeByEtcd("stopped.wal");
    log.write("S", log.indexOf("second"));
    await expectRefusal(await directoryOf("stopped", log), "corrupt", "etcdctl snapshot save");
    await expectRefusal(optionsFor(folder), "malformed", "no log of etcd");
  },
);

longTest(
  "importEtcd takes keys and values up to the limits of the store, and names a longer one",
  async () => {
    const [key, value] = ["k".repeat(1024), "v".repeat(storedValueBytesMax)];
    const fileOf = async (longer: object): Promise<ImportOptions> =>
      fileWith(await backupOf(historyOf([{ key, value, version: 1, ...longer }])));
    await expectRefusal(
      await fileOf({ key: `${key}k` }),
      "too_large",
      "at revision 2 has 1025 bytes",
    );
    await expectRefusal(await fileOf({ key: "big", value: `${value}v` }), "too_large", '"big"');
    const store = await imported(await fileOf({}));
    expect((await store.range({ key })).entries[0]?.value.length).toBe(value.length);
  },
);

test("readDatabase finishes a compaction that etcd has only scheduled", async () => {
  const contents = historyOf([
    { key: "a", value: "replaced", version: 1 },
    { key: "a", value: "kept", version: 2 },
    { key: "b".repeat(2000), value: "deleted", version: 1 },
    { key: "b".repeat(2000), value: "", version: 0 },
    { key: "c", value: "deleted at the compacted revision", version: 1 },
    { key: "c", value: "", version: 0 },
  ]);
  const revisionsAfter = async (revision: number): Promise<number[]> => {
    const meta = [{ key: "scheduledCompactRev", value: [revisionKey(revision, 0)] }];
    const database = await databaseWith(contents, { name: "meta", items: () => [meta] });
    expect(database).toMatchObject({ revision, compactedRevision: revision });
    return (await Array.fromAsync(database.versions()))
      .flat()
      .map(({ modRevision }) => modRevision);
  };
  expect(await revisionsAfter(7)).toEqual([3, 7]);
  expect(await revisionsAfter(1000)).toEqual([3]);
});

test("readDatabase refuses a later version of etcd, and one whose members have differed", async () => {
  const meta = [{ key: "storageVersion", value: ["3.8.0"] }];
  await expect(databaseWith(historyOf([]), { name: "meta", items: () => [meta] })).rejects.toThrow(
    "3.8.0",
  );
  const alarm = [{ key: "\x08\x07\x10\x02", value: [] }];
  await expect(
    databaseWith(historyOf([]), { name: "alarm", items: () => [alarm] }),
  ).rejects.toThrow("CORRUPT");
});
