import { hasCode } from "@quorate/core";
import type { ByteString } from "@quorate/store";
import type { Connection } from "../front/connection.ts";
import { type CacheListener, JobCache } from "./cache.ts";

/** Receives the events of all caches. An event without a `job` concerns every job. */
export interface CachesListener extends CacheListener {
  onLoaded(callMs: number, job?: ByteString): void;
  onFailure(error: unknown, job?: ByteString): void;
}

/**
 * The caches of a store's jobs. At first, one cache is *shared* by all jobs. But a user may have
 * permission for the keys of some jobs and not for the range between them. So the first
 * `permission_denied` makes the caches *separate*, one for each job, and they stay so.
 */
export class JobCaches {
  readonly #connection: Connection;
  readonly #listener: CachesListener;
  readonly #byJob = new Map<ByteString, JobCache>();
  #shared: JobCache | undefined;

  constructor(connection: Connection, listener: CachesListener) {
    this.#connection = connection;
    this.#listener = listener;
    this.#shared = this.#newCache();
  }

  get isShared(): boolean {
    return this.#shared !== undefined;
  }

  /** Returns the cache of `job`, which covers that job from now until `drop`. */
  of(job: ByteString): JobCache {
    let cache = this.#byJob.get(job);
    if (cache === undefined) {
      this.#byJob.set(job, (cache = this.#shared ?? this.#newCache(job)));
      cache.cover(job);
    }
    return cache;
  }

  drop(job: ByteString): void {
    const cache = this.#byJob.get(job);
    this.#byJob.delete(job);
    if (!this.isShared || this.#byJob.size === 0) cache?.stop();
  }

  /** Gives each job a cache of its own, permanently. */
  separate(): void {
    if (this.#shared === undefined) return;
    this.#shared.stop();
    this.#shared = undefined;
    const jobs = [...this.#byJob.keys()];
    this.#byJob.clear();
    for (const job of jobs) this.of(job);
  }

  #newCache(job?: ByteString): JobCache {
    const listener = this.#listener;
    return new JobCache(this.#connection, {
      onLoaded: (callMs) => listener.onLoaded(callMs, job),
      onChanged: (changed) => listener.onChanged(changed),
      onFailure: (error) => {
        if (job === undefined && hasCode(error, "permission_denied")) this.separate();
        else listener.onFailure(error, job);
      },
    });
  }
}
