import { createHash } from "node:crypto";
import {
  checkTolerance,
  DefaultFollower,
  type CallName,
  hooksOf,
  invalid,
  type RateLimit,
  type Store,
} from "@quorate/coordinate";
import { ignoreError, inSection, RaftError, shown } from "@quorate/core";
import { UnfakedClock } from "@quorate/node";
import { Alerts, allEnded } from "@quorate/runtime";
import {
  counterIn,
  type Increment,
  type Incremented,
  type LeaseId,
  noLease,
  ttlMsMax,
} from "@quorate/store";
import type { MemberStore } from "../open-store.ts";
import { onError } from "../shared.ts";
import { Breaker, type Target } from "./breaker.ts";
import { countersOf, unlessTooOld } from "./counters.ts";
import { refundRateLimit } from "./refund.ts";

/**
 * A store, the promise of one, or a function that gives either, such as `defaultStore`.
 *
 * An adapter also takes a key prefix of 1 to 512 bytes. A request waits for the store until its timeout. A
 * function that fails is called again at a later request.
 *
 * An adapter that is given `defaultStore` itself follows each default store that is opened later, as by the
 * next test. It never opens one again that was closed after the adapter was made.
 */
export type LimitSource = Store | PromiseLike<Store> | (() => Store | PromiseLike<Store>);

/** The options that all adapters have. */
export interface LimitStoreOptions {
  /**
   * The fraction of a limit, from 0 to 1, by which a visitor may exceed it. In return, most requests do not
   * wait for the group.
   *
   * @default 0: limits are exact
   */
  readonly tolerance?: number | undefined;
}

/** The state of one visitor's window. */
export interface VisitorWindow {
  readonly count: number;
  /** How long the window still lasts, in milliseconds. */
  readonly leftMs: number;
}

type LimitedStore = Store & Partial<Pick<MemberStore, "replica">>;

/** A count that no window reaches. A few times as much is still a safe integer. */
export const countMax = 1e15;

/** With these limits, a prefix and two segments fit into a key. */
const prefixBytesMax = 512;
const segmentLengthMax = 200;

/** Limiters with one source share a breaker, so that a request does not wait for each in turn. */
const breakers = new WeakMap<LimitSource, Breaker>();

/** The length of the windows that this process keeps in each raw store, by the prefix of their keys. */
const lengths = new WeakMap<object, Map<string, number>>();
/** By how many milliseconds a member may overestimate the time that a window has left. */
const overestimateMs = 2000;

/**
 * Returns `name`, which a visitor may have chosen, as a short part of a key that has no slash.
 * Different names give different segments. A name that is long, or not printable ASCII, is hashed.
 */
