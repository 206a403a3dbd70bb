import { copyFile, mkdir, readdir, readFile, rm, stat, writeFile } from "node:fs/promises";
import { basename, join } from "node:path";
import type { Host } from "@quorate/host";
import { exactlyOnce, type StateMachine } from "@quorate/runtime";
import { expect, onTestFinished, test } from "vitest";
import { needs } from "../../../scripts/suite/needs.ts";
import { Database } from "../../runtime/test/database.ts";
import { Ledger } from "../../runtime/test/ledger.ts";
import { startMember } from "../src/replica/start.ts";
import { backUpGroup, restoreGroup } from "../src/host/group-backups.ts";
import { groupFileName, saveGroupFiles } from "../src/host/save-files.ts";
import { startBareHost } from "../src/host/open.ts";
import { backUpReplica } from "../src/recovery/back-up-replica.ts";
import { restoreSnapshot } from "../src/recovery/restore-snapshot.ts";
import { openSnapshotArchive } from "../src/recovery/snapshot-archive.ts";
import { temporaryDirectory } from "./processes.ts";
import { freeAddresses } from "./tcp-nodes.ts";

type Machine = StateMachine<null, readonly string[]>;

const stateMachine = (): Machine => new Ledger();
const patient = { timeoutMs: 60_000 };

async function newPlace() {
  const [address = ""] = await freeAddresses(1);
  return { id: 1, cluster: { 1: address }, dataDir: await temporaryDirectory() };
}

function closedLater<Open extends { close(): Promise<void> }>(open: Open): Open {
  onTestFinished(() => open.close());
  return open;
}

/** Starts a host with the group `acme`, which has one entry. */
async function start() {
  const place = await newPlace();
  const host = closedLater(
    await startBareHost({ ...place, tickMs: 10, groups: () => ({ stateMachine }) }),
  );
  const acme = await host.replica("acme", { stateMachine, create: true });
  await acme.propose("paid", patient);
  return { host, acme, folder: await temporaryDirectory() };
}

async function entriesOf(host: Host, name: string): Promise<readonly string[]> {
  const replica = await host.replica(name, { stateMachine, create: false });
  return (await replica.read(null, patient)).answer;
}

async function fillShards(host: Host, name: string, count: number): Promise<void> {
  const { all } = await host.shards(name, { count, stateMachine });
  await Promise.all(all.map((shard, at) => shard.propose(`shard ${at}`, patient)));
}

async function entriesOfShards(host: Host, name: string, count: number): Promise<string[]> {
  const { all } = await host.shards(name, { count, stateMachine, create: false });
  const read = await Promise.all(all.map((shard) => shard.read(null, patient)));
  return read.flatMap(({ answer }) => answer);
}

test("a group is restored from its file, but never over a group or as another by mistake", async () => {
  const { host, acme, folder } = await start();
  const file = join(folder, "new", "acme.qsnap");
  expect(await backUpGroup(host, "acme", `${join(folder, "new")}/`)).toEqual([file]);
  await acme.propose("later", patient);
  const archive = await openSnapshotArchive(file);
  await archive?.close();
  expect(archive?.info.group).toMatchObject({ name: "acme", count: 0, shard: 0 });

  await expect(restoreGroup(host, file)).rejects.toThrow("group_exists");
  await expect(restoreGroup(host, file, { name: "globex" })).rejects.toThrow(
    'is a backup of "acme", and not of "globex"',
  );
  expect(await restoreGroup(host, file, { name: "acme", as: "copy" })).toEqual({
    name: "copy",
    hosts: [1],
  });
  expect(await entriesOf(host, "copy")).toEqual(["paid"]);
  await host.remove("acme");
  await expect(backUpGroup(host, "acme", file)).rejects.toThrow("group_not_found");
  await restoreGroup(host, join(folder, "new"));
  expect(await entriesOf(host, "acme")).toEqual(["paid"]);

  const place = await newPlace();
  const { clusterId } = await restoreSnapshot({ snapshot: file, ...place });
  const options = { clusterId, leadsAlone: true, stateMachine: stateMachine(), ...place };
  const alone = closedLater(await startMember(options));
  expect((await alone.read(null, patient)).answer).toEqual(["paid"]);
});

test("the file of a group is private", async () => {
  needs("POSIX files");
  const { host, folder } = await start();
  await backUpGroup(host, "acme", join(folder, "file"));
  expect((await stat(join(folder, "file"))).mode & 0o777).toBe(0o600);
});

test("a folder with the file of 0.10.0 is restored, and a new backup replaces that file", async () => {
  const { host, folder } = await start();
  await backUpGroup(host, "acme", join(folder, "acme.snap"));
  await restoreGroup(host, folder, { as: "copy" });
  await backUpGroup(host, "acme", folder);
  expect(await readdir(folder)).toEqual([".gitignore", "acme.qsnap"]);
});

