import { asError } from "@quorate/core";
import { whenAborted } from "@quorate/runtime";
import { checkWhole, type HistoryLimits, type RawStore, type Revision } from "@quorate/store";
import { checkFields, readFields, writeFields } from "../front/checks.ts";
import { codecOf, type ValueFormat } from "../front/codec.ts";
import { Connection, type StoreWriteOptions } from "../front/connection.ts";
import { Entries, entryOf, type StoreEntry, type Untyped } from "../front/entries.ts";
import { type Hooks, setHooks } from "../front/hooks.ts";
import { keyOf, type KeySelection, rangeOf, type StoreKey } from "../front/keys.ts";
import { holdLease, type Lease, type LeaseOptions } from "../front/lease.ts";
import {
  type Listing,
  PagedListing,
  type StoreGetOptions,
  type StoreListOptions,
} from "../front/listing.ts";
import { disposable, type StorePlatform } from "../front/platform.ts";
import { type StoreTransaction, transact, type TransactionResult } from "../front/transaction.ts";
import type { Updates } from "../front/update-queue.ts";
import { type StoreUpdateOptions, update } from "../front/update.ts";
import { beginWatch, type StoreWatchOptions, type Watch } from "../front/watch.ts";
import {
  type StoreDeleted,
  type StoreDeleteOptions,
  type StorePut,
  type StorePutOptions,
  KeyWriter,
} from "../front/writes.ts";
import type { Job } from "../jobs/job.ts";
import { Scheduler } from "../jobs/scheduler.ts";
import type { JobDefinition } from "../jobs/settings.ts";
import { Counters, type IncrementOptions, type RateWindows } from "../limits/counters.ts";
import type { RateLimit, RateLimitOptions } from "../limits/rate-limit.ts";
import { Tolerance } from "../limits/tolerance.ts";
import { KeyClaims } from "../locks/claims.ts";
import type { Coordination } from "../locks/coordination.ts";
import { Leaders } from "../locks/leaders.ts";
import { Locks } from "../locks/locks.ts";
import { Presences } from "../locks/presences.ts";
import type { Mirror } from "../mirror/mirror.ts";
import { type MirrorOptions, openMirror } from "../mirror/open.ts";
import { MirrorChecker } from "../mirror/checker.ts";
import { oversightOn } from "./oversight.ts";
import type { Store } from "./store.ts";

/** What all views of one store share, whatever their format of values. */
interface SharedParts {
  readonly connection: Connection;
  readonly coordination: Coordination;
  readonly scheduler: Scheduler;
  readonly mirrorChecker: MirrorChecker;
  readonly updates: Updates;
  readonly windows: RateWindows;
  readonly tolerance: Tolerance;
}

/** The `Store` over `raw`, for `platform`. Closing it closes `raw`. */
export function storeOn(platform: StorePlatform, raw: RawStore): Store {
  const connection = new Connection(raw, platform);
  const parts: SharedParts = {
    connection,
    coordination: coordinationOn(connection),
    scheduler: new Scheduler(connection),
    mirrorChecker: new MirrorChecker(connection),
    updates: { queues: new Map(), aloneUntil: -Infinity },
    windows: new Map(),
    tolerance: new Tolerance(connection),
  };
  return viewOf(parts, "json");
}

function viewOf(parts: SharedParts, format: ValueFormat): Store {
  const { connection, coordination } = parts;
  const view = Object.assign(new StoreView(parts, format), coordination, oversightOn(connection));
  setHooks(view, connection.hooks);
  return disposable(view, () => connection.close());
}

const noOptions = {};

/** A connection with one format of values. */
class StoreView {
  readonly raw: RawStore;
  readonly #connection: Connection;
  readonly #hooks: Hooks;
  readonly #parts: SharedParts;
  readonly #entries: Entries;
  readonly #writer: KeyWriter;
  readonly #counters: Counters;

  constructor(parts: SharedParts, format: ValueFormat) {
    const { connection } = parts;
    this.raw = connection.raw;
    this.#connection = connection;
    this.#hooks = connection.hooks;
    this.#parts = parts;
    this.#entries = new Entries(connection.platform, codecOf(connection.platform, format));
    this.#writer = new KeyWriter(connection, this.#entries);
    this.#counters = new Counters(connection, this.#entries, parts.windows, parts.tolerance);
  }

  get(key: StoreKey, options: StoreGetOptions = noOptions): Promise<StoreEntry | undefined> {
    return this.#hooks.call("get", () => this.#get(key, options));
  }

