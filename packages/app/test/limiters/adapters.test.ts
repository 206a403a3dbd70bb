// What the adapters do with a store that opens late, is old, or is out of reach. The long tests in
// this folder compare each adapter with its library's own store, option by option.
import type { Store } from "@quorate/coordinate";
import { RaftError } from "@quorate/core";
import { nextIteration } from "@quorate/node";
import type { RawStore } from "@quorate/store";
import { expect, onTestFinished, test, vi } from "vitest";
import { longTest } from "../../../../scripts/suite/effort.ts";
import {
  expressLimitStore,
  fastifyLimitStore,
  nestLimitStore,
  openStore,
} from "../../src/index.ts";
import { fakeStore } from "../../src/testing.ts";
import { memoryStore } from "../mounts.ts";
import { expressApp, fastifyApp, nestApp, windowMs } from "./apps.ts";
import { Beside, groupWithDate, visit, warnings } from "./beside.ts";

type Source = Parameters<typeof expressLimitStore>[0];

/**
 * Each allows two requests, and counts in memory if it has no store. With `isOpen`, it lets requests
 * pass while its store fails.
 */
const apps = {
  express: (store: Source | undefined, isOpen: boolean) =>
    expressApp({
      limit: 2,
      passOnStoreError: isOpen,
      ...(store && { store: expressLimitStore(store, "hits/") }),
    }),
  fastify: (store: Source | undefined, isOpen: boolean) =>
    fastifyApp({
      max: 2,
      skipOnError: isOpen,
      ...(store && { store: fastifyLimitStore(store, "hits/") }),
    }),
  nest: (store: Source | undefined, isOpen: boolean) =>
    nestApp({
      throttlers: [{ limit: 2, ttl: windowMs }],
      ...(store && { storage: nestLimitStore(store, "hits/", { passOnStoreError: isOpen }) }),
    }),
};
const names = ["express", "fastify", "nest"] as const;

async function statusesOf(url: string, count: number, visitor = "ann"): Promise<string> {
  const statuses = [];
  while (statuses.length < count) statuses.push((await visit(url, "/", visitor)).status);
  return statuses.join(" ");
}

test.for(names)("three instances of %s answer as one does with its own store", async (name) => {
  const both = await Beside.start((store) => apps[name](store, false));
  expect(await both.statuses(4)).toBe("200 200 429 429");
});

longTest.for(names)("%s answers at once without a majority, and recovers", async (name) => {
  const warned = warnings();
  const group = await groupWithDate();
  const [store] = group.stores;
  const [open, closed] = [await apps[name](store, true), await apps[name](store, false)];
  await group.cutOff(0);
  expect(await statusesOf(closed, 1)).toBe("500");
  // A call that waited for the group would move the clock to its timeout.
  const { now } = group;
  expect(await statusesOf(open, 3)).toBe("200 200 200");
  expect(await statusesOf(closed, 3)).toBe("500 500 500");
  expect(group.now).toBe(now);
  const warning: unknown = expect.stringContaining("lets requests pass without counting them");
  expect(warned).toEqual(name === "nest" ? [warning] : []);

  await group.reconnect(0);
  await group.advance("3s");
  expect(await statusesOf(open, 3, "bob")).toBe("200 200 429");
});

longTest("an election fails no request", async () => {
  const group = await groupWithDate();
  const urls = [];
  for (const store of group.stores) urls.push(await apps.express(store, false));
  // One of the three leads when it is paused.
  for (const at of [0, 1, 2]) {
    await group.pause(at);
    expect(await statusesOf(urls[(at + 1) % 3] ?? "", 3, `${at}`)).toBe("200 200 429");
    await group.resume(at);
    await group.advance("3s");
  }
});

test.for(names)("%s opens its store at the start, and again after a failure", async (name) => {
  const store = await memoryStore();
  const open = vi.fn<() => Promise<Store>>().mockRejectedValue(new Error("not yet"));
  const url = await apps[name](open, false);
  expect(open).toHaveBeenCalledTimes(1);
  expect(await statusesOf(url, 1)).toBe("500");
  open.mockResolvedValue(store);
  expect(await statusesOf(url, 3)).toBe("200 200 429");
  expect(open).toHaveBeenCalledTimes(3);
});

test("the promise of a store will do, and so will a view of other values", async () => {
  const hits = expressLimitStore(Promise.resolve((await memoryStore()).as("text")), "hits/");
  await hits.increment("ann");
  expect((await hits.get("ann"))?.totalHits).toBe(1);
  await hits.resetKey("ann");
  expect(await hits.get("ann")).toBeUndefined();
});

test.for([
  [[undefined, "hits/"], "takes a store"],
  [[{}, "hits/"], "takes a store"],
  [[fakeStore()], "needs a prefix"],
  [[fakeStore(), ""], "needs a prefix"],
  [[fakeStore(), "é".repeat(257)], "needs a prefix"],
  [[fakeStore(), "hits/", { skipOnError: true }], "only passOnStoreError"],
  [[fakeStore(), "hits/", { ttlUnit: "s" }], "ttlUnit must be"],
] as const)("wrong arguments are refused (%#)", ([given, words]) => {
  expect(() => Reflect.apply(nestLimitStore, undefined, given)).toThrow(
    new RegExp(`^invalid_argument.*${words}`),
  );
});

test("a function that gives no store is named as the cause", async () => {
  const hits = expressLimitStore(() => undefined as never, "hits/");
  await expect(hits.increment("ann")).rejects.toThrow("invalid_argument: a limiter takes a store");
});

