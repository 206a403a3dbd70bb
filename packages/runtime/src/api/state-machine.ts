import type { Entry, LogIndex } from "@quorate/core";

/**
 * What a group replicates. Every replica applies the same commands in the same order, so `apply` must depend
 * only on the state and the command: no clock, no randomness, no I/O whose answer may differ. Commands and
 * results are bytes, since they cross the network and the log.
 */
export interface StateMachine<Query, Answer> {
  /**
   * Applies committed commands in log order and returns one result for each, in the same order. Calls never
   * overlap. All entries have the kind `command`; indexes increase, with gaps where the log holds other
   * kinds. The bytes of an entry belong to the log: do not change them, and copy whatever you keep, since
   * they may be a small part of a large buffer, which they would keep alive. The bytes of a result belong to
   * whoever proposed the command, and may change: return a copy of anything that is part of the state. To
   * callers on other replicas a result travels in one frame, so keep it to a few MiB at most.
   *
   * If this throws, rejects or returns anything else, the replica stops with `state_machine_failed`, so a
   * command that cannot be carried out must return a result that says so.
   */
  apply(entries: readonly Entry[]): readonly Uint8Array[] | Promise<readonly Uint8Array[]>;
  /**
   * Set this to false if you use no bytes of a command after the call that was given them has ended, or its
   * promise has settled. The replica then frees their memory itself, which is much faster for commands of
   * kilobytes. An array that you have kept nevertheless becomes empty. A result may be a part of a command.
   * Copy what you keep with `new Uint8Array(data)`, since a `subarray` is not a copy.
   *
   * Only `startReplica` on Node.js frees commands. `exactlyOnce` passes the setting on; a
   * wrapper of your own must keep the promise too. In `simulateApp`, and with a `ManualClock`, `apply` gets
   * copies that are filled with 0xdd once it has ended, so that a mistake shows at once.
   *
   * If full garbage collections remain, try Node's flag `--initial-old-space-size=128`. With many
   * writes in progress at once, `--max-semi-space-size=64` raises their rate.
   *
   * @default true
   */
  readonly keepsCommands?: boolean | undefined;
  /**
   * Answers a question about the current state, and changes nothing. The reader gets any error. If it returns
   * a promise, nothing is applied until that settles, even if the reader has given up: a query that takes
   * long holds up all writes on this replica, and makes a leader hand over after two election timeouts.
   */
  query(query: Query): Answer | Promise<Answer>;
  /**
   * Returns what is wrong with `command` if `apply` could only throw at it, and undefined otherwise. It is
   * called before a command enters the log, which is the last chance to refuse it: `propose` then rejects
   * with `invalid_argument`, and nothing happens. Must depend only on the bytes, and be fast. If it throws,
   * the command is refused too. It may run in the asynchronous context of any call.
   */
  commandFlaw?(command: Uint8Array): string | undefined;
  /**
   * A digest of the current state: 1 to 64 bytes. Replicas compare their digests at the same entries of the
   * log (see `ReplicaOptions.digestEveryCount`), and a replica that a majority disagrees with stops. Without
   * this method, nothing is compared.
   *
   * Equal states must give equal digests: on every machine, with every version of the program that may be in
   * the group, and however the state came about, by commands or by a restore. So cover everything that
   * commands produce and nothing else: no insertion order, no cache, no clock. States that differ by
   * accident should have different digests; the digest need not resist deliberate forgery.
   *
   * Called between applies, which wait for it, so it is best kept up to date by `apply` rather than computed
   * here, for example as the sum of one hash for each record. By default, a slow digest is called less
   * often. Queries may run at the same time. If it throws, rejects or returns anything else, the replica
   * stops with `state_machine_failed`.
   *
   * A state machine that wraps another must combine both digests. `exactlyOnce` adds the number of its
   * sessions.
   */
  digest?(): Uint8Array | Promise<Uint8Array>;
  /**
   * Returns roughly how much memory the state takes, in bytes: everything that `apply` and
   * `restore` have created. The replica compares this with `ReplicaOptions.memoryBytesMax` very
   * often, so keep a running total rather than compute it here.
   *
   * Without this method, the size is estimated from the latest snapshot and the commands since. If the
   * method throws, the replica warns, and uses that estimate too.
   */
  memoryBytes?(): number;
  /**
   * The part of `memoryBytes` that no command can free, such as the cache of a database. It counts for at most
   * half of `memoryBytesMax`, so that it never keeps commands out for good.
   *
   * @internal
   */
  cacheBytes?(): number;
  /**
   * Whether applying `command` takes no additional memory. Such a command is accepted even when no
   * memory is left, so that the state can become smaller again. Do not change or keep the bytes of
   * the command.
   *
   * Without this method, no command is accepted when no memory is left. If the method throws, the replica
   * warns, and takes the answer to be false.
   */
  frees?(command: Uint8Array): boolean;
  /**
   * Whether `command` fits into a reserve that the state machine keeps for its most important work. Such a
   * command is accepted however large the state is, but waits like any other while the log is long.
   *
   * @internal
   */
  mayUseReserve?(command: Uint8Array): boolean;
  /**
   * Whether the present state can take `command` although the memory is full, as when the command
   * replaces a value with a smaller one. The answer is `"wait"` if it depends on the `pendingBytes` of
   * commands that were accepted and are not applied yet.
   *
   * @internal
   */
  fitsWhenFull?(command: Uint8Array, pendingBytes: number): boolean | "wait";
  /**
   * How the state is saved and restored, so that the log can be compacted. Without it, the log grows
   * forever, and this replica cannot catch up with a group whose logs have been compacted.
   *
   * Commands wait for `pin` and `restore`, but not for the promises and chunks of the other functions. A
   * function that hangs causes a warning after `snapshotStallMs`. A failed `save`, `appliedIndex`, `pin` or
   * `chunks` is tried again, with a warning at the third failure. A learner does not become a voter during
   * its `restore`.
   */
  readonly snapshots?: MemorySnapshots | DurableSnapshots | undefined;
  /**
   * Releases what the state machine holds, such as a database. If `startReplica` or a host was given a
   * function that has made this state machine, it calls this method once, after the replica has closed. It
   * waits for 10 seconds at most, and an error only causes a warning. `exactlyOnce` passes the call on.
   */
  [Symbol.asyncDispose]?(): PromiseLike<void>;
  /** Is called instead of `Symbol.asyncDispose` if that is missing. */
  [Symbol.dispose]?(): void;
}

