import type { ArgumentSchema, CallOptions } from "@quorate/runtime";
import type { HistoryLimits, RawStore, Revision } from "@quorate/store";
import type { ValueCodec } from "../front/codec.ts";
import type { StoreWriteOptions } from "../front/connection.ts";
import type { IncrementOptions } from "../limits/counters.ts";
import type { RateLimit, RateLimitOptions } from "../limits/rate-limit.ts";
import type { StoreEntry, Untyped } from "../front/entries.ts";
import type { KeySelection, StoreKey } from "../front/keys.ts";
import type { Lease, LeaseOptions } from "../front/lease.ts";
import type { Listing, StoreGetOptions, StoreListOptions } from "../front/listing.ts";
import type { StoreTransaction, TransactionResult } from "../front/transaction.ts";
import type { StoreUpdateOptions } from "../front/update.ts";
import type { StoreChange, StoreWatchOptions, UpToDate, Watch } from "../front/watch.ts";
import type {
  StoreDeleted,
  StoreDeleteOptions,
  StorePut,
  StorePutOptions,
} from "../front/writes.ts";
import type { Job, JobOptions, JobWork } from "../jobs/job.ts";
import type { Coordination } from "../locks/coordination.ts";
import type { Mirror } from "../mirror/mirror.ts";
import type { Oversight } from "./oversight.ts";

/**
 * A replicated store of ordered keys with values and revisions. A member of the group and a client
 * have this same interface, but only a member's writes take effect in the order of their calls.
 * docs/guides/store.md lists the other differences.
 *
 * Values are JSON, unless `as` chooses another encoding. Calls reject with a `RaftError`, whose
 * `outcome` says whether a write may have taken effect.
 */
export interface Store<Value = Untyped> extends Coordination, Oversight, AsyncDisposable {
  /**
   * The interface of this store that works with bytes instead of decoded values.
   *
   * It can also sort a range by other properties than the key, and inspect leases. Its deletes do not
   * spare the keys under `_quorate/`.
   */
  readonly raw: RawStore;

  /**
   * Reads a key. Resolves with undefined if the key does not exist, and rejects with `malformed` if
   * its value cannot be decoded.
   */
  get<T extends Value = Value>(
    key: StoreKey,
    options?: StoreGetOptions,
  ): Promise<StoreEntry<T> | undefined>;

  /**
   * Sets the value of a key.
   *
   * A value that the format cannot hold is refused with `invalid_argument`, and the error gives the
   * path of the offending part. In JSON:
   *
   * - A `Map`, `Set`, typed array, `bigint`, `NaN`, `Infinity`, invalid `Date`, `Error`, `RegExp`,
   *   `Promise`, symbol or cycle is refused. So is `undefined` or a function in an array.
   * - A property that is `undefined` or a function is left out.
   * - A `Date` or `Buffer` becomes what its `toJSON` returns, but is refused as the whole value.
   * - An instance of your own class becomes what its `toJSON` returns, or else its enumerable
   *   fields. It is refused if it has getters but no enumerable field.
   */
  put(key: StoreKey, value: Value, options?: StorePutOptions): Promise<StorePut<Value>>;

  /**
   * Deletes one key, or a selection of keys in a single revision. It is not an error if no such key
   * exists.
   *
   * A selection that reaches beyond `_quorate/`, such as the empty prefix, spares the keys under
   * `_quorate/`, which hold locks, leaders and jobs. To delete those, select no others.
   */
  delete(keys: StoreKey | KeySelection, options?: StoreDeleteOptions): Promise<StoreDeleted<Value>>;

  /**
   * Lets a key expire `ttlMs` milliseconds from now, and resolves with whether the key existed. This
   * counts as a put of the value that the key has: it gets a new revision, and leaves its former lease.
   *
   * The change is atomic, and watchers see a put. The other keys of the former lease are not
   * affected.
   */
  expire(key: StoreKey, ttlMs: number, options?: StoreWriteOptions): Promise<boolean>;

  /**
   * Reads a key, passes its value to `change`, and writes the result. If another writer has changed
   * the key in between, the update starts over, by default for up to 30 seconds.
   *
   * If `change` throws, nothing is written. It must not return undefined. Without `ttlMs`, the key
   * keeps its lease or its remaining TTL.
   *
   * Stores that contend for a key take turns in the order in which they asked, so allow one write
   * and one call of `change` for each of them in `timeoutMs`. The others wait at most two seconds
   * for one store. They do not wait at all for a `change` that takes more than a second, so it may
   * lose against them again and again. Only `update` waits in that queue, so a steady stream of other
   * writes to the key can make it time out. While a `change` hangs, this store's later updates of the
   * key wait too.
   */
  update<T extends Value = Value>(
    key: StoreKey,
    change: (value: T | undefined) => T | PromiseLike<T>,
    options?: StoreUpdateOptions,
  ): Promise<StoreEntry<T>>;

  /**
   * Adds the integer `by`, by default 1, to the integer that a key holds as JSON, and resolves with
   * the sum. A missing key counts as 0. Rejects with `malformed` if the key holds anything but an
   * integer.
   *
   * The counter is JSON in every view. Rejects with `too_large` if the sum would be no safe
   * integer.
   */
  increment(key: StoreKey, by?: number, options?: IncrementOptions): Promise<number>;

  /**
   * Checks one call against a rate limit that the whole group shares. The call is allowed, and
   * counted in `key`, unless it would exceed `limit` in the current window. Deleting the key ends
   * its window. If all open windows take more than a quarter of a member's memory, those nearest to
   * their end are dropped early.
   */
  rateLimit(key: StoreKey, options: RateLimitOptions): Promise<RateLimit>;

