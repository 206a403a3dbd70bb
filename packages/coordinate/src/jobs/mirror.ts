import { whenAborted } from "@quorate/runtime";
import { type ByteString, prefixRange, type RawWatch, type Revision } from "@quorate/store";
import type { Connection } from "../front/connection.ts";
import type { Aborter, PlatformSignal } from "../front/platform.ts";
import { jobKeyOf, type JobRecords, recordsIn } from "./records.ts";
import { pause, pauseMsAfter, repeat } from "./repeat.ts";

/** Hears what a mirror learns. */
export interface MirrorListener {
  /** All keys were read anew, and anything may have changed. The last call took `callMs`. */
  onLoaded(callMs: number): void;
  onChanged(job: ByteString): void;
  /** It tries again. */
  onFailure(error: unknown): void;
}

/** A copy of the keys of jobs, as they were at one revision. One read and one watch keep it current. */
export class Mirror {
  /** It never goes back, unless the store's does. */
  revision: Revision = 0;
  readonly #connection: Connection;
  readonly #listener: MirrorListener;
  /** What the keys of all jobs here begin with. */
  #prefix: ByteString | undefined;
  /** Undefined while they are being read. */
  #records: Map<ByteString, JobRecords> | undefined;
  #following: Aborter | undefined;

  constructor(connection: Connection, listener: MirrorListener) {
    this.#connection = connection;
    this.#listener = listener;
  }

  /** Undefined while the keys are being read. */
  recordsOf(job: ByteString): JobRecords | undefined {
    return this.#records && recordsIn(this.#records, job);
  }

  /** Includes the keys of `job` from now on. */
  cover(job: ByteString): void {
    let prefix = this.#prefix ?? job;
    while (!job.startsWith(prefix)) prefix = prefix.slice(0, -1);
    if (prefix === this.#prefix) return;
    this.#prefix = prefix;
    this.reload();
  }

  /** Reads all keys anew. */
  reload(): void {
    const prefix = this.#prefix;
    this.stop();
    if (prefix === undefined) return;
    this.#prefix = prefix;
    const { platform } = this.#connection;
    const { signal } = (this.#following = platform.newAbortController());
    // Jobs that are scheduled together share the read.
    platform.clock.defer(() => void this.#follow(prefix, signal));
  }

  /** Forgets everything, until the next `cover`. */
  stop(): void {
    this.#following?.abort(undefined);
    this.#prefix = undefined;
    this.#records = undefined;
  }

  async #follow(prefix: ByteString, signal: PlatformSignal): Promise<void> {
    const { clock } = this.#connection.platform;
    const onFailure = (error: unknown): void => this.#listener.onFailure(error);
    for (let breakCount = 0; !signal.aborted; breakCount++) {
      const loaded = await repeat(clock, signal, () => this.#load(prefix, signal), onFailure);
      if (loaded === undefined) return;
      const { records, revision, watch, callMs } = loaded;
      const unlisten = whenAborted(signal, () => watch.close());
      if (!signal.aborted) {
        [this.#records, this.revision] = [records, revision];
        this.#listener.onLoaded(callMs);
        // If the cause lasts, the next read reports it.
        await this.#apply(watch, records).catch(() => {});
      }
      unlisten();
      watch.close();
      if (this.#records !== records) return;
      this.#records = undefined;
      if (this.revision > revision) breakCount = 0;
      await pause(clock, signal, pauseMsAfter(breakCount));
    }
  }

  async #load(prefix: ByteString, signal: PlatformSignal) {
    const { raw, platform } = this.#connection;
    const range = prefixRange(prefix);
    const records = new Map<ByteString, JobRecords>();
    let revision = 0;
    for await (const page of raw.scan(range, { signal })) {
      const now = platform.clock.now();
      for (const entry of page.entries) recordsIn(records, entry.key).put(entry, now);
      revision = page.revision;
    }
    const startMs = platform.clock.now();
    const watch = await raw.watch({ ...range, from: revision + 1 }, { signal });
    return { records, revision, watch, callMs: platform.clock.now() - startMs };
  }

  async #apply(watch: RawWatch, records: Map<ByteString, JobRecords>): Promise<void> {
    for (;;) {
      const batch = await watch.next();
      if (batch === undefined || this.#records !== records) return;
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
}
