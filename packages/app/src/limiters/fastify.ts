import { checkFields } from "@quorate/coordinate";
import { asError } from "@quorate/core";
import { ttlMsMax } from "@quorate/store";
import {
  countMax,
  type LimitSource,
  type LimitStoreOptions,
  segmentOf,
  type VisitorWindow,
  VisitorWindows,
} from "./windows.ts";

/** A call of `@fastify/rate-limit` to its store. Version 9 passes `max` and `ban` as the numbers. */
type FastifyLimitCall = (
  key: string,
  callback: (error: Error | null, result?: { current: number; ttl: number }) => void,
  timeWindow?: number,
  max?: number,
) => void;

/** An instance of the class that `@fastify/rate-limit` takes as its option `store`. */
interface FastifyLimitStore {
  readonly incr: FastifyLimitCall;
  readonly read: FastifyLimitCall;
  readonly decr: FastifyLimitCall;
  child(options: object): FastifyLimitStore;
}

/** The options of the plugin or of a route that concern the store. */
interface Settings {
  readonly max?: unknown;
  readonly timeWindow?: unknown;
  readonly ban?: number;
  readonly continueExceeding?: boolean;
  readonly exponentialBackoff?: boolean;
  /** This is empty for a limiter that `createRateLimit` or `rateLimit` has made. */
  readonly routeInfo?: { readonly method?: string | string[]; readonly url?: string };
}

/**
 * Creates a store for `@fastify/rate-limit`, with which all instances share their counts. Give each
 * registration of the plugin a `prefix` that no other keys have. Routes with limits of their own
 * count apart. Throws `invalid_argument` if an argument is wrong.
 *
 * While the group is out of reach, requests fail at once, or pass if the limiter has `skipOnError`.
 *
 * A refused request is only a read, except with `continueExceeding`, `exponentialBackoff`, a `max`
 * that is a function, a `ban` that is not a route's own, or options for `createRateLimit` or
 * `rateLimit`, and once the limiter has refunded a request. This store differs from the plugin's
 * own in two ways:
 *
 * - A window keeps the length that `timeWindow` gave for its first request, as it does with Redis.
 * - The option `cache` has no effect.
 *
 * @example
 * ```ts
 * import rateLimit from "@fastify/rate-limit";
 * import { fastify } from "fastify";
 * import { defaultStore, fastifyLimitStore } from "quorate";
 *
 * const app = fastify();
 * await app.register(rateLimit, { max: 100, store: fastifyLimitStore(defaultStore, "hits/") });
 * await app.listen({ port: 3000 });
 * ```
 */
export function fastifyLimitStore(
  store: LimitSource,
  prefix: string,
  options: LimitStoreOptions = {},
): new (options: object) => FastifyLimitStore {
  checkFields("the options of fastifyLimitStore", options, { tolerance: "other" });
  const windows = new VisitorWindows(store, prefix, options.tolerance);
  return class extends Limiter {
    constructor(settings: object) {
      super(windows, settings, "", new Map());
      windows.prepare();
    }
  };
}

/** The counts of the plugin as a whole, or of one route. */
class Limiter implements FastifyLimitStore {
  readonly #windows: VisitorWindows;
  readonly #settings: Settings;
  readonly #folder: string;
  /** How many limiters of this registration have each name. */
  readonly #nameCounts: Map<string, number>;
  /** Refusals must be written if they may be refunded, or if a later request may have a higher limit. */
  #countsAll: boolean;

  constructor(
    windows: VisitorWindows,
    settings: Settings,
    folder: string,
    names: Map<string, number>,
  ) {
    this.#windows = windows;
    this.#settings = settings;
    this.#folder = folder;
    this.#nameCounts = names;
    const { max, ban, routeInfo } = settings;
    const isCalledByHand = routeInfo !== undefined && routeInfo.url === undefined;
    // `createRateLimit()` refunds the plugin's own counts, in any instance and at any time.
    const mayLiftBan = routeInfo === undefined && (ban ?? -1) >= 0;
    this.#countsAll = typeof max === "function" || isCalledByHand || mayLiftBan;
  }

