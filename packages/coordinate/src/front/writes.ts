import { hasCode, ignoreError, RaftError, withUnknownOutcome } from "@quorate/core";
import {
  assertKind,
  type ByteString,
  checkWhole,
  type DeleteOperation,
  type LeaseId,
  type OperationResult,
  type PutOperation,
  type Revision,
  transactionIf,
  type TransactionOperation,
  ttlMsMax,
  writeSparingReserved,
} from "@quorate/store";
import { checkFields, type Fields, invalid, writeFields } from "./checks.ts";
import { CallScope, type Connection, type StoreWriteOptions } from "./connection.ts";
import type { Entries, StoreEntry, Untyped } from "./entries.ts";
import { keyOf, type KeySelection, rangeOf, type StoreKey } from "./keys.ts";
import { type Lease, leaseIdOf } from "./lease.ts";

/** Options of `delete`. */
export interface StoreDeleteOptions extends StoreWriteOptions {
  /**
   * Makes the call reject with `precondition_failed` unless the key's `revision` is this one. 0
   * requires that the key does not exist.
   *
   * Undefined is refused with `invalid_argument`, so after a `get`, pass `entry?.revision ?? 0`.
   */
  readonly ifRevision?: Revision;
  /** Whether the result includes the entries as they were before the write. */
  readonly previous?: boolean | undefined;
}

/**
 * Options of `put`. Without `ttlMs` or `lease`, the key stays until it is deleted, even if an
 * earlier put gave it one of the two.
 */
export interface StorePutOptions extends StoreDeleteOptions {
  /** Makes the call reject with `precondition_failed` if the key exists. Undefined is refused. */
  readonly ifAbsent?: boolean;
  /**
   * Deletes the key no sooner than this many milliseconds after the call.
   *
   * Expiry is less exact in these cases:
   *
   * - A new leader needs a moment to delete the keys whose time ran out before its election. A read may
   *   still see such a key, and in rare cases `expire` or `increment` can revive it.
   * - A new leader measures a key's age by the time of day on a majority. So the key can expire early
   *   or late by as much as the clocks differ, and late by the time that the leader took to ask. If
   *   answers are lost while the connections stay open, the leader asks again after five seconds.
   * - The TTL can start again if no majority knows the right time, or if members crash within about 250
   *   ms of the put. If a majority has a wrong time, the key can expire at once.
   * - If a member leads after its machine was suspended, the key can expire late by that long.
   */
  readonly ttlMs?: number | undefined;
  /** Deletes the key when this lease ends. You cannot give both `lease` and `ttlMs`. */
  readonly lease?: Lease | LeaseId | undefined;
}

/** What `put` did. */
export interface StorePut<Value = Untyped> {
  /** The new revision of the key, and of the store. */
  readonly revision: Revision;
  /** The entry that the key had before, if the key existed and the option `previous` was set. */
  readonly previous?: StoreEntry<Value>;
}

/** What `delete` did. */
export interface StoreDeleted<Value = Untyped> {
  /** The revision of the store afterwards. */
  readonly revision: Revision;
  /** How many keys were deleted. */
  readonly count: number;
  /** The entries that were deleted. Empty unless the option `previous` was set. */
  readonly previous: readonly StoreEntry<Value>[];
}

interface Done {
  readonly revision: Revision;
  readonly isReplay: boolean;
  readonly result: OperationResult | undefined;
}

const deleteFields: Fields = { ifRevision: "whole", previous: "boolean", ...writeFields };
const putFields: Fields = {
  ifAbsent: "boolean",
  ttlMs: "positive",
  lease: "other",
  ...deleteFields,
};

/** Does `operation` if its key has `revision`, and otherwise reads the key. */
export function ifUnchanged(
  operation: PutOperation | DeleteOperation,
  revision: Revision,
  keysOnly: boolean,
): TransactionOperation {
  const { key } = operation;
  return transactionIf(
    [{ key, target: "modRevision", is: "=", operand: revision }],
    [operation],
    [{ kind: "range", key, keysOnly }],
  );
}

