// @fastify/rate-limit with one count for all instances.
import type { FastifyRateLimitStoreCtor } from "@fastify/rate-limit";
import { fastifyLimitStore, type Store } from "quorate";

/** For the option `store`: `app.register(rateLimit, { max: 100, store: sharedHits(store, "hits/") })`. */
export function sharedHits(store: Store, prefix: string): FastifyRateLimitStoreCtor {
  return fastifyLimitStore(store, prefix);
}