  readonly incr: FastifyLimitCall = (key, callback, first, second) => {
    const { timeWindow, exponentialBackoff } = this.#settings;
    const [windowMs = NaN, max = countMax] = omitsWindow(this.#settings, first, second)
      ? [Number(timeWindow), first]
      : [first, second];
    if (typeof timeWindow === "number" && exponentialBackoff !== true) {
      this.#windows.declare(this.#folder, timeWindow);
    }
    answer(callback, this.#hit(this.#pathOf(key), windowMs, max));
  };

  readonly read: FastifyLimitCall = (key, callback) => {
    answer(callback, this.#windows.read(this.#pathOf(key)));
  };

  readonly decr: FastifyLimitCall = (key, callback) => {
    this.#countsAll = true;
    const path = this.#pathOf(key);
    const refunded = this.#windows.refund(path).then(() => this.#windows.read(path));
    answer(callback, refunded);
  };

  /**
   * A limiter must have the same name in all instances. That is its route, or else its limits. Those
   * that are alike even so, such as routes that differ in their constraints, are numbered in order.
   */
  child(settings: Settings): FastifyLimitStore {
    const { routeInfo: { method, url } = {}, max, timeWindow } = settings;
    const limits = [max, timeWindow].map((value) => (typeof value === "number" ? value : "any"));
    const name = url === undefined ? limits.join(" in ") : `${String(method)} ${url}`;
    const number = (this.#nameCounts.get(name) ?? 0) + 1;
    this.#nameCounts.set(name, number);
    const folder = `${segmentOf(number === 1 ? name : `${number} ${name}`)}/`;
    return new Limiter(this.#windows, settings, folder, this.#nameCounts);
  }

  async #hit(path: string, windowMs: number, max: number): Promise<VisitorWindow> {
    const { ban = -1, continueExceeding, exponentialBackoff } = this.#settings;
    const punishes = continueExceeding || exponentialBackoff;
    const countedMax = this.#countsAll || punishes ? countMax : max + Math.max(0, ban);
    // These options take every hit above `max` for a refusal, and would punish those that were tolerated.
    const allowedMax = ban > 0 || exponentialBackoff === true ? undefined : max;
    const window = await this.#windows.hit(path, windowMs, countedMax, allowedMax, max);
    const { count } = window;
    if (!punishes || count <= max || count === 1) return window;
    const waitMsAt = (hits: number): number =>
      Math.min(windowMs * (continueExceeding ? 1 : 2 ** (hits - max - 1)), Number.MAX_SAFE_INTEGER);
    // A later refusal may have overtaken this one, and its wait must not be cut short.
    for (let waitMs = waitMsAt(count); ;) {
      const restart = await this.#windows.restart(path, waitMs, { by: 0, min: 1, max: countMax });
      if (restart?.succeeded !== true) return window;
      const latestMs = waitMsAt(restart.value ?? count);
      if (Math.min(latestMs, ttlMsMax) <= waitMs) return { count, leftMs: waitMsAt(count) };
      waitMs = latestMs;
    }
  }

  #pathOf(key: string): string {
    return this.#folder + segmentOf(key);
  }
}

/**
 * Whether the numbers of a call are `max` and `ban`, as before version 10, and not `timeWindow` and `max`.
 * The plugin does not tell its version, so they are compared with its settings, of which some may be equal.
 */
function omitsWindow({ timeWindow, max, ban }: Settings, first?: number, second?: number): boolean {
  if (second === undefined) return timeWindow !== undefined;
  if (second !== ban || typeof timeWindow !== "number") return false;
  return first !== timeWindow || first === max || second < 0;
}

function answer(
  callback: Parameters<FastifyLimitCall>[1],
  call: Promise<VisitorWindow | undefined>,
): void {
  call.then(
    (window) => callback(null, { current: window?.count ?? 0, ttl: window?.leftMs ?? 0 }),
    (error: unknown) => callback(asError(error)),
  );
}
