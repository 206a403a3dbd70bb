import { ignoreError } from "@quorate/core";
import {
  type AbortSignalLike,
  allEnded,
  type Clock,
  Roster,
  type Timer,
  whenAborted,
} from "@quorate/runtime";
import { type ByteString, type Operation, operationCountMax, transactionIf } from "@quorate/store";
import { Connection } from "./connection.ts";
import { HeldBackError } from "./held-back.ts";
import { holdLease, type Lease, relinquish } from "./lease.ts";

/**
 * A lease with several users, which is revoked when it is no longer used.
 *
 * - With an `idleMs` above 0, an unused lease is kept for that long in case another user comes. If
 *   it is lost, it is left to expire.
 * - With an `idleMs` of 0, the last user to leave revokes the lease, even a lost one. A lease that
 *   this process has lost may still exist in the group, with keys that others wait for.
 *
 * Losing a lease never revokes it under its users: the time that it has left lets them stop.
 */
export class SharedLease<User extends object = object> {
  readonly lease: Lease;
  readonly #users = new Roster<User>();
  readonly #clock: Clock;
  readonly #idleMs: number;
  #idleTimer: Timer | undefined;

  constructor(clock: Clock, lease: Lease, idleMs: number) {
    this.lease = lease;
    this.#clock = clock;
    this.#idleMs = idleMs;
    if (idleMs > 0) this.#onUnused();
    whenAborted(lease.signal, () => this.#idleTimer?.cancel());
  }

  get users(): Pick<Roster<User>, "size" | "all"> {
    return this.#users;
  }

  /** Keeps the lease for `user`, until the returned function is called. */
  use(user: User): () => void {
    this.#idleTimer?.cancel();
    const remove = this.#users.add(user);
    return () => {
      if (remove() && this.#users.size === 0) this.#onUnused();
    };
  }

  #onUnused(): void {
    const { lease } = this;
    if (this.#idleMs === 0) return void relinquish(lease);
    if (lease.signal.aborted) return;
    this.#idleTimer = this.#clock.setTimer(this.#idleMs, () => void relinquish(lease));
    this.#idleTimer.keepAlive?.(false);
  }
}

/** What the owner of a pool makes of each lease. */
interface Pooled {
  readonly lease: Lease;
  /** If this returns keys, an exiting process deletes only those, and leaves the lease to expire. */
  keysToDeleteAtExit?(): readonly ByteString[] | undefined;
}

/**
 * Grants leases on demand and lets callers share them, so that a thousand locks or jobs cost the
 * renewals of one. A lease leaves the pool when it is lost or revoked.
 *
 * Closing the store does not revoke these leases, since they must outlast the work that a closing
 * store waits for. The owner of the pool revokes them afterwards.
 */
export class LeasePool<Shared extends Pooled = SharedLease> {
  /** A second connection to the raw store, which is never closed. */
  readonly #connection: Connection;
  readonly #share: (lease: Lease) => Shared;
  readonly #byKey = new Map<unknown, Promise<Shared>>();

  /** The pool calls `share` once for each lease that it is granted. */
  constructor({ raw, platform, writes }: Connection, share: (lease: Lease) => Shared) {
    this.#connection = new Connection(raw, platform, writes);
    this.#share = share;
  }

  /**
   * Returns the lease of all callers with the same `key`, and requests one if there is none. They
   * share that request as well, so they should pass the same `signal`. Rejects as a write does.
   */
  get(ttlMs: number, signal: AbortSignalLike, key: unknown = ttlMs): Promise<Shared> {
    if (this.#connection.platform.instance?.isHeldBack === true) {
      return Promise.reject(new HeldBackError());
    }
    const known = this.#byKey.get(key);
    if (known !== undefined) return known;
    const forget = (): void => void this.#byKey.delete(key);
    const shared = holdLease(this.#connection, { ttlMs, signal }, true).then((lease) => {
      // Each read of `lease.signal` may abort it, so none may come between the check and the listener.
      const lost = lease.signal;
      if (lost.aborted) forget();
      else whenAborted(lost, forget);
      const pooled = this.#share(lease);
      if (!lost.aborted) this.#revokeAtExit(pooled, lost);
      return pooled;
    });
    shared.catch(forget);
    this.#byKey.set(key, shared);
    return shared;
  }

  /** Revokes all leases, even those that are in use or still being granted. Never rejects. */
  async revokeAll(): Promise<void> {
    const all = [...this.#byKey.values()];
    await allEnded(all.map(async (shared) => relinquish((await shared).lease)));
  }

  /**
   * Lets others take over at once what an exiting process holds. The lease's signal does not abort, since
   * its listeners could change how the process exits.
   */
  #revokeAtExit(pooled: Pooled, lost: AbortSignalLike): void {
    const { raw, platform } = this.#connection;
    const { id } = pooled.lease;
    // An instance that has left has closed its session, so each write identifies itself.
    const named = (key: string) => ({ idempotency: { kind: "once", key } }) as const;
    const revoke = (): void => {
      const deletes = pooled
        .keysToDeleteAtExit?.()
        ?.map((key): Operation => ({ kind: "delete", key }));
      if (deletes === undefined) return void raw.revoke(id, named(`exit/${id}`)).catch(ignoreError);
      while (deletes.length > 0) {
        const success = deletes.splice(0, operationCountMax);
        const operation = transactionIf([], success);
        raw.write(operation, named(`exit/${id}/${deletes.length}`)).catch(ignoreError);
      }
    };
    const unlisten = platform.onExit?.("leases", revoke);
    if (unlisten !== undefined) whenAborted(lost, unlisten);
  }
}
