// @module-tag long
import type { ServerResponse } from "node:http";
import { prefixRange, type RawStore, type RawWatch } from "@quorate/store";
import { afterEach, expect, test } from "vitest";
import { longTest, sized } from "../../../scripts/suite/effort.ts";
import { taken } from "../../app/test/store-suite/check.ts";
import { withStoppedClock } from "../../node/test/stopped-clock.ts";
import { until } from "../../node/test/until.ts";
import { connected, group, served } from "../../server/test/served-store.ts";
import { Batches } from "../src/calls/batches.ts";
import { ClientConnections } from "../src/calls/connections.ts";
import { httpTransport } from "../src/calls/exchange.ts";
import { Balancer } from "./balancer.ts";
import { atEnd, cleanUp, deadEnd, stranger } from "./client-fixture.ts";

afterEach(cleanUp);

const numbers = (count: number): number[] => Array.from({ length: count }, (_, at) => at);

/** Puts `count` keys that begin with `prefix`, 128 at a revision. */
async function fill(store: RawStore, prefix: string, count: number, value = "1"): Promise<number> {
  let revision = 0;
  for (let at = 0; at < count; at += 128) {
    const success = numbers(Math.min(128, count - at)).map(
      (n) => ({ kind: "put", key: `${prefix}${at + n}`, value }) as const,
    );
    ({ revision } = await store.write({
      kind: "transaction",
      comparisons: [],
      success,
      failure: [],
    }));
  }
  return revision;
}

async function keysOf(watch: RawWatch, count: number): Promise<string[]> {
  const keys: string[] = [];
  while (keys.length < count) {
    for (const { entry } of (await watch.next())?.changes ?? []) keys.push(entry.key);
  }
  return keys;
}

longTest("held locks, their waiters and a watch need a few connections", async () => {
  // This leaves an address 32 streams of watches.
  const node = await served({ connectionsPerClientMax: 64 });
  const balancer = await Balancer.before(node);
  const store = await connected([balancer.url], { timeoutMs: 240_000 });
  const options = { ttlMs: 600_000, timeoutMs: Infinity };
  const names = numbers(sized(40, 500)).map(String);
  const locks = await Promise.all(names.map((name) => store.lock(name, options)));
  await until("all are guarded", () => node.member.status().watchCount >= names.length);
  const waiters = names.slice(0, 10).map((name) => store.lock(name, options));
  const watch = store.watch("config/");
  await store.put("config/rate", 5);
  expect(await taken(watch, 1)).toMatchObject([{ key: "config/rate" }]);
  expect(locks.filter(({ signal }) => signal.aborted)).toEqual([]);
  await until("the streams are few", () => balancer.streams.length <= 4);
  await Promise.all(locks.map((lock) => lock.release()));
  await Promise.all(waiters.map(async (waiter) => (await waiter).release()));
  await until("few watches linger", () => node.member.status().watchCount <= 18);
  // If this machine is slow, three lanes have 8 each, beside streams that move or have just been closed.
  expect(balancer.connectionCountPeak).toBeLessThanOrEqual(45);
});

longTest("a watch that comes and goes does not move those that stay", async () => {
  const balancer = await Balancer.before(await served());
  const { raw } = await connected([balancer.url], { silenceMs: 180_000 });
  await Promise.all(numbers(500).map((n) => raw.watch({ key: `stays/${n}` })));
  const before = balancer.watchBytes;
  for (const n of numbers(10)) (await raw.watch({ key: `passes/${n}` })).close();
  expect(balancer.watchBytes - before).toBeLessThan(before / 10);
  await until("one stream is left", () => balancer.streams.length === 1);
});

longTest("watches report each change once while they move, and their streams break", async () => {
  const members = await group([2, 2]);
  const nodes = await Promise.all(members.map((member) => served({}, member)));
  const balancer = await Balancer.before(...nodes, { url: await deadEnd() });
  const { raw } = await connected([balancer.url]);
  const count = 20;
  const readers = [];
  for (const n of numbers(count)) {
    const watch = await raw.watch(prefixRange("k"));
    readers.push(keysOf(watch, 3 * (count - n)));
    if (n % 7 === 4) for (const stream of balancer.streams) stream.destroy();
    await fill(raw, `k${n}/`, 3);
  }
  const all = numbers(count).flatMap((n) => numbers(3).map((at) => `k${n}/${at}`));
  expect(await Promise.all(readers)).toEqual(numbers(count).map((n) => all.slice(3 * n)));
});

