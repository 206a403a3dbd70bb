import type { Store } from "@quorate/coordinate";
import { expect } from "vitest";
import { refundRateLimit } from "../../src/limiters/refund.ts";
import { type Check, refused } from "./check.ts";

const key = "hits/zoë";
const window = { limit: 12, windowMs: 3_600_000 };

/** Refunds of rate limits. */
export function refundCases(check: Check): void {
  for (const tolerance of [0, 0.5]) {
    check(`refunds nothing after a window, with a tolerance of ${tolerance}`, [], async (store) => {
      await store.rateLimit(key, { tolerance, cost: 12, ...window });
      await store.expire(key, 1);
      await expect.poll(() => store.get(key), { timeout: 30_000 }).toBeUndefined();
      expect(await refundRateLimit(store, key, { cost: 12 })).toBe(false);
      expect(await refundRateLimit(store, key)).toBe(false);
      expect(await store.get(key)).toBeUndefined();
      expect(await allowedCount(store, tolerance)).toBe(12);
    });

    check(`refunds what was counted, with a tolerance of ${tolerance}`, [], async (store) => {
      expect(await allowedCount(store, tolerance)).toBe(12);
      const lease = (await store.get(key))?.lease;
      expect(await refundRateLimit(store.as("text"), Buffer.from(key))).toBe(true);
      expect(await allowedCount(store, tolerance)).toBe(1);
      const refunds = [5, 5, 5].map((cost) => refundRateLimit(store, key, { cost }));
      expect((await Promise.all(refunds)).filter(Boolean)).toHaveLength(2);
      expect(await store.get(key)).toMatchObject({ value: 2, lease });
      await store.rateLimit(key, { tolerance, ...window });
      await refused(refundRateLimit(store, key, { signal: AbortSignal.abort() }), "aborted");
      expect(await refundRateLimit(store, key, { cost: 3 })).toBe(true);
      expect(await refundRateLimit(store, key)).toBe(false);
      expect(await store.increment(key, -1)).toBe(-1);
    });
  }

  check("refunds nothing for wrong arguments", [], async (store) => {
    await store.rateLimit(key, window);
    const costs = [0, -1, 0.5, NaN, "1", null].map((cost) => ({ cost }));
    for (const options of [...costs, 1, null, { by: 1 }, { timeoutMs: -1 }, { signal: 1 }]) {
      await refused(refundRateLimit(store, key, options as never), "invalid_argument");
    }
    for (const wrong of ["", 1, undefined, "\ud800"]) {
      await refused(refundRateLimit(store, wrong as never), "invalid_argument");
    }
    for (const wrong of [undefined, key, Promise.resolve(store)]) {
      await refused(refundRateLimit(wrong as never, key), "invalid_argument", "an open store");
    }
    expect((await store.get(key))?.value).toBe(1);
    await store.put(key, "text");
    await refused(refundRateLimit(store, key), "malformed", "holds no integer");
  });
}

async function allowedCount(store: Store, tolerance: number): Promise<number> {
  let count = 0;
  while ((await store.rateLimit(key, { tolerance, ...window })).allowed) count += 1;
  return count;
}
