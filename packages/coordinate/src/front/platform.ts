import type { RaftError } from "@quorate/core";
import type { AbortSignalLike, Clock, Random } from "@quorate/runtime";
import type { Activity, Bytes, CounterTable, Operation } from "@quorate/store";

/**
 * The global `AbortSignal` if the program's types declare it, so that a signal can be passed on to
 * `fetch`. Otherwise it is `AbortSignalLike`.
 */
// oxlint-disable-next-line no-restricted-globals -- only its type
export type PlatformSignal = typeof globalThis extends { AbortSignal: { prototype: infer Signal } }
  ? Signal
  : AbortSignalLike;

/** What a store uses of an `AbortController`. */
export interface Aborter {
  readonly signal: PlatformSignal;
  abort(reason: unknown): void;
}

/** What a `Store` needs that the language lacks. */
export interface StorePlatform {
  readonly clock: Clock;
  readonly random: Random;
  /** The UTF-8 of `text`, which is well-formed and not all ASCII. */
  encodeText(text: string): Bytes;
  /** The text of UTF-8, with U+FFFD for what is malformed. A byte order mark stays. */
  decodeText(bytes: Bytes): string;
  /**
   * A signal with `refresh` is for the user's code. If it can, it calls `refresh` before it says whether it
   * is aborted, and runs its listeners in the asynchronous context of this call.
   */
  newAbortController(refresh?: () => void): Aborter;
  /** Without this, the re-entry of a lock is explained only at its deadline. */
  newFlow?<Value>(): Flow<Value>;
  /** How many bytes of objects the process can keep. The default limit of a mirror grows with it. @internal */
  readonly heapBytesMax?: (() => number) | undefined;
  /** Without this, no job can be scheduled. */
  readonly jobs?: JobPlatform;
  /** Without this, a process that has ended counts until its lease ends. */
  readonly processes?: Processes;
  /** Aborts when the member has stopped, before another run can take its place. That ends its leases. */
  readonly stopped?: AbortSignalLike;
  /** Present if the process is an instance of a group that forms itself. */
  readonly instance?: PlatformInstance | undefined;
  /** Tells the user what makes no progress, and the remedy. Never throws. Callers say each thing once. */
  warn?(error: RaftError): void;
  /**
   * Says that something is under way, until the returned function is called, once. That keeps the process
   * alive, as calls, watches and timers do by themselves.
   */
  hold?(activity: Activity): () => void;
  /**
   * Calls `lastCalls` if the process exits before the returned function is called. The raw store still
   * carries out the calls that `lastCalls` makes, but nothing in this process learns what became of them.
   *
   * @internal
   */
  readonly onExit?: ((stage: ExitStage, lastCalls: () => void) => () => void) | undefined;
  /**
   * Lets the member carry out `operation` if the increments with `tickets` all succeed, even while the
   * process exits.
   *
   * @internal
   */
  readonly writeAfter?:
    | ((tickets: readonly number[], operation: Operation) => Promise<void>)
    | undefined;
  /** Asks the process's own member for its table of counters. @internal */
  readonly counterTable?: (() => Promise<CounterTable | undefined>) | undefined;
  /**
   * Calls `tidy` if the process runs out of work before the returned function is called. The process ends
   * after the calls that `tidy` makes.
   *
   * @internal
   */
  readonly onIdle?: ((tidy: () => void) => () => void) | undefined;
}

/**
 * The stages of a process's exit. In `work`, it gives back work that it has not begun. In `leases`, no code
 * of the application will run any more, so it can give up what that code relied on.
 *
 * A slot is given back by a write that restores the job's state, if that is still what the claim made it.
 *
 * A lease with a lock or a presence that has an explicit `ttlMs` is left to expire, and only its other keys
 * are deleted. The leases of `store.lease()` expire too, and so do all if the package `signal-exit` has
 * callbacks. No signal aborts, since a listener that calls `process.exit(1)` for a lost lead would change
 * the status.
 */
export type ExitStage = "work" | "leases";

/** What a store uses of its instance. */
interface PlatformInstance {
  /** Calls `stop` when the process is about to end, and gives it a moment. The result undoes that. */
  onEnding(stop: () => Promise<void>): () => void;
  /** Whether the instance may acknowledge nothing. An instance of 0.4.0 does not say. @internal */
  readonly isHeldBack?: boolean;
  /** The functions that are called after `isHeldBack` has changed. @internal */
  readonly heldBackListeners?: Set<() => void>;
}

/** What this process can know about the life of others. */
export interface Processes {
  /** Names this process, and no other ever, for `isGone` in any process. Short, and in printable ASCII. */
  readonly self: string;
  /** True only with proof that the process has ended, or has closed its store. Never throws, and is cheap. */
  isGone(process: string): boolean;
  /** Whether the end of the process can be seen from here, so that it is worth asking `isGone` again. */
  isVisible?(process: string): boolean;
  /** Whether `isGone` knows of earlier runs of this member what no other process can. */
  readonly knowsEarlierRuns?: boolean;
}

/**
 * Returns the first slot of a job after `time`, or undefined if there is none. Both times are in
 * milliseconds since 1970.
 */
export type SlotAfter = (time: number) => number | undefined;

/** What jobs need from the platform on which they run. */
export interface JobPlatform {
  /** The name of this process, as it is shown to people. */
  readonly process: string;
  /**
   * Parses a cron expression into a function that finds its slots. The slots must not depend on the
   * machine's own time zone. Throws `invalid_argument`.
   */
  readonly slotsOf: (cron: string, timezone: string) => SlotAfter;
  /** Prints an error for which the program has given no `onError`. */
  readonly print: (error: unknown, job: { name: string; slot?: number | undefined }) => void;
}

/** A value that follows code through its `await`s and callbacks, as with `AsyncLocalStorage`. */
export interface Flow<Value> {
  run<T>(value: Value, work: () => Promise<T>): Promise<T>;
  current(): Value | undefined;
}

/** Lets `await using` end `target` with `dispose`. */
export function disposable<T extends object>(
  target: T,
  dispose: () => Promise<void>,
): T & AsyncDisposable {
  return Object.assign(target, { [Symbol.asyncDispose]: dispose });
}
