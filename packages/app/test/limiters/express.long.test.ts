import type { Options } from "express-rate-limit";
import { expect, test } from "vitest";
import { expressLimitStore } from "../../src/index.ts";
import { memoryStore } from "../mounts.ts";
import { expressApp, windowMs } from "./apps.ts";
import { Beside, visit } from "./beside.ts";

function beside(...limiters: Partial<Options>[]): Promise<Beside> {
  return Beside.start((store) =>
    expressApp(
      ...limiters.map((options, at) => ({
        ...options,
        ...(store && { store: expressLimitStore(store, `hits${at}/`) }),
      })),
    ),
  );
}

test.for(["draft-6", "draft-7", "draft-8"] as const)(
  "a window allows its limit and then ends, with the headers of %s",
  async (standardHeaders) => {
    const both = await beside({ limit: 2, standardHeaders });
    expect(await both.statuses(1)).toBe("200");
    await both.group.advance("20500ms");
    expect(await both.statuses(3)).toBe("200 429 429");
    expect((await both.one()).headers["retry-after"]).toBe("40");
    expect(await both.statuses(1, "bob")).toBe("200");
    await both.group.advance("41s");
    expect(await both.statuses(3)).toBe("200 200 429");
  },
);

test.for([
  [0, "429 429 429"],
  [1.5, "200 429 429"],
  [Infinity, "200 200 200"],
] as const)("the limit may be %d", async ([limit, statuses]) => {
  expect(await (await beside({ limit })).statuses(3)).toBe(statuses);
});

test("with a function as the limit, refusals count against a higher one", async () => {
  const both = await beside({ limit: ({ path }) => (path === "/high" ? 6 : 1) });
  expect(await both.statuses(5)).toBe("200 429 429 429 429");
  expect(await both.statuses(["/high", "/high"])).toBe("200 429");
});

test("skipFailedRequests refunds failures and refusals, and lets no more pass", async () => {
  const both = await beside({ limit: 2, skipFailedRequests: true });
  expect(await both.statuses(["/fail", "/", "/fail", "/fail"])).toBe("401 200 401 401");
  expect(await both.statuses(6)).toBe("200 429 429 429 429 429");
  expect(await both.passedOf(12)).toBe(0);
  await both.group.advance(0);
  expect(JSON.parse((await both.one("/peek")).body)).toMatchObject({ totalHits: 2 });
});

test("skipSuccessfulRequests counts only failures and refusals", async () => {
  const both = await beside({ limit: 2, skipSuccessfulRequests: true });
  expect(await both.statuses(["/", "/", "/fail", "/", "/fail"])).toBe("200 200 401 200 401");
  expect(await both.statuses(3)).toBe("429 429 429");
  expect(JSON.parse((await both.one("/peek")).body)).toMatchObject({ totalHits: 5 });
});

test("getKey shows a window without counting, and resetKey ends it", async () => {
  const both = await beside({ limit: 2 });
  expect((await both.one("/peek")).body).toBe("null");
  await both.one();
  await both.group.advance("10s");
  expect(JSON.parse((await both.one("/peek")).body)).toMatchObject({ totalHits: 1 });
  expect(await both.statuses(5)).toBe("200 429 429 429 429");
  expect(await both.statuses(["/reset", "/peek", "/", "/", "/"])).toBe("200 200 200 200 429");
  await both.group.advance("61s");
  expect((await both.one("/peek")).body).toBe("null");
});

test("several limiters count apart", async () => {
  const both = await beside({ limit: 2, windowMs: 5000 }, { limit: 3 });
  expect(await both.statuses(3)).toBe("200 200 429");
  await both.group.advance("6500ms");
  expect(await both.statuses(2)).toBe("200 429");
});

test("keys may be long, odd, or no strings", async () => {
  const both = await beside({ limit: 1 });
  await both.checkOddNames();
  expect(await both.statuses(2, 7)).toBe("200 429");
});

test("of concurrent requests to several instances, exactly the limit passes", async () => {
  expect(await (await beside({ limit: 7 })).passedOf(30)).toBe(7);
});

test("a flood of refused requests writes nothing", async () => {
  const both = await beside({ limit: 1 });
  await both.statuses(2);
  expect(await both.entriesOfFlood()).toBe(0);
});

test.for([
  [2, [3, 4, 4, 4]],
  [0, [1, 2, 3, 4, 5, 6]],
] as const)("with the limit %d, a handler sees the counts %j", async ([limit, expected]) => {
  const counts: unknown[] = [];
  const url = await expressApp({
    limit,
    store: expressLimitStore(await memoryStore(), "hits/"),
    handler(request, response) {
      counts.push((Reflect.get(request, "rateLimit") as { used: number }).used);
      response.end();
    },
  });
  for (let count = 0; count < 6; count++) await visit(url);
  expect(counts).toEqual(expected);
});

test("one store for two limiters counts up to the higher limit", async () => {
  const hits = expressLimitStore(await memoryStore(), "hits/");
  hits.init({ windowMs, limit: 5 });
  hits.init({ windowMs, limit: 1 });
  for (let count = 0; count < 5; count++) await hits.increment("ann");
  expect((await hits.increment("ann")).totalHits).toBe(6);
});

test("resetAll ends the windows of its own prefix", async () => {
  const store = await memoryStore();
  const hits = expressLimitStore(store, "é/");
  await Promise.all([hits.increment("ann"), hits.increment("bob"), store.put("other", 1)]);
  expect((await hits.get("ann"))?.totalHits).toBe(1);
  await hits.resetAll();
  expect((await store.list().toArray()).map(({ key }) => key)).toEqual(["other"]);
});