  /** A local read takes about a microsecond, so the usual case skips what it can, even `await`. */
  #get(key: StoreKey, options: StoreGetOptions): Promise<StoreEntry | undefined> {
    try {
      for (const name in options) {
        if (name !== "consistency") checkFields("the options of get", options, readFields);
      }
      const entries = this.#entries;
      const bytes = keyOf(entries.platform, key);
      return this.#connection
        .range({ key: bytes, revision: options?.revision }, options)
        .then((page) => {
          const found = page.entries[0];
          if (found === undefined) return undefined;
          const value = entries.decode(found);
          return bytes === key ? entryOf(bytes, found, value) : entries.withValue(found, value);
        });
    } catch (error) {
      return Promise.reject(asError(error));
    }
  }

  put(key: StoreKey, value: unknown, options: StorePutOptions = noOptions): Promise<StorePut> {
    return this.#hooks.call("put", () => this.#writer.put(key, value, options));
  }

  expire(key: StoreKey, ttlMs: number, options: StoreWriteOptions = noOptions): Promise<boolean> {
    return this.#hooks.call("expire", () => this.#writer.expire(key, ttlMs, options));
  }

  delete(
    keys: StoreKey | KeySelection,
    options: StoreDeleteOptions = noOptions,
  ): Promise<StoreDeleted> {
    return this.#hooks.call("delete", () => this.#writer.delete(keys, options));
  }

  update(
    key: StoreKey,
    change: (value: Untyped) => unknown,
    options: StoreUpdateOptions = noOptions,
  ): Promise<StoreEntry> {
    return this.#hooks.callWithFunction("update", (note) =>
      update(this.#parts, this.#entries, key, change, options, note),
    );
  }

  increment(key: StoreKey, by = 1, options: IncrementOptions = noOptions): Promise<number> {
    return this.#hooks.call("increment", () => this.#counters.increment(key, by, options));
  }

  rateLimit(key: StoreKey, options: RateLimitOptions): Promise<RateLimit> {
    return this.#hooks.call("rateLimit", () => {
      try {
        return Promise.resolve(this.#counters.rateLimit(key, options));
      } catch (error) {
        return Promise.reject(asError(error));
      }
    });
  }

  list(keys: StoreKey | KeySelection = "", options: StoreListOptions = noOptions): Listing {
    return new PagedListing(this.#connection, this.#entries, keys, options);
  }

  count(keys: StoreKey | KeySelection = "", options: StoreGetOptions = noOptions): Promise<number> {
    return this.#hooks.call("count", async () => {
      checkFields("the options of count", options, readFields);
      const { key, end } = rangeOf(this.#entries.platform, keys, "prefix");
      const page = await this.#connection.range(
        { key, end, revision: options.revision, count: "only" },
        options,
      );
      return page.count ?? 0;
    });
  }

  transaction(
    transaction: StoreTransaction<unknown>,
    options: StoreWriteOptions = noOptions,
  ): Promise<TransactionResult> {
    return this.#hooks.call("transaction", () =>
      transact(this.#connection, this.#entries, transaction, options),
    );
  }

  watch(
    keys: StoreKey | KeySelection = "",
    options: StoreWatchOptions = noOptions,
  ): Watch<Untyped> {
    return beginWatch(this.#connection, this.#entries, keys, options);
  }

  mirror(prefix: string, options: MirrorOptions = noOptions): Promise<Mirror> {
    return this.#hooks.call("mirror", () =>
      openMirror(this.#connection, this.#parts.mirrorChecker, this.#entries, prefix, options),
    );
  }

  lease(options: LeaseOptions = noOptions): Promise<Lease> {
    return this.#hooks.call("lease", async () => {
      const lease = await holdLease(this.#connection, options);
      const { signal } = lease;
      const release = signal.aborted ? undefined : this.#connection.platform.hold?.("waiting");
      if (release !== undefined) whenAborted(signal, release);
      return lease;
    });
  }

  schedule(...definition: JobDefinition): Job {
    return this.#parts.scheduler.schedule(definition);
  }

  compact(revision: Revision, options: StoreWriteOptions = noOptions): Promise<void> {
    return this.#hooks.call("compact", async () => {
      checkFields("the options of compact", options, writeFields);
      checkWhole("the revision", revision, 1);
      await this.raw.compact(revision, this.#connection.rawOptions(options));
    });
  }

  limitHistory(limits: HistoryLimits, options: StoreWriteOptions = noOptions): Promise<void> {
    return this.#hooks.call("limitHistory", async () => {
      checkFields("the options of limitHistory", options, writeFields);
      checkWhole("countMax", limits?.countMax, 0);
      checkWhole("bytesMax", limits.bytesMax, 0);
      await this.raw.limitHistory(limits, this.#connection.rawOptions(options));
    });
  }

  as(format: ValueFormat): Store {
    return viewOf(this.#parts, format);
  }

  close(): Promise<void> {
    return this.#connection.close();
  }
}

/** Returns the methods for locks, leaders and presence, which all views of a store share. */
function coordinationOn(connection: Connection): Coordination {
  const { hooks } = connection;
  const claims = new KeyClaims(connection);
  const locks = new Locks(claims);
  const leaders = new Leaders(claims);
  const presences = new Presences(claims);
  return {
    lock: (name, options = {}) => hooks.call("lock", () => locks.lock(name, options)),
    tryLock: (name, options = {}) => hooks.call("tryLock", () => locks.tryLock(name, options)),
    withLock: (name, work, options = {}) =>
      hooks.callWithFunction("withLock", (note) => locks.withLock(name, work, options, note)),
    lead: (name, work, options = {}) => leaders.lead(name, work, options),
    join: (name, value = null, options = {}) =>
      hooks.call("join", () => presences.join(name, value, options)),
    members: (name, options = {}) => presences.members(name, options),
  };
}
