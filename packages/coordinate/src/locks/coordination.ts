import type { RaftError } from "@quorate/core";
import type { AbortSignalLike, CallOptions } from "@quorate/runtime";
import type { Untyped } from "../front/entries.ts";
import type { PlatformSignal } from "../front/platform.ts";

/** One period of holding a lock or of being the leader, as the work sees it. */
export interface Tenure {
  /**
   * Aborts before anybody else can take over the lock or the leadership, unless the key or its
   * lease is deleted by hand. `aborted` and `throwIfAborted()` check the clock, so they are right
   * even immediately after the process was paused.
   *
   * The signal also aborts, whatever the TTL, when the instance pauses because its group may be
   * replaced. docs/guides/locks.md lists the cases in which it can be late.
   */
  readonly signal: PlatformSignal;
  /**
   * The fencing token, which is greater than that of every earlier holder. Pass it to other
   * systems, and let them refuse smaller tokens.
   *
   * Tokens are not consecutive. They are safe integers, and need a 64-bit column in a database.
   */
  readonly fence: number;
  /**
   * A key of the store that exists until this tenure is given up or lost, and never again. Use it
   * as a condition in transactions.
   */
  readonly key: string;
}

/** A lock that this process has acquired. */
export interface Lock extends Tenure, AsyncDisposable {
  /**
   * Releases the lock: aborts `signal`, and lets the next waiter acquire the lock. Never rejects.
   * If the group does not answer within a second, the store keeps trying in the background. Safe to
   * call again.
   */
  release(): Promise<void>;
}

/** Options of `lock`, `tryLock` and `withLock`. */
export interface LockOptions {
  /**
   * How many callers may hold the lock at once, up to 1000. Give all callers the same number.
   *
   * @default 1
   */
  readonly holders?: number | undefined;
  /**
   * How long the lock stays held after its process has died, in milliseconds. The minimum is 100,
   * which does not survive an election. If you leave this option out, a process that exits or is proved to
   * be gone loses the lock sooner.
   *
   * There are two such proofs:
   *
   * - A process of the same user, on the same machine and in the same container, consults the kernel's
   *   process table. This needs a writable file, `/dev/shm/quorate-processes-UID`. On macOS and
   *   Windows, where this proof has not been tested, the file is in the temporary directory.
   * - An instance restarts with the same data directory, and obtains its file lock. This works on every
   *   platform, and frees the locks for callers on all machines.
   *
   * @default 10000
   */
  readonly ttlMs?: number | undefined;
  /**
   * How long to wait for the lock, in milliseconds, or `Infinity`.
   *
   * @default 60000, and 5000 for `tryLock`
   */
  readonly timeoutMs?: number | undefined;
  /** Aborts the wait for the lock. The signal has no effect once the lock is held. */
  readonly signal?: AbortSignalLike | undefined;
}

/** Options of `lead`. */
export interface LeadOptions {
  /**
   * The priority of this candidate. A leader hands over to a candidate with a higher priority, once
   * its own work has ended.
   *
   * @default 0
   */
  readonly priority?: number | undefined;
  /**
   * How long nobody leads after the leader has fallen silent, in milliseconds. The minimum is 100.
   * A leader that stalls for about half this time loses the leadership. A leader that is proved to
   * be gone is replaced at once.
   *
   * With the default, a leader keeps its role while the group holds an election, while calls take a
   * second, or while its event loop is blocked for two seconds. It may lose the role if the group's
   * election has to be repeated.
   *
   * @default 5000
   */
  readonly ttlMs?: number | undefined;
  /** Ends the campaign, and aborts the signal of the work. */
  readonly signal?: AbortSignalLike | undefined;
}

/** Options of `join`. The signal and the timeout apply until the process is listed. */
export interface JoinOptions extends CallOptions {
  /**
   * How long a process stays listed after it has died, in milliseconds. The minimum is 100. If
   * you leave this option out, a process that exits or is proved to be gone is removed sooner.
   * `LockOptions.ttlMs` describes the proofs.
   *
   * @default 5000
   */
  readonly ttlMs?: number | undefined;
}

/**
 * This process's entry in a list that `members` reads. If the process drops out of the list, it
 * joins again as soon as it can, with the same `id`.
 */
export interface Presence extends AsyncDisposable {
  readonly id: string;
  /** Removes this process from the list. Like the release of a lock, this call never rejects. */
  leave(): Promise<void>;
}

/** A process that has joined a name with `join`. */
export interface Participant<Value = Untyped> {
  readonly id: string;
  /**
   * The value that the process passed to `join`. Reading it throws `malformed` if `error` is set.
   */
  readonly value: Value;
  /**
   * Why the value cannot be decoded. That happens only if something other than `join` has written
   * it.
   */
  readonly error?: RaftError;
}

/**
 * The live processes that have joined a name, from the oldest to the newest. Await the list, or
 * watch it.
 */
export interface Participants<Value = Untyped> extends Promise<Participant<Value>[]> {
  /**
   * Yields the whole list now and after every change, until the signal aborts or the store is
   * closed.
   */
  watch(): AsyncIterable<Participant<Value>[]>;
}

/**
 * The methods of a store for locks, leader election and presence. Each of the three has its own
 * namespace, and a name has 1 to 256 bytes.
 */
export interface Coordination {
  /**
   * Acquires the lock `name`. Waiters get the lock in the order of their arrival. If the timeout
   * passes first, rejects with `unavailable`, and the error names the holder.
   *
   * Locks are not re-entrant: a second call waits until the first lock is released, even in the
   * same process.
   */
  lock(name: string, options?: LockOptions): Promise<Lock>;

  /** Acquires the lock `name` if it is free. Resolves with undefined if it is not. */
  tryLock(name: string, options?: LockOptions): Promise<Lock | undefined>;

  /**
   * Holds the lock `name` while `work` runs. If the lock was lost in the meantime, rejects with the
   * reason of the lock's signal. Once `work` has begun, the `outcome` of an error is "unknown". A call
   * for the same lock from within `work` waits like any other call.
   */
  withLock<T>(name: string, work: Work<T>, options?: LockOptions): Promise<T>;

  /**
   * Campaigns to lead `name`, and runs `work` once this process is the leader. The process leads
   * until `work` ends, and the promise then settles as `work` did.
   *
   * If the leadership is lost, waits for `work` to end, and campaigns to run it again. Resolves
   * with undefined if `options.signal` aborts or the store is closed.
   *
   * Once the signal of `work` has aborted, its result or error is ignored. After an orderly end or
   * a handover, the next leader begins when `work` has ended, for which `close` waits up to five
   * seconds. After a stall, the next leader begins after `ttlMs` in any case.
   */
  lead<T>(name: string, work: Work<T>, options?: LeadOptions): Promise<T | undefined>;

  /**
   * Adds this process, with a JSON value, to the list that `members(name)` reads, for as long as
   * the process lives.
   */
  join(name: string, value?: unknown, options?: JoinOptions): Promise<Presence>;

  /** Lists the live processes that have joined `name`. */
  members<T = Untyped>(name: string, options?: CallOptions): Participants<T>;
}

/**
 * The function that runs while a process holds a lock or leads. It should end soon after the signal
 * of its tenure aborts.
 */
export type Work<T> = (tenure: Tenure) => T | PromiseLike<T>;
