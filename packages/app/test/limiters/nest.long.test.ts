import type { ThrottlerOptions } from "@nestjs/throttler";
import { expect, test } from "vitest";
import { nestLimitStore } from "../../src/index.ts";
import { nestApp, windowMs as ttl } from "./apps.ts";
import { Beside, visit, visitorOf } from "./beside.ts";

function beside(...throttlers: ThrottlerOptions[]): Promise<Beside> {
  return Beside.start((store) =>
    nestApp({ throttlers, ...(store && { storage: nestLimitStore(store, "hits/") }) }),
  );
}

async function waitsOf(both: Beside): Promise<unknown[]> {
  const waits = [];
  for (const _ of both.urls) waits.push((await both.one()).headers["retry-after"]);
  return waits;
}

test("each route has its count, and a decorator overrides the limit", async () => {
  const both = await beside({ limit: 2, ttl });
  expect(await both.statuses(["/", "/other", "/strict"])).toBe("200 200 200");
  await both.group.advance("20500ms");
  expect(await both.statuses(["/", "/other", "/strict", "/"])).toBe("200 200 429 429");
  expect(await both.statuses(1, "bob")).toBe("200");
});

test.for([
  ["as long as a window by default", undefined, 60],
  ["longer than its window", 300_000, 300],
  ["shorter than its window", 15_000, 15],
] as const)("a block is %s, and then counting begins anew", async ([, blockDuration, seconds]) => {
  const both = await beside({ limit: 3, ttl, ...(blockDuration && { blockDuration }) });
  expect(await both.statuses(3)).toBe("200 200 200");
  await both.group.advance("20s");
  expect(await waitsOf(both)).toEqual(Array(3).fill(`${seconds}`));
  await both.group.advance(seconds * 1000 - 4500);
  expect(await waitsOf(both)).toEqual(["5", "5", "5"]);
  await both.group.advance("6s");
  // The headers differ here: the throttler's own storage still announces the end of an earlier window.
  expect(await both.passedOf(5)).toBe(3);
});

test("without a block, requests are refused until the window ends", async () => {
  const both = await beside({ limit: 2, ttl, blockDuration: 0 });
  await both.statuses(2);
  await both.group.advance("20500ms");
  expect(await waitsOf(both)).toEqual(["40", "40", "40"]);
  await both.group.advance("41s");
  expect(await both.statuses(3)).toBe("200 200 429");
});

test("named throttlers count and block apart", async () => {
  const both = await beside(
    { name: "short", limit: 2, ttl: 5000 },
    { name: "long", limit: 3, ttl },
  );
  expect(await both.statuses(2)).toBe("200 200");
  expect((await both.one()).headers).toEqual({ "retry-after-short": "5" });
  await both.group.advance("6500ms");
  expect(await both.statuses(1)).toBe("200");
  expect((await both.one()).headers).toMatchObject({ "retry-after-long": "60" });
});

test.for([
  [0, "429 429 429"],
  [1.5, "200 429 429"],
  [Infinity, "200 200 200"],
] as const)("the limit may be %d", async ([limit, statuses]) => {
  expect(await (await beside({ limit, ttl })).statuses(3)).toBe(statuses);
});

test("a block also holds for a request with a higher limit", async () => {
  let limit = 1;
  const both = await beside({ limit: () => limit, ttl });
  expect(await both.statuses(2)).toBe("200 429");
  limit = Infinity;
  expect(await both.statuses(3)).toBe("429 429 429");
});

test("keys may be long or odd", async () => {
  const generateKey: ThrottlerOptions["generateKey"] = (context) =>
    visitorOf(context.switchToHttp().getRequest());
  await (await beside({ limit: 1, ttl, generateKey })).checkOddNames();
});

test("of concurrent requests to several instances, exactly the limit passes", async () => {
  const both = await beside({ limit: 7, ttl, blockDuration: 300_000 });
  expect(await both.passedOf(30)).toBe(7);
  expect(await waitsOf(both)).toEqual(["300", "300", "300"]);
});

test.for([0, ttl])("a flood writes nothing, with a block of %d ms", async (blockDuration) => {
  const both = await beside({ limit: 1, ttl, blockDuration });
  await both.statuses(2);
  expect(await both.entriesOfFlood()).toBe(0);
});

test("windows are fixed as in Redis, where the throttler's own slide", async () => {
  const { group, urls } = await beside({ limit: 2, ttl });
  const statuses = [];
  for (const pause of ["50s", "12s", 0, 0, 0] as const) {
    statuses.push((await visit(urls[0] ?? "")).status);
    await group.advance(pause);
  }
  expect(statuses).toEqual([200, 200, 200, 200, 429]);
});
