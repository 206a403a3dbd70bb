import type { CallOptions } from "@quorate/runtime";
import type { ByteString } from "@quorate/store";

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
   * up to 1,100 calls pass. In return, most calls are answered in this process, and counted in
   * the group afterwards. The numbers in their answers are then estimates.
   *
   * @default 0: the limit is exact, and every call waits for the group
   */
  readonly tolerance?: number | undefined;
}

/**
 * The answer of `rateLimit`. Times are in milliseconds.
 *
 * With a tolerance, the times are right to about a second. `remaining` can be too high by `limit ×
 * tolerance`, and `count` as much too low. Both also lack the calls that this process has yet to
 * hear of. That normally takes milliseconds, but in a client up to a tenth of the window, or six
 * seconds if that is longer.
 */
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

/** A call of `rateLimit` whose options have been checked. */
export interface LimitCall {
  readonly key: ByteString;
  readonly limit: number;
  readonly windowMs: number;
  readonly cost: number;
  /** How many calls the window tolerates above its limit, or 0 if the call is exact. */
  readonly excess: number;
}

/** The answer to a call that finds the window at `value`, which includes the call if it is `allowed`. */
export function answerTo(
  { limit, cost }: LimitCall,
  allowed: boolean,
  value: number,
  resetMs: number,
): RateLimit {
  const remaining = Math.min(limit, Math.max(0, limit - value));
  const retryAfterMs = allowed ? 0 : Math.max(1, resetMs);
  return { allowed, count: allowed ? value : value + cost, remaining, retryAfterMs, resetMs };
}