/** Calls the method with which `machine` releases what it holds, if it has one. */
export async function disposeOf(
  machine: Pick<StateMachine<never, unknown>, typeof Symbol.asyncDispose | typeof Symbol.dispose>,
): Promise<void> {
  if (machine[Symbol.asyncDispose] === undefined) machine[Symbol.dispose]?.();
  else await machine[Symbol.asyncDispose]?.();
}

/** Snapshots of a state that lives in memory: the replica stores them in full. */
export interface MemorySnapshots {
  readonly kind: "memory";
  /**
   * The current state, in chunks of any length. Called between applies, and read while later ones run, so
   * the *view must be taken before this returns*: by copying, or with persistent data structures. A
   * generator function does not do this, since its body starts to run only later. Do not change bytes that
   * were handed out. If this throws, or reading does, there is no snapshot; another attempt follows later.
   */
  save(): Iterable<Uint8Array> | AsyncIterable<Uint8Array>;
  /**
   * Replaces the state with the one that was saved as these bytes; the boundaries of the chunks may differ.
   * Nothing else is called until it is done. If the replica is closed meanwhile, the chunks end in an error.
   *
   * It is called at the start if the replica has a stored snapshot. If it throws or rejects then,
   * `startReplica` or `openReplica` rejects with that same error, which is not wrapped. It is also called
   * when a running replica receives a snapshot. If it fails then, the replica stops with
   * `state_machine_failed`.
   */
  restore(chunks: AsyncIterable<Uint8Array>): Promise<void>;
}

/**
 * Snapshots of a state that is durable by itself, for example in a database: the replica stores only which
 * entries they cover, and asks for the state when another replica needs it.
 */
export interface DurableSnapshots {
  readonly kind: "durable";
  /**
   * The index of the last command whose effect is durable, or of a later `restore`; 0 if there is none.
   * Called at startup, which continues from there, and later, at any time, before the log is compacted:
   * whatever is not durable here yet stays in the log. After an unfinished restore, it is less than the index
   * of that restore, which then starts over.
   */
  appliedIndex(): Promise<LogIndex>;
  /**
   * Pins the current state, so that it can be read while later commands are applied. Called between
   * applies; none begins before it resolves. Several states can be pinned at once. It must throw if
   * the files of the state are gone, or a backup or another replica would get an empty state.
   */
  pin(): Promise<PinnedState>;
  /**
   * Is called instead of `pin` for a backup, which may be rid of deleted data at the price of a copy.
   *
   * @internal
   */
  readonly pinForBackup?: (() => Promise<PinnedState>) | undefined;
  /**
   * Takes the state of another replica as it arrives, so that it need not be stored twice.
   *
   * @internal
   */
  readonly inbox?: SnapshotInbox | undefined;
  /**
   * Replaces the state with the one in `chunks`, as `MemorySnapshots.restore` does, except that
   * `appliedIndex` may be called meanwhile. When the promise resolves, the new state must be
   * durable together with `index`, which `appliedIndex` returns from then on.
   */
  restore(chunks: AsyncIterable<Uint8Array>, index: LogIndex): Promise<void>;
}

