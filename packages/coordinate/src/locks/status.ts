import type { CallOptions } from "@quorate/runtime";
import type { LeaseId, Untyped } from "@quorate/store";

/** Which part of a list to read. */
export interface StatusPageOptions extends CallOptions {
  /** Only this name, or the lease with this id. */
  readonly name?: string | undefined;
  /** Only the names, or the ids of leases, that begin with this. */
  readonly prefix?: string | undefined;
  /** At most so many, up to 1000. @default 100 */
  readonly limit?: number | undefined;
  /** That of the page before. */
  readonly cursor?: string | undefined;
}

/** A part of a list, in the order of its keys. */
export interface StatusPage<Item> {
  readonly items: readonly Item[];
  /** Whether the list is cut here. A page that is cut may have fewer items than its limit. */
  readonly more: boolean;
  /** Where the next page begins; undefined unless there is `more`. */
  readonly cursor: string | undefined;
}

/** One that holds a lock or leads, or waits for that. */
export interface LockPlace {
  /** The host name and the process id; undefined for a process of 0.2.0, and for a foreign value. */
  readonly process: string | undefined;
  /**
   * Since when it holds or waits, to a second, by its own clock. For a holder of 0.2.0, since when it has
   * asked. Undefined for a foreign key.
   */
  readonly since: number | undefined;
  /** The fence that it has, or will have. */
  readonly fence: number;
  /** To delete this key breaks the lock. */
  readonly key: string;
  /** Empty for a key without one, which stays until it is deleted. */
  readonly lease: LeaseId;
  /** That of a candidate for a lead. */
  readonly priority?: number | undefined;
}

/** A lock that is held, or a name that has a leader. */
export interface LockStatus {
  readonly name: string;
  /** The first 20 of each, in the order of their arrival. */
  readonly holders: readonly LockPlace[];
  readonly waiters: readonly LockPlace[];
  readonly holderCount: number;
  readonly waiterCount: number;
}

/** One that has joined. */
export interface PresentMember {
  readonly id: string;
  /** Undefined if it is no JSON, or has more than 1024 bytes. */
  readonly value: Untyped;
  /**
   * The host name and the process id, and when it joined by its own clock; undefined for a process of 0.2.0.
   */
  readonly process: string | undefined;
  readonly since: number | undefined;
  readonly lease: LeaseId;
}

/** A name that processes have joined. */
export interface PresenceStatus {
  readonly name: string;
  /** The oldest, up to 20. */
  readonly members: readonly PresentMember[];
  readonly memberCount: number;
}

/** A lease that has not ended. */
export interface LeaseStatus {
  readonly id: LeaseId;
  readonly ttlMs: number;
  /** About how long it has left unless it is renewed. */
  readonly leftMs: number;
}