export function segmentOf(name: unknown): string {
  const text = String(name);
  const escaped = text.replaceAll(/[%/#]/g, (character) => encodeURIComponent(character));
  if (escaped.length <= segmentLengthMax && /^[ -~]*$/.test(escaped)) return escaped;
  // Unlike UTF-8, UTF-16 keeps the halves of surrogate pairs apart.
  return `#${createHash("sha256").update(text, "utf16le").digest("base64url")}`;
}

/**
 * The windows of one limiter: what the adapters have in common. A `path` is what follows the prefix
 * in a key, and is made of at most two segments. All calls go through a breaker.
 */
export class VisitorWindows {
  readonly #source: LimitSource;
  readonly #follower: DefaultFollower;
  readonly #prefix: string;
  readonly #tolerance: number;
  readonly #breaker: Breaker;
  /** The refunds and resets that are under way, by path. These promises never reject. */
  readonly #corrections = new Map<string, Promise<unknown>>();
  /** The lengths that `declare` was given, by folder. */
  readonly #lengths = new Map<string, number>();
  readonly #alerts = new Alerts();
  #opening: Promise<Store> | undefined;
  #store: LimitedStore | undefined;

  readonly #target: Target = {
    probe: async () => {
      const { raw } = await this.#open();
      return raw.increment({ key: this.#bytesOf(""), by: 0, max: Number.MIN_SAFE_INTEGER });
    },
    leaderlessMs: () => this.#current()?.replica?.status().strain.leaderlessMs ?? 0,
  };

  /** Throws `invalid_argument`. */
  constructor(source: LimitSource, prefix: string, tolerance = 0) {
    checkTolerance(tolerance);
    const isSource =
      typeof source === "function" ||
      (typeof source === "object" && source !== null && ("then" in source || "get" in source));
    if (!isSource) throw noStore(source);
    if (typeof prefix !== "string" || prefix === "" || Buffer.byteLength(prefix) > prefixBytesMax) {
      throw invalid(
        `a limiter needs a prefix of 1 to ${prefixBytesMax} bytes, such as "hits/": got ${shown(prefix)}`,
      );
    }
    this.#source = source;
    this.#follower = new DefaultFollower(source);
    this.#prefix = prefix;
    this.#tolerance = tolerance;
    this.#breaker = breakers.get(source) ?? new Breaker(new UnfakedClock());
    breakers.set(source, this.#breaker);
    if (typeof source !== "function") this.prepare();
  }

  /** Begins to open the store, so that the first request finds it open. A failure is left to that request. */
  prepare(): void {
    this.#open().catch(ignoreError);
  }

  /**
   * Says that all windows in `folder`, which is empty or ends with a slash, last `windowMs`. A warning
   * follows if another limiter turns out to count in the same keys with another length.
   */
  declare(folder: string, windowMs: number): void {
    if (this.#lengths.get(folder) === windowMs) return;
    this.#lengths.set(folder, windowMs);
    const compare = ({ raw }: Store): void => {
      const known = lengths.get(raw) ?? new Map<string, number>();
      const otherMs = known.get(this.#prefix + folder) ?? windowMs;
      lengths.set(raw, known.set(this.#prefix + folder, windowMs));
      if (otherMs !== windowMs) this.#warnOfClash(windowMs, `${otherMs}`);
    };
    this.#open().then(compare).catch(ignoreError);
  }

  /**
   * Counts a hit, and returns the count that includes it. Only the first `countedMax` hits of a window
   * are written, and at least one, so each later hit has the count that follows the last of those.
   * The tolerance is a fraction of `allowedMax`, so it does not apply if that is missing, or `countMax`.
   * `limit` is the count above which the limiter refuses a hit, or `countMax` if it does not say.
   */
  async hit(
    path: string,
    windowMs: number,
    countedMax: number,
    allowedMax: number = countMax,
    limit: number = allowedMax,
  ): Promise<VisitorWindow> {
    if (windowMs <= 0) return { count: 1, leftMs: 0 };
    const key = this.#prefix + path;
    const tolerance = allowedMax === countMax ? 0 : this.#tolerance;
    if (tolerance < this.#tolerance) this.#warnOfExactness();
    const exact = { limit: limitOf(countedMax), windowMs: ttlOf(windowMs) };
    const tolerant = { limit: limitOf(allowedMax), windowMs: exact.windowMs, tolerance };
    const isTolerant = allowedMax * tolerance >= 1;
    const { count, resetMs } = await this.#observedCall("rateLimit", path, async (store) => {
      const ask = (options: typeof exact): Promise<RateLimit> =>
        hooksOf(store).without(() => store.rateLimit(key, options));
      let answer = await ask(isTolerant ? tolerant : exact);
      // A tolerant refusal has not been written, and some limiters need it to be.
      if (isTolerant && !answer.allowed && answer.count <= exact.limit) answer = await ask(exact);
      // The hooks get the decision of the limiter, which differs from that of the store.
      return { ...answer, allowed: limit === countMax ? undefined : answer.count <= limit };
    });
    // A limiter of another process shows only by the windows that it has begun.
    if (
      resetMs > windowMs + overestimateMs &&
      this.#lengths.has(path.slice(0, path.indexOf("/") + 1))
    ) {
      this.#warnOfClash(windowMs, `at least ${resetMs}`);
    }
    return { count: Math.max(1, count), leftMs: resetMs };
  }

  /** Reads a window. Resolves with undefined if there is none. */
  read(path: string): Promise<VisitorWindow | undefined> {
    return this.#observedCall("get", path, async (store) => {
      const key = this.#bytesOf(path);
      await countersOf(store.raw).report(key);
      const [entry] = (await store.raw.range({ key })).entries;
      return entry && windowOf(store, { value: counterIn(entry.value), lease: entry.lease });
    });
  }

  /** Takes one hit back, if the window has any. */
  async refund(path: string): Promise<void> {
    await this.#correct(path, (store) => refundRateLimit(store, this.#prefix + path));
  }

  /**
   * Adds `by` to a count and makes its window last `ttlMs` from now, if the sum is between `min` and
   * `max`. Resolves with undefined if the group is too old for that.
   */
  restart(
    path: string,
    ttlMs: number,
    change: Required<Pick<Increment, "by" | "min" | "max">>,
  ): Promise<Incremented | undefined> {
    const step = { key: this.#bytesOf(path), ttlMs: ttlOf(ttlMs), restarts: true, ...change };
    return this.#call(
      path,
      async (store) => (await unlessTooOld(countersOf(store.raw).change(step)))?.result,
    );
  }

  /** Ends a window. */
  async reset(path: string): Promise<void> {
    await this.#correct(path, (store) => store.as("bytes").delete(this.#prefix + path));
  }

  /** Deletes all keys that have the prefix. */
  async resetAll(): Promise<void> {
    await this.#call("", (store) => store.as("bytes").delete({ prefix: this.#prefix }));
  }

  #warnOfExactness(): void {
    if (!this.#alerts.note("limit")) return;
    const reason =
      `the limiter ${shown(this.#prefix)} is exact in spite of its tolerance. A tolerance needs a number ` +
      "as the limit in Express, no ban or exponentialBackoff in Fastify, and throttler 6 or later in NestJS";
    onError(inSection("a-tolerance-has-no-effect", new RaftError("invalid_options", reason)));
  }

  #warnOfClash(windowMs: number, otherMs: string): void {
    if (!this.#alerts.note("length")) return;
    const reason =
      `limiters with windows of ${windowMs} ms and of ${otherMs} ms share the prefix ` +
      `${shown(this.#prefix)}, so both count wrongly. Give each limiter its own adapter and prefix. ` +
      "If you have only changed the length of a window, the old windows end by themselves";
    warnOfMiscount(new RaftError("invalid_options", reason));
  }

  /** Nobody waits for a refund, and the visitor's next request must not overtake it. */
  #correct(path: string, work: (store: Store) => Promise<unknown>): Promise<unknown> {
    const call = this.#breaker.call(this.#target, async () => work(await this.#open()));
    const all = allEnded([this.#corrections.get(path), call]).then(() => {
      if (this.#corrections.get(path) === all) this.#corrections.delete(path);
    });
    this.#corrections.set(path, all);
    return call;
  }

  /** Makes a call that the hooks see as one. Once the store is open, they also see the breaker's refusals. */
  #observedCall<T>(name: CallName, path: string, work: (store: Store) => Promise<T>): Promise<T> {
    const known = this.#current();
    return known
      ? hooksOf(known).call(name, () => this.#call(path, work))
      : this.#call(path, (store) => hooksOf(store).call(name, () => work(store)));
  }

  #call<T>(path: string, work: (store: Store) => Promise<T>): Promise<T> {
    const correction = this.#corrections.get(path);
    return this.#breaker.call(this.#target, async () => {
      if (correction !== undefined) await correction;
      return work(this.#current() ?? (await this.#open()));
    });
  }

  /** Returns the store, if it has been opened. */
  #current(): LimitedStore | undefined {
    return (this.#store = this.#follower.current() ?? this.#store);
  }

  /** A function is called again only if it has failed. */
  #open(): Promise<Store> {
    const [source, known] = [this.#source, this.#current()];
    if (known !== undefined) return Promise.resolve(known);
    this.#opening ??= Promise.resolve()
      .then(() => {
        this.#follower.checkCall();
        return typeof source === "function" ? source() : source;
      })
      .then((store) => {
        if (typeof store?.rateLimit !== "function") throw noStore(store);
        return (this.#store = store);
      })
      .catch((error: unknown) => {
        this.#opening = undefined;
        throw error;
      });
    return this.#opening;
  }

  #bytesOf(path: string): string {
    return Buffer.from(this.#prefix + path).toString("latin1");
  }
}

/** Warns that a limiter does not count as its options say. */
export function warnOfMiscount(warning: RaftError): void {
  onError(inSection("a-rate-limiter-counts-wrongly", warning));
}

function noStore(given: unknown): RaftError {
  return invalid(`a limiter takes a store, or a function that gives one: got ${shown(given)}`);
}

function limitOf(count: number): number {
  return count < countMax ? Math.max(1, Math.floor(count)) : countMax;
}

/** The libraries take fractions and `Infinity` for times, and the store does not. */
function ttlOf(ms: number): number {
  return Math.min(Math.max(1, Math.ceil(ms)), ttlMsMax);
}

async function windowOf(
  { raw }: Store,
  { value = 0, lease }: { readonly value: number | undefined; readonly lease: LeaseId },
): Promise<VisitorWindow | undefined> {
  const state = lease === noLease ? undefined : await raw.lease(lease);
  return state && { count: Math.max(0, value), leftMs: Math.ceil(state.leftMs) };
}
