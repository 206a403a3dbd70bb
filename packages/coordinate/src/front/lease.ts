import { hasCode, ignoreError, RaftError, shown } from "@quorate/core";
import {
  type CallOptions,
  type Clock,
  type Routine,
  routinely,
  type Timer,
  whenAborted,
} from "@quorate/runtime";
import {
  CompactedError,
  isLeaseId,
  type LeaseId,
  newLeaseId,
  reservedLeaseId,
  noLease,
  type Revision,
} from "@quorate/store";
import { callFields, checkFields, invalid } from "./checks.ts";
import { CallScope, type Connection } from "./connection.ts";
import { HeldBackError, whenHeldBack } from "./held-back.ts";
import { type Aborter, disposable, type PlatformSignal } from "./platform.ts";

/** Options of `lease`. The signal and the timeout apply until the lease is granted. */
export interface LeaseOptions extends CallOptions {
  /**
   * How long the lease outlasts its last renewal, in milliseconds.
   *
   * The lease is renewed after a quarter of this time. Choose at least twice the time of an
   * election in your group, and three times that of a slow answer.
   *
   * A lease can last longer in these cases:
   *
   * - A renewal counts from its arrival at the leader, which a blocked member can delay.
   * - Renewals are kept only in memory, so the TTL can start again under a new leader if members have
   *   restarted, fallen behind or changed.
   * - Time for which the whole group was down counts only with Node.js on Linux, and only if the last
   *   leader's machine did not reboot. A lease that was renewed in the minute before the outage may
   *   start again with its full TTL.
   * - If a member leads after its machine was suspended, the lease can expire late by that long.
   *
   * @default 10000
   */
  readonly ttlMs?: number | undefined;
}

/**
 * A lease that this process renews. The keys that are attached to the lease are deleted when it
 * ends.
 */
export interface Lease extends AsyncDisposable {
  readonly id: LeaseId;
  readonly ttlMs: number;
  /**
   * Aborts before the lease can have expired, and also when the lease is revoked, the store is
   * closed, or another group may take the place of this instance's. It stays aborted, and its reason is a
   * `RaftError`. If somebody else revokes the lease, this process notices only at the next renewal.
   *
   * The signal is in time even if the clocks of this process and of the leader are each off by 10%.
   * To make a write depend on the lease even if the process is paused, use a transaction with the
   * condition `{ key, lease }`, for a key that you have put with this lease.
   */
  readonly signal: PlatformSignal;
  /**
   * Ends the lease and deletes its keys. Safe to call again. If the call rejects, the lease expires
   * by itself.
   */
  revoke(options?: CallOptions): Promise<void>;
}

/** The share of a lease that is certain, if this clock is slow by 0.1 and the leader's is fast by 0.1. */
const certainShare = 0.9 / 1.1;
/** The share after which it is renewed. */
const renewalShare = 0.25;
/** The longest wait for an answer to a renewal, and between two attempts at it, in milliseconds. */
const answerMsMax = 30_000;
const attemptGapMsMax = 5000;
/**
 * How long a process tries to revoke a lease or delete a key on it, in milliseconds. The wait can be
 * short, since an abandoned lease expires by itself.
 */
export const partingMs = 1000;

/** The id of `lease`. Throws `invalid_argument`. */
export function leaseIdOf(lease: Lease | LeaseId | undefined): LeaseId {
  if (lease === undefined) return noLease;
  const id = typeof lease === "string" ? lease : lease?.id;
  if (isLeaseId(id)) return id;
  throw invalid(`lease must be the result of await store.lease(), or its id: got ${shown(lease)}`);
}

/** Grants a lease, and keeps it. One that `isReserved` for locks or jobs is granted even in a full store. */
export async function holdLease(
  connection: Connection,
  options: LeaseOptions,
  isReserved = false,
): Promise<Lease> {
  checkFields("the options of lease", options, { ttlMs: "positive", ...callFields });
  const { raw, platform } = connection;
  const { ttlMs = 10_000 } = options;
  const scope = new CallScope(platform, options);
  const drawn = newLeaseId(platform.random);
  const id = isReserved ? reservedLeaseId(drawn) : drawn;
  let age = stopwatch(platform.clock);
  const { revision: granted } = await raw.grant(id, ttlMs, scope.next);
  if (age() > ttlMs * renewalShare) {
    // The grant may have waited for a leader, so that little of the lease is certain.
    age = stopwatch(platform.clock);
    if ((await raw.renew(id, scope.next)) === 0 || age() >= ttlMs * certainShare) {
      throw new RaftError("lease_not_found", `a lease of ${ttlMs} ms ran out at once: raise ttlMs`);
    }
  }
  const lease = new HeldLease(connection, { id, ttlMs, granted }, age);
  return disposable(lease, () => relinquish(lease));
}

/** Revokes `lease` if the group answers soon, and otherwise lets it expire. Never rejects. */
export async function relinquish(lease: Pick<Lease, "revoke"> | undefined): Promise<void> {
  await lease?.revoke({ timeoutMs: partingMs }).catch(ignoreError);
}