longTest("a reader that is slow holds up no other, and keeps only so much", async () => {
  const node = await served();
  const { raw } = await connected([node.url]);
  const [slow, quick] = await Promise.all([raw.watch(prefixRange("k")), raw.watch({ key: "z0" })]);
  await fill(node.member, "k", 4096 + 256);
  await fill(node.member, "z", 1);
  expect(await keysOf(quick, 1)).toEqual(["z0"]);
  const { length = 0 } = (await slow.next())?.changes ?? {};
  expect(length).toBeLessThanOrEqual(4096);
  expect((await keysOf(slow, 4096 + 256 - length)).at(-1)).toBe("k4351");
});

longTest("unread watches make room for one that is read, and then miss nothing", async () => {
  const node = await served();
  const { raw } = await connected([node.url]);
  const ranges = numbers(24).map((n) => ({ key: "k", end: `l${n}` }));
  const unread = await Promise.all(ranges.map((range) => raw.watch(range)));
  const read = await raw.watch(prefixRange("k"));
  const reading = keysOf(read, 4);
  const keys = numbers(4).map((n) => `k${n}`);
  const value = "x".repeat(2 ** 20);
  for (const key of keys) await node.member.write({ kind: "put", key, value });
  expect(await reading).toEqual(keys);
  for (const watch of unread) expect(await keysOf(watch, 4)).toEqual(keys);
});

longTest(
  "with nodes of 0.2.0 everything takes its own request, and lists go by revision",
  async () => {
    const node = await served();
    const balancer = await Balancer.before(node);
    balancer.isOld = true;
    const store = await connected([balancer.url]);
    const watches = await Promise.all(numbers(3).map((n) => store.raw.watch({ key: `k${n}` })));
    await Promise.all(numbers(12).map((n) => store.put(`k${n}`, n)));
    expect(await Promise.all(watches.map((watch) => keysOf(watch, 1)))).toEqual([
      ["k0"],
      ["k1"],
      ["k2"],
    ]);
    expect(
      balancer.lines.filter((line) => line === "POST /v1/transaction").length,
    ).toBeGreaterThanOrEqual(12);
    await fill(node.member, "many/", 1001);
    expect(await store.list("many/").toArray()).toHaveLength(1001);
    const sorted = store.raw.range({ ...prefixRange("many/"), sortBy: "value" });
    await expect(sorted).rejects.toMatchObject({ code: "too_large" });
  },
);

test("a burst of calls shares requests, and each has its own answer", async () => {
  const balancer = await Balancer.before(await served());
  const store = await connected([balancer.url]);
  await store.put("taken", 0);
  const keys = [...numbers(100).map(String), "taken"];
  const results = await Promise.allSettled(
    keys.map((key) => store.put(key, key, { ifAbsent: true })),
  );
  expect(results.at(-1)).toMatchObject({ reason: { code: "precondition_failed" } });
  const found = await Promise.all(keys.map((key) => store.get(key)));
  expect(found.map((entry) => entry?.value)).toEqual([...keys.slice(0, -1), 0]);
  expect(balancer.lines.length).toBeLessThan(100);
});

test("calls that wait long hold up others only for a moment", async () => {
  const held: ServerResponse[] = [];
  const endpoint = new URL(await stranger((_, response) => held.push(response)));
  const connections = new ClientConnections({}, 1000);
  atEnd(() => connections.close());
  const batches = new Batches(httpTransport(connections), 512 * 1024);
  const call = { endpoint, method: "GET", path: "/", timeoutMs: 60_000 } as const;
  await withStoppedClock(async (advance) => {
    const replies = numbers(5).map(() => batches.exchange(call));
    await until("the usual connections are taken", () => held.length === 4);
    advance(200);
    await until("it has got another", () => held.length === 5);
    for (const response of held) response.end();
    expect((await Promise.all(replies)).map(({ status }) => status)).toEqual([
      200, 200, 200, 200, 200,
    ]);
  });
});

longTest(
  "a slow loop is sent only so much, and goes on at another node if its stream breaks",
  async () => {
    const node = await served();
    const balancer = await Balancer.before(node);
    const store = (await connected([balancer.url])).as("text");
    for (const n of numbers(40)) await fill(node.member, `k${10 + n}/`, 1, "x".repeat(2 ** 20));
    const keys = [];
    for await (const { key } of store.list("k")) {
      if (keys.push(key) > 1) continue;
      for (const n of numbers(50)) await store.put("other", String(n));
      const streams = [...balancer.open].filter(([, line]) => line === "GET /v1/kv");
      expect(streams).toHaveLength(1);
      for (const [response] of streams) response.destroy();
    }
    expect(keys).toEqual(numbers(40).map((n) => `k${10 + n}/0`));
  },
);
