import { rm, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { Client, connectStore } from "@quorate/client";
import { assembleMember } from "@quorate/coordinate";
import { at } from "@quorate/core";
import { startMember, storePlatform } from "@quorate/node";
import { expect, onTestFinished, test } from "vitest";
import { releasesWith } from "../releases.ts";
import { until } from "../../../node/test/until.ts";
import { control } from "../../../server/test/users.ts";
import { Cluster } from "../cluster.ts";
import { run } from "../command-process.ts";

const budget = { timeoutMs: 60_000 };
const restored = { code: "compacted", wasRestored: true };

async function succeed(...words: string[]): Promise<void> {
  const { exit, stderr } = await run(words);
  expect([exit.status, stderr]).toEqual([0, ""]);
}

/** Kills all nodes, and starts each again from `backup`. */
async function restoreAll(cluster: Cluster, backup: string): Promise<void> {
  const members = cluster.nodes.map(({ id, address }) => `${id}=${address}`).join(",");
  await Promise.all(cluster.nodes.map((node) => node.wipe()));
  for (const node of cluster.nodes) {
    const place = ["--id", String(node.id), "--cluster", members, "--data-dir", node.dataDir];
    await succeed("snapshot", "restore", backup, ...place, "--cluster-id", "restored");
  }
  for (const node of cluster.nodes) node.start(["--cluster-id", "restored"]);
}

async function openSession(url: string): Promise<{ session: number; seal?: string }> {
  const headers = { "content-type": "application/json" };
  const answer = await fetch(`${url}/v1/sessions`, { method: "POST", headers, body: "{}" });
  return (await answer.json()) as { session: number };
}

test("programs that outlive a restore of three nodes are told of it, and go on", async () => {
  const cluster = await Cluster.start(3);
  const { endpoints } = cluster;
  const { url, dataDir } = at(cluster.nodes, 0);
  const backup = join(dirname(dataDir), "backup.snap");
  await cluster.settled();
  const store = await connectStore({ endpoints });
  const client = new Client({ endpoints });
  onTestFinished(() => store.close().finally(() => client.close()));
  const slots: number[] = [];
  store.schedule("* * * * * *", "tick", () => void slots.push(Date.now()), { onError: () => {} });
  const watch = store.watch("config/", budget);
  await watch.ready;
  const watching = watch.next().catch((error: unknown) => error);
  for (const key of ["list/a", "list/b"]) await store.put(key, 1, budget);
  const held = await store.lock("held", { ttlMs: 3_600_000 });
  await succeed("snapshot", "save", backup, "--endpoints", url);
  const lostFence = await store.withLock("report", ({ fence }) => fence);
  const lostWrite = await client.put("lost", "1", budget);
  const { next } = (await (await fetch(`${url}/v1/kv?prefix=list/&limit=1`)).json()) as {
    next: string;
  };

  await restoreAll(cluster, backup);
  expect(await watching).toMatchObject(restored);
  await until("the holder is told", () => held.signal.aborted);
  expect(String(held.signal.reason)).toContain("the store was restored");
  await cluster.settled();
  expect(await (await fetch(url + next)).json()).toMatchObject(restored);
  const read = client.get("lost", { atLeast: lostWrite.index + 1_000_000, ...budget });
  await expect(read).rejects.toMatchObject(restored);

  // The old group had given this number too, without a seal.
  const { session, seal } = await openSession(url);
  const write = async (given = "none"): Promise<unknown> => {
    const headers = { "x-quorate-session": `${session}.1`, "x-quorate-session-seal": given };
    return (await fetch(`${url}/v1/kv/once`, { method: "PUT", headers, body: "1" })).json();
  };
  expect(await write(seal)).toHaveProperty("revision");
  expect(await write()).toMatchObject({ code: "session_expired" });
  await client.put("later", "1", budget);

  const other = await connectStore({ endpoints });
  onTestFinished(() => other.close());
  expect(await other.withLock("report", ({ fence }) => fence)).toBeGreaterThan(lostFence + 2 ** 40);
  const { length } = slots;
  await until("the job runs again", () => slots.length > length);
});

test.for(releasesWith("node-1"))(
  "the data of release %s is restored and then recovered, each time with greater revisions",
  async (release) => {
    const data = fileURLToPath(new URL(`../released/${release}`, import.meta.url));
    const cluster = await Cluster.prepare(1, []);
    const node = at(cluster.nodes, 0);
    const client = new Client({ endpoints: [node.url] });
    onTestFinished(() => client.close());
    /** Starts the node, and returns the revision of the very first write. */
    const first = async (...words: string[]): Promise<number> => {
      await succeed(...words, "--id", "1", "--cluster-id", "again");
      node.start(["--cluster-id", "again"]);
      await client.put("first", "1", budget);
      const [put, kept] = await Promise.all(
        ["first", "key-0"].map((key) => fetch(`${node.url}/v1/kv/${key}`)),
      );
      expect(await kept?.text()).toBe("value 0");
      expect(kept?.headers.get("etag")).toMatch(/^"\d{1,2}"$/);
      await node.kill();
      await rm(node.dataDir, { recursive: true });
      return Number(JSON.parse(put?.headers.get("etag") ?? ""));
    };
    const source = join(data, "node-1");
    const members = `1=${node.address}`;
    const one = await first(
      "snapshot",
      "restore",
      source,
      "--cluster",
      members,
      "--data-dir",
      node.dataDir,
    );
    const two = await first(
      "recover",
      "--data-dir",
      join(data, "node-3"),
      "--into",
      node.dataDir,
      "--yes",
    );
    expect(one).toBeGreaterThan(2 ** 40);
    expect(two).toBeGreaterThan(one);
  },
);

test("users and their rights outlast a restore, and so does a client that is logged in", async () => {
  const cluster = await Cluster.prepare(1, []);
  const node = at(cluster.nodes, 0);
  const backup = join(dirname(node.dataDir), "backup.snap");
  const { member, program } = assembleMember({
    platform: storePlatform(),
    callTimeoutMs: budget.timeoutMs,
  });
  const place = { id: 1, cluster: { 1: node.address }, dataDir: node.dataDir };
  const replica = await startMember({ ...place, ...program, leadsAlone: true });
  onTestFinished(() => replica.close());
  await control(member);
  await replica.close();
  node.start();
  const user = { name: "ann", password: "secret" };
  const store = await connectStore({ endpoints: [node.url], user, ...budget });
  onTestFinished(() => store.close());
  await store.put("a/kept", 1);
  const lease = await store.lease({ ttlMs: 3_600_000 });
  const headers = {
    authorization: `Basic ${btoa("root:secret")}`,
    "content-type": "application/json",
  };
  const taken = await fetch(`${node.url}/v1/snapshot`, { method: "POST", headers, body: "{}" });
  expect(taken.status).toBe(200);
  const saved = await fetch(`${node.url}/v1/snapshot`, { headers });
  await writeFile(backup, Buffer.from(await saved.arrayBuffer()));
  const lost = await store.put("a/lost", 1);
  const watch = store.watch("a/");
  await watch.ready;
  const watching = watch.next().catch((error: unknown) => error);

  await restoreAll(cluster, backup);
  expect(await watching).toMatchObject(restored);
  expect((await store.put("a/later", 1)).revision).toBeGreaterThan(lost.revision + 2 ** 40);
  expect(await store.get("a/kept")).toMatchObject({ value: 1 });
  expect(await store.get("a/lost")).toBeUndefined();
  expect(await store.raw.renew(lease.id)).toBe(0);
  await expect(store.put("other", 1)).rejects.toMatchObject({ code: "permission_denied" });
  expect((await fetch(`${node.url}/v1/kv/a/kept`)).status).toBe(401);
});
