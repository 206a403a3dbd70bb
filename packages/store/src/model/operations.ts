// Before you add an operation to the store, see whether these can express it. For example, `store.expire` is
// a put that keeps the value, so it works with older members, and needs only the first two steps. Paths are
// below `packages/`.
//
// - The call. Make it an option of an existing method, or a function that takes a store, since the types of
//   stores can gain no required method. Implement it in `coordinate/src/front/`, and wrap it in
//   `hooks.call`, so that it gets a span and is counted. Add a case to `app/test/store-suite/`, which runs on
//   members, threads and clients.
// - HTTP. Add its kind, path and methods to `client/src/api/request.ts`, where it is also one of the
//   `laterKinds`. In `server/src/http/`, name the kind in `batch.ts`, and its handler in `store-answers.ts`.
// - A new step in the log. Specify it in `store/FORMAT.md`, in a format that no release has, and add it to
//   `Action` in `store/src/format/steps.ts`. The compiler then asks for its row in that file's table, its
//   effect in `Applier`, and its text in `cli/src/storage/command-text.ts`. A new kind of result goes into
//   `store/src/format/result.ts`.
// - A call that proposes the step. Add it to `RawStore`, marked as internal. The compiler asks for it in each
//   implementation, and for a row in `coordinate/src/remote/calls.ts`.
// - The simulator. Give the step its effect in `sim/src/whole/store/model/`, without using the store's code,
//   and let one of the `clients/` make the call.
//
// Then describe the operation in the manual and the changelog, and run `npm run api`.
import { assert } from "@quorate/core";
import type { Bytes, ByteString } from "./bytes.ts";
import { endOf, type KeyRange, type KeyValue, type LeaseId, type Revision } from "./keys.ts";

/**
 * A request to read a range of keys. For each of its numeric fields, 0 means the same as leaving
 * the field out.
 */
export interface RangeRequest extends KeyRange {
  /** The revision at which to read. @default the current revision */
  readonly revision?: Revision | undefined;
  /** The maximum number of keys to return. */
  readonly limit?: number | undefined;
  /**
   * A limit on the size of the result: no further key is added once the keys and values have this
   * many bytes.
   */
  readonly bytesMax?: number | undefined;
  /**
   * The field by which the keys are sorted. Keys that are equal in this field stay in ascending
   * order of their bytes.
   *
   * @default "key"
   */
  readonly sortBy?: "key" | "version" | "createRevision" | "modRevision" | "value" | undefined;
  readonly descending?: boolean | undefined;
  /** Returns the keys with empty values. */
  readonly keysOnly?: boolean | undefined;
  /**
   * Whether to count the keys in addition to returning them ("also"), or instead ("only").
   *
   * @default the keys are not counted
   */
  readonly count?: "also" | "only" | undefined;
  /**
   * Returns only keys whose `modRevision` is at least this. The other three bounds work alike, and
   * all are inclusive.
   */
  readonly modRevisionMin?: Revision | undefined;
  readonly modRevisionMax?: Revision | undefined;
  readonly createRevisionMin?: Revision | undefined;
  readonly createRevisionMax?: Revision | undefined;
}

/** What a read of keys found. */
export interface RangeResult {
  readonly entries: readonly KeyValue[];
  /** Whether a limit has left keys out. */
  readonly more: boolean;
  /**
   * The number of all keys in the range, including those that limits and bounds leave out.
   * Undefined unless the request asked for it.
   */
  readonly count: number | undefined;
}

/**
 * A condition on all keys of a range. If the range has no keys, a comparison of values is false,
 * and the other targets count as 0 or `noLease`. Leases are compared as signed 64-bit numbers, with
 * `noLease` as 0.
 */
export type Comparison = KeyRange & { readonly is: "=" | "!=" | "<" | ">" } & (
    | { readonly target: "version" | "createRevision" | "modRevision"; readonly operand: number }
    | { readonly target: "value"; readonly operand: Bytes }
    | { readonly target: "lease"; readonly operand: LeaseId }
  );

/**
 * Sets the value of a key. With `keepValue` or `keepLease`, the operation fails with
 * `key_not_found` if the key does not exist.
 */
export interface PutOperation {
  readonly kind: "put";
  readonly key: ByteString;
  /** The new value, which must be empty with `keepValue`. */
  readonly value: Bytes;
  /** The lease to attach the key to. @default none: the key is detached from its current lease */
  readonly lease?: LeaseId | undefined;
  /**
   * Gives the key an implicit lease with this time to live, instead of a `lease`. Needs format 4.
   *
   * @internal
   */
  readonly ttlMs?: number | undefined;
  readonly keepValue?: boolean | undefined;
  readonly keepLease?: boolean | undefined;
  /** Whether to return what the key was before. */
  readonly previous?: boolean | undefined;
}

