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

/** The most that the keys and values of a series have together, unless it has only one. */
const seriesBytesMax = 256 * 1024;

/** What decides whether two updates can share a write. */
export interface SeriesTerms {
  readonly ttlMs: number | undefined;
  readonly timeoutMs: number | undefined;
  readonly scope: CallScope;
  /** When it was called, by the store's clock. */
  readonly calledAt: number;
}

/** A lease that was granted for the time to live of a key, and when it was asked for. */
export interface SeriesLease {
  readonly id: LeaseId;
  readonly askedAt: number;
}

/** What became of a series: the key after each of its values; a doubt; or nothing, as it was not applied. */
export type SeriesOutcome = readonly KeyValue[] | { readonly doubt: unknown } | undefined;

/** The key after the first value of a series, or as somebody else has left it. */
export type Tried =
  | { readonly isWritten: true; readonly entry: KeyValue }
  | { readonly isWritten: false; readonly entry: KeyValue | undefined };

/**
 * The values that consecutive updates make of a key. They are written together, or not at all.
 *
 * A busy key would otherwise allow one update for each round trip. Up to 128 functions run in turn, so one
 * may get a value that is not written yet, and its error is reported only once the series is applied. An
 * `async` function gets only values that are written, and so takes a round trip of its own.
 */
export class Series {
  readonly outcome: Promise<SeriesOutcome>;
  readonly #key: ByteString;
  readonly #current: KeyValue | undefined;
  readonly #terms: SeriesTerms;
  readonly #lease: SeriesLease | undefined;
  readonly #values: Bytes[] = [];
  #bytes = 0;
  #count = 0;
  #settle: ((outcome: SeriesOutcome) => void) | undefined;

  /** `terms` are those of the first update, whose deadline the write has. */
  constructor(
    key: ByteString,
    current: KeyValue | undefined,
    terms: SeriesTerms,
    lease: SeriesLease | undefined,
  ) {
    this.#key = key;
    this.#current = current;
    this.#terms = terms;
    this.#lease = lease;
    this.outcome = new Promise((resolve) => (this.#settle = resolve));
  }

  /** How many values it has. */
  get length(): number {
    return this.#values.length;
  }

  /** The key with the latest of them. */
  get latest(): Pick<KeyValue, "key" | "value"> {
    return { key: this.#key, value: this.#values.at(-1) ?? "" };
  }

  /** Whether an update with `terms` may follow. It gets all its time to live, and half its timeout. */
  admits({ ttlMs, timeoutMs, scope, calledAt }: SeriesTerms): boolean {
    const first = this.#terms;
    if (++this.#count >= operationCountMax || this.#bytes >= seriesBytesMax) return false;
    if (ttlMs !== first.ttlMs || calledAt > (this.#lease?.askedAt ?? Infinity)) return false;
    if (timeoutMs !== first.timeoutMs) return false;
    return timeoutMs === undefined || scope.leftMs <= 2 * first.scope.leftMs;
  }

  /** Returns false if there is no room for `value`. */
  add(value: Bytes): boolean {
    const bytes = this.#bytes + this.#key.length + value.length;
    if (bytes > seriesBytesMax && this.length > 0) return false;
    this.#bytes = bytes;
    this.#values.push(value);
    return true;
  }

  /** Puts the values if the key is unchanged, or else reads it and makes `request`. Settles `outcome`. */
  async write(
    connection: Connection,
    request: TurnRequest | undefined,
    options: CallOptions,
  ): Promise<Tried> {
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
    const ttlMs = lease === undefined ? this.#terms.ttlMs : undefined;
    const keepLease = this.#terms.ttlMs === undefined && this.#current !== undefined;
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