test("a backup that breaks off or arrives damaged leaves the older file alone", async () => {
  const { host, folder } = await start();
  const [file = ""] = await backUpGroup(host, "acme", folder);
  const good = await readFile(file);
  const damaged = Buffer.from(good);
  const at = good.lastIndexOf("paid");
  damaged.fill(0, at, at + 1);
  for (const bytes of [good.subarray(0, -1), damaged]) {
    const backup = {
      shard: 0,
      async *file() {
        yield bytes;
      },
    };
    const saving = saveGroupFiles("acme", { count: 0, backups: [backup] }, folder, () => ({}));
    await expect(saving).rejects.toThrow("corrupt");
  }
  expect(await readdir(folder)).toEqual([".gitignore", "acme.qsnap"]);
  expect(await readFile(file)).toEqual(good);

  await writeFile(file, damaged);
  await expect(restoreGroup(host, file, { as: "copy" })).rejects.toThrow("corrupt");
  await writeFile(file, good);
  await restoreGroup(host, file, { as: "copy" });
});

test("shards are restored only all together, in their order, and from one set", async () => {
  const { host, folder } = await start();
  await fillShards(host, "carts", 2);
  await expect(backUpGroup(host, "carts", join(folder, "file"))).rejects.toThrow("give a folder");
  await backUpGroup(host, "acme", folder);
  const [first = "", second = ""] = await backUpGroup(host, "carts", folder);
  expect([basename(first), basename(second)]).toEqual(["carts@0.qsnap", "carts@1.qsnap"]);
  await host.remove("carts");
  await writeFile(join(folder, "junk.qsnap"), "junk");

  const restoring = (source: string | string[], name?: string) =>
    restoreGroup(host, source, { name });
  await expect(restoring(folder)).rejects.toThrow("has backups of 2 groups");
  await expect(restoring(folder, "other")).rejects.toThrow(/no backup of "other".*junk\.qsnap/);
  await expect(restoring(first)).rejects.toThrow("the file of shard 1 is missing");
  await expect(restoring([second, first])).rejects.toThrow("in the order of their shards");
  await expect(restoring([first, first])).rejects.toThrow("both backups of shard 0");
  await expect(restoring([first, join(folder, "acme.qsnap")])).rejects.toThrow(
    "not backups of the same group",
  );
  await restoreGroup(host, folder, { name: "carts" });
  expect(await entriesOfShards(host, "carts", 2)).toEqual(["shard 0", "shard 1"]);

  const [, newer = ""] = await backUpGroup(host, "carts", `${join(folder, "newer")}/`);
  await copyFile(newer, second);
  await expect(restoring(folder, "carts")).rejects.toThrow(
    'different groups that were both called "carts"',
  );
  await rm(second);
  await expect(restoring(folder, "carts")).rejects.toThrow("the file of shard 1 is missing");
});

test("a file of backUpReplica needs a name, and an array of those becomes shards", async () => {
  const { host, acme, folder } = await start();
  const file = join(folder, "old.qsnap");
  await backUpReplica(acme, file, patient);
  await expect(restoreGroup(host, file)).rejects.toThrow("give the option name");
  await restoreGroup(host, file, { name: "one" });
  expect(await entriesOf(host, "one")).toEqual(["paid"]);
  await restoreGroup(host, [file, file], { name: "two" });
  expect(await entriesOfShards(host, "two", 2)).toEqual(["paid", "paid"]);
});

test("a snapshot without state is refused, and so are wrong arguments", async () => {
  const { host, folder } = await start();
  const place = await newPlace();
  const durable = closedLater(
    await startMember({ ...place, leadsAlone: true, stateMachine: exactlyOnce(new Database()) }),
  );
  await durable.read(null, patient);
  await durable.snapshot(patient);
  const archive = await openSnapshotArchive(place.dataDir);
  await archive?.close();
  await expect(restoreGroup(host, archive?.path ?? "", { name: "a" })).rejects.toThrow(
    "holds no state",
  );

  await mkdir(join(folder, "empty"));
  for (const call of [
    () => backUpGroup(host, "acme", ""),
    () => backUpGroup(host, "", folder),
    () => backUpGroup(host, "acme", folder, { timeoutMs: -1 }),
    () => restoreGroup(host, []),
    () => restoreGroup(host, [folder]),
    () => restoreGroup(host, folder, { as: "" }),
    () => restoreGroup(host, join(folder, "empty")),
  ]) {
    await expect(call()).rejects.toThrow("invalid_argument");
  }
  await expect(restoreGroup(host, join(folder, "none"))).rejects.toThrow("storage_failed");
  const signal = AbortSignal.abort();
  await expect(backUpGroup(host, "acme", folder, { signal })).rejects.toThrow("aborted");
});

test("every name has a file of its own, which any file system can hold", () => {
  const names = [
    "acme",
    "Acme",
    "ACME",
    "../acme",
    "a/b",
    "a_b",
    "a@1",
    ".",
    "-rf",
    "con",
    "nul.x",
  ];
  names.push("é", "e\u0301", "a\0", "x".repeat(255), "x".repeat(254));
  const files = [...names.map((name) => groupFileName(name)), groupFileName("a", 1)];
  expect(new Set(files).size).toBe(files.length);
  for (const file of files) {
    expect(file).toMatch(/^(?!(con|nul)\.)[a-z0-9_][a-z0-9._~@-]{0,110}\.qsnap$/);
  }
  expect(groupFileName("Acme")).toMatch(/^acme~[0-9a-f]{32}\.qsnap$/);
});
