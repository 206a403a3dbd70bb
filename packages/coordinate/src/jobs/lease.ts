import { ignoreError } from "@quorate/core";
import { Scope } from "@quorate/runtime";
import { HeldBackError, whenHeldBack } from "../front/held-back.ts";
import type { LeasePool, SharedLease } from "../front/lease-pool.ts";
import { relinquish } from "../front/lease.ts";
import type { Aborter, PlatformSignal, StorePlatform } from "../front/platform.ts";
import { retryAll } from "./retries.ts";

/** What a `JobLease` needs from its scheduler. */
export interface JobLeaseDeps {
  readonly platform: StorePlatform;
  readonly pool: LeasePool;
  onGranted(): void;
  /** Called when a request for a lease has failed for a lasting reason. It will be repeated. */
  onFailure(error: unknown): void;
}

/**
 * Keeps some jobs supplied with a lease from the pool. Unlike a lock, a job needs one at all times,
 * because its heartbeat is attached to it.
 *
 * It is *acquiring* until a lease is granted, *holding* until that lease is lost, and then acquiring
 * again. `end` leaves either state for good. It remains a user of a lost lease until it has the next
 * one, so the lost lease is revoked when the group can be reached again and its runs are recorded.
 *
 * Jobs with the same `ttlMs` share one, and an idle job costs only its renewal, so thousands cost little.
 */
export class JobLease {
  readonly #ending: Aborter;
  readonly #unwatch: () => void;
  #writing: Aborter;
  #latest: SharedLease | undefined;

  constructor(deps: JobLeaseDeps, ttlMs: number) {
    this.#ending = deps.platform.newAbortController();
    this.#writing = deps.platform.newAbortController();
    this.#unwatch = whenHeldBack(deps.platform, () => {
      this.#writing.abort(new HeldBackError());
      this.#writing = deps.platform.newAbortController();
    });
    void this.#keep(deps, ttlMs);
  }

  /**
   * The signal for a write that is planned now. It aborts when `end` is called, or the instance pauses because
   * its group may be replaced. A write that outlasted the pause could follow a restore, and hide that from
   * `skipToGroupStart`.
   */
  get signal(): PlatformSignal {
    return this.#writing.signal;
  }

  /** The lease that is valid now, if there is one. */
  get held(): SharedLease | undefined {
    return this.#latest?.lease.signal.aborted === false ? this.#latest : undefined;
  }

  /** Revokes the latest lease, even if runs still use it. Never rejects. */
  async end(): Promise<void> {
    this.#unwatch();
    this.#ending.abort(undefined);
    this.#writing.abort(undefined);
    await relinquish(this.#latest?.lease);
  }

  async #keep(deps: JobLeaseDeps, ttlMs: number): Promise<void> {
    const { clock } = deps.platform;
    const { signal } = this.#ending;
    const acquire = (): Promise<SharedLease> => deps.pool.get(ttlMs, signal, this);
    const scope = new Scope(clock, signal);
    const policy = retryAll((error) => deps.onFailure(error));
    let release: (() => void) | undefined;
    while (scope.isRunning) {
      const shared = await scope.retry(acquire, policy).catch(ignoreError);
      if (shared === undefined || signal.aborted) return relinquish(shared?.lease);
      this.#latest = shared;
      release?.();
      release = shared.use(this);
      deps.onGranted();
      await new Scope(clock, shared.lease.signal).sleep(Infinity);
    }
  }
}
