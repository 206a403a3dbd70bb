import { ignoreError } from "@quorate/core";
import { backoffMs, retrying } from "@quorate/runtime";
import { type ByteString, prefixRange, type Revision, type WatchBatch } from "@quorate/store";
import type { Connection } from "../front/connection.ts";
import { whenHeldBack } from "../front/held-back.ts";
import type { Aborter, PlatformSignal } from "../front/platform.ts";
import { RangeFollower, type RangeLoader } from "../front/range-follower.ts";
import { jobKeyOf, type JobRecords, recordsIn } from "./records.ts";
import { backoff, retryAll } from "./retries.ts";

/** Receives the events of a `JobCache`. */
export interface CacheListener {
  /**
   * Called when all keys have been loaded anew, so that anything may have changed. `callMs` is how
   * long it took to open the watch, which is a sample of the latency of calls.
   */
  onLoaded(callMs: number): void;
  onChanged(job: ByteString): void;
  /** Called when a load has failed for a lasting reason. The cache keeps trying. */
  onFailure(error: unknown): void;
}

/**
 * The decoded keys of some jobs, as they were at one revision.
 *
 * - *stopped*: the cache covers no job. `cover` leads to loading.
 * - *loading*: `recordsOf` returns nothing, so no participant acts on outdated keys. Failures are
 *   retried, and success leads to following.
 * - *following*: a watch keeps the records current. The end of the watch, `reload`, or a `cover`
 *   that widens the prefix leads back to loading.
 *
 * `stop` leads to stopped from any state.
 */
export class JobCache {
  /** The revision that the records show. It decreases only if the store's revision does. */
  revision: Revision = 0;
  readonly #connection: Connection;
  readonly #listener: CacheListener;
  readonly #follower: RangeFollower;
  /** The longest prefix that the keys of all covered jobs have in common. */
  #prefix: ByteString | undefined;
  /** The records by the key of their job. They are defined only while the cache is following. */
  #records: Map<ByteString, JobRecords> | undefined;
  #following: Aborter | undefined;
  #unwatch: (() => void) | undefined;

  constructor(connection: Connection, listener: CacheListener) {
    this.#connection = connection;
    this.#listener = listener;
    this.#follower = new RangeFollower(connection.raw);
  }

  /** Returns the records of `job`, or undefined while the keys are being loaded. */
  recordsOf(job: ByteString): JobRecords | undefined {
    return this.#records && recordsIn(this.#records, job);
  }

  /** Includes the keys of `job` from now on. */
  cover(job: ByteString): void {
    let prefix = this.#prefix ?? job;
    while (!job.startsWith(prefix)) prefix = prefix.slice(0, -1);
    if (prefix === this.#prefix) return;
    // The store may be restored during the pause. A load succeeds only after that.
    this.#unwatch ??= whenHeldBack(this.#connection.platform, () => this.reload());
    this.#prefix = prefix;
    this.reload();
  }

  /** Reads all keys anew. */
  reload(): void {
    const prefix = this.#prefix;
    this.#unload();
    if (prefix === undefined) return;
    const { platform } = this.#connection;
    const { signal } = (this.#following = platform.newAbortController());
    // The load is deferred, so that jobs which are scheduled in the same iteration of the event loop share it.
    platform.clock.defer(() => void this.#follow(prefix, signal));
  }

  /** Forgets everything, until the next `cover`. */
  stop(): void {
    this.#unload();
    this.#prefix = undefined;
    this.#unwatch?.();
    this.#unwatch = undefined;
  }

  #unload(): void {
    this.#following?.abort(undefined);
    this.#follower.stop();
    this.#records = undefined;
  }

  async #follow(prefix: ByteString, signal: PlatformSignal): Promise<void> {
    const scope = this.#connection.scope(signal);
    const policy = retryAll((error) => this.#listener.onFailure(error));
    for (let breakCount = 0; !signal.aborted; breakCount++) {
      const loaded = await scope.retry(() => this.#load(prefix, signal), policy).catch(ignoreError);
      if (loaded === undefined || signal.aborted) return;
      const { records, revision, callMs } = loaded;
      [this.#records, this.revision] = [records, revision];
      this.#listener.onLoaded(callMs);
      // The error that ends a watch is not reported. If its cause lasts, the next load fails too.
      await this.#follower.follow((batch) => this.#apply(batch, records));
      if (signal.aborted) return;
      this.#records = undefined;
      if (this.revision > revision) breakCount = 0;
      await scope.sleep(backoffMs(breakCount, backoff), { routine: retrying });
    }
  }

  async #load(prefix: ByteString, signal: PlatformSignal) {
    const { clock } = this.#connection.platform;
    const records = new Map<ByteString, JobRecords>();
    let [revision, scannedAt] = [0, 0];
    const loader: RangeLoader = {
      onPage: (entries) => {
        const now = clock.now();
        for (const entry of entries) recordsIn(records, entry.key).put(entry, now);
      },
      onScanned: (scanned) => {
        [revision, scannedAt] = [scanned, clock.now()];
      },
    };
    await this.#follower.load(prefixRange(prefix), { signal }, loader);
    return { records, revision, callMs: clock.now() - scannedAt };
  }

  #apply(batch: WatchBatch, records: Map<ByteString, JobRecords>): void {
    const now = this.#connection.platform.clock.now();
    for (const { kind, entry } of batch.changes) {
      const job = jobKeyOf(entry.key);
      const changed = recordsIn(records, job);
      if (kind === "put") changed.put(entry, now);
      else changed.delete(entry.key);
      if (changed.isEmpty) records.delete(job);
      this.#listener.onChanged(job);
    }
    this.revision = Math.max(this.revision, batch.revision);
  }
}
