import { RaftError } from "@quorate/core";
import { checkCallOptions } from "@quorate/runtime";
import {
  type ByteString,
  checkWhole,
  counterIn,
  type Incremented,
  type LeaseId,
  noLease,
  type Revision,
  ttlMsMax,
} from "@quorate/store";
import {
  callFields,
  checkFields,
  checkTolerance,
  type Fields,
  invalid,
  writeFields,
} from "../front/checks.ts";
import { CallScope, type Connection, type StoreWriteOptions } from "../front/connection.ts";
import type { Entries } from "../front/entries.ts";
import { keyOf, type StoreKey } from "../front/keys.ts";
import { answerTo, type LimitCall, type RateLimit, type RateLimitOptions } from "./rate-limit.ts";
import type { Reading } from "./tally.ts";
import type { Tolerance } from "./tolerance.ts";

/** Options of `increment`. */
export interface IncrementOptions extends StoreWriteOptions {
  /**
   * Deletes the key no sooner than this many milliseconds after the call. The option is ignored if
   * the key already has a lease, so the time counts from the first increment.
   */
  readonly ttlMs?: number | undefined;
}

/** What a store remembers of the window of a key. It saves round trips, and decides nothing. */
interface RateWindow {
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
export type RateWindows = Map<ByteString, RateWindow>;

/** The counters of a view, and the rate limits that are made of them. */
export class Counters {
  readonly #connection: Connection;
  readonly #entries: Entries;
  readonly #windows: RateWindows;
  readonly #tolerance: Tolerance;

  constructor(
    connection: Connection,
    entries: Entries,
    windows: RateWindows,
    tolerance: Tolerance,
  ) {
    this.#connection = connection;
    this.#entries = entries;
    this.#windows = windows;
    this.#tolerance = tolerance;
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

  /** Returns the answer itself if this process can decide the call. Throws if an argument is wrong. */
  rateLimit(given: StoreKey, options: RateLimitOptions): RateLimit | Promise<RateLimit> {
    checkFields("the options of rateLimit", options, limitFields);
    const { limit, windowMs, cost = 1, tolerance = 0 } = options;
    checkTolerance(tolerance);
    checkWhole("limit", limit, 1);
    checkWhole("windowMs", windowMs, 1, ttlMsMax);
    if (cost > limit) throw invalid(`a cost of ${cost} is above the limit of ${limit}`);
    const { platform } = this.#connection;
    const excess = Math.floor(limit * tolerance);
    const call = { key: keyOf(platform, given), limit, windowMs, cost, excess };
    if (tolerance > 0 && checkCallOptions(options) === undefined) {
      const answer = this.#tolerance.decide(call);
      if (answer !== undefined) return answer;
    }
    const scope = new CallScope(platform, options);
    const { limiter } = this.#tolerance;
    if (limiter === undefined) return this.#askGroup(call, scope);
    return limiter.ask(call, scope, (learn) => this.#askGroup(call, scope, learn));
  }

  /** Lets the group decide a call, and passes the state of its window to `learn`. */
  async #askGroup(
    call: LimitCall,
    scope: CallScope,
    learn?: (reading: Reading) => void,
  ): Promise<RateLimit> {
    const { key, limit, windowMs, cost } = call;
    const connection = this.#connection;
    const increment = { key, by: cost, max: limit, ttlMs: windowMs };
    for (let firstLease: LeaseId | undefined; ;) {
      const { result, revision } =
        (this.#mayBeFull(key, limit - cost)
          ? await this.#refusal(key, limit - cost, scope)
          : undefined) ?? (await connection.count(increment, scope.nextWrite()));
      const value = this.#valueOf(key, result);
      let resetMs = result.leftMs;
      // Only a window that may refuse the next call, or whose end takes a question, is worth remembering.
      if (resetMs !== undefined && value + cost <= limit) this.#windows.delete(key);
      else resetMs = await this.#timeLeft(key, { ...result, value }, windowMs, scope);
      learn?.({ revision, value, lease: result.lease, leftMs: resetMs });
      if (result.succeeded) return answerTo(call, true, value, resetMs);
      // Who has waited as long as they were told must not be refused because the key is not deleted yet.
      firstLease ??= result.lease;
      if (resetMs > endingMs || result.lease !== firstLease || scope.leftMs <= 2 * endingMs) {
        return answerTo(call, false, value, resetMs);
      }
      await connection.pause(scope, "the next window", endingMs);
    }
  }

  #valueOf(key: ByteString, { value }: Incremented): number {
    if (value !== undefined) return value;
    const reason = `${this.#entries.shown(key)} holds no integer: delete it, or count in another key`;
    throw new RaftError("malformed", reason);
  }

  #mayBeFull(key: ByteString, valueMax: number): boolean {
    const window = this.#windows.get(key);
    if (window === undefined || window.value <= valueMax) return false;
    return window.asking !== undefined || window.endMs > this.#connection.platform.clock.now();
  }

  /** A window that was full is only read, so that a flood of refused calls writes nothing to the log. */
  async #refusal(
    key: ByteString,
    valueMax: number,
    scope: CallScope,
  ): Promise<{ result: Incremented; revision: Revision } | undefined> {
    const { entries, revision } = await this.#connection.raw.range({ key }, scope.next);
    const [entry] = entries;
    const value = entry && counterIn(entry.value);
    if (entry === undefined || value === undefined || value <= valueMax) return undefined;
    return { revision, result: { succeeded: false, value, lease: entry.lease, isNewLease: false } };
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

  #windowOf(key: ByteString, lease: LeaseId): RateWindow {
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
