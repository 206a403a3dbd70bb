import { RaftError } from "@quorate/core";
import type { CallOptions } from "@quorate/runtime";
import {
  type ByteString,
  checkWhole,
  counterIn,
  type Incremented,
  type LeaseId,
  noLease,
  ttlMsMax,
} from "@quorate/store";
import {
  callFields,
  checkFields,
  checkInteger,
  checkTolerance,
  type Fields,
  invalid,
  writeFields,
} from "../front/checks.ts";
import { CallScope, type Connection, type StoreWriteOptions } from "../front/connection.ts";
import type { Entries } from "../front/entries.ts";
import { keyOf, type StoreKey } from "../front/keys.ts";

/** Options of `increment`. */
export interface IncrementOptions extends StoreWriteOptions {
  /**
   * Deletes the key no sooner than this many milliseconds after the call. The option is ignored if
   * the key already has a lease, so the time counts from the first increment.
   */
  readonly ttlMs?: number | undefined;
}

/** Options of `rateLimit`. Give all callers of a key the same `windowMs`. */
export interface RateLimitOptions extends CallOptions {
  /** How many calls a window allows. */
  readonly limit: number;
  /** How long a window lasts from its first call, in milliseconds. */
  readonly windowMs: number;
  /** How many calls this call counts as, at most `limit`. @default 1 */
  readonly cost?: number | undefined;
  /**
   * The fraction of `limit`, from 0 to 1, by which a window may exceed it. With 0.1, a limit of 1,000 lets
   * between 1,000 and 1,100 calls pass. In return, most calls are answered in this process, and counted in
   * the group afterwards. The numbers in their answers are then estimates.
   *
   * @default 0: the limit is exact, and every call waits for the group
   */
  readonly tolerance?: number | undefined;
}

/** The answer of `rateLimit`. Times are in milliseconds. */
export interface RateLimit {
  /** Whether the call is allowed. A call that is refused uses up nothing of the limit. */
  readonly allowed: boolean;
  /**
   * The cost of this call plus that of the calls which the window has allowed. The count is above
   * `limit` if this call is refused.
   */
  readonly count: number;
  /** How many more calls the window allows. */
  readonly remaining: number;
  /** How long to wait before a call like this one may be allowed, or 0 if this call is allowed. */
  readonly retryAfterMs: number;
  /** How long it is until the current window ends. */
  readonly resetMs: number;
}

/** What a store remembers of the window of a key. It saves round trips, and decides nothing. */
interface Window {
  readonly lease: LeaseId;
  value: number;
  /** When it ends by the store's clock, as far as that is known. */
  endMs: number;
  /** Settles once the leader has said when. */
  asking: Promise<void> | undefined;
}

const incrementFields: Fields = { ttlMs: "positive", ...writeFields };
const limitFields: Fields = {
  limit: "other",
  windowMs: "other",
  cost: "positive",
  tolerance: "other",
  ...callFields,
};
/** How many windows a store remembers. */
const windowCountMax = 10_000;
/** A call waits for the next window if this one has no more than so many milliseconds left. */
const endingMs = 5;

/** The windows that the views of one store remember, by the key of their counter. */
export type RateWindows = Map<ByteString, Window>;

/** The counters of a view, and the rate limits that are made of them. */
export class Counters {
  readonly #connection: Connection;
  readonly #entries: Entries;
  readonly #windows: RateWindows;

  constructor(connection: Connection, entries: Entries, windows: RateWindows) {
    this.#connection = connection;
    this.#entries = entries;
    this.#windows = windows;
  }

  async increment(given: StoreKey, by: number, options: IncrementOptions): Promise<number> {
    checkFields("the options of increment", options, incrementFields);
    if (typeof by === "object") throw invalid("increment takes a key, a number, and then options");
    const connection = this.#connection;
    const key = keyOf(connection.platform, given);
    const { ttlMs } = options;
    const { result } = await connection.increment(
      { key, by, ttlMs },
      connection.rawOptions(options),
    );
    const value = this.#valueOf(key, result);
    if (result.succeeded) return value;
    const reason = `${this.#entries.shown(key)} is ${value}, and adding ${by} gives no safe integer`;
    throw new RaftError("too_large", reason);
  }