/** Why a lease, and whatever was held with it, is lost in a restore. */
export function restoredError(cause: CompactedError): RaftError {
  const message =
    "the store was restored, recovered or replaced by another group, which ends all leases: take a new one";
  return new RaftError("lease_not_found", message, { cause });
}

/** Tells the milliseconds since this call. The monotonic clock may stand still in a suspended machine. */
function stopwatch(clock: Clock): () => number {
  const [now, wall] = [clock.now(), clock.wall()];
  return () => Math.max(clock.now() - now, clock.wall() - wall);
}

interface Grant extends Pick<Lease, "id" | "ttlMs"> {
  readonly granted: Revision;
}

class HeldLease {
  readonly id: LeaseId;
  readonly ttlMs: number;
  readonly #granted: Revision;
  readonly #connection: Connection;
  readonly #aborter: Aborter;
  readonly #leave: () => void;
  readonly #routine: Routine;
  /** The time since the newest request was sent that the group has confirmed. */
  #age: () => number;
  #timer: Timer | undefined;
  /** When a renewal was last sent. */
  #triedAt = -Infinity;
  #failure: unknown;
  #isOver = false;
  #isRevoked = false;

  constructor(connection: Connection, { id, ttlMs, granted }: Grant, age: () => number) {
    this.#granted = granted;
    this.id = id;
    this.ttlMs = ttlMs;
    this.#connection = connection;
    this.#age = age;
    const onSkipped = (): void => void (this.#age = stopwatch(connection.platform.clock));
    this.#routine = { lease: id, onSkipped };
    this.#aborter = connection.platform.newAbortController(() => void this.#isHeld());
    const close = (): void =>
      this.#end(new RaftError("closed", `the store of lease ${id} was closed`));
    const leave = connection.onClose(() => {
      close();
      return this.revoke({ timeoutMs: partingMs });
    });
    const { stopped } = connection.platform;
    const unlisten = stopped === undefined ? undefined : whenAborted(stopped, close);
    const unwatch = whenHeldBack(connection.platform, () => void this.#isHeld());
    this.#leave = () => {
      unwatch();
      leave();
      unlisten?.();
    };
    if (stopped?.aborted === true) close();
    this.#tick();
  }

  get signal(): PlatformSignal {
    this.#isHeld();
    return this.#aborter.signal;
  }

  async revoke(options: CallOptions = {}): Promise<void> {
    this.#end(new RaftError("lease_not_found", `lease ${this.id} was revoked`));
    if (this.#isRevoked) return;
    try {
      await this.#connection.revoke(this.id, options);
    } catch (error) {
      if (!hasCode(error, "lease_not_found")) throw error;
    }
    this.#isRevoked = true;
  }

  /**
   * Ends the lease if its time is over, or its instance is held back because its group may be replaced. It is
   * not revoked then: what is left of it lets the holder stop.
   */
  #isHeld(): boolean {
    if (!this.#isOver && this.#connection.platform.instance?.isHeldBack === true) {
      this.#end(new HeldBackError());
    }
    if (!this.#isOver && this.#age() >= this.ttlMs * certainShare) {
      const message =
        `lease ${this.id} was not renewed in time, so whatever it held may pass to another ` +
        "process. The event loop was blocked, or the group was out of reach: stop the work, and take a " +
        "new lease or lock";
      this.#end(new RaftError("unavailable", message, { cause: this.#failure }));
    }
    return !this.#isOver;
  }

  #tick(): void {
    if (!this.#isHeld()) return;
    const ageMs = this.#age();
    const delayMs = Math.min(this.ttlMs / 10, 1000, this.ttlMs * certainShare - ageMs);
    this.#timer = this.#connection.platform.clock.setTimer(Math.max(delayMs, 0.001), () =>
      this.#tick(),
    );
    routinely(this.#timer, this.#routine);
    // Whoever uses the lease says so with `hold`.
    this.#timer.keepAlive?.(false);
    if (ageMs >= this.ttlMs * renewalShare) void this.#renew();
  }

  /** Attempts overlap: one that hangs delays no other, and a slow answer counts if the lease still holds. */
  async #renew(): Promise<void> {
    const { raw, platform } = this.#connection;
    const now = platform.clock.now();
    if (now < this.#triedAt + Math.min(this.ttlMs / 20, attemptGapMsMax)) return;
    this.#triedAt = now;
    const age = stopwatch(platform.clock);
    const timeoutMs = Math.min(Math.ceil(this.ttlMs * certainShare), answerMsMax);
    try {
      if ((await raw.renew(this.id, { timeoutMs, granted: this.#granted })) === 0) {
        this.#end(new RaftError("lease_not_found", `lease ${this.id} has ended: take a new one`));
      } else if (this.#isHeld() && age() < this.#age()) {
        this.#age = age;
        this.#failure = undefined;
      }
    } catch (error) {
      this.#failure = error;
      if (hasCode(error, "closed")) this.#end(error);
      else if (error instanceof CompactedError) this.#end(restoredError(error));
    }
  }

  #end(reason: unknown): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#timer?.cancel();
    this.#leave();
    this.#aborter.abort(reason);
  }
}
