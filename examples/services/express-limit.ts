// express-rate-limit with one count for all instances.
import type { Options } from "express-rate-limit";
import { expressLimitStore, type Store } from "quorate";

/** The options of a limiter: `app.use(rateLimit(sharedLimit(store, "hits/", 100, 60_000)))`. */
export function sharedLimit(
  store: Store,
  prefix: string,
  limit: number,
  windowMs: number,
): Partial<Options> {
  return { limit, windowMs, store: expressLimitStore(store, prefix) };
}
