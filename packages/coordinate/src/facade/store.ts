import type { ArgumentSchema, CallOptions } from "@quorate/runtime";
import type {
  Disposes,
  HistoryLimits,
  IncrementOptions,
  KeySelection,
  Lease,
  LeaseOptions,
  Listing,
  Mirror,
  RateLimit,
  RateLimitOptions,
  RawStore,
  Revision,
  StoreChange,
  StoreDeleted,
  StoreDeleteOptions,
  StoreEntry,
  StoreGetOptions,
  StoreKey,
  StoreListOptions,
  StorePut,
  StorePutOptions,
  StoreTransaction,
  StoreUpdateOptions,
  StoreWatchOptions,
  StoreWriteOptions,
  TransactionResult,
  Untyped,
  UpToDate,
  ValueCodec,
  Watch,
} from "@quorate/store";
import type { Job, JobOptions, JobWork } from "../jobs/job.ts";
import type { Coordination } from "../locks/coordination.ts";
import type { Oversight } from "./oversight.ts";

/**
 * Ordered keys with values and revisions, the same for a member of the group and for a client. Values are
 * JSON, unless `as` says otherwise. Calls reject with a `RaftError`, whose `outcome` says whether a write may
 * have taken effect.
 */
export interface Store<Value = Untyped> extends Coordination, Oversight, Disposes {
  /** The same store in terms of bytes. */
  readonly raw: RawStore;

  /** Reads a key; undefined if there is none. Rejects with `malformed` if its value cannot be decoded. */
  get<T extends Value = Value>(
    key: StoreKey,
    options?: StoreGetOptions,
  ): Promise<StoreEntry<T> | undefined>;

  /** Sets the value of a key. */
  put(key: StoreKey, value: Value, options?: StorePutOptions): Promise<StorePut<Value>>;

  /** Deletes one key, or a selection at one revision. It is no error if there is none. */
  delete(keys: StoreKey | KeySelection, options?: StoreDeleteOptions): Promise<StoreDeleted<Value>>;

  /**
   * Reads a key, and puts what `change` makes of its value; again if somebody else was faster, by default
   * for up to 30 s. If `change` throws, nothing is written. Without `ttlMs`, the key keeps its lease.
   */
  update<T extends Value = Value>(
    key: StoreKey,
    change: (value: T | undefined) => T | PromiseLike<T>,
    options?: StoreUpdateOptions,
  ): Promise<StoreEntry<T>>;

  /**
   * Adds an integer, by default 1, to the one that a key holds as JSON, and resolves with the sum. A missing
   * key counts as 0. Rejects with `malformed` if the key holds anything else.
   */
  increment(key: StoreKey, by?: number, options?: IncrementOptions): Promise<number>;

  /**
   * Counts a call in `key`, unless the whole group has made `limit` of them in the current window. Deleting
   * the key ends its window.
   */
  rateLimit(key: StoreKey, options: RateLimitOptions): Promise<RateLimit>;

  /** Lists the keys with a prefix, or a selection; by default all. */
  list<T extends Value = Value>(
    prefix?: StoreKey | KeySelection,
    options?: StoreListOptions & { readonly keysOnly?: false | undefined },
  ): Listing<T>;
  list(prefix: StoreKey | KeySelection, options: StoreListOptions): Listing<Value | undefined>;

  /** Counts the keys with a prefix, or a selection; by default all. */
  count(prefix?: StoreKey | KeySelection, options?: StoreGetOptions): Promise<number>;

  /** Compares, reads and writes several keys: at one revision, or not at all. */
  transaction(
    transaction: StoreTransaction<Value>,
    options?: StoreWriteOptions,
  ): Promise<TransactionResult<Value>>;

  /**
   * Watches the keys with a prefix, or a selection; by default all. It sees every write that is made through
   * this store after the call, whenever its loop begins.
   */
  watch<T extends Value = Value>(
    prefix?: StoreKey | KeySelection,
    options?: StoreWatchOptions & { readonly upToDate?: false | undefined },
  ): Watch<StoreChange<T>>;
  watch<T extends Value = Value>(
    prefix: StoreKey | KeySelection,
    options: StoreWatchOptions,
  ): Watch<StoreChange<T> | UpToDate>;

  /**
   * Reads the keys with a prefix into a map that keeps itself current, and is read without `await`. Its keys
   * lack the prefix. The signal and the timeout apply until it is loaded. Rejects with `too_large`.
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
      /** The most bytes of keys and values, with 128 more for each key. @default 16 MiB */
      readonly bytesMax?: number | undefined;
    },
  ): Promise<Mirror<T>>;

  /** Takes a lease, and renews it until it is revoked or lost, or the store is closed. */
  lease(options?: LeaseOptions): Promise<Lease>;

  /**
   * Runs `work` at the times of `cron`, in one of all the processes that schedule `name`. Without `retries`,
   * no slot starts twice. Throws `invalid_argument` or `closed`; later errors go to `onError`.
   */
  schedule(cron: string, name: string, work: JobWork, options?: JobOptions): Job;

  /** Forgets the history before `revision`. Rejects with `compacted` if it is gone, or `future_revision`. */
  compact(revision: Revision, options?: StoreWriteOptions): Promise<void>;

  /** Sets how much history the whole group keeps. */
  limitHistory(limits: HistoryLimits, options?: StoreWriteOptions): Promise<void>;

  /** A view of the same keys with other values. Closing a view closes the store. */
  as(format: "text"): Store<string>;
  as(format: "bytes"): Store<Uint8Array>;
  /** JSON, which a Standard Schema checks when it is written and when it is read. */
  as<T>(schema: ArgumentSchema<T>): Store<T>;
  as<T = Untyped>(format: "json" | ValueCodec<T>): Store<T>;

  /**
   * Ends all watches and calls, and revokes this store's leases. A member stops, but first stays for up to
   * 25 s while others need it for a majority to finish their work. Safe to call again.
   */
  close(): Promise<void>;
}
