// @module-tag long
import { readFile } from "node:fs/promises";
import { fileURLToPath } from "node:url";
import { connectStore } from "@quorate/client";
import { freePorts, replicated, startMember } from "@quorate/node";
import { decodeSessionResult, exactlyOnce } from "@quorate/runtime";
import { structured } from "quorate";
import { expect, onTestFinished, test, vi } from "vitest";
import { sampled } from "../../../../scripts/suite/effort.ts";
import { isSince } from "../../../../scripts/processes/released.ts";
import { Cluster } from "../cluster.ts";
import { copyOfReleased, releasesWith } from "../releases.ts";
import { until } from "../../../node/test/until.ts";
import { Database } from "../../../runtime/test/database.ts";
import { bytesOf } from "../../../runtime/test/journal.ts";

const released = fileURLToPath(new URL("../released", import.meta.url));
const fiveYearsMs = 5 * 365 * 86_400_000;

/** Sets the date of a process to before all releases: an idempotency key is forgotten after a day. */
const earlyDate = "const now=Date.now,shift=now()-Date.UTC(2026,0);Date.now=()=>now()-shift";

test.for(sampled(releasesWith("node-1"), 1))("the data of release %s opens whole", async (name) => {
  const preload = `--import=data:text/javascript,${encodeURIComponent(earlyDate)}`;
  vi.stubEnv("NODE_OPTIONS", `${process.env["NODE_OPTIONS"] ?? ""} ${preload}`);
  onTestFinished(() => void vi.unstubAllEnvs());
  const cluster = await Cluster.prepare(3, [], `${released}/${name}`);
  const etcd = `127.0.0.1:${(await freePorts(1))[0]}`;
  const hasStore = isSince("0.2.0", name);
  for (const node of cluster.nodes) node.start(hasStore && node.id === 1 ? ["--etcd", etcd] : []);
  await cluster.settled();
  const read = async (key: string, node: number): Promise<string | number> => {
    const answer = await fetch(`${cluster.endpoints[node]}/v1/kv/${key}`);
    return answer.status === 200 ? await answer.text() : answer.status;
  };
  for (let key = 0; key < 40; key++) {
    expect(await read(`key-${key}`, key % 3)).toBe(key === 3 ? 404 : `value ${key}`);
  }

  // What was done once is not done again.
  const leader = await cluster.leader();
  const before = (await leader.status())?.last.index ?? 0;
  const again = await fetch(`${leader.url}/v1/kv/once`, {
    method: "PUT",
    body: "first",
    headers: { "idempotency-key": "abc" },
  });
  const { index } = (await again.json()) as { readonly index: number };
  expect(index).toBeLessThan(before);

  await until("the group knows where it began, and all is well", async () => {
    const status = await leader.status();
    // No process schedules the stored job, and it may be paused.
    const isWell = status?.findings.every(({ code }) => /^job_(unscheduled|paused)$/.test(code));
    return status?.origin?.founders.join() === "1,2,3" && isWell === true;
  });
  if (hasStore) await expectStore(cluster);
  if (isSince("0.3.0", name)) await expectFormat3(cluster);
  if (isSince("0.6.0", name)) await expectShare(cluster);
  if (isSince("0.7.0", name)) expect(await read("contended", 2)).toBe("6");
  if (hasStore) await expectUsers(cluster, etcd);
});

async function expectStore({ endpoints }: Cluster): Promise<void> {
  const store = await connectStore({ endpoints, timeoutMs: 600_000 });
  onTestFinished(() => store.close());
  const history: unknown[] = [];
  for await (const change of store.watch("history", { fromRevision: 1 })) {
    if (history.push(change.kind === "put" ? change.value : change.kind) === 4) break;
  }
  expect(history).toEqual([1, 2, "delete", 3]);
  expect(await store.jobs()).toMatchObject([{ name: "report", last: { outcome: "succeeded" } }]);
  expect(await store.tryLock("held")).toBeUndefined();

  const lease = (await store.get("leased/before"))?.lease;
  expect(await store.count("leased/")).toBe(2);
  await store.raw.revoke(lease ?? "");
  expect(await store.count("leased/")).toBe(0);
}

async function expectFormat3({ endpoints }: Cluster): Promise<void> {
  const store = await connectStore({ endpoints, timeoutMs: 600_000 });
  onTestFinished(() => store.close());
  // The second increment is not done again.
  expect(await store.increment("visits", 2, { idempotencyKey: "visit" })).toBe(7);
  expect(await store.increment("visits")).toBe(8);
  const window = await store.rateLimit("window", { limit: 3, windowMs: fiveYearsMs });
  expect(window).toMatchObject({ allowed: true, count: 3, remaining: 0 });
  const expiring = await store.list("expiring/").toArray();
  expect(expiring.map(({ value }) => value)).toEqual([2, 1]);
  for (const { lease = "" } of expiring) {
    expect(await store.raw.lease(lease)).toMatchObject({ ttlMs: fiveYearsMs });
  }
  expect((await store.as(structured).get("structured"))?.value).toEqual(
    new Map(Object.entries({ since: new Date(0), sum: 1n, tags: new Set("a") })),
  );
  expect(await store.job("report")).toMatchObject({
    pausedAt: expect.any(Number) as unknown,
    recent: [{ outcome: "succeeded", isManual: true, result: "sent" }],
  });
}