/** Deletes keys. */
export interface DeleteOperation extends KeyRange {
  readonly kind: "delete";
  /** Whether to return what the keys were before. */
  readonly previous?: boolean | undefined;
}

/**
 * Runs `success` if all comparisons hold, and otherwise `failure`. All comparisons, also nested ones, see the
 * store as it was before the outermost transaction. Operations run in order, and see the earlier ones. A key
 * that is put must not be put or deleted by another operation, unless the two exclude each other as branches.
 */
export interface TransactionOperation {
  readonly kind: "transaction";
  readonly comparisons: readonly Comparison[];
  readonly success: readonly Operation[];
  readonly failure: readonly Operation[];
}

/** An operation on keys. It takes effect as a whole in a single revision, or not at all. */
export type Operation =
  | PutOperation
  | DeleteOperation
  | (RangeRequest & { readonly kind: "range" })
  | TransactionOperation;

/**
 * The result of an operation of the same `kind`. `previous` is empty unless the operation asked for
 * it.
 */
export type OperationResult =
  | {
      readonly kind: "put";
      readonly previous: KeyValue | undefined;
      /**
       * The lease that a put with `ttlMs` has begun.
       *
       * @internal
       */
      readonly lease?: LeaseId;
    }
  | { readonly kind: "delete"; readonly count: number; readonly previous: readonly KeyValue[] }
  | (RangeResult & { readonly kind: "range" })
  | {
      readonly kind: "transaction";
      readonly succeeded: boolean;
      /** One result for each operation of the branch that ran. */
      readonly results: readonly OperationResult[];
    };

/** Returns the transaction that runs `success` if all `comparisons` hold, and otherwise `failure`. */
export function transactionIf(
  comparisons: readonly Comparison[],
  success: readonly Operation[],
  failure: readonly Operation[] = [],
): TransactionOperation {
  return { kind: "transaction", comparisons, success, failure };
}

/** Asserts that `result` is that of an operation of `kind`. */
export function assertKind<Kind extends Operation["kind"]>(
  result: OperationResult | undefined,
  kind: Kind,
): asserts result is Extract<OperationResult, { readonly kind: Kind }> {
  assert(result?.kind === kind, "a result has the kind of its operation");
}

/** Whether `operation` puts or deletes keys of `range`, on any of its branches. */
export function mayChange(operation: Operation, range: KeyRange): boolean {
  if (operation.kind === "range") return false;
  if (operation.kind !== "transaction") {
    return operation.key < endOf(range) && range.key < endOf(operation);
  }
  const changes = (inner: Operation): boolean => mayChange(inner, range);
  return operation.success.some(changes) || operation.failure.some(changes);
}

/** Whether `operation` has a put, on any of its branches. */
export function mayPut(operation: Operation): boolean {
  if (operation.kind !== "transaction") return operation.kind === "put";
  return operation.success.some(mayPut) || operation.failure.some(mayPut);
}

/** Whether `operation` has a put with a time to live, on any of its branches. */
export function hasTtl(operation: Operation): boolean {
  const { kind } = operation;
  if (kind === "put") return operation.ttlMs !== undefined;
  if (kind !== "transaction") return false;
  return operation.success.some(hasTtl) || operation.failure.some(hasTtl);
}

/** How many bytes of values `operation` puts or compares, on all of its branches. */
export function valueBytesOf(operation: Operation): number {
  if (operation.kind === "put") return operation.value.length;
  if (operation.kind !== "transaction") return 0;
  let bytes = 0;
  for (const one of operation.comparisons) if (one.target === "value") bytes += one.operand.length;
  for (const inner of operation.success) bytes += valueBytesOf(inner);
  for (const inner of operation.failure) bytes += valueBytesOf(inner);
  return bytes;
}

/** As in etcd, its deletes without an upper end may include keys that it puts. Needs format 3. */
interface OverlappingTransaction extends TransactionOperation {
  readonly mayOverlap: true;
}

/** `transaction`, with that freedom. It counts only for the outermost one. */
export function overlapping(transaction: TransactionOperation): OverlappingTransaction {
  return { ...transaction, mayOverlap: true };
}

/** Whether `operation` has it. */
export function mayOverlap(operation: Operation): boolean {
  return "mayOverlap" in operation;
}

/**
 * A transaction whose `success` has puts that differ only in their values, and each gets a revision
 * of its own. So several updates of a key share one comparison. Needs format 3.
 */
interface SeriesTransaction extends TransactionOperation {
  readonly isSeries: true;
}

/** `transaction`, as such a series. It counts only for the outermost one. */
export function series(transaction: TransactionOperation): SeriesTransaction {
  return { ...transaction, isSeries: true };
}

/** Whether `operation` is one. */
export function isSeries(operation: Operation): operation is SeriesTransaction {
  return "isSeries" in operation;
}
