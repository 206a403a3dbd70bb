// @module-tag long
import { join } from "node:path";
import { assembleMember } from "@quorate/coordinate";
import { RaftError } from "@quorate/core";
import { freePorts, storePlatform } from "@quorate/node";
import { expect, onTestFinished, test, vi } from "vitest";
import { longTest } from "../../../scripts/suite/effort.ts";
import { openLinked } from "../../coordinate/test/linked-stores.ts";
import { smallBuffers } from "../../node/test/small-buffers.ts";
import { temporaryDirectory } from "../../node/test/processes.ts";
import { until } from "../../node/test/until.ts";
import { startAlone } from "../src/start/alone.ts";
import { type MemberStore, openStore, type OpenStoreOptions } from "../src/open-store.ts";
import { taken } from "./store-suite/check.ts";
import { storeSuite } from "./store-suite/suite.ts";

storeSuite("openStore", () => openStore({ inMemory: true, ...smallBuffers }));

storeSuite("a member behind a link", async () => {
  const platform = storePlatform({ warn: () => {} });
  const { store } = await openLinked(platform, (program) =>
    startAlone(undefined, { ...program, ...smallBuffers, id: 1 }),
  );
  return store;
});

async function open(options: OpenStoreOptions): Promise<MemberStore> {
  const store = await openStore({
    ...smallBuffers,
    tickMs: 30,
    callTimeoutMs: 30_000,
    ...options,
  });
  onTestFinished(() => store.close());
  return store;
}

async function newCluster(count: number): Promise<Map<number, string>> {
  return new Map((await freePorts(count)).map((port, at) => [at + 1, `127.0.0.1:${port}`]));
}

test.for([
  [undefined, "must be an object"],
  [{ dataDir: undefined }, "inMemory: true"],
  [{ inMemory: "false" }, "inMemory must be true or false"],
  [{ inMemory: true, dataDir: "" }, "not both"],
  [{ inMemory: true, cluster: {} }, "remember its votes"],
  [{ inMemory: true, join: true }, "join needs cluster"],
  [{ inMemory: true, history: { countMax: -1 } }, "countMax"],
  [{ inMemory: true, formatMax: 0 }, "formatMax"],
  [{ dataDir: "unused", cluster: {} }, "id must say"],
] as const)("openStore refuses %j", async ([options, words]) => {
  await expect(Reflect.apply(openStore, undefined, [options])).rejects.toThrow(
    new RegExp(`^invalid_options.*${words}`),
  );
});

longTest("a mirror takes more than 16 MiB by default, since the heap has room", async () => {
  const store = (await open({ inMemory: true })).as("bytes");
  const mirror = await store.mirror("large/");
  for (let count = 0; count < 17; count++) {
    await store.put(`large/${count}`, new Uint8Array(1 << 20));
  }
  await until("the mirror has all keys", () => mirror.size === 17);
  expect(mirror.get("16")).toHaveLength(1 << 20);
});

test("a store alone needs no tick to work, and revokes its leases when it is closed", async () => {
  const dataDir = await temporaryDirectory();
  for (const count of [1, 2, 3]) {
    const store = await open({ dataDir, tickMs: 60_000 });
    expect((await store.update<number>("starts", (n = 0) => n + 1)).value).toBe(count);
    expect(store.status()).toMatchObject({ keyCount: 1, leaseCount: 0 });
    await store.put("me", 1, { lease: await store.lease() });
    if (count === 2) await store.replica.snapshot();
    await store.close();
  }
});

longTest("a store alone grows once it has a cluster, and then needs it", async () => {
  const [dataDir, cluster] = [await temporaryDirectory(), await newCluster(2)];
  const added = { id: 2, address: cluster.get(2) ?? "" };
  const alone = await open({ dataDir });
  await alone.put("a", 1);
  await expect(alone.replica.members.add(added)).rejects.toThrow("has no port");
  await alone.close();
  const first = await open({ id: 1, cluster, dataDir });
  const second = await open({ id: 2, cluster, dataDir: await temporaryDirectory(), join: true });
  await first.replica.members.add(added);
  expect((await second.update<number>("a", (n = 0) => n + 1)).value).toBe(2);
  expect(second.replica.members.list().members[0]?.address).toBe(cluster.get(1));
  await first.close();
  await expect(open({ dataDir })).rejects.toThrow("members [1, 2]");
});