/** Throws the error of a put whose lease was not granted for `cause`: whatever that says, nothing was put. */
export function withoutLease(cause: unknown): never {
  if (!(cause instanceof RaftError) || cause.outcome === "not-applied") throw cause;
  const message = `the key was not put, for lack of a lease: ${cause.reason}`;
  throw new RaftError(cause.code, message, { outcome: "not-applied", cause });
}

/** The puts and deletes of a view. */
export class KeyWriter {
  readonly #connection: Connection;
  readonly #entries: Entries;

  constructor(connection: Connection, entries: Entries) {
    this.#connection = connection;
    this.#entries = entries;
  }

  async put(given: StoreKey, value: unknown, options: StorePutOptions): Promise<StorePut<unknown>> {
    checkFields("the options of put", options, putFields);
    const { ifAbsent, ifRevision, ttlMs, lease, previous } = options;
    if (ifAbsent === true && ifRevision !== undefined) {
      throw invalid("give ifAbsent or ifRevision, not both");
    }
    if (ttlMs !== undefined && lease !== undefined) throw invalid("give ttlMs or lease, not both");
    const key = keyOf(this.#entries.platform, given);
    const put: PutOperation = {
      kind: "put",
      key,
      value: this.#entries.encode(key, value),
      lease: lease === undefined ? undefined : leaseIdOf(lease),
      ttlMs,
      previous,
    };
    const expected = ifAbsent === true ? 0 : ifRevision;
    const { revision, result } = await (ttlMs === undefined
      ? this.#write(put, expected, options)
      : this.#putFor(ttlMs, put, expected, options));
    assertKind(result, "put");
    if (result.previous === undefined) return { revision };
    return { revision, previous: this.#entries.entry(result.previous) };
  }

  async expire(given: StoreKey, ttlMs: number, options: StoreWriteOptions): Promise<boolean> {
    checkFields("the options of expire", options, writeFields);
    const key = keyOf(this.#entries.platform, given);
    const put: PutOperation = { kind: "put", key, value: "", keepValue: true, ttlMs };
    try {
      await this.#putFor(ttlMs, put, undefined, options);
      return true;
    } catch (error) {
      if (hasCode(error, "key_not_found")) return false;
      throw error;
    }
  }

  async delete(
    keys: StoreKey | KeySelection,
    options: StoreDeleteOptions,
  ): Promise<StoreDeleted<unknown>> {
    checkFields("the options of delete", options, deleteFields);
    const { ifRevision, previous } = options;
    const { key, end } = rangeOf(this.#entries.platform, keys, "key");
    if (end !== undefined && ifRevision !== undefined) {
      throw invalid("ifRevision is for one key: use a transaction to compare several");
    }
    const connection = this.#connection;
    const { clock } = connection.platform;
    const operation: DeleteOperation = { kind: "delete", key, end, previous };
    const { revision, result } = await (end === undefined
      ? this.#write(operation, ifRevision, options)
      : writeSparingReserved(connection, operation, connection.rawOptions(options), clock));
    assertKind(result, "delete");
    return {
      revision,
      count: result.count,
      previous: result.previous.map((raw) => this.#entries.entry(raw)),
    };
  }

  #write(
    operation: PutOperation | DeleteOperation,
    expected: Revision | undefined,
    given: StoreWriteOptions,
  ): Promise<Done> {
    const connection = this.#connection;
    const options = connection.rawOptions(given);
    if (expected === undefined) return connection.write(operation, options);
    return connection
      .write(ifUnchanged(operation, expected, true), options)
      .then(({ revision, isReplay, result }) => {
        assertKind(result, "transaction");
        const [inner] = result.results;
        if (inner?.kind !== "range") return { revision, isReplay, result: inner };
        const state = (at = 0): string => (at === 0 ? "absent" : `at revision ${at}`);
        const found = `${this.#entries.shown(operation.key)} is ${state(inner.entries[0]?.modRevision)}`;
        throw new RaftError("precondition_failed", `${found}, not ${state(expected)}`);
      });
  }

  /** Puts a key that expires, in one command unless the group is too old for that. */
  #putFor(
    ttlMs: number,
    put: PutOperation,
    expected: Revision | undefined,
    options: StoreWriteOptions,
  ): Promise<Done> {
    const { platform, implicitLeases } = this.#connection;
    checkWhole("ttlMs", ttlMs, 1, ttlMsMax);
    const scope = new CallScope(platform, options);
    const withGrant = (): Promise<Done> => this.#putWithGrant(ttlMs, put, expected, options, scope);
    // A repeated write must have the bytes of its first attempt, which may have had either form.
    const isNamed = options.idempotencyKey !== undefined;
    if (!isNamed && !implicitLeases.isLikely(put.key)) return withGrant();
    return this.#write(put, expected, options).catch((error: unknown) => {
      const mayDiffer = isNamed && hasCode(error, "idempotency_conflict");
      if (!mayDiffer && !implicitLeases.wasRefused(error, isNamed)) throw error;
      const mayHaveApplied = error instanceof RaftError && error.outcome === "unknown";
      return withGrant().catch((later: unknown) => {
        throw mayHaveApplied ? withUnknownOutcome(later) : later;
      });
    });
  }

  /** Puts with a lease that is granted for this key, and that nobody renews. */
  async #putWithGrant(
    ttlMs: number,
    put: PutOperation,
    expected: Revision | undefined,
    options: StoreWriteOptions,
    scope: CallScope,
  ): Promise<Done> {
    const { raw, leaseIds } = this.#connection;
    const { idempotencyKey } = options;
    const { idempotency } = this.#connection.rawOptions(options);
    const isNamed = idempotency?.kind === "once";
    const lease = isNamed
      ? leaseIdFor(JSON.stringify([idempotency.key, put.key, ttlMs]))
      : leaseIds.next();
    const state = await raw
      .grant(lease, ttlMs, { isHeld: false, ...scope.next })
      .then(
        () => "new" as const,
        (error: unknown) => {
          if (!isNamed || !hasCode(error, "lease_exists")) throw error;
          return this.#renewIfEmpty(lease, scope);
        },
      )
      .catch(withoutLease);
    try {
      const done = await this.#write({ ...put, lease, ttlMs: undefined }, expected, {
        idempotencyKey,
        ...scope.nextWrite(),
      });
      // The group has forgotten the first attempt, so the time starts again.
      if (state === "used" && !done.isReplay) {
        const leftMs = await raw.renew(lease, scope.next).catch((error: unknown) => {
          throw withUnknownOutcome(error);
        });
        if (leftMs === 0) {
          const reason = "the key has ended with the lease of an earlier attempt: put it again";
          throw withUnknownOutcome(new RaftError("lease_not_found", reason));
        }
      }
      return done;
    } catch (error) {
      // Somebody who polls with `ifAbsent` or `expire` must not pile up leases.
      const isEmpty =
        hasCode(error, "key_not_found") || (!isNamed && hasCode(error, "precondition_failed"));
      if (state === "new" && isEmpty) await raw.revoke(lease, scope.next).catch(ignoreError);
      throw error;
    }
  }

  /**
   * Renews the lease of an earlier attempt, unless that attempt has put its key. A renewal after the put
   * could come too late for a lease that is about to end.
   */
  async #renewIfEmpty(lease: LeaseId, scope: CallScope): Promise<"renewed" | "used"> {
    const { raw } = this.#connection;
    try {
      const found = await raw.lease(lease, { keys: true, ...scope.next });
      if (found !== undefined && found.keys.length > 0) return "used";
    } catch (error) {
      // The lease has a key that the caller may not read.
      if (hasCode(error, "permission_denied")) return "used";
      throw error;
    }
    await raw.renew(lease, scope.next);
    return "renewed";
  }
}

/** A lease id that is a hash of `name`: a repeated put must be the same command, with the same lease. */
function leaseIdFor(name: ByteString): LeaseId {
  let hash = 0xcbf29ce484222325n; // FNV-1a
  for (let at = 0; at < name.length; at++) {
    hash = BigInt.asUintN(64, (hash ^ BigInt(name.charCodeAt(at))) * 0x100000001b3n);
  }
  return (hash >> 1n || 1n).toString(16).padStart(16, "0");
}
