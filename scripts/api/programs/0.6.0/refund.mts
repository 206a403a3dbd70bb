// A refund of a rate limit, and the count of calls with a tolerance.
import assert from "node:assert/strict";
import { openStore, refundRateLimit } from "quorate";

const store = await openStore({ inMemory: true, callTimeoutMs: 600_000, onError() {} });
const limit = { limit: 100, windowMs: 3_600_000 };
await store.rateLimit("calls", { ...limit, cost: 5 });
assert.equal(await refundRateLimit(store, "calls", { cost: 2 }), true);
assert.equal(await refundRateLimit(store, "missing"), false);
assert.equal((await store.rateLimit("calls", limit)).count, 4);

await store.rateLimit("tolerant", { ...limit, tolerance: 0.1 });
const counts: { callCount: number; atOnceCount: number } | undefined = store.status().tolerance;
assert.equal(counts?.callCount, 1);
await store.close();
