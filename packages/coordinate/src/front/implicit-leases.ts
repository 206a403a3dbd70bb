import { ignoreError, RaftError } from "@quorate/core";
import type { Clock } from "@quorate/runtime";
import { type ByteString, type RawStore, transactionIf } from "@quorate/store";

/** How often a group that has refused is asked again, in milliseconds. It may be upgraded meanwhile. */
const probeEveryMs = 5000;

/**
 * Knows whether a put may carry its own `ttlMs`. A group before format 4 refuses that. The caller then
 * grants a lease first, and puts its key with that.
 *
 * After a refusal, no real put is risked until a probe has succeeded. A client that has to repeat a put
 * cannot know that no attempt was applied, so a refusal would fail that call.
 */
export class ImplicitLeaseSupport {
  readonly #raw: RawStore;
  readonly #clock: Clock;
  /** When the group last refused, or was last probed. Undefined unless it is known to be too old. */
  #askedAt: number | undefined;

  constructor(raw: RawStore, clock: Clock) {
    this.#raw = raw;
    this.#clock = clock;
  }

  /** Whether such a put of `key` is worth trying. If it is not, the group may be probed for later ones. */
  isLikely(key: ByteString): boolean {
    if (this.#askedAt === undefined) return true;
    if (this.#clock.now() - this.#askedAt >= probeEveryMs) this.#probe(key);
    return false;
  }

  /**
   * Returns whether such a put has failed with `error` only because the group is too old, and may be made
   * in the other way. One that `isNamed` by an idempotency key may be, whatever became of earlier attempts.
   */
  wasRefused(error: unknown, isNamed = false): boolean {
    if (!(error instanceof RaftError) || error.code !== "unsupported_version") return false;
    this.#askedAt = this.#clock.now();
    return isNamed || error.outcome === "not-applied";
  }

  /** The put is on the branch that never runs, and names a key that the caller may write. */
  #probe(key: ByteString): void {
    this.#askedAt = this.#clock.now();
    const failure = [{ kind: "put", key, value: "", ttlMs: 1 }] as const;
    this.#raw
      .write(transactionIf([], [], failure))
      .then(() => (this.#askedAt = undefined), ignoreError);
  }
}
