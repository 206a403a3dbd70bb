import { countMax, type LimitSource, segmentOf, type Window, Windows } from "./windows.ts";

/** The hits of a visitor, as `express-rate-limit` takes them. */
interface ExpressHits {
  totalHits: number;
  resetTime: Date;
}

/** The options of `express-rate-limit` that concern its store. */
interface ExpressLimitOptions {
  readonly windowMs: number;
  readonly limit?: unknown;
  readonly skipFailedRequests?: boolean;
  readonly skipSuccessfulRequests?: boolean;
}

/** What `express-rate-limit` takes as its option `store`. */
interface ExpressLimitStore {
  readonly prefix: string;
  init(options: ExpressLimitOptions): void;
  increment(key: string): Promise<ExpressHits>;
  get(key: string): Promise<ExpressHits | undefined>;
  decrement(key: string): Promise<void>;
  resetKey(key: string): Promise<void>;
  /** Deletes all keys that have the prefix. */
  resetAll(): Promise<void>;
}

/**
 * Creates a store for `express-rate-limit`, with which all instances share their counts. Give each
 * limiter a store of its own, with a `prefix` that no other keys have. Throws `invalid_argument` if
 * an argument is wrong.
 *
 * While the group is out of reach, requests fail at once, or pass if the limiter has
 * `passOnStoreError`.
 *
 * @example
 * ```ts
 * import express from "express";
 * import { rateLimit } from "express-rate-limit";
 * import { defaultStore, expressLimitStore } from "quorate";
 *
 * const store = expressLimitStore(defaultStore, "hits/");
 * express().use(rateLimit({ limit: 100, windowMs: 60_000, store })).listen(3000);
 * ```
 */
export function expressLimitStore(store: LimitSource, prefix: string): ExpressLimitStore {
  const windows = new Windows(store, prefix);
  let windowMs = 60_000;
  let countedMax: number | undefined;
  return {
    prefix,
    init(options) {
      windowMs = options.windowMs;
      // The library advises against one store for several limiters, but lets it pass.
      countedMax = Math.max(countedMax ?? 0, countedMaxOf(options));
      windows.prepare();
    },
    async increment(key) {
      return hitsOf(await windows.hit(segmentOf(key), windowMs, countedMax ?? countMax));
    },
    async get(key) {
      const window = await windows.read(segmentOf(key));
      return window && hitsOf(window);
    },
    decrement: (key) => windows.refund(segmentOf(key), windowMs),
    resetKey: (key) => windows.reset(segmentOf(key)),
    resetAll: () => windows.resetAll(),
  };
}

/**
 * How many hits of a window must be written. A refusal must be if it may be refunded, or if a later
 * request may have a higher limit. Limiters that only want the count, in order to slow visitors down,
 * have the limit 0. The first refusal always counts, since handlers recognize it by `used === limit + 1`.
 */
function countedMaxOf(options: ExpressLimitOptions): number {
  const { limit, skipFailedRequests, skipSuccessfulRequests } = options;
  if (skipFailedRequests || skipSuccessfulRequests) return countMax;
  return typeof limit === "number" && limit >= 1 ? limit + 1 : countMax;
}

function hitsOf({ count, leftMs }: Window): ExpressHits {
  return { totalHits: count, resetTime: new Date(Date.now() + leftMs) };
}