test("the longest prefix has room for the longest names", async () => {
  const storage = nestLimitStore(await memoryStore(), "é".repeat(256));
  const name = "x".repeat(200);
  expect((await storage.increment(name, windowMs, 1, 0, name)).totalHits).toBe(1);
});

function withIncrement(store: Store, increment: RawStore["increment"]): Store {
  const { raw } = store;
  const parts = { increment, range: raw.range.bind(raw), lease: raw.lease.bind(raw) };
  return fakeStore({ raw: parts as RawStore }, store);
}

test("a visitor's next request does not overtake a refund", async () => {
  const store = await memoryStore();
  const { promise: held, resolve: release } = Promise.withResolvers<void>();
  const slow = withIncrement(store, (step) => held.then(() => store.raw.increment(step)));
  const hits = expressLimitStore(slow, "hits/");
  await hits.increment("ann");
  void hits.decrement("ann");
  const next = hits.increment("ann");
  await nextIteration();
  await hits.increment("bob");
  release();
  expect((await next).totalHits).toBe(1);
});

test("refunds and resets that fail warn once, and reject nothing that is not awaited", async () => {
  const warned = warnings();
  const hits = expressLimitStore(() => Promise.reject(new RaftError("closed", "gone")), "hits/");
  await Promise.all([hits.decrement("ann"), hits.decrement("bob")]);
  void hits.resetKey("ann");
  void hits.resetAll();
  await expect(hits.resetKey("ann")).rejects.toThrow("gone");
  await nextIteration();
  expect(warned).toEqual([
    expect.stringMatching(/closed: a refund of the limiter "hits\/" has failed.*gone/),
    expect.stringMatching(/closed: a reset /),
  ]);
});

const hitOnce = {
  express(store: Store, prefix: string, lengthMs: number): Promise<unknown> {
    const hits = expressLimitStore(() => store, prefix);
    hits.init({ windowMs: lengthMs });
    return hits.increment("ann");
  },
  fastify(store: Store, prefix: string, timeWindow: number): Promise<unknown> {
    const hits = new (fastifyLimitStore(store, prefix))({ timeWindow });
    return new Promise((resolve) => hits.incr("ann", resolve, timeWindow, 9));
  },
};

test.for(Object.entries(hitOnce))("%s warns of two windows with one prefix", async ([, hit]) => {
  const warned = warnings();
  const [one, other] = (await groupWithDate()).stores;
  for (const store of [one, one, other]) await hit(store, "a/", 5000);
  await hit(one, "b/", 60_000);
  expect(warned).toEqual([]);
  await hit(one.as("text") as Store, "a/", 60_000);
  await hit(other, "b/", 5000);
  expect(warned).toEqual([
    expect.stringContaining('windows of 60000 ms and of 5000 ms share the prefix "a/"'),
    expect.stringMatching(/windows of 5000 ms and of at least \d+ ms share the prefix "b\/"/),
  ]);
});

test("a ttl that may be in seconds causes one warning, unless its unit is known", async () => {
  const warned = warnings();
  const store = await memoryStore();
  const storage = nestLimitStore(store, "hits/");
  await nestLimitStore(store, "other/", { ttlUnit: "milliseconds" }).increment("ann", 60);
  await Promise.all([
    storage.increment("ann", 60_000),
    storage.increment("bob", 60, 1, 0, "default"),
  ]);
  expect(warned).toEqual([]);
  await Promise.all([storage.increment("ann", 3600), storage.increment("ann", 60)]);
  expect(warned).toEqual([expect.stringContaining("ttl of 3600 is taken as milliseconds")]);
});

const stores: Record<string, () => Promise<Store>> = {
  "a group in format 3": async () => {
    const store = await openStore({ inMemory: true, formatMax: 3 });
    onTestFinished(() => store.close());
    return store;
  },
  "a server that knows neither min nor restarts": async () => {
    const store = await memoryStore();
    return withIncrement(store, (step) =>
      step.min === undefined && step.restarts === undefined
        ? store.raw.increment(step)
        : Promise.reject(new RaftError("invalid_argument", "unknown field")),
    );
  },
};

test.for(Object.entries({ ...stores, "a current group": memoryStore }))(
  "refunds begin no window and stop at 0, with %s",
  async ([, open]) => {
    const store = await open();
    const hits = expressLimitStore(store, "hits/");
    await hits.decrement("ann");
    expect(await store.count()).toBe(0);
    await Promise.all([hits.increment("ann"), hits.increment("ann")]);
    await hits.decrement("ann");
    expect((await hits.get("ann"))?.totalHits).toBe(1);
    await Promise.all([hits.decrement("ann"), hits.decrement("ann"), hits.decrement("ann")]);
    const { value, lease } = (await store.get<number>("hits/ann")) ?? {};
    expect([value, typeof lease]).toEqual([0, "string"]);
  },
);

test.for(Object.entries(stores))(
  "refusals last until the window ends, with %s",
  async ([, open]) => {
    const store = await open();
    const hour = 3_600_000;
    const urls = [
      await fastifyApp({
        ...{ max: 1, timeWindow: hour, exponentialBackoff: true },
        store: fastifyLimitStore(store, "fastify/"),
      }),
      await nestApp({
        throttlers: [{ limit: 1, ttl: hour, blockDuration: 24 * hour }],
        storage: nestLimitStore(store, "nest/"),
      }),
    ];
    for (const url of urls) {
      expect(await statusesOf(url, 3)).toBe("200 429 429");
      expect(Math.round(Number((await visit(url)).headers["retry-after"]) / 3600)).toBe(1);
    }
  },
);
