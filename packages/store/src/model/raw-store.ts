import type { LogIndex } from "@quorate/core";
import type { CallOptions, ReadOptions } from "@quorate/runtime";
import type { ByteString } from "./bytes.ts";
import type { Increment, Incremented } from "./counter.ts";
import type { KeyRange, KeyValue, LeaseId, Revision } from "./keys.ts";
import type { HistoryLimits } from "./limits.ts";
import type { Operation, OperationResult, RangeRequest, RangeResult } from "./operations.ts";
import type { TurnState } from "./turns.ts";

/** Options of a read from a store. */
export interface StoreReadOptions extends Omit<ReadOptions, "atLeast"> {
  /**
   * Waits until the node has reached this revision. Given the revision of a write, even a `local`
   * read sees that write.
   */
  readonly atLeast?: Revision | undefined;
  /**
   * Lets a `range` of one key wait for up to a second, until the call of `update` with this id is first among
   * those that contend for the key. The name is also a field of the HTTP interface.
   *
   * @internal
   */
  readonly turnId?: number | undefined;
}

/** How a repeated write is recognized. */
export type Idempotency =
  /**
   * The write is identified by a key of 1 to 64 bytes that no other write has. The key is
   * remembered for up to a day.
   */
  | { readonly kind: "once"; readonly key: ByteString }
  /**
   * The write is identified by its number in a session. All writes of the session below `floor`
   * have been answered.
   */
  | {
      readonly kind: "command";
      readonly session: LogIndex;
      readonly sequence: number;
      readonly floor: number;
    };

/** Options of a write to a raw store. */
export interface RawWriteOptions extends CallOptions {
  /**
   * Identifies the write, so that the caller can repeat it safely. A different write with the same
   * identity fails with `idempotency_conflict`.
   *
   * @default the store itself repeats the write in a session of its own, until the deadline
   */
  readonly idempotency?: Idempotency | undefined;
}

/** Options of a grant. */
export interface GrantOptions extends RawWriteOptions {
  /**
   * Whether a holder relies on the lease, and times it with its own clock. If nobody does, as for a
   * key with `ttlMs`, the time of day of a majority is used to count the time during which the
   * group was down.
   *
   * @default true
   */
  readonly isHeld?: boolean | undefined;
}

/** A write that was applied. */
export interface RawWritten {
  /** The revision of the store after the write. */
  readonly revision: Revision;
  /** The index of the write's log entry, which it may share with other writes. */
  readonly index: LogIndex;
  /**
   * Whether an earlier attempt at this write had already been applied. The other fields then
   * describe that attempt.
   */
  readonly isReplay: boolean;
}

/** The answer to a read of keys. */
export interface RawPage extends RangeResult {
  /** The revision of the store when it was read, even if the keys are from an older one. */
  readonly revision: Revision;
  /**
   * The state of the update `turnId` in the queue of the updates that contend for the key. It is present only
   * after a `range` of one key that has such a queue. The name is also a field of the HTTP interface.
   *
   * @internal
   */
  readonly turn?: TurnState;
}

/** A read of any number of keys, in the order of their bytes. */
export type ScanRequest = Pick<
  RangeRequest,
  "key" | "end" | "revision" | "limit" | "descending" | "keysOnly"
>;

/** Which changes to watch. */
export interface WatchRequest extends KeyRange {
  /**
   * The first revision to report.
   *
   * @default the revision after the one that a linearizable read finds
   */
  readonly from?: Revision | undefined;
  /** Reports only puts, or only deletes. @default both are reported */
  readonly only?: "put" | "delete" | undefined;
  /** Whether to report what each key was before. */
  readonly previous?: boolean | undefined;
  /**
   * Lets the process exit while the watch is open. Searching for a node would keep the process
   * alive, so on a client such a watch ends with `unavailable` once no node has served it for some
   * seconds.
   *
   * @internal
   */
  readonly isBackground?: boolean | undefined;
}

/** A change of one key. */
export interface RawChange {
  readonly kind: "put" | "delete";
  /**
   * The key after the change. After a delete, every field but `key`, `modRevision` and `index` is
   * empty or 0.
   */
  readonly entry: KeyValue;
  readonly previous: KeyValue | undefined;
}

/**
 * The next changes of a watch, in order. The changes of one revision are never split between
 * batches.
 */
export interface WatchBatch {
  readonly changes: readonly RawChange[];
  /**
   * The revision up to which all changes have now been reported. Another watch can continue after
   * it.
   */
  readonly revision: Revision;
  /** Whether the node that serves the watch had no later revision. */
  readonly isCurrent: boolean;
}