/** A limit must keep the kind that it had in the release, or each version would use the whole tolerance. */
async function expectShare({ endpoints }: Cluster): Promise<void> {
  const store = await connectStore({ endpoints, timeoutMs: 600_000 });
  onTestFinished(() => store.close());
  await until("this process has a share beside that of the release", async () => {
    await store.rateLimit("tolerant", { limit: 1000, windowMs: fiveYearsMs, tolerance: 0.1 });
    return (await store.count("_quorate/limits/")) === 2;
  });
  const share = { key: expect.stringMatching(/\/28060$/) as unknown, value: 240_240 };
  expect(await store.list("_quorate/limits/").toArray()).toMatchObject([share, share]);
  await store.close();
}

async function expectUsers({ endpoints }: Cluster, etcd: string): Promise<void> {
  const enabled = await fetch(`http://${etcd}/v3/auth/enable`, { method: "POST", body: "{}" });
  expect(enabled.status).toBe(200);
  const read = async (login: string, key: string): Promise<number> => {
    const headers = { authorization: `Basic ${btoa(login)}`, "x-quorate-timeout-ms": "60000" };
    return (await fetch(`${endpoints[0]}/v1/kv/${key}`, { headers })).status;
  };
  expect(await read("ann:apples", "key-1")).toBe(200);
  expect(await read("ann:apples", "key-2")).toBe(403);
  expect(await read("root:secret", "key-2")).toBe(200);
}

test.for(releasesWith("typed"))("the typed state of release %s opens whole", async (name) => {
  // An idempotency key is forgotten after a day.
  vi.useFakeTimers({ toFake: ["Date"], now: Date.UTC(2026, 0) });
  onTestFinished(() => void vi.useRealTimers());
  const dataDir = await copyOfReleased(name, "typed");
  const stock = replicated({
    initial: () => ({
      items: new Map<string, number>(),
      tags: new Set<string>(),
      sold: 0n,
      since: new Date(1),
    }),
    commands: {
      add(state, item: string, count: number) {
        state.items.set(item, (state.items.get(item) ?? 0) + count);
        state.tags.add(item.charAt(0));
        state.sold += BigInt(count);
      },
    },
    queries: { all: (state) => state },
  });
  const cluster = { 1: `127.0.0.1:${(await freePorts(1))[0]}` };
  const options = { id: 1, cluster, dataDir, segmentBytes: 8192, reserveBytes: 0 };
  const replica = await startMember({ ...options, stateMachine: stock });
  onTestFinished(() => replica.close());
  if (isSince("0.7.0", name)) {
    // What was done once is not done again.
    await stock.on(replica, { timeoutMs: 600_000, idempotencyKey: "before" }).add("pear", 3);
    await stock.on(replica, { timeoutMs: 600_000, idempotencyKey: "after" }).add("fig", 1);
  }
  expect(await stock.on(replica, { timeoutMs: 600_000 }).all()).toEqual({
    items: new Map(Object.entries({ apple: 6, pear: 3, fig: 1 })),
    tags: new Set("apf"),
    sold: 10n,
    since: new Date(0),
  });
});

test.for(releasesWith("database"))(
  "the session records of release %s still count",
  async (name) => {
    const folder = await copyOfReleased(name, "database");
    const saved = JSON.parse(await readFile(`${folder}/contents.json`, "utf8")) as {
      index: number;
      commands: string[];
      records: Record<string, string>;
      proposed: string[];
    };
    const records = new Map(
      Object.entries(saved.records).map(([key, hex]) => [key, Buffer.from(hex, "hex")]),
    );
    const database = new Database({ ...saved, records });
    const cluster = { 1: `127.0.0.1:${(await freePorts(1))[0]}` };
    const options = { id: 1, cluster, dataDir: `${folder}/1`, segmentBytes: 8192, reserveBytes: 0 };
    const replica = await startMember({ ...options, stateMachine: exactlyOnce(database) });
    onTestFinished(() => replica.close());
    for (const [at, hex] of saved.proposed.entries()) {
      const { result } = await replica.propose(Buffer.from(hex, "hex"), { timeoutMs: 600_000 });
      expect(decodeSessionResult(result)).toMatchObject({
        kind: "replayed",
        result: bytesOf(`${at + 1}`),
      });
    }
    expect(database.contents.commands).toEqual(["in a session", "with a key"]);
    expect([...database.contents.records.keys()]).toEqual([...records.keys()]);
  },
);
