// @module-tag long
// The folders of state machines, with real files.
import { existsSync, readdirSync, rmSync, statSync } from "node:fs";
import { join } from "node:path";
import type { Host } from "@quorate/host";
import { freePorts, recoverGroups, recoverReplica, restoreGroup } from "@quorate/node";
import type { NewStateMachine } from "@quorate/runtime";
import { expect, onTestFinished, test } from "vitest";
import { longTest } from "../../../../scripts/suite/effort.ts";
import { untilLogsAreKnown } from "../../../node/test/known-logs.ts";
import { temporaryDirectory } from "../../../node/test/processes.ts";
import { smallBuffers } from "../../../node/test/small-buffers.ts";
import { until } from "../../../node/test/until.ts";
import { startHost } from "../../src/host/start.ts";
import { startReplica } from "../../src/replica/start.ts";
import { fileCounter } from "./file-counter.ts";

const limits = { ...smallBuffers, snapshotTailCount: 0 };

async function clusterOf(count: number): Promise<Record<number, string>> {
  return Object.fromEntries(
    (await freePorts(count)).map((port, at) => [at + 1, `127.0.0.1:${port}`]),
  );
}

async function alone() {
  return { id: 1, cluster: await clusterOf(1), dataDir: await temporaryDirectory(), ...limits };
}

test("a replica gives its state machine a private folder, and disposes of it when it closes", async () => {
  const options = await alone();
  const notes: unknown[] = [];
  const stateMachine: NewStateMachine<undefined, number> = async (shard, copy) => {
    notes.push([shard, copy.dir, copy.isNew, readdirSync(copy.dir)]);
    const machine = await fileCounter(shard, copy);
    return Object.assign(machine, {
      [Symbol.asyncDispose]: async () => void notes.push("disposed"),
    });
  };
  for (const count of [1, 2]) {
    await using replica = await startReplica({ ...options, stateMachine });
    await replica.propose("");
    expect((await replica.read(undefined)).answer).toBe(count);
  }
  const dir = join(options.dataDir, "state-machine");
  expect(notes).toEqual([[0, dir, true, []], "disposed", [0, dir, false, ["counter"]], "disposed"]);
  expect(statSync(dir).mode & 0o077).toBe(process.platform === "win32" ? 0o066 : 0);
});

test("a start that fails disposes of its state machine, and keeps files that have outlived their log", async () => {
  const options = { ...(await alone()), stateMachine: fileCounter, onError() {} };
  const first = await startReplica(options);
  await first.propose("");
  await first.close();
  for (const name of readdirSync(options.dataDir)) {
    if (name !== "state-machine") rmSync(join(options.dataDir, name), { recursive: true });
  }
  let disposalCount = 0;
  const stateMachine: typeof fileCounter = async (shard, copy) =>
    Object.assign(await fileCounter(shard, copy), { [Symbol.dispose]: () => void disposalCount++ });
  await expect(startReplica({ ...options, stateMachine })).rejects.toMatchObject({
    code: "log_lost",
  });
  expect([disposalCount, readdirSync(join(options.dataDir, "state-machine"))]).toEqual([
    1,
    ["counter"],
  ]);
});

test("the error of the function rejects the start, and an instance takes no function", async () => {
  const options = await alone();
  const bug = new Error("a bug");
  await expect(startReplica({ ...options, stateMachine: () => Promise.reject(bug) })).rejects.toBe(
    bug,
  );
  await (await startReplica({ ...options, stateMachine: fileCounter })).close();
  const instance = {
    dataDir: await temporaryDirectory(),
    discover: "local",
    stateMachine: fileCounter,
  };
  await expect(startReplica(instance)).rejects.toThrow("stateMachine cannot be a function");
});

longTest("recoverReplica takes the folder along", async () => {
  const [cluster, root] = [await clusterOf(2), await temporaryDirectory()];
  const options = { ...limits, cluster, stateMachine: fileCounter, onError() {} };
  const start = (id: number) => startReplica({ ...options, id, dataDir: join(root, `${id}`) });
  const [first, second] = await Promise.all([start(1), start(2)]);
  await untilLogsAreKnown(first);
  await first.propose("");
  await first.read(undefined);
  await first.snapshot();
  await first.propose("");
  await Promise.all([first.close(), second.close()]);
  const dataDir = join(root, "new");
  const { clusterId } = await recoverReplica({ dataDirs: [join(root, "1")], into: dataDir });
  await using replica = await startReplica({ ...options, id: 1, clusterId, dataDir });
  expect((await replica.read(undefined)).answer).toBe(2);
});