test("a watch that has ended leaves nothing in its member", async () => {
  const store = await open({ inMemory: true });
  expect(store.status().revision).toBe(1);
  store.watch().close();
  const watch = store.watch();
  await store.put("a", 1);
  expect(store.status().watchCount).toBe(1);
  for await (const { key } of watch) if (key === "a") break;
  expect(store.status().watchCount).toBe(0);
});

test("the signal of a lease knows of a pause before any timer has fired", async () => {
  const { signal } = await (await open({ inMemory: true })).lease({ ttlMs: 60_000 });
  using _now = vi.spyOn(Date, "now").mockReturnValue(Date.now() + 60_000);
  expect(() => signal.throwIfAborted()).toThrow("not renewed in time");
});

longTest(
  "three members lose no update and no change across a new leader and a restart",
  async () => {
    const [folder, cluster] = [await temporaryDirectory(), await newCluster(3)];
    const start = (id: number): Promise<MemberStore> =>
      open({ id, cluster, dataDir: join(folder, String(id)), handOverTimeoutMs: 0 });
    const [one, two, three] = await Promise.all([start(1), start(2), start(3)]);
    const add = (stores: MemberStore[], count: number): Promise<unknown> =>
      Promise.all(
        stores.flatMap((store) =>
          Array.from({ length: count }, () => store.update<number>("n", (n = 0) => n + 1)),
        ),
      );
    const [interrupted, lasting] = [one.watch<number>("n"), two.watch<number>("n")];
    await Promise.all([interrupted.ready, lasting.ready]);
    const lease = await three.lease({ ttlMs: 60_000 });
    await three.put("alive", true, { lease });
    await add([one, two, three], 34);
    const before = await taken(interrupted, 50);
    await until(
      "node 1 leads",
      async () => (await one.replica.transferLeadership(1).catch(() => 0)) === 1,
    );
    await Promise.all([add([two, three], 9), one.close()]);
    const restarted = await start(1);
    const resumed = restarted.watch<number>("n", { afterRevision: interrupted.revision });
    const numbers = Array.from({ length: 120 }, (_, at) => at + 1);
    expect([...before, ...(await taken(resumed, 70))].map(({ value }) => value)).toEqual(numbers);
    expect((await taken(lasting, 120)).map(({ value }) => value)).toEqual(numbers);
    expect((await restarted.get("alive"))?.lease).toBe(lease.id);
    await lease.revoke();
  },
);

test("a new group does not wait a whole call's time for a lost answer about the format", async () => {
  const { member, program } = assembleMember({ platform: storePlatform(), callTimeoutMs: 600_000 });
  onTestFinished(() => member.close());
  const waits: number[] = [];
  const companion: typeof program.companion = {
    ...program.companion,
    start: (host) =>
      program.companion.start({
        ...host,
        ask: (to, request, timeoutMs) =>
          waits.push(timeoutMs) === 1
            ? Promise.reject(new RaftError("deadline_exceeded", "lost"))
            : host.ask(to, request, timeoutMs),
      }),
  };
  await startAlone(undefined, { ...program, companion, id: 1, leadsAlone: true });
  await member.range({ key: "a" });
  expect(waits.slice(0, 2)).toEqual([500, 1000]);
});

test("onError hears once that calls need a newer format, and of the errors of jobs", async () => {
  const told: unknown[] = [];
  const onError: OpenStoreOptions["onError"] = (error, job) =>
    told.push([error.message, job?.name]);
  const held = await open({ inMemory: true, formatMax: 1, onError });
  for (const key of ["a", "b"]) {
    await expect(held.put(key, 1, { timeoutMs: 20 })).rejects.toThrow("format 1");
  }
  expect(told.splice(0)).toEqual([[expect.stringMatching(/format 1: upgrade node 1/), undefined]]);
  const store = await open({ inMemory: true, onError });
  store.schedule("* * * * * *", "report", () => Promise.reject(new Error("no paper")));
  await until("a run has failed", () => told.length > 0);
  expect(told[0]).toEqual(["no paper", "report"]);
});
