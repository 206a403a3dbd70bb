import type { LogIndex } from "@quorate/core";
import type { CallOptions, ReadOptions } from "@quorate/runtime";
import type { ByteString } from "./bytes.ts";
import type { Increment, Incremented } from "./counter.ts";
import type { KeyRange, KeyValue, LeaseId, Revision } from "./keys.ts";
import type { HistoryLimits } from "./limits.ts";
import type { Operation, OperationResult, RangeRequest, RangeResult } from "./operations.ts";

/** Options of a read from a store. */
export interface StoreReadOptions extends Omit<ReadOptions, "atLeast"> {
  /** Waits until the node has this revision. With that of a write, a `local` read sees the write. */
  readonly atLeast?: Revision | undefined;
}

/** How a repeated write is recognized. */
export type Idempotency =
  /** By a key of 1 to 64 bytes that no other write has. It is remembered for up to a day. */
  | { readonly kind: "once"; readonly key: ByteString }
  /** By its number in a session. All writes of the session below `floor` have been answered. */
  | {
      readonly kind: "command";
      readonly session: LogIndex;
      readonly sequence: number;
      readonly floor: number;
    };

/** Options of a write to a raw store. */
export interface RawWriteOptions extends CallOptions {
  /**
   * Lets the caller repeat the write. A different write under the same name fails with
   * `idempotency_conflict`.
   *
   * @default the store repeats it in a session of its own, until the deadline
   */
  readonly idempotency?: Idempotency | undefined;
}

/** Options of a grant. */
export interface GrantOptions extends RawWriteOptions {
  /**
   * Whether somebody relies on the lease by a clock of their own. If not, as for a key with `ttlMs`, the time
   * of day of a majority tells how long the group was down. @default true
   */
  readonly isHeld?: boolean | undefined;
}

/** A write that was applied. */
export interface RawWritten {
  /** The revision of the store after it. */
  readonly revision: Revision;
  /** Its entry in the log, which it may share with others. */
  readonly index: LogIndex;
  /** Whether an earlier attempt had been applied; everything else is then from that one. */
  readonly isReplay: boolean;
}

/** The answer to a read of keys. */
export interface RawPage extends RangeResult {
  /** The revision of the store when it was read, even if the keys are from an older one. */
  readonly revision: Revision;
}

/** A read of any number of keys, in the order of their bytes. */
export type ScanRequest = Pick<
  RangeRequest,
  "key" | "end" | "revision" | "limit" | "descending" | "keysOnly"
>;

/** Which changes to watch. */
export interface WatchRequest extends KeyRange {
  /** The first revision to report. @default the one after that which a linearizable read finds */
  readonly from?: Revision | undefined;
  /** @default both */
  readonly only?: "put" | "delete" | undefined;
  /** Whether to report what each key was before. */
  readonly previous?: boolean | undefined;
  /**
   * Lets the process end while the watch is open. To look for a node would keep it alive, so on a client such
   * a watch ends with `unavailable` once none has served it for some seconds.
   * @internal
   */
  readonly isBackground?: boolean | undefined;
}

/** A change of one key. */
export interface RawChange {
  readonly kind: "put" | "delete";
  /** After a delete, everything but `key`, `modRevision` and `index` is empty or 0. */
  readonly entry: KeyValue;
  readonly previous: KeyValue | undefined;
}

/** The next changes, in order. Those of one revision are never divided. */
export interface WatchBatch {
  readonly changes: readonly RawChange[];
  /** All changes up to this revision have now been reported: another watch can continue after it. */
  readonly revision: Revision;
  /** Whether the node had no later revision. */
  readonly isCurrent: boolean;
}

/** A watch that has begun. */
export interface RawWatch {
  /**
   * All changes up to this revision have been returned by `next`; at first, the one before `from`. It also
   * advances while only other keys change.
   */
  readonly revision: Revision;
  /**
   * Waits for changes, without a deadline, one call at a time. A batch is empty only to say that the watch
   * has become current. Resolves with undefined once the watch is closed. Rejects with a `CompactedError` if
   * the next changes are no longer kept, and with `closed` if the store is; both end the watch.
   */
  next(): Promise<WatchBatch | undefined>;
  close(): void;
}

/** A lease as the leader sees it. */
export interface LeaseState {
  readonly ttlMs: number;
  /** About how long it has left unless it is renewed, in milliseconds. */
  readonly leftMs: number;
  /** In order; empty unless they were asked for. */
  readonly keys: readonly ByteString[];
}

/**
 * A store in terms of bytes, whether this process is a member of its group or a client. Calls reject with a
 * `RaftError`, whose `outcome` says whether anything happened: with `invalid_argument` or `too_large` for
 * what breaks a rule or a limit, and with `unsupported_version` while the group has members that are too old.
 */
export interface RawStore {
  /** Reads keys. Rejects with a `CompactedError`, or with `future_revision`. */
  range(request: RangeRequest, options?: StoreReadOptions): Promise<RawPage>;
  /**
   * Reads keys of one revision in pages, of which there is at least one. All have the `revision` of the
   * first. The timeout is for each page.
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
  /** Begins to watch. `options` apply only until it has begun. */
  watch(request: WatchRequest, options?: CallOptions): Promise<RawWatch>;
  /** Forgets the history before `revision`. Rejects with `compacted` if it is gone, or `future_revision`. */
  compact(revision: Revision, options?: RawWriteOptions): Promise<RawWritten>;
  /** Sets how much history the group keeps. */
  limitHistory(limits: HistoryLimits, options?: RawWriteOptions): Promise<RawWritten>;

  /**
   * Creates a lease. Unless it is revoked, it lasts for at least `ttlMs` from the moment of the call, by the
   * clocks of the members. Rejects with `lease_exists`.
   */
  grant(id: LeaseId, ttlMs: number, options?: GrantOptions): Promise<RawWritten>;
  /**
   * Makes a lease last for its `ttlMs` from the moment of the call, and returns that; 0 if it is over, or
   * from before a restore. Given the revision at which it was `granted`, a restore is a `CompactedError`.
   */
  renew(
    id: LeaseId,
    options?: CallOptions & { readonly granted?: Revision | undefined },
  ): Promise<number>;
  /** Ends a lease, and deletes its keys at one revision. Rejects with `lease_not_found`. */
  revoke(id: LeaseId, options?: RawWriteOptions): Promise<RawWritten>;
  /** Looks at a lease; undefined if there is none. */
  lease(
    id: LeaseId,
    options?: CallOptions & { readonly keys?: boolean | undefined },
  ): Promise<LeaseState | undefined>;
  /** The ids of the first `limit` leases after `after`, in order. */
  leases(after: LeaseId, limit: number, options?: CallOptions): Promise<readonly LeaseId[]>;

  /** Ends all calls and watches. A member stops its replica, once no other needs it. Safe to call again. */
  close(): Promise<void>;
}
