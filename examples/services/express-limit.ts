// express-rate-limit with one count for all instances.
import type { Options } from "express-rate-limit";
import type { Store } from "quorate";

/** The options of a limiter: `app.use(rateLimit(sharedLimit(store, "hits/", 100, 60_000)))`. */
export function sharedLimit(
  store: Store,
  prefix: string,
  limit: number,
  windowMs: number,
): Partial<Options> {
  const hits: Options["store"] = {
    prefix,
    async increment(key) {
      const { count, resetMs } = await store.rateLimit(prefix + key, { limit, windowMs });
      return { totalHits: Math.max(1, count), resetTime: new Date(Date.now() + resetMs) };
    },
    decrement: async (key) => void (await store.increment(prefix + key, -1, { ttlMs: windowMs })),
    resetKey: async (key) => void (await store.delete(prefix + key)),
  };
  return { limit, windowMs, store: hits };
}
