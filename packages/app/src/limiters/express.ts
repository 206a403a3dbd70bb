import { checkFields } from "@quorate/coordinate";
import { ignoreError, messageOf, RaftError, shown } from "@quorate/core";
import { Alerts } from "@quorate/runtime";
import {
  countMax,
  type LimitSource,
  type LimitStoreOptions,
  segmentOf,
  warnOfMiscount,
  type VisitorWindow,
  VisitorWindows,
} from "./windows.ts";

/** The hits of a visitor, as `express-rate-limit` takes them. */
interface ExpressHits {
  totalHits: number;
  resetTime: Date;
}

/** The options of `express-rate-limit` that concern its store. */
interface ExpressLimitOptions {
  readonly windowMs: number;
  readonly limit?: unknown;
  /** The name of `limit` before version 7. */
  readonly max?: unknown;
  readonly skipFailedRequests?: boolean;
  readonly skipSuccessfulRequests?: boolean;
}

/** What `express-rate-limit` takes as its option `store`. */
interface ExpressLimitStore {
  readonly prefix: string;
  init(options: ExpressLimitOptions): void;
  increment(key: string): Promise<ExpressHits>;
  get(key: string): Promise<ExpressHits | undefined>;
  /** Never rejects. A refund that fails causes a warning. */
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
 * A refused request is only a read, unless the limiter has `skipFailedRequests`,
 * `skipSuccessfulRequests`, or a `limit` that is a function or 0. Where it is only a read,
 * `request.rateLimit.used` stops growing at `limit + 2`, and the count of `getKey` at `limit + 1`.
 * For the exact count, give `limit` as a function. With a tolerance, `used` may skip `limit + 1`.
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
export function expressLimitStore(
  store: LimitSource,
  prefix: string,
  options: LimitStoreOptions = {},
): ExpressLimitStore {
  checkFields("the options of expressLimitStore", options, { tolerance: "other" });
  const windows = new VisitorWindows(store, prefix, options.tolerance);
  let windowMs = 60_000;
  let countedMax: number | undefined;
  let allowedMax: number | undefined;
  const failures = new Alerts();
  /** Warns if `call` fails, which also keeps its rejection from ending the process if nobody awaits it. */
  const watched = (action: string, call: Promise<void>): Promise<void> => {
    call.then(
      () => failures.clear(action),
      (cause: unknown) => {
        if (failures.note(action)) warnOfMiscount(uncorrected(prefix, action, cause));
      },
    );
    return call;
  };
  return {
    prefix,
    init(limiter) {
      windowMs = limiter.windowMs;
      // The library advises against one store for several limiters, but lets it pass.
      countedMax = Math.max(countedMax ?? 0, countedMaxOf(limiter));
      allowedMax = Math.min(allowedMax ?? countMax, ...limitsOf(limiter));
      windows.declare("", windowMs);
    },
    async increment(key) {
      return hitsOf(
        await windows.hit(
          segmentOf(key),
          windowMs,
          countedMax ?? countMax,
          allowedMax === 0 ? undefined : allowedMax,
        ),
      );
    },
    async get(key) {
      const window = await windows.read(segmentOf(key));
      return window && hitsOf(window);
    },
    // The library awaits a refund in a listener of the response, where many of its versions catch nothing.
    decrement: (key) => watched("refund", windows.refund(segmentOf(key))).catch(ignoreError),
    resetKey: (key) => watched("reset", windows.reset(segmentOf(key))),
    resetAll: () => watched("reset", windows.resetAll()),
  };
}

/**
 * How many hits of a window must be written. A refusal must be if it may be refunded, or if a later
 * request may have a higher limit. Limiters that only want the count, in order to slow visitors down,
 * have the limit 0. The first refusal always counts, since handlers recognize it by `used === limit + 1`.
 */
function countedMaxOf(options: ExpressLimitOptions): number {
  if (options.skipFailedRequests || options.skipSuccessfulRequests) return countMax;
  return Math.max(...limitsOf(options).map((limit) => (limit > 0 ? limit + 1 : countMax)));
}

/**
 * The limits that may apply, with 0 for one that is not a fixed number. If both names of the option are
 * given, the library's version decides between them.
 */
function limitsOf({ max, limit = max }: ExpressLimitOptions): number[] {
  return [limit, max ?? limit].map((one) => (typeof one === "number" && one >= 1 ? one : 0));
}

function uncorrected(prefix: string, action: string, cause: unknown): RaftError {
  const { code, reason, outcome } =
    cause instanceof RaftError ? cause : new RaftError("unavailable", messageOf(cause));
  const effect = "so requests may stay counted until their window ends";
  const message = `a ${action} of the limiter ${shown(prefix)} has failed, ${effect}: ${reason}`;
  return new RaftError(code, message, { cause, outcome });
}

function hitsOf({ count, leftMs }: VisitorWindow): ExpressHits {
  return { totalHits: count, resetTime: new Date(Date.now() + leftMs) };
}
