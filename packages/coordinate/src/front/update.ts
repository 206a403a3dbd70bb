import { assert, at, hasCode, RaftError } from "@quorate/core";
import { allEnded, type CallOptions, isPromiseLike } from "@quorate/runtime";
import type { Bytes, ByteString, KeyValue, Revision, TurnRequest } from "@quorate/store";
import { callFields, checkFields, type Fields, invalid } from "./checks.ts";
import { CallScope, type Connection } from "./connection.ts";
import type { Entries, StoreEntry } from "./entries.ts";
import type { NoteOwnError } from "./hooks.ts";
import { keyOf, type StoreKey } from "./keys.ts";
import { Contender } from "./update-contender.ts";
import { QueuedUpdate, type LocalTurn, UpdateQueue, type Updates } from "./update-queue.ts";
import {
  Series,
  type SeriesLease,
  type SeriesConstraints,
  type CompareAndSetResult,
} from "./update-series.ts";
import { withoutLease } from "./writes.ts";

/** Options of `update`. */
export interface StoreUpdateOptions extends CallOptions {
  /**
   * Deletes the key no sooner than this many milliseconds after the call.
   *
   * @default the key keeps its lease
   */
  readonly ttlMs?: number | undefined;
}

/** What an update needs from its store. */
export interface UpdateDeps {
  readonly connection: Connection;
  readonly updates: Updates;
}

type Change = (value: unknown) => unknown;

const updateFields: Fields = { ttlMs: "positive", ...callFields };

/**
 * Implements `store.update`, an optimistic read-modify-write: reads the key, calls `change` for the new value,
 * and writes that by compare-and-set on the key's revision. If the comparison fails, the update starts over.
 * That comparison alone keeps updates from being lost. Three classes make a contended key fast and fair:
 *
 * - `UpdateQueue` runs the updates of one key from this store in order, since only one of them could win.
 * - `Series` lets the waiting updates share the write of the first, so a key takes many in one round trip.
 * - `Contender` lets that first update take turns with those of other processes.
 *
 * `note` is told of the errors that `change` throws, so that hooks can tell them from the store's own.
 */
export async function update(
  deps: UpdateDeps,
  entries: Entries,
  given: StoreKey,
  change: Change,
  options: StoreUpdateOptions,
  note?: NoteOwnError,
): Promise<StoreEntry<unknown>> {
  checkFields("the options of update", options, updateFields);
  if (typeof change !== "function") {
    throw invalid("update takes a function, such as (n = 0) => n + 1");
  }
  const key = keyOf(entries.platform, given);
  const own = note === undefined ? change : noting(change, note);
  const running = new Update(deps, entries, key, own, options).run();
  deps.connection.updates.add(running);
  return entries.entry(await running);
}

/** Returns `change`, whose errors also go to `note`. A proxy still shows whether the function is `async`. */
function noting(change: Change, note: NoteOwnError): Change {
  const rethrow = (error: unknown): never => {
    note(error);
    throw error;
  };
  return new Proxy(change, {
    apply(_, __, [value]) {
      try {
        const changed = change(value);
        return isPromiseLike(changed) ? Promise.resolve(changed).catch(rethrow) : changed;
      } catch (error) {
        return rethrow(error);
      }
    },
  });
}

class Update {
  readonly #connection: Connection;
  readonly #entries: Entries;
  readonly #key: ByteString;
  readonly #change: Change;
  readonly #scope: CallScope;
  readonly #constraints: SeriesConstraints;
  readonly #queue: UpdateQueue;
  readonly #queued: QueuedUpdate;
  readonly #isAsync: boolean;
  /**
   * Whether this update invites others into its series. False once its function has returned a promise without
   * being `async`, since the functions behind it may do the same.
   */
  #mayGather = true;
  #lease: SeriesLease | undefined;
  /**
   * A result of the function that could not join a series, because it was a promise or did not fit. It was
   * computed from the value at `revision`, so the function is not called again if the key is still at that
   * revision.
   */
  #precomputed: { readonly revision: Revision; readonly changed: unknown } | undefined;

