import type { CallOptions } from "@quorate/runtime";
import type { LeaseId } from "@quorate/store";
import type { Untyped } from "../front/entries.ts";

/** Options that choose which page of a list of locks, leaders, presence or leases to read. */
export interface StatusPageOptions extends CallOptions {
  /** Lists only the item with this name, or the lease with this id. */
  readonly name?: string | undefined;
  /** Lists only the items whose names begin with this prefix, or the leases whose ids do. */
  readonly prefix?: string | undefined;
  /** The maximum number of items on the page, up to 1000. @default 100 */
  readonly limit?: number | undefined;
  /** The `cursor` of the previous page, after which this page continues. */
  readonly cursor?: string | undefined;
}

/**
 * One page of a list, in the order of the keys.
 *
 * Each page is read separately, so the pages together do not show one moment.
 */
export interface StatusPage<Item> {
  readonly items: readonly Item[];
  /**
   * Whether the list continues after this page. Even then, the page may have fewer items than its
   * limit.
   */
  readonly more: boolean;
  /** The cursor with which to read the next page. Undefined unless `more` is true. */
  readonly cursor: string | undefined;
}

/** A place in the queue of a lock or an election: a holder, a leader, or a waiter. */
export interface LockPlace {
  /**
   * The host name and process id of the holder or waiter. Undefined if that process runs version
   * 0.2.0, or if something other than Quorate has written the value.
   */
  readonly process: string | undefined;
  /**
   * Since when the process has been holding or waiting, by its own clock and accurate to a second.
   * For a holder that runs version 0.2.0, this is when it asked for the lock. Undefined if
   * something other than Quorate has written the key.
   */
  readonly since: number | undefined;
  /** The fencing token that the holder has, or that the waiter will get. */
  readonly fence: number;
  /** The key of this place in the store. Deleting a holder's key breaks the lock. */
  readonly key: string;
  /**
   * The lease of the key. Empty if the key has no lease, in which case it stays until it is
   * deleted.
   */
  readonly lease: LeaseId;
  /** The priority that the candidate passed to `lead`. */
  readonly priority?: number | undefined;
}

/** A lock that is held, or a name that has a leader. */
export interface LockStatus {
  readonly name: string;
  /** The first 20 holders, in the order of their arrival. */
  readonly holders: readonly LockPlace[];
  /** The first 20 waiters, in the order of their arrival. */
  readonly waiters: readonly LockPlace[];
  readonly holderCount: number;
  readonly waiterCount: number;
}

/** A process that has joined a name, as `presence` lists it. */
export interface PresentMember {
  readonly id: string;
  /**
   * The value that the process passed to `join`. Undefined if it is not JSON, or has more than 1024
   * bytes.
   */
  readonly value: Untyped;
  /** The host name and process id. Undefined if the process runs version 0.2.0. */
  readonly process: string | undefined;
  /** When the process joined, by its own clock. Undefined if it runs version 0.2.0. */
  readonly since: number | undefined;
  readonly lease: LeaseId;
}

/** A name that processes have joined. */
export interface PresenceStatus {
  readonly name: string;
  /** The processes that joined first, up to 20. */
  readonly members: readonly PresentMember[];
  readonly memberCount: number;
}

/** A lease that has not ended. */
export interface LeaseStatus {
  readonly id: LeaseId;
  readonly ttlMs: number;
  /** Roughly how many milliseconds the lease has left unless it is renewed. */
  readonly leftMs: number;
}
