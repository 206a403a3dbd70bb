// The adapters with a tolerance, in `testGroup`.
import type { Store } from "@quorate/coordinate";
import { expect, test } from "vitest";
import { longTest } from "../../../../scripts/suite/effort.ts";
import { expressLimitStore, fastifyLimitStore, nestLimitStore } from "../../src/index.ts";
import { expressApp, fastifyApp, nestApp, windowMs } from "./apps.ts";
import { groupWithDate, visit, warnings } from "./beside.ts";

const tolerant = { tolerance: 0.5 };
const limit = 12;
const apps = {
  express: (store: Store) =>
    expressApp({ limit, store: expressLimitStore(store, "hits/", tolerant) }),
  fastify: (store: Store) =>
    fastifyApp({ max: limit, store: fastifyLimitStore(store, "hits/", tolerant) }),
  nest: (store: Store) =>
    nestApp({
      throttlers: [{ limit, ttl: windowMs }],
      storage: nestLimitStore(store, "hits/", tolerant),
    }),
};

longTest.for(["express", "fastify", "nest"] as const)(
  "once an instance of %s has filled a window, the others know it",
  async (name) => {
    const group = await groupWithDate();
    const urls = await Promise.all(group.stores.map(apps[name]));
    const passed = async (count: number): Promise<number[]> => {
      const counts = [];
      for (const url of urls) {
        const statuses = [];
        while (statuses.length < count) statuses.push((await visit(url)).status);
        counts.push(statuses.filter((status) => status !== 429).length);
      }
      await group.advance("1s");
      return counts;
    };
    expect([await passed(1), await passed(1)].flat()).toEqual([1, 1, 1, 1, 1, 1]);
    const [first = 0, ...others] = await passed(9);
    expect([first >= 6 && first <= 8, ...others]).toEqual([true, 0, 0]);
    expect(await passed(2)).toEqual([0, 0, 0]);
    await group.advance(windowMs);
    expect(await passed(2)).toEqual([2, 2, 2]);
  },
);

test("refunds, reads and resets include the hits that have not been sent", async () => {
  const group = await groupWithDate();
  const [store] = group.stores;
  const hits = expressLimitStore(store, "hits/", tolerant);
  hits.init({ windowMs, limit: 30, skipFailedRequests: true });
  const hit = async (): Promise<number> => (await hits.increment("ann")).totalHits;
  await hits.increment("bob");
  await group.advance(200);
  expect([await hit(), await hit()]).toEqual([1, 2]);
  await hits.decrement("ann");
  expect(await store.get("hits/ann")).toBeUndefined();
  expect(await hits.get("ann")).toMatchObject({ totalHits: 1 });
  await hits.decrement("ann");
  expect([await hit(), await hit()]).toEqual([1, 2]);
  await hits.resetKey("ann");
  for (let count = 1; count <= 33; count++) expect(await hit()).toBe(count);
  // The refusals were counted, so their refunds let nobody else pass.
  for (let count = 0; count < 3; count++) await hits.decrement("ann");
  expect(await hit()).toBe(31);
});

test("a limiter that does not tell its limit stays exact, and says so once", async () => {
  const warned = warnings();
  const [store] = (await groupWithDate()).stores;
  const hits = expressLimitStore(store, "hits/", tolerant);
  hits.init({ windowMs, limit: () => 100 });
  const throttled = nestLimitStore(store, "nest/", tolerant);
  for (const key of ["ann", "bob"]) {
    await Promise.all([hits.increment(key), throttled.increment(key, windowMs)]);
  }
  expect(await store.count("_quorate/limits/")).toBe(0);
  const warning: unknown = expect.stringContaining("is exact in spite of its tolerance");
  expect(warned).toEqual([warning, warning]);
});

longTest.for([{ ban: 2 }, { exponentialBackoff: true }])(
  "Fastify stays exact with %o",
  async (options) => {
    const warned = warnings();
    const [store] = (await groupWithDate()).stores;
    await visit(
      await fastifyApp({
        max: limit,
        ...options,
        store: fastifyLimitStore(store, "hits/", tolerant),
      }),
    );
    expect(await store.count("_quorate/limits/")).toBe(0);
    expect(warned).toEqual([expect.stringContaining("no ban or exponentialBackoff")]);
  },
);

test("closing the raw store sends the counts too", async () => {
  const group = await groupWithDate();
  const [store, other] = group.stores;
  for (const pauseMs of [200, 0, 0]) {
    await store.rateLimit("ann", { limit: 100, windowMs, ...tolerant });
    await group.advance(pauseMs);
  }
  expect(await other.get("ann")).toMatchObject({ value: 1 });
  await Promise.all([store.raw.close(), group.advance("5s")]);
  expect([(await other.get("ann"))?.value, await other.count("_quorate/limits/")]).toEqual([3, 0]);
});

test.for([expressLimitStore, fastifyLimitStore, nestLimitStore])(
  "$name checks its tolerance",
  (adapter) => {
    const store = new Promise<Store>(() => {});
    expect(() => adapter(store, "hits/", { tolerance: 10 })).toThrow(
      "such as 0.1 for 10 %: got 10",
    );
    expect(() => adapter(store, "hits/", { tolerence: 0.1 } as never)).toThrow("cannot have");
  },
);