  constructor(
    { connection, updates }: UpdateDeps,
    entries: Entries,
    key: ByteString,
    change: Change,
    options: StoreUpdateOptions,
  ) {
    const { platform } = connection;
    const { ttlMs, timeoutMs } = options;
    this.#connection = connection;
    this.#entries = entries;
    this.#key = key;
    this.#change = change;
    this.#scope = new CallScope(platform, options);
    this.#constraints = { ttlMs, timeoutMs, scope: this.#scope, calledAt: platform.clock.now() };
    this.#queue = UpdateQueue.of(updates, key);
    // An `async` function may act on the value that it gets, so it gets only values that were written.
    this.#isAsync = Reflect.get(change, Symbol.toStringTag) === "AsyncFunction";
    this.#queued = new QueuedUpdate(this.#constraints, !this.#isAsync);
  }

  async run(): Promise<KeyValue> {
    const shownKey = (): string => this.#entries.shown(this.#key);
    const refusal = this.#queue.refusal(this.#connection.platform.clock, shownKey);
    if (refusal !== undefined) return refusal;
    this.#queue.add(this.#queued);
    try {
      for (;;) {
        await this.#scope.wait(() => `earlier updates of ${shownKey()}`, this.#queued.untilTurn());
        const turn = this.#queued.take();
        assert(turn !== undefined, "it has its turn");
        const written = await (turn === "first" ? this.#compareAndSet() : this.#joinSeries(turn));
        if (written !== undefined) return written;
      }
    } finally {
      this.#queue.remove(this.#queued);
    }
  }

  get #isAborted(): boolean {
    return this.#scope.left.signal?.aborted === true;
  }

  /**
   * Adds this update's value to the series of the first update, and waits for that write. Resolves with
   * undefined if this update has not been written, and must wait in the queue again.
   */
  async #joinSeries(turn: Exclude<LocalTurn, "first">): Promise<KeyValue | undefined> {
    const { series } = turn;
    const place = series.length;
    let changed: unknown;
    let failure: { readonly error: unknown } | undefined;
    try {
      changed = this.#change(this.#entries.decode(series.latest));
      if (isPromiseLike(changed)) {
        // If the series fails, nobody awaits this promise, whose rejection must not go unhandled.
        changed = Promise.resolve(changed);
        void allEnded([changed]);
      } else if (!this.#isAborted) series.add(this.#encoded(changed));
    } catch (error) {
      failure = { error };
    }
    const isAdded = series.length > place;
    if (!isAdded && failure === undefined) this.#queued.mayJoinSeries = false;
    turn.answer(isAdded || failure !== undefined);
    const outcome = await this.#unlessAborted(series.outcome, isAdded ? "unknown" : "not-applied");
    if (outcome === undefined) return undefined;
    if ("doubt" in outcome) {
      if (isAdded) throw outcome.doubt;
      return undefined;
    }
    if (isAdded) return at(outcome, place);
    // Only now is it certain that the key has had the value at which the function has thrown.
    if (failure !== undefined) throw failure.error;
    this.#precomputed = { revision: at(outcome, place - 1).modRevision, changed };
    return undefined;
  }

  async #compareAndSet(): Promise<KeyValue> {
    const { clock } = this.#connection.platform;
    const contender = new Contender(this.#connection, this.#key, this.#scope);
    try {
      let current = await contender.read();
      for (;;) {
        // The function runs before the update asks for a turn, so one that throws or hangs delays no other
        // process.
        const calledAt = clock.now();
        const value = await this.#valueAfter(current);
        contender.functionMs = clock.now() - calledAt;
        const revision = current?.modRevision;
        if (contender.mustJoin) current = await contender.join();
        if (current?.modRevision === revision) {
          const sentAt = clock.now();
          const tried = await this.#write(current, value, contender.request);
          if (tried.isWritten) return tried.entry;
          this.#checkTimeLeft();
          current = await contender.afterLoss(tried.entry, clock.now() - sentAt);
        }
        this.#checkTimeLeft();
      }
    } catch (error) {
      void contender.leave();
      throw error;
    } finally {
      contender.end();
    }
  }

