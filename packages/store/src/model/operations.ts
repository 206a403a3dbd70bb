import type { Bytes, ByteString } from "./bytes.ts";
import { endOf, type KeyRange, type KeyValue, type LeaseId, type Revision } from "./keys.ts";

/** A read of keys. For all its numbers, 0 is the same as leaving them out. */
export interface RangeRequest extends KeyRange {
  /** @default the current one */
  readonly revision?: Revision | undefined;
  /** The most keys to return. */
  readonly limit?: number | undefined;
  /** Another limit: no key is added once the keys and values have this many bytes. */
  readonly bytesMax?: number | undefined;
  /** Keys that are equal in this respect stay in ascending order of their bytes. @default "key" */
  readonly sortBy?: "key" | "version" | "createRevision" | "modRevision" | "value" | undefined;
  readonly descending?: boolean | undefined;
  /** Returns empty values. */
  readonly keysOnly?: boolean | undefined;
  /** Whether to count the keys, besides returning them or instead. @default they are not counted */
  readonly count?: "also" | "only" | undefined;
  /** Only keys within these bounds, which are inclusive, are returned. */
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
  /** All keys in the range, whatever limits and bounds leave out; undefined unless it was asked for. */
  readonly count: number | undefined;
}

/**
 * A condition on all keys of a range. If there are none, a comparison of values is false, and the others
 * compare 0, or `noLease`. Leases compare as signed numbers of 64 bits, with `noLease` as 0.
 */
export type Comparison = KeyRange & { readonly is: "=" | "!=" | "<" | ">" } & (
    | { readonly target: "version" | "createRevision" | "modRevision"; readonly operand: number }
    | { readonly target: "value"; readonly operand: Bytes }
    | { readonly target: "lease"; readonly operand: LeaseId }
  );

/** Sets the value of a key. To keep anything of a key that does not exist fails with `key_not_found`. */
export interface PutOperation {
  readonly kind: "put";
  readonly key: ByteString;
  /** Empty with `keepValue`. */
  readonly value: Bytes;
  /** @default none: the key is detached from the lease that it has */
  readonly lease?: LeaseId | undefined;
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

/** What is done to keys: as a whole, at one revision, or not at all. */
export type Operation =
  | PutOperation
  | DeleteOperation
  | (RangeRequest & { readonly kind: "range" })
  | TransactionOperation;

/** What an operation of the same kind did. `previous` has nothing unless it was asked for. */
export type OperationResult =
  | { readonly kind: "put"; readonly previous: KeyValue | undefined }
  | { readonly kind: "delete"; readonly count: number; readonly previous: readonly KeyValue[] }
  | (RangeResult & { readonly kind: "range" })
  | {
      readonly kind: "transaction";
      readonly succeeded: boolean;
      /** One for each operation of the branch that ran. */
      readonly results: readonly OperationResult[];
    };

/** Whether `operation` puts or deletes keys of `range`, on any of its branches. */
export function mayChange(operation: Operation, range: KeyRange): boolean {
  if (operation.kind === "range") return false;
  if (operation.kind !== "transaction") {
    return operation.key < endOf(range) && range.key < endOf(operation);
  }
  const changes = (inner: Operation): boolean => mayChange(inner, range);
  return operation.success.some(changes) || operation.failure.some(changes);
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
 * Its `success` has puts that differ only in their values, and each gets a revision of its own. So several
 * updates of a key share one comparison. Needs format 3.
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
