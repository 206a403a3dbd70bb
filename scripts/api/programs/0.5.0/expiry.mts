// `expire` on a store and on a fake, and rate limits with a tolerance, directly and through the adapters.
import assert from "node:assert/strict";
import {
  expressLimitStore,
  fastifyLimitStore,
  nestLimitStore,
  openStore,
  type QuorateStore,
} from "quorate";
import { fakeStore } from "quorate/testing";

const hourMs = 3_600_000;
const store = await openStore({ inMemory: true, callTimeoutMs: 600_000, onError() {} });
const sessions: QuorateStore<string> = store.as("text");
await sessions.put("session", "ann");
assert.equal(await sessions.expire("session", hourMs), true);
assert.equal(await sessions.expire("missing", hourMs, { timeoutMs: 600_000 }), false);
const session = await sessions.get("session");
assert.equal(session?.value, "ann");
assert.ok(session.lease);

const fake: QuorateStore = fakeStore({ expire: async (key) => key === "missing" }, store);
assert.equal(await fake.expire("missing", hourMs), true);

const tolerant = { tolerance: 0.1 };
let allowedCount = 0;
for (let call = 0; call < 150; call++) {
  const { allowed } = await store.rateLimit("calls", { limit: 100, windowMs: hourMs, ...tolerant });
  if (allowed) allowedCount++;
}
assert.ok(allowedCount >= 100 && allowedCount <= 110, `${allowedCount} calls were allowed`);

const express = expressLimitStore(store, "express/", tolerant);
express.init({ windowMs: hourMs, max: 100 });
assert.equal((await express.increment("ann")).totalHits, 1);

const FastifyStore = fastifyLimitStore(store, "fastify/", { tolerance: undefined });
const fastify = new FastifyStore({ timeWindow: hourMs, max: 100 });
const current = await new Promise((resolve) => {
  fastify.incr("ann", (error, result) => resolve(error ?? result?.current));
});
assert.equal(current, 1);

const nest = nestLimitStore(store, "nest/", { ttlUnit: "seconds" });
assert.ok((await nest.increment("ann", 3600)).timeToExpire > 60);
await store.close();