/** A watch that has begun. */
export interface RawWatch {
  /**
   * The revision up to which `next` has returned all changes. It starts at the revision before
   * `from`, and also advances while only other keys change.
   */
  readonly revision: Revision;
  /**
   * Waits for the next changes, without a deadline. Only one call may be pending at a time. A batch
   * is empty only to say that the watch has become current. Resolves with undefined once the watch
   * is closed.
   *
   * Rejects with a `CompactedError` if the next changes are no longer kept, and with `closed` if
   * the store is closed. Both errors end the watch.
   */
  next(): Promise<WatchBatch | undefined>;
  close(): void;
}

/** A lease as the leader sees it. */
export interface LeaseState {
  readonly ttlMs: number;
  /** Roughly how many milliseconds the lease has left unless it is renewed. */
  readonly leftMs: number;
  /** The keys that are attached to the lease, in order. Empty unless the call asked for them. */
  readonly keys: readonly ByteString[];
}

/**
 * The interface of a store that works with bytes. A member of the group and a client both offer it.
 *
 * Calls reject with a `RaftError`, whose `outcome` says whether a write may have taken effect. The
 * code is `invalid_argument` or `too_large` if a call breaks a rule or a limit, and
 * `unsupported_version` while the group has members that are too old for the call.
 */
export interface RawStore {
  /**
   * Reads a range of keys. Rejects with a `CompactedError` if the requested revision is no longer
   * kept, and with `future_revision` if the store has not reached it.
   */
  range(request: RangeRequest, options?: StoreReadOptions): Promise<RawPage>;
  /**
   * Reads the keys of one revision in pages. There is always at least one page, and all pages have
   * the `revision` of the first. The timeout applies to each page separately.
   */
  scan(request: ScanRequest, options?: StoreReadOptions): AsyncIterable<RawPage>;
  /** Carries out an operation. Rejects with `lease_not_found`, `key_not_found`, or as `range` does. */
  write(
    operation: Operation,
    options?: RawWriteOptions,
  ): Promise<RawWritten & { readonly result: OperationResult }>;
  /**
   * Adds to a counter. Needs format 3.
   * @internal
   */
  increment(
    increment: Increment,
    options?: RawWriteOptions,
  ): Promise<RawWritten & { readonly result: Incremented }>;
  /** Starts a watch. `options` apply only until the watch has begun. */
  watch(request: WatchRequest, options?: CallOptions): Promise<RawWatch>;
  /**
   * Discards the history before `revision`. Rejects with `compacted` if that history is already
   * gone, and with `future_revision` if the store has not reached `revision`.
   */
  compact(revision: Revision, options?: RawWriteOptions): Promise<RawWritten>;
  /** Sets how much history the group keeps. */
  limitHistory(limits: HistoryLimits, options?: RawWriteOptions): Promise<RawWritten>;

  /**
   * Creates a lease. Unless it is revoked, it lasts for at least `ttlMs` from the moment of the
   * call, by the clocks of the members. Rejects with `lease_exists` if the id is in use.
   */
  grant(id: LeaseId, ttlMs: number, options?: GrantOptions): Promise<RawWritten>;
  /**
   * Renews a lease, so that it lasts for its `ttlMs` from the moment of the call, and resolves with
   * that time. Resolves with 0 if the lease has ended, or was granted before a restore.
   *
   * If `granted` gives the revision at which the lease was granted, a restore since then makes the
   * call reject with a `CompactedError` instead.
   */
  renew(
    id: LeaseId,
    options?: CallOptions & { readonly granted?: Revision | undefined },
  ): Promise<number>;
  /**
   * Ends a lease, and deletes its keys in a single revision. Rejects with `lease_not_found` if
   * there is no such lease.
   */
  revoke(id: LeaseId, options?: RawWriteOptions): Promise<RawWritten>;
  /** Reads the state of a lease. Resolves with undefined if there is no such lease. */
  lease(
    id: LeaseId,
    options?: CallOptions & { readonly keys?: boolean | undefined },
  ): Promise<LeaseState | undefined>;
  /** Lists the ids of the first `limit` leases after the id `after`, in order. */
  leases(after: LeaseId, limit: number, options?: CallOptions): Promise<readonly LeaseId[]>;

  /**
   * Ends all calls and watches. A member also stops its replica, once no other member needs it.
   * Safe to call again.
   */
  close(): Promise<void>;
}
