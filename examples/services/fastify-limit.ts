// @fastify/rate-limit with one count for all instances.
import type { FastifyRateLimitStore, FastifyRateLimitStoreCtor } from "@fastify/rate-limit";
import type { Store } from "quorate";

/** For the option `store`: `app.register(rateLimit, { max: 100, store: sharedHits(store, "hits/") })`. */
export function sharedHits(store: Store, prefix: string): FastifyRateLimitStoreCtor {
  return class implements FastifyRateLimitStore {
    incr(...[key, done, windowMs, limit]: Parameters<FastifyRateLimitStore["incr"]>): void {
      store
        .rateLimit(prefix + key, { limit, windowMs })
        .then(({ count, resetMs }) => done(null, { current: count, ttl: resetMs }), done);
    }

    /** A route with a limit of its own. */
    child(
      options: object & { routeInfo?: { method: string; url: string } },
    ): FastifyRateLimitStore {
      const route = [options.routeInfo?.method, options.routeInfo?.url].join(" ");
      return new (sharedHits(store, `${prefix}${route}/`))({});
    }
  };
}
