import type { RaftError } from "@quorate/core";
import type { AbortSignalLike, CallOptions } from "@quorate/runtime";
import type { Disposes, PlatformSignal, Untyped } from "@quorate/store";

/** What the holder of a lock, or a leader, works with. */
export interface Tenure {
  /**
   * Aborts before anybody else can take this place, unless its key or lease is deleted by hand. `aborted` and
   * `throwIfAborted()` look at the clock, so they are right even just after a pause.
   */
  readonly signal: PlatformSignal;
  /** Greater than that of everyone who was let in before. Let other systems refuse smaller ones. */
  readonly fence: number;
  /** Exists until the place is given up or lost, and never again: a condition for transactions. */
  readonly key: string;
}

/** A lock that was taken. */
export interface Lock extends Tenure, Disposes {
  /**
   * Aborts the signal, and lets the next one in. Never rejects: if the group does not answer within a second,
   * the store goes on trying by itself. Safe to call again.
   */
  release(): Promise<void>;
}

/** Options of `lock`, `tryLock` and `withLock`. */
export interface LockOptions {
  /** How many may hold it at once, up to 1000. Give all callers the same number. @default 1 */
  readonly holders?: number | undefined;
  /**
   * How long the lock outlasts a process that has died, in milliseconds; at least 100.
   *
   * @default 10000, and less where the process is proved to be gone
   */
  readonly ttlMs?: number | undefined;
  /** How long to wait, in milliseconds, or `Infinity`. @default 60000, and 5000 for `tryLock` */
  readonly timeoutMs?: number | undefined;
  /** Ends the wait. It has no effect on a lock that is held. */
  readonly signal?: AbortSignalLike | undefined;
}

/** Options of `lead`. */
export interface LeadOptions {
  /** A leader hands over, once its work has ended, to a process with a higher number. @default 0 */
  readonly priority?: number | undefined;
  /**
   * How long nobody leads after the leader has fallen silent, in milliseconds; at least 100. A process that
   * stalls for about half as long loses the lead. One that is proved to be gone is replaced at once.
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
   * How long a process that has died stays listed, in milliseconds; at least 100.
   *
   * @default 5000, and less where the process is proved to be gone
   */
  readonly ttlMs?: number | undefined;
}

/** This process in a list of `members`. If it drops out, it joins again as soon as it can. */
export interface Presence extends Disposes {
  readonly id: string;
  /** Leaves the list. Like the release of a lock, it never rejects. */
  leave(): Promise<void>;
}

/** One that has joined. */
export interface Participant<Value = Untyped> {
  readonly id: string;
  /** Using it throws `malformed` if there is an `error`. */
  readonly value: Value;
  /** Why the value cannot be decoded: `join` has not written it. */
  readonly error?: RaftError;
}

/** Those that are alive, from the oldest to the newest. */
export interface Participants<Value = Untyped> extends Promise<Participant<Value>[]> {
  /** The whole list, now and whenever it has changed, until the signal aborts or the store is closed. */
  watch(): AsyncIterable<Participant<Value>[]>;
}

/** Locks, leaders and presence. Each has its own names, of 1 to 256 bytes. */
export interface Coordination {
  /**
   * Waits for a lock, in the order of arrival. Rejects with `unavailable` when the time is over, and names
   * the holder. It is not re-entrant: a second call waits for the first to release, also in the same process.
   */
  lock(name: string, options?: LockOptions): Promise<Lock>;

  /** Takes a lock if it is free; undefined if it is not. */
  tryLock(name: string, options?: LockOptions): Promise<Lock | undefined>;

  /**
   * Holds a lock while `work` runs. If it was lost meanwhile, rejects with the reason of its signal. A call
   * for the same lock from within `work` waits like any other.
   */
  withLock<T>(name: string, work: Work<T>, options?: LockOptions): Promise<T>;

  /**
   * Runs `work` once this process leads `name`, and leads until it ends; then settles as it did. If the lead
   * is lost, waits for `work` to end, and campaigns to run it again. Resolves with undefined if it is ended
   * by `options.signal`, or by closing the store.
   */
  lead<T>(name: string, work: Work<T>, options?: LeadOptions): Promise<T | undefined>;

  /** Lists this process among the `members` of `name` while it lives, with a value of JSON. */
  join(name: string, value?: unknown, options?: JoinOptions): Promise<Presence>;

  /** Those that have joined `name`. */
  members<T = Untyped>(name: string, options?: CallOptions): Participants<T>;
}

/** What is done during a tenure. It should end soon after the signal aborts. */
export type Work<T> = (tenure: Tenure) => T | PromiseLike<T>;
