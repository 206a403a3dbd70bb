// What was given `defaultStore` when its module was loaded, and is used by one test after another.
import { nextIteration } from "@quorate/node";
import { createDashboard } from "@quorate/server";
import { afterEach, expect, test, vi } from "vitest";
import { testProcesses } from "../../../scripts/processes/of-test.ts";
import { defaultStore, expressLimitStore, nestLimitStore } from "../src/index.ts";
import { shared } from "../src/shared.ts";
import { testGroup } from "../src/testing.ts";

afterEach(() => void vi.unstubAllEnvs());

test("a limiter and a dashboard follow the default store from one test group to the next", async () => {
  const limiter = expressLimitStore(defaultStore, "hits/");
  const dashboard = createDashboard(defaultStore);
  for (const _ of ["first", "second"]) {
    await using group = await testGroup({ instances: 1 });
    group.useAsDefault();
    expect(await limiter.increment("ann")).toMatchObject({ totalHits: 1 });
    expect(await group.stores[0].count("hits/")).toBe(1);
    expect(await dashboard.isReady()).toBe(true);
  }
});

test("a limiter that was given another function keeps its store", async () => {
  await using own = await testGroup({ instances: 1 });
  await using other = await testGroup({ instances: 1 });
  other.useAsDefault();
  await defaultStore();
  await expressLimitStore(() => own.stores[0], "hits/").increment("ann");
  expect(await own.stores[0].count("hits/")).toBe(1);
});

test("a limiter and a dashboard never open a closed default store again, but follow the program", async () => {
  vi.stubEnv("QUORATE_DISCOVER", "local").stubEnv("QUORATE_DATA_DIR", testProcesses().directory());
  const limiter = expressLimitStore(defaultStore, "hits/");
  const dashboard = createDashboard(defaultStore, { onError() {} });
  await (await defaultStore()).close();
  await expect(limiter.increment("ann")).rejects.toMatchObject({ code: "closed" });
  expect([await dashboard.isReady(), shared.opening]).toEqual([false, undefined]);
  await using store = await defaultStore();
  // The limiter would take a slow disk for an outage.
  vi.spyOn(store, "rateLimit").mockRejectedValue(new Error("from the new store"));
  await expect(limiter.increment("ann")).rejects.toThrow("from the new store");
});

test("a limiter that is made after the default store was closed opens the next one", async () => {
  const group = await testGroup({ instances: 1 });
  group.useAsDefault();
  await defaultStore();
  await group.close();
  vi.stubEnv("QUORATE_DISCOVER", "local").stubEnv("QUORATE_DATA_DIR", testProcesses().directory());
  nestLimitStore(defaultStore, "hits/").onModuleInit();
  await nextIteration();
  await (await (shared.opening ?? expect.unreachable())).close();
});
