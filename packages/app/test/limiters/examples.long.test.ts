import { once } from "node:events";
import type { AddressInfo } from "node:net";
import fastifyRateLimit from "@fastify/rate-limit";
import express from "express";
import { rateLimit } from "express-rate-limit";
import { fastify } from "fastify";
import { openStore, type Store } from "quorate";
import { expect, onTestFinished, test } from "vitest";
import { fetchFresh } from "../../../../scripts/processes/fetch.ts";
import { sharedLimit } from "../../../../examples/services/express-limit.ts";
import { sharedHits } from "../../../../examples/services/fastify-limit.ts";
import { expressApp } from "./apps.ts";
import { visit } from "./beside.ts";

const hour = 3_600_000;

async function expressUrl(store: Store): Promise<string> {
  const app = express()
    .use("/login", rateLimit(sharedLimit(store, "login/", 1, hour)))
    .get("/login", (_, response) => void response.end())
    .use(rateLimit(sharedLimit(store, "hits/", 3, hour)))
    .get("/", (_, response) => void response.end());
  const server = app.listen(0, "127.0.0.1");
  onTestFinished(() => void server.close());
  await once(server, "listening");
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

async function fastifyUrl(store: Store): Promise<string> {
  const app = fastify();
  onTestFinished(() => app.close());
  await app.register(fastifyRateLimit, {
    max: 3,
    timeWindow: hour,
    store: sharedHits(store, "hits/"),
  });
  app.get("/", () => "");
  app.get("/login", { config: { rateLimit: { max: 1 } } }, () => "");
  return app.listen({ host: "127.0.0.1", port: 0 });
}

test.each([expressUrl, fastifyUrl])("two servers share their limits: %o", async (start) => {
  const store = await openStore({ inMemory: true });
  onTestFinished(() => store.close());
  const urls = [await start(store), await start(store)];
  const answers = [];
  for (const [at, path] of ["/", "/", "/login", "/login", "/", "/"].entries()) {
    answers.push(await fetchFresh(urls[at % 2] + path));
  }
  expect(answers.map(({ status }) => status)).toEqual([200, 200, 200, 429, 200, 429]);
  expect(Math.ceil(Number(answers.at(-1)?.headers.get("retry-after")) / 1801)).toBe(2);
});

test.for([
  [{ limit: 3 }, [200, 200, 200, 429, 429]],
  [{ limit: 0 }, [429, 429, 429, 429, 429]],
  [{ skipFailedRequests: true }, [200, 429, 429, 429, 429]],
] as const)("the options of sharedLimit can be overridden with %j", async ([more, expected]) => {
  const store = await openStore({ inMemory: true });
  onTestFinished(() => store.close());
  const url = await expressApp({ ...sharedLimit(store, "hits/", 1, hour), ...more });
  const statuses = [];
  for (const _ of expected) statuses.push((await visit(url)).status);
  expect(statuses).toEqual(expected);
});
