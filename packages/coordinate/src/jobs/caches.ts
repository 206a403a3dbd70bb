import { hasCode } from "@quorate/core";
import type { ByteString } from "@quorate/store";
import type { Connection } from "../front/connection.ts";
import { JobCache } from "./cache.ts";

/** Hears what the mirrors learn: about `job`, or without one about all. */
export interface CachesListener {
  /** The keys were read anew, and anything may have changed. The last call took `callMs`. */
  onLoaded(callMs: number, job?: ByteString): void;
  onChanged(job: ByteString): void;
  /** It is tried again. */
  onFailure(error: unknown, job?: ByteString): void;
}

/**
 * The mirrors of a store: one for all jobs, until that is denied. A user may have rights to the keys of each
 * job, or of some, but not to what lies between them. Then each job gets its own.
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

  /** The mirror of `job`, which has its keys from now on, until `drop`. */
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

  /** Gives each job a mirror of its own, for good. */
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
