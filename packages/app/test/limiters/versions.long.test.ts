// Each adapter with the two major versions of its library before the one that the other tests use.
// Those of the throttler run on the current NestJS, which the overrides in the root's package.json allow.
import { createRequire } from "node:module";
import type fastifyRateLimit from "@fastify/rate-limit";
import type { Store } from "@quorate/coordinate";
import express from "express";
import { rateLimit as express6 } from "express-rate-limit-6";
import { rateLimit as express7 } from "express-rate-limit-7";
import { fastify } from "fastify";
import * as throttler4 from "nestjs-throttler-4";
import * as throttler5 from "nestjs-throttler-5";
import { describe, expect, onTestFinished, test } from "vitest";
import { until } from "../../../node/test/until.ts";
import { expressLimitStore, fastifyLimitStore, nestLimitStore } from "../../src/index.ts";
import { listening, memoryStore } from "../mounts.ts";
import { nestApp, windowMs } from "./apps.ts";
import { Beside, visit, warnings } from "./beside.ts";

// Each version of Fastify's plugin adds its own types to Fastify, and those would conflict.
const require = createRequire(import.meta.url);

describe.for([
  [6, express6],
  [7, express7],
] as const)("express-rate-limit %i", ([, rateLimit]) => {
  async function start(store: Store | undefined, options: object, work?: () => Promise<void>) {
    const shared = store && { store: expressLimitStore(store, "hits/") };
    const app = express()
      // oxlint-disable-next-line typescript/no-deprecated -- version 6 knows only this name
      .use(rateLimit({ windowMs, max: 2, ...options, ...shared }))
      .get("/", (_, response) => Promise.resolve(work?.()).then(() => response.end()));
    return (await listening(app)).url;
  }

  test("limits, writes nothing for a flood, and ends its window", async () => {
    const both = await Beside.start((store) => start(store, {}));
    expect(await both.statuses(4)).toBe("200 200 429 429");
    expect(await both.entriesOfFlood()).toBe(0);
    // The own store of version 6 ends windows by a real timer.
    await both.group.advance("62s");
    expect((await visit(both.urls[0] ?? "")).status).toBe(200);
  });

  test("refunds", async () => {
    const both = await Beside.start((store) => start(store, { skipFailedRequests: true }));
    expect(await both.statuses(["/absent", "/", "/absent", "/", "/"])).toBe("404 200 404 200 429");
  });

  test("survives a refund that fails", async () => {
    const warned = warnings();
    const store = await memoryStore();
    const url = await start(store, { skipSuccessfulRequests: true }, () => store.close());
    expect((await visit(url)).status).toBe(200);
    await until("the refund has failed", () => warned.length > 0);
    expect(warned).toEqual([expect.stringContaining("a refund of the limiter")]);
  });
});

describe.for([
  [9, require("fastify-4"), require("fastify-rate-limit-9")],
  [10, fastify, require("fastify-rate-limit-10")],
] as [number, typeof fastify, typeof fastifyRateLimit][])(
  "@fastify/rate-limit %i",
  ([, create, plugin]) => {
    test("limits with the options of the plugin and of routes", async () => {
      const routes = [
        [{ max: 1, timeWindow: "30 seconds" }, "200 429 429"],
        [{ max: 1, ban: 1 }, "200 429 403"],
        [{ max: () => 1, ban: 1 }, "200 429 403"],
        [{ max: 1, continueExceeding: true }, "200 429 429"],
        [{ max: windowMs, ban: 1 }, "200 200 200"],
      ] as const;
      const both = await Beside.start(async (store) => {
        const app = create({ forceCloseConnections: true });
        onTestFinished(() => app.close());
        const shared = store && { store: fastifyLimitStore(store, "hits/") };
        await app.register(plugin, { max: 2, timeWindow: windowMs, ...shared });
        app.get("/", () => "");
        for (const [at, [rateLimit]] of routes.entries()) {
          app.get(`/${at}`, { config: { rateLimit } }, () => "");
        }
        return app.listen({ host: "127.0.0.1", port: 0 });
      });
      for (const [at, [, statuses]] of routes.entries()) {
        expect(await both.statuses(Array<string>(3).fill(`/${at}`))).toBe(statuses);
      }
      expect(await both.statuses(3)).toBe("200 200 429");
      await both.group.advance("40500ms");
      expect(await both.statuses(["/", "/0", "/3", "/4"])).toBe("429 200 429 200");
      await both.group.advance("22s");
      expect(await both.statuses(["/", "/3"])).toBe("200 429");
    });
  },
);

const throttlers = {
  4: (store: Store | undefined) => {
    const shared = store && { storage: nestLimitStore(store, "hits/", { ttlUnit: "seconds" }) };
    const options: throttler4.ThrottlerModuleOptions = { limit: 2, ttl: 60, ...shared };
    return nestApp(options as never, throttler4 as never);
  },
  5: (store: Store | undefined) => {
    const shared = store && { storage: nestLimitStore(store, "hits/") };
    const options: throttler5.ThrottlerModuleOptions = {
      throttlers: [{ limit: 2, ttl: windowMs }],
      ...shared,
    };
    return nestApp(options as never, throttler5 as never);
  },
};

test.for(Object.entries(throttlers))(
  "@nestjs/throttler %s limits for its ttl",
  async ([, start]) => {
    const both = await Beside.start(start);
    expect(await both.statuses(["/", "/", "/", "/other"])).toBe("200 200 429 200");
    // The throttler's own storage forgets requests by real timers.
    const [url = ""] = both.urls;
    await both.group.advance("40500ms");
    expect((await visit(url)).headers["retry-after"]).toBe("20");
    await both.group.advance("22s");
    expect((await visit(url)).status).toBe(200);
  },
);
