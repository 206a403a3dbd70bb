import type { RateLimitOptions, RateLimitPluginOptions } from "@fastify/rate-limit";
import type { FastifyInstance } from "fastify";
import { expect, test } from "vitest";
import { fastifyLimitStore } from "../../src/index.ts";
import { fastifyApp } from "./apps.ts";
import { Beside } from "./beside.ts";

function beside(
  options: RateLimitPluginOptions,
  addRoutes?: (app: FastifyInstance) => void,
): Promise<Beside> {
  return Beside.start((store) =>
    fastifyApp(
      { ...options, ...(store && { store: fastifyLimitStore(store, "hits/") }) },
      addRoutes,
    ),
  );
}

const limited = (rateLimit: RateLimitOptions): object => ({ config: { rateLimit } });

test("a window allows its limit on all plain routes together, and then ends", async () => {
  const both = await beside({ max: 2 });
  expect(await both.statuses(1)).toBe("200");
  await both.group.advance("20500ms");
  expect(await both.statuses(["/other", "/", "/other"])).toBe("200 429 429");
  expect((await both.one()).headers["retry-after"]).toBe("40");
  await both.group.advance("41s");
  expect(await both.statuses(3)).toBe("200 200 429");
});

test("routes with limits of their own count apart, by path, method and constraint", async () => {
  const both = await beside({ max: 1 }, (app) => {
    const one = limited({ max: 1 });
    app.get("/a", { ...one, constraints: { host: "elsewhere" } }, () => "");
    app.get("/a", one, () => "").post("/a", one, () => "");
    app.get("/b/:id", one, () => "").get(`/${"long".repeat(20)}`.repeat(15), one, () => "");
    for (const path of ["/c", "/d"]) app.get(path, limited({ max: 1, groupId: "g" }), () => "");
    for (const path of ["/e", "/f"]) app.get(path, { onRequest: app.rateLimit({}) }, () => "");
  });
  const requests = ["/", "/a", "HEAD /a", "POST /a", "/b/1", "/c", "/d", "/e", "/f"];
  requests.push(`/${"long".repeat(20)}`.repeat(15));
  expect(await both.statuses(requests)).toBe(requests.map(() => 200).join(" "));
  expect(await both.statuses(requests)).toBe(requests.map(() => 429).join(" "));
  expect(await both.statuses(["/b/2"])).toBe("429");
});

test.for<[string, RateLimitOptions, string]>([
  ["max 0", { max: 0 }, "429 429 429 429 429"],
  ["max Infinity", { max: Infinity }, "200 200 200 200 200"],
  ["a function that gives Infinity", { max: () => Infinity }, "200 200 200 200 200"],
  ["a function that gives 0", { max: () => 0 }, "429 429 429 429 429"],
  ["timeWindow 0", { max: 1, timeWindow: 0 }, "200 200 200 200 200"],
  ["timeWindow as text", { max: 1, timeWindow: "2 hours" }, "200 429 429 429 429"],
  ["ban 0", { max: 1, ban: 0 }, "200 403 403 403 403"],
  ["ban 2", { max: 1, ban: 2 }, "200 429 429 403 403"],
  ["max 0 and ban 1", { max: 0, ban: 1 }, "429 403 403 403 403"],
  ["enableDraftSpec", { max: 1, enableDraftSpec: true }, "200 429 429 429 429"],
])("%s works for the plugin and for a route", async ([, options, statuses]) => {
  const both = await beside(options, (app) => app.get("/own", limited(options), () => ""));
  expect(await both.statuses(5)).toBe(statuses);
  expect(await both.statuses(Array<string>(5).fill("/own"))).toBe(statuses);
});

test("with a function as max, refusals count against a higher one", async () => {
  const both = await beside({ max: ({ url }) => (url === "/other" ? 5 : 1) });
  expect(await both.statuses(4)).toBe("200 429 429 429");
  expect(await both.statuses(["/other", "/other"])).toBe("200 429");
});

test("with continueExceeding, each refusal begins the window's time anew", async () => {
  const both = await beside({ max: 1, continueExceeding: true });
  await both.one();
  for (let count = 0; count < 4; count++) {
    await both.group.advance("45s");
    expect((await both.one()).headers["retry-after"]).toBe("60");
  }
  await both.group.advance("62s");
  expect(await both.statuses(2)).toBe("200 429");
});

test("with exponentialBackoff, each refusal doubles the wait", async () => {
  const both = await beside({ max: 1, exponentialBackoff: true });
  await both.one();
  for (const seconds of ["60", "120", "240", "480"]) {
    await both.group.advance("45s");
    expect((await both.one()).headers["retry-after"]).toBe(seconds);
  }
  await both.group.advance("470s");
  expect((await both.one()).headers["retry-after"]).toBe("960");
  await both.group.advance("965s");
  expect(await both.statuses(2)).toBe("200 429");
  await both.statuses(60);
  await both.group.advance("1h");
  expect(await both.statuses(1)).toBe("429");
});

test("refunds do not lift a ban that further refusals have earned", async () => {
  const both = await beside({ max: 1, ban: 1 }, (app) => {
    const check = app.createRateLimit();
    app.get("/refund", { config: { rateLimit: false } }, (request) =>
      check(request, { refund: true }).then(() => ""),
    );
  });
  await both.statuses(8);
  expect(await both.statuses(["/refund", "/refund", "/"])).toBe("200 200 403");
});

test.for([[{ max: 2 }], [undefined]])(
  "createRateLimit(%j) counts, reads and refunds",
  async ([options]) => {
    const both = await beside({ max: 2, global: false }, (app) => {
      const check = app.createRateLimit(options);
      app.get("/count", (request) => check(request));
      app.get("/read", (request) => check(request, { increment: false }));
      app.get("/refund", (request) => check(request, { refund: true }));
    });
    const remaining = async (...requests: string[]): Promise<number[]> => {
      const all = [];
      for (const request of requests) all.push(JSON.parse((await both.one(request)).body));
      return all.map((answer: { remaining: number }) => answer.remaining);
    };
    expect(await remaining("/refund", "/refund", "/refund", "/read")).toEqual([2, 2, 2, 2]);
    expect(await remaining("/count", "/refund", "/refund", "/count")).toEqual([1, 2, 2, 1]);
    await both.group.advance("10s");
    expect(await remaining("/read", "/count", "/count", "/count")).toEqual([1, 0, 0, 0]);
    expect(await remaining("/refund", "/refund", "/refund")).toEqual([0, 0, 1]);
  },
);

test("keys may be long, odd, or no strings", async () => {
  const both = await beside({ max: 1 });
  await both.checkOddNames();
  expect(await both.statuses(2, 7)).toBe("200 429");
});

test("a visitor's key cannot reach the count of another visitor on a route", async () => {
  const both = await beside({ max: 1 }, (app) => app.get("/a", limited({}), () => ""));
  for (const name of ["GET /a/ann", "GET %2Fa/ann"]) await both.one("/", name);
  expect(await both.statuses(["/a"])).toBe("200");
});

test("of concurrent requests to several instances, exactly the limit passes", async () => {
  expect(await (await beside({ max: 7 })).passedOf(30)).toBe(7);
});

test("a flood of refused requests writes nothing", async () => {
  const both = await beside({ max: 1 });
  await both.statuses(3);
  expect(await both.entriesOfFlood()).toBe(0);
});