/** Where a durable state machine keeps a state that it has received, beside its present one. */
export interface SnapshotInbox {
  /**
   * Keeps the state in `chunks`, which is that after the entry at `index`, and resolves once it is checked and
   * durable. The present state does not change. If this rejects, nothing of the new state is left.
   */
  store(chunks: AsyncIterable<Uint8Array>, index: LogIndex): Promise<void>;
  /** Whether the state at `index` is kept, also from before a restart. */
  has(index: LogIndex): Promise<boolean>;
  /** Does what `restore` does, with the state that is kept for `index`. */
  restore(index: LogIndex): Promise<void>;
  /** Removes all states that are kept, except that at `index`. */
  keepOnly(index: LogIndex): Promise<void>;
}

/**
 * The state of a durable state machine at one moment, which can be read while later commands are
 * applied.
 */
export interface PinnedState {
  /** The state, in chunks of any length. If called again, it must give the same bytes from the start. */
  chunks(): AsyncIterable<Uint8Array>;
  /** Releases the state. Called once, when nothing reads it any more. An error only causes a warning. */
  release(): Promise<void>;
}

/**
 * A state machine that keeps its state in a database, in the form that `exactlyOnce` takes. Beside its own
 * data it stores the sessions, as records with a key and a value. The records are part of the state:
 * `snapshots.pin` must include them, and `snapshots.restore` must replace them.
 */
export interface DurableStateMachine<Query, Answer> extends Omit<
  StateMachine<Query, Answer>,
  "apply"
> {
  readonly snapshots: DurableSnapshots;
  /**
   * Applies commands as `StateMachine.apply` does. One transaction must save their effects, `batch.index`
   * and `batch.sessionChanges(results)`. `entries` has only your own commands, without those that were
   * applied before, so it may be empty. The transaction need not be synced, as long as `appliedIndex`
   * returns only the index of one that is.
   */
  apply(
    entries: readonly Entry[],
    batch: DurableBatch,
  ): readonly Uint8Array[] | Promise<readonly Uint8Array[]>;
  /**
   * Returns the values of all saved records, in any order. Called between applies: once after the start,
   * and once after each restore. The replica then keeps the sessions in memory. If this method fails, the
   * replica stops with `state_machine_failed`.
   */
  sessionRecords():
    | Iterable<Uint8Array>
    | AsyncIterable<Uint8Array>
    | Promise<Iterable<Uint8Array>>;
}

/** What a `DurableStateMachine` saves in the same transaction as the effects of its commands. */
export interface DurableBatch {
  /**
   * What `snapshots.appliedIndex` must return once the transaction is durable. It can be greater than the
   * index of the last entry that `apply` was given.
   */
  readonly index: LogIndex;
  /**
   * Takes the results that `apply` is about to return, and returns the records to change, each key at most
   * once. A transaction that is retried may call it again, and gets the same changes. There is one change
   * for each session or idempotency key that has changed, and one more.
   */
  sessionChanges(results: readonly Uint8Array[]): readonly SessionChange[];
}

/** A change of one record in which a `DurableStateMachine` stores sessions. */
export interface SessionChange {
  /** At most 129 lower-case ASCII letters and digits. */
  readonly key: string;
  /** The new value, of less than 2 MiB. If it is undefined, delete the record, which may not exist. */
  readonly value: Uint8Array | undefined;
}

/** Returns `snapshots` with `around` in place of every restore, from chunks or from the inbox. */
export function withRestore(
  snapshots: DurableSnapshots,
  around: (restore: () => Promise<void>) => Promise<void>,
): DurableSnapshots {
  const { inbox } = snapshots;
  return {
    kind: "durable",
    appliedIndex: () => snapshots.appliedIndex(),
    pin: () => snapshots.pin(),
    pinForBackup: snapshots.pinForBackup,
    restore: (chunks, index) => around(() => snapshots.restore(chunks, index)),
    inbox: inbox && {
      store: (chunks, index) => inbox.store(chunks, index),
      has: (index) => inbox.has(index),
      restore: (index) => around(() => inbox.restore(index)),
      keepOnly: (index) => inbox.keepOnly(index),
    },
  };
}

/** The inbox of `machine`, if it has one. */
export function inboxOf({
  snapshots,
}: Pick<StateMachine<never, unknown>, "snapshots">): SnapshotInbox | undefined {
  return snapshots?.kind === "durable" ? snapshots.inbox : undefined;
}

/** Whether `value` is a promise. */
export function isPromiseLike<T>(value: T | PromiseLike<T>): value is PromiseLike<T> {
  return (
    typeof value === "object" &&
    value !== null &&
    "then" in value &&
    typeof value.then === "function"
  );
}