  /**
   * Lists the keys that have a prefix or are in a selection. By default, lists all keys.
   *
   * The listing shows one revision. A long listing is fetched in pages, and the timeout applies to
   * each page.
   */
  list<T extends Value = Value>(
    prefix?: StoreKey | KeySelection,
    options?: StoreListOptions & { readonly keysOnly?: false | undefined },
  ): Listing<T>;
  /**
   * Lists the keys that have a prefix or are in a selection. With `keysOnly`, every `value` is
   * undefined.
   */
  list(prefix: StoreKey | KeySelection, options: StoreListOptions): Listing<Value | undefined>;

  /** Counts the keys that have a prefix or are in a selection. By default, counts all keys. */
  count(prefix?: StoreKey | KeySelection, options?: StoreGetOptions): Promise<number>;

  /**
   * Compares, reads and writes several keys atomically: the transaction takes effect in a single
   * revision, or not at all.
   */
  transaction(
    transaction: StoreTransaction<Value>,
    options?: StoreWriteOptions,
  ): Promise<TransactionResult<Value>>;

  /**
   * Watches the keys that have a prefix or are in a selection, by default all keys. The watch sees
   * every write that is made through this store after this call, however late the loop over the
   * watch begins. A later `get`, `list` or `count` waits until the watch has begun, unless it is `local`, so every
   * write is in the read or in the watch.
   */
  watch<T extends Value = Value>(
    prefix?: StoreKey | KeySelection,
    options?: StoreWatchOptions & { readonly upToDate?: false | undefined },
  ): Watch<StoreChange<T>>;
  /**
   * Watches the keys that have a prefix or are in a selection. With `upToDate`, the watch also
   * reports each time that it has caught up.
   */
  watch<T extends Value = Value>(
    prefix: StoreKey | KeySelection,
    options: StoreWatchOptions,
  ): Watch<StoreChange<T> | UpToDate>;

  /**
   * Loads the keys that have a prefix into a local map that keeps itself current, and can be read
   * without `await`. The keys of the map do not include the prefix.
   *
   * The signal and the timeout apply only until the map is loaded. Rejects with `too_large` if the
   * keys and values exceed `bytesMax`.
   *
   * If the keys outgrow `bytesMax` later, the mirror warns once, and its reads throw `too_large`
   * until the keys fit again. It checks that after a few seconds, and later about every 30 seconds.
   *
   * @example
   * ```ts
   * import { openStore } from "quorate";
   *
   * const store = await openStore({ inMemory: true });
   * const flags = await store.mirror("flags/");
   * await store.put("flags/theme", "dark");
   * console.log(flags.get("theme"));
   * ```
   */
  mirror<T extends Value = Value>(
    prefix: string,
    options?: CallOptions & {
      /**
       * The maximum size of the mirror in bytes: its keys and values, plus 128 for each key.
       *
       * @default a sixteenth of the limit of the JavaScript heap, and at least 16 MiB
       */
      readonly bytesMax?: number | undefined;
    },
  ): Promise<Mirror<T>>;

  /** Creates a lease, and keeps renewing it until it is revoked or lost, or the store is closed. */
  lease(options?: LeaseOptions): Promise<Lease>;

  /**
   * Runs `work` at the times that `cron` describes, each time in one of the processes that schedule
   * the job `name`. Each such time is a *slot*. Without `retries`, no slot starts twice.
   *
   * Throws `invalid_argument` for a wrong argument, and `closed` if the store is closed. Later
   * errors go to `onError`.
   *
   * A name has 1 to 80 printable characters, and identifies the job in the whole group. A store can
   * schedule it only once. A new job begins with the first slot after this call.
   */
  schedule(cron: string, name: string, work: JobWork, options?: JobOptions): Job;

  /**
   * Discards the history before `revision`. Rejects with `compacted` if that history is already
   * gone, and with `future_revision` if the store has not reached `revision`.
   */
  compact(revision: Revision, options?: StoreWriteOptions): Promise<void>;

  /** Sets how much history the whole group keeps. */
  limitHistory(limits: HistoryLimits, options?: StoreWriteOptions): Promise<void>;

  /**
   * Returns a view of the same keys whose values are strings, stored as UTF-8. Closing a view
   * closes the store.
   */
  as(format: "text"): Store<string>;
  /** Returns a view of the same keys whose values are bytes. Closing a view closes the store. */
  as(format: "bytes"): Store<Uint8Array>;
  /**
   * Returns a view of the same keys whose JSON values a Standard Schema validates, both when they
   * are written and when they are read. Closing a view closes the store.
   *
   * The schema must be synchronous, and must accept the JSON form of its own output. The store
   * saves the value that you pass, and readers get the schema's output.
   */
  as<T>(schema: ArgumentSchema<T>): Store<T>;
  /**
   * Returns a view of the same keys whose values are JSON, or are encoded by a codec of your own.
   * Closing a view closes the store.
   */
  as<T = Untyped>(format: "json" | ValueCodec<T>): Store<T>;

  /**
   * Closes the store: ends all its watches and calls, and revokes its leases. A member also stops
   * its replica, but first stays for up to 25 seconds while other members need it for a majority to
   * finish their work. Safe to call again.
   *
   * Until this call, a member keeps its program running if its group has other members or other
   * addresses, or if it waits to be added to a group. A client or a group of one lets the program end
   * once it has no pending call, open watch, job, call of `lead`, lease, lock or presence. A mirror
   * does not count.
   */
  close(): Promise<void>;
}

/** Another name for `Store`. */
export type QuorateStore<Value = Untyped> = Store<Value>;