  #checkTimeLeft(): void {
    if (this.#scope.leftMs > 1) return;
    const message =
      `the update gave up, because other writers changed ${this.#entries.shown(this.#key)} first: ` +
      "try again, or use increment for a counter";
    throw new RaftError("unavailable", message);
  }

  async #valueAfter(current: KeyValue | undefined): Promise<Bytes> {
    const precomputed =
      this.#precomputed?.revision === current?.modRevision ? this.#precomputed : undefined;
    this.#precomputed = undefined;
    const changed = precomputed
      ? precomputed.changed
      : this.#change(current && this.#entries.decode(current));
    if (!isPromiseLike(changed)) return this.#encoded(changed);
    this.#mayGather = this.#isAsync;
    const what = "the function of update";
    return this.#encoded(await this.#connection.whileOpen(this.#scope, what, changed));
  }

  #encoded(changed: unknown): Bytes {
    if (changed !== undefined) return this.#entries.encode(this.#key, changed);
    throw invalid("the function of update must return the new value, or throw");
  }

  /** Puts `value`, and the values of the updates that join its series, if the key is still `current`. */
  async #write(
    current: KeyValue | undefined,
    value: Bytes,
    request: TurnRequest | undefined,
  ): Promise<CompareAndSetResult> {
    const { platform, implicitLeases } = this.#connection;
    const { clock } = platform;
    const isLeaseOld = this.#lease !== undefined;
    if (this.#constraints.ttlMs !== undefined && !implicitLeases.isLikely(this.#key)) {
      this.#lease ??= await this.#grant();
    }
    const isImplicit = this.#lease === undefined && this.#constraints.ttlMs !== undefined;
    // This throws if the time is over. It comes before other updates join the series, since they would wait for
    // it.
    const { signal } = this.#scope.nextWrite();
    const series = new Series(this.#key, current, this.#constraints, this.#lease);
    series.add(value);
    if (this.#mayGather && !this.#isAborted) await this.#queue.gather(series, clock.now());
    // The signal of this call must not abort the other updates of the series.
    const options = { ...this.#scope.next, signal: undefined };
    const isShared = series.length > 1;
    try {
      return await (isShared
        ? this.#unlessAborted(series.write(this.#connection, request, options), "unknown")
        : series.write(this.#connection, request, { ...options, signal }));
    } catch (error) {
      if (isImplicit && implicitLeases.wasRefused(error)) this.#lease = await this.#grant();
      else if (isShared && isOfSeries(error)) this.#queue.onRefused(clock.now());
      else if (isLeaseOld && hasCode(error, "lease_not_found")) this.#lease = undefined;
      else throw error;
      return this.#write(current, value, request);
    }
  }

  async #grant(): Promise<SeriesLease | undefined> {
    const { ttlMs } = this.#constraints;
    if (ttlMs === undefined) return undefined;
    const { raw, platform, leaseIds } = this.#connection;
    const lease = { id: leaseIds.next(), askedAt: platform.clock.now() };
    await raw.grant(lease.id, ttlMs, { isHeld: false, ...this.#scope.next }).catch(withoutLease);
    return lease;
  }

  /** Waits for a shared write, which has its own deadline. This call's signal ends the wait, but not the write. */
  #unlessAborted<T>(step: Promise<T>, outcome: RaftError["outcome"]): Promise<T> {
    const { signal } = this.#scope.left;
    if (signal === undefined) return step;
    return this.#connection
      .scope(signal)
      .wait("the write", step)
      .catch((cause: unknown) => {
        if (!signal.aborted || cause !== signal.reason) throw cause;
        throw new RaftError("aborted", "the update was aborted", { outcome, cause });
      });
  }
}

/**
 * Whether `error` may refuse only the series, so that a single value might be accepted: the group or its server
 * is too old for series, or has lower limits.
 */
function isOfSeries(error: unknown): boolean {
  if (!(error instanceof RaftError) || error.outcome !== "not-applied") return false;
  return ["unsupported_version", "invalid_argument", "too_large"].includes(error.code);
}