  async rateLimit(given: StoreKey, options: RateLimitOptions): Promise<RateLimit> {
    checkFields("the options of rateLimit", options, limitFields);
    const { limit, windowMs, cost = 1, tolerance = 0 } = options;
    checkTolerance(tolerance);
    checkInteger("limit", limit, 1);
    checkWhole("windowMs", windowMs, 1, ttlMsMax);
    if (cost > limit) throw invalid(`a cost of ${cost} is above the limit of ${limit}`);
    const connection = this.#connection;
    const key = keyOf(connection.platform, given);
    const scope = new CallScope(connection.platform, options);
    const increment = { key, by: cost, max: limit, ttlMs: windowMs };
    for (let firstLease: LeaseId | undefined; ;) {
      const result =
        (this.#mayBeFull(key, limit - cost)
          ? await this.#refusal(key, limit - cost, scope)
          : undefined) ?? (await connection.increment(increment, scope.nextWrite())).result;
      const value = this.#valueOf(key, result);
      const remaining = Math.min(limit, Math.max(0, limit - value));
      let resetMs = result.leftMs;
      // Only a window that may refuse the next call, or whose end takes a question, is worth remembering.
      if (resetMs !== undefined && remaining >= cost) this.#windows.delete(key);
      else resetMs = await this.#timeLeft(key, { ...result, value }, windowMs, scope);
      if (result.succeeded) {
        return { allowed: true, count: value, remaining, retryAfterMs: 0, resetMs };
      }
      // Who has waited as long as they were told must not be refused because the key is not deleted yet.
      firstLease ??= result.lease;
      if (resetMs > endingMs || result.lease !== firstLease || scope.leftMs <= 2 * endingMs) {
        const retryAfterMs = Math.max(1, resetMs);
        return { allowed: false, count: value + cost, remaining, retryAfterMs, resetMs };
      }
      await connection.pause(scope, "the next window", endingMs);
    }
  }

  #valueOf(key: ByteString, { value }: Incremented): number {
    if (value !== undefined) return value;
    const reason = `${this.#entries.shown(key)} holds no integer: delete it, or count in another key`;
    throw new RaftError("malformed", reason);
  }

  #mayBeFull(key: ByteString, room: number): boolean {
    const window = this.#windows.get(key);
    if (window === undefined || window.value <= room) return false;
    return window.asking !== undefined || window.endMs > this.#connection.platform.clock.now();
  }

  /** A window that was full is only read, so that a flood of refused calls writes nothing to the log. */
  async #refusal(
    key: ByteString,
    room: number,
    scope: CallScope,
  ): Promise<Incremented | undefined> {
    const [entry] = (await this.#connection.raw.range({ key }, scope.next)).entries;
    const value = entry && counterIn(entry.value);
    if (entry === undefined || value === undefined || value <= room) return undefined;
    return { succeeded: false, value, lease: entry.lease, isNewLease: false };
  }

  /**
   * Remembers a window, and returns how long it has left. If no answer has said that, the store asks once.
   */
  async #timeLeft(
    key: ByteString,
    { lease, isNewLease, value, leftMs }: Incremented & { readonly value: number },
    windowMs: number,
    scope: CallScope,
  ): Promise<number> {
    if (lease === noLease) {
      const reason = `${this.#entries.shown(key)} is at its limit, and never expires: delete it`;
      throw new RaftError("malformed", reason);
    }
    const { raw, platform } = this.#connection;
    const { clock } = platform;
    const window = this.#windowOf(key, lease);
    window.value = value;
    if (leftMs !== undefined) window.endMs = clock.now() + leftMs;
    else if (isNewLease) window.endMs = clock.now() + windowMs;
    if (leftMs === undefined && window.endMs <= clock.now()) {
      // Other calls wait for this answer too, so it has no caller's signal.
      window.asking ??= raw
        .lease(lease)
        .then((state) => void (window.endMs = clock.now() + (state?.leftMs ?? 0)))
        .finally(() => (window.asking = undefined));
      try {
        await scope.wait("the end of the window", window.asking);
      } catch (error) {
        // The call was counted or refused all the same, and a window is never longer than this.
        if (error instanceof RaftError) return windowMs;
        throw error;
      }
    }
    return Math.max(0, Math.ceil(window.endMs - clock.now()));
  }

  #windowOf(key: ByteString, lease: LeaseId): Window {
    const windows = this.#windows;
    const known = windows.get(key);
    if (known?.lease === lease) return known;
    windows.delete(key);
    if (windows.size >= windowCountMax) windows.clear();
    const window = { lease, value: 0, endMs: -Infinity, asking: undefined };
    windows.set(key, window);
    return window;
  }
}
