import { assert, at, RaftError } from "@quorate/core";
import type { CallOptions } from "@quorate/runtime";
import {
  assertKind,
  type Bytes,
  type ByteString,
  type KeyValue,
  type LeaseId,
  noLease,
  operationCountMax,
  type OperationResult,
  type RawWritten,
  series,
  type TransactionOperation,
  type TurnRequest,
  withTurnRequest,
} from "@quorate/store";
import type { CallScope, Connection } from "./connection.ts";
import { ifUnchanged } from "./writes.ts";

/**
 * The most bytes that the keys and values of a series have together, unless it has only one value. The limit is
 * empirical.
 */
const seriesBytesMax = 256 * 1024;

/** The options and the deadline of an update, which decide whether it can share a write with another. */
export interface SeriesConstraints {
  readonly ttlMs: number | undefined;
  readonly timeoutMs: number | undefined;
  readonly scope: CallScope;
  /** When the update was called, by the store's monotonic clock. */
  readonly calledAt: number;
}

/**
 * A lease that was granted for the `ttlMs` of an update, and when it was asked for. It is needed only in a
 * group that is too old for a put to carry its own time to live.
 */
export interface SeriesLease {
  readonly id: LeaseId;
  readonly askedAt: number;
}

/**
 * What became of a series. If it was applied, this is the key after each of its values. If the write has failed
 * but may have been applied, `doubt` is its error. Undefined means that it was certainly not applied.
 */
export type SeriesOutcome = readonly KeyValue[] | { readonly doubt: unknown } | undefined;

/**
 * The result of a compare-and-set: the key after the first value of the series, or, if the comparison has
 * failed, the key as another writer has left it.
 */
export type CompareAndSetResult =
  | { readonly isWritten: true; readonly entry: KeyValue }
  | { readonly isWritten: false; readonly entry: KeyValue | undefined };

/**
 * Batches the calls of `store.update` that one process makes for one key, as a group commit does. Each update
 * computes a new value from the old one with a function of the user's, and writes it by compare-and-set. So a
 * busy key would allow only one update for each round trip.
 *
 * In a series, up to 128 functions run one after the other, and each gets the result of the one before. One
 * transaction compares the key's revision once, and then puts all values or none. Each put gets a revision of
 * its own, so watches see the same as if the updates had been written singly.
 *
 * A function may thus get a value that is not written yet, and perhaps never will be. So its result or error is
 * reported only once the series is applied, and the function is called again if the comparison fails. An
 * `async` function gets only values that are written, and so takes a round trip of its own.
 */
export class Series {
  readonly outcome: Promise<SeriesOutcome>;
  readonly #key: ByteString;
  readonly #current: KeyValue | undefined;
  readonly #constraints: SeriesConstraints;
  readonly #lease: SeriesLease | undefined;
  readonly #values: Bytes[] = [];
  #bytes = 0;
  #count = 0;
  #settle: ((outcome: SeriesOutcome) => void) | undefined;

  /**
   * `current` is the key as the first update has read it. `constraints` are those of that update, whose deadline the
   * write has.
   */
  constructor(
    key: ByteString,
    current: KeyValue | undefined,
    constraints: SeriesConstraints,
    lease: SeriesLease | undefined,
  ) {
    this.#key = key;
    this.#current = current;
    this.#constraints = constraints;
    this.#lease = lease;
    this.outcome = new Promise((resolve) => (this.#settle = resolve));
  }

  /** How many values the series has. */
  get length(): number {
    return this.#values.length;
  }

  /** The key with the latest value, which the next update's function gets. */
  get latest(): Pick<KeyValue, "key" | "value"> {
    return { key: this.#key, value: this.#values.at(-1) ?? "" };
  }

  /**
   * Whether one more update may join the series. The updates share one time to live and one deadline. So the
   * options must be equal, a shared lease must not have been asked for before the update was called, and the
   * deadline must leave the update at least half of its remaining time.
   */
  admits({ ttlMs, timeoutMs, scope, calledAt }: SeriesConstraints): boolean {
    const first = this.#constraints;
    if (++this.#count >= operationCountMax || this.#bytes >= seriesBytesMax) return false;
    if (ttlMs !== first.ttlMs || calledAt > (this.#lease?.askedAt ?? Infinity)) return false;
    if (timeoutMs !== first.timeoutMs) return false;
    return timeoutMs === undefined || scope.leftMs <= 2 * first.scope.leftMs;
  }

  /** Adds `value`, or returns false if it does not fit. */
  add(value: Bytes): boolean {
    const bytes = this.#bytes + this.#key.length + value.length;
    if (bytes > seriesBytesMax && this.length > 0) return false;
    this.#bytes = bytes;
    this.#values.push(value);
    return true;
  }

  /**
   * Puts the values if the key is unchanged, and otherwise reads the key. Settles `outcome`, which the other
   * updates of the series await. `request` asks for a turn among the processes that contend for the key, in
   * case the comparison fails: see `Contender`.
   */
  async write(
    connection: Connection,
    request: TurnRequest | undefined,
    options: CallOptions,
  ): Promise<CompareAndSetResult> {
    try {
      const { result, ...written } = await connection.write(this.#operation(request), options);
      assertKind(result, "transaction");
      const entries = result.succeeded ? this.#entriesAfter(written, result.results) : undefined;
      this.#settle?.(entries);
      if (entries !== undefined) return { isWritten: true, entry: at(entries, 0) };
      const [found] = result.results;
      assertKind(found, "range");
      return { isWritten: false, entry: found.entries[0] };
    } catch (error) {
      const isVoid = error instanceof RaftError && error.outcome === "not-applied";
      this.#settle?.(isVoid ? undefined : { doubt: error });
      throw error;
    }
  }

  #operation(request: TurnRequest | undefined): TransactionOperation {
    const lease = this.#lease?.id;
    const ttlMs = lease === undefined ? this.#constraints.ttlMs : undefined;
    const keepLease = this.#constraints.ttlMs === undefined && this.#current !== undefined;
    const puts = this.#values.map(
      (value) => ({ kind: "put", key: this.#key, value, lease, ttlMs, keepLease }) as const,
    );
    assert(puts[0] !== undefined, "a series has a value");
    const compared = ifUnchanged(puts[0], this.#current?.modRevision ?? 0, false);
    const first = request === undefined ? compared : withTurnRequest(compared, request);
    return puts.length === 1 ? first : series({ ...first, success: puts });
  }

  #entriesAfter({ revision, index }: RawWritten, results: readonly OperationResult[]): KeyValue[] {
    const first = revision - this.length + 1;
    const { createRevision = first, version = 0, lease = noLease } = this.#current ?? {};
    const begun = results.map((result) => (result.kind === "put" ? result.lease : undefined));
    return this.#values.map((value, place) => ({
      key: this.#key,
      value,
      createRevision,
      modRevision: first + place,
      version: version + place + 1,
      lease: begun[place] ?? this.#lease?.id ?? lease,
      index,
    }));
  }
}