/** Hosts in this process, with a counter of two commands in each group of `names`, one of them in a snapshot. */
async function hostsWith(count: number, names: readonly string[]) {
  const [cluster, root] = [await clusterOf(count), await temporaryDirectory()];
  const warnings: string[] = [];
  const groups = () => ({ stateMachine: fileCounter });
  const dataDirOf = (id: number): string => join(root, `${id}`);
  async function start(id: number): Promise<Host> {
    const onError = ({ message }: Error): unknown => warnings.push(message);
    const host = await startHost({ id, cluster, dataDir: dataDirOf(id), groups, limits, onError });
    onTestFinished(() => host.close());
    return host;
  }
  const hosts = await Promise.all(Object.keys(cluster).map((id) => start(Number(id))));
  for (const name of names) {
    const copies = await Promise.all(hosts.map((host) => host.replica(name, { create: true })));
    await Promise.all(copies.map(untilLogsAreKnown));
    await copies[0]?.propose("");
    for (const copy of copies) await copy.read(undefined).then(() => copy.snapshot());
    await copies[0]?.propose("");
    for (const copy of copies) await copy.read(undefined);
  }
  const folderOf = (id: number, group: number): string =>
    join(dataDirOf(id), `host-logs/group-${group}-${id}/state-machine`);
  return { hosts, start, root, groups, warnings, dataDirOf, folderOf };
}

async function untilReplaced(host: Host, folder: string, count: number): Promise<void> {
  await until("the old directory is gone", () => !existsSync(join(folder, "..")));
  const replica = await host.replica("a");
  expect(replica.id).toBe(10_000 + host.id);
  expect((await replica.read(undefined)).answer).toBe(count);
}

longTest("a host replaces a copy whose state was lost while the host was down", async () => {
  const { hosts, start, folderOf, warnings } = await hostsWith(3, ["a"]);
  await hosts[2]?.close();
  rmSync(folderOf(3, 1), { recursive: true });
  await untilReplaced(await start(3), folderOf(3, 1), 2);
  expect(warnings).toContainEqual(
    expect.stringMatching(/the state was lost\. A majority of the group runs/),
  );
});

longTest("a host replaces a copy whose folder is deleted while it runs", async () => {
  const { hosts, folderOf } = await hostsWith(3, ["a"]);
  const [first, , third] = hosts as [Host, Host, Host];
  rmSync(folderOf(3, 1), { recursive: true });
  await (await first.replica("a")).propose("");
  await untilReplaced(third, folderOf(3, 1), 3);
});

longTest("recoverGroups saves what it can, from the best copy that has its state", async () => {
  const { hosts, root, groups, dataDirOf, folderOf } = await hostsWith(3, [
    "a",
    "b",
    "gone",
    "lost",
  ]);
  await hosts[0]?.remove("gone");
  await hosts[0]?.shards("shards", { count: 2 }).then(({ all }) => all[1]?.propose(""));
  const warnings: string[] = [];
  const into = join(root, "recovered");
  const onError = ({ message }: Error): unknown => warnings.push(message);
  const options = { dataDirs: [dataDirOf(1), dataDirOf(2)], groups, into, onError };
  await expect(recoverGroups(options)).rejects.toMatchObject({ code: "locked" });
  await Promise.all(hosts.map((host) => host.close()));
  for (const folder of [folderOf(1, 1), folderOf(2, 2), folderOf(1, 4), folderOf(2, 4)]) {
    rmSync(folder, { recursive: true });
  }
  const results = await recoverGroups(options);
  expect(
    results.map(({ name, paths, error }) => [name, paths.length, error !== undefined]),
  ).toEqual([
    ["a", 1, false],
    ["b", 1, false],
    ["lost", 0, true],
    ["shards", 2, false],
  ]);
  expect(warnings).toEqual([expect.stringContaining('the group "lost" was not recovered')]);
  expect(readdirSync(into).toSorted()).toEqual([
    ".gitignore",
    "a.qsnap",
    "b.qsnap",
    "shards@0.qsnap",
    "shards@1.qsnap",
  ]);

  const [host] = (await hostsWith(1, [])).hosts as [Host];
  for (const { paths } of results) if (paths.length > 0) await restoreGroup(host, paths);
  const shards = await host.shards("shards", { count: 2 });
  const replicas = [await host.replica("a"), await host.replica("b"), ...shards.all];
  const reads = await Promise.all(replicas.map((replica) => replica.read(undefined)));
  expect(reads.map(({ answer }) => answer)).toEqual([2, 2, 0, 1]);
});
