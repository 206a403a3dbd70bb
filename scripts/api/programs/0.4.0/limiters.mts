// The adapters for rate limiters, called as their frameworks call them; and a fake of some methods.
import assert from "node:assert/strict";
import {
  expressLimitStore,
  fastifyLimitStore,
  nestLimitStore,
  openStore,
  type Store,
} from "quorate";
import { fakeStore } from "quorate/testing";

const hourMs = 3_600_000;
const store = await openStore({ inMemory: true, callTimeoutMs: 600_000, onError() {} });
await store.put("session", "ann", { ttlMs: hourMs });

const express = expressLimitStore(store, "express/");
express.init({ windowMs: hourMs, limit: 5, skipFailedRequests: true });
await express.increment("ann");
const { totalHits, resetTime } = await express.increment("ann");
assert.deepEqual([totalHits, resetTime > new Date()], [2, true]);
await express.decrement("ann");
assert.equal((await express.get("ann"))?.totalHits, 1);
await express.resetKey("ann");
assert.equal(await express.get("ann"), undefined);

const FastifyStore = fastifyLimitStore(Promise.resolve(store), "fastify/");
const current = await new Promise((resolve) => {
  new FastifyStore({}).incr("ann", (error, result) => resolve(error ?? result?.current), hourMs, 5);
});
assert.equal(current, 1);

const nest = nestLimitStore(() => store, "nest/", { passOnStoreError: false });
nest.onModuleInit();
assert.equal((await nest.increment("ann", hourMs, 1, hourMs, "default")).isBlocked, false);
assert.equal((await nest.increment("ann", hourMs, 1, hourMs, "default")).isBlocked, true);
assert.equal(store.status().windows?.droppedCount, 0);

const fake: Store = fakeStore({ increment: async (_, by = 1) => 41 + by }, store);
assert.equal(await fake.increment("visits"), 42);
assert.equal((await fake.get("session"))?.value, "ann");
await store.close();
