import { RaftError } from "@quorate/core";
import type { Clock } from "@quorate/runtime";
import type { RawStore } from "@quorate/store";

/** For how long a refusal is believed, in milliseconds. The group may be upgraded meanwhile. */
const refusedMs = 5000;

/**
 * Knows whether a put may carry its own `ttlMs`. A group before format 4 refuses that, and so does a server
 * of 0.3.0. The caller then grants a lease first, and puts its key with that.
 */
export class ImplicitLeaseSupport {
  /** Whether the raw store passes `ttlMs` on at all. */
  readonly isPossible: boolean;
  readonly #clock: Clock;
  #refusedAt: number | undefined;

  constructor(raw: RawStore, clock: Clock) {
    this.isPossible = "takesTtl" in raw;
    this.#clock = clock;
  }

  /** Whether such a put is worth trying. */
  get isLikely(): boolean {
    const refusedAt = this.#refusedAt;
    return (
      this.isPossible && (refusedAt === undefined || this.#clock.now() - refusedAt > refusedMs)
    );
  }

  /** Returns whether such a put has failed with `error` only because the group is too old, and notes that. */
  wasRefused(error: unknown): boolean {
    if (!(error instanceof RaftError) || error.outcome !== "not-applied") return false;
    const isUnknownField = error.code === "invalid_argument" && error.reason.includes("ttlMs");
    if (!isUnknownField && error.code !== "unsupported_version") return false;
    this.#refusedAt = this.#clock.now();
    return true;
  }
}
