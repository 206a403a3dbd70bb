/** The limits of a `RateLimiter`. */
export interface RateLimits {
  /** How many requests per second a client may make on average; 0 for no limit. */
  readonly perSecond: number;
  /** How many it may make at once after a pause. At least 1. */
  readonly burst: number;
  /** How many clients are tracked. At least 1. */
  readonly clientCountMax: number;
}

/** How many requests a client has left, and when that was counted. */
interface Bucket {
  tokens: number;
  atMs: number;
}

/**
 * Limits the requests of each client with a token bucket. The table of clients is limited, too: when it is
 * full, the one that has been quiet longest is forgotten, and would start again with a full bucket.
 */
export class RateLimiter {
  readonly #limits: RateLimits;
  readonly #now: () => number;
  /** The clients, starting with the one that has been quiet longest. */
  readonly #buckets = new Map<string, Bucket>();
  /** The last of them. */
  #latest: string | undefined;

  /** `now` returns the time in milliseconds, from any origin. */
  constructor(limits: RateLimits, now: () => number) {
    this.#limits = limits;
    this.#now = now;
  }

  /** How many clients are remembered. At most `clientCountMax`. */
  get clientCount(): number {
    return this.#buckets.size;
  }

  /** Whether `client` may make another request now. If so, it is counted. */
  take(client: string): boolean {
    const { perSecond, burst } = this.#limits;
    if (perSecond === 0) return true;
    const nowMs = this.#now();
    const bucket = this.#buckets.get(client) ?? { tokens: burst, atMs: nowMs };
    const gained = ((nowMs - bucket.atMs) * perSecond) / 1000;
    bucket.tokens = Math.min(burst, bucket.tokens + Math.max(0, gained));
    bucket.atMs = nowMs;
    if (client !== this.#latest) this.#putLast(client, bucket);
    if (bucket.tokens < 1) return false;
    bucket.tokens -= 1;
    return true;
  }

  #putLast(client: string, bucket: Bucket): void {
    this.#latest = client;
    this.#buckets.delete(client);
    this.#buckets.set(client, bucket);
    if (this.#buckets.size <= this.#limits.clientCountMax) return;
    const [quietest = client] = this.#buckets.keys();
    this.#buckets.delete(quietest);
  }
}
