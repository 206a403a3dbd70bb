import { shown } from "@quorate/core";
import {
  assertKind,
  type Comparison,
  type LeaseId,
  type Operation,
  operationCountMax,
  type OperationResult,
  type Revision,
  type TransactionOperation,
  writeSparingReserved,
} from "@quorate/store";
import { checkFields, type Fields, invalid, writeFields } from "./checks.ts";
import type { Connection, StoreWriteOptions } from "./connection.ts";
import type { Entries, StoreEntry, Untyped } from "./entries.ts";
import {
  keyOf,
  type KeySelection,
  rangeOf,
  selectedRange,
  selectionFields,
  type StoreKey,
} from "./keys.ts";
import { type Lease, leaseIdOf } from "./lease.ts";
import { type ListShape, shapeFields } from "./listing.ts";

/**
 * A condition of a transaction, which compares one property of all selected keys. Values are
 * compared by their bytes. If no key is selected, a comparison of values is false, the revisions
 * and the version count as 0, and the lease counts as null.
 *
 * The condition must hold for every selected key, and sees the store as it was before the transaction.
 * Since values are bytes, the order of an object's fields matters, and `10` is less than `9`.
 */
export type StoreCondition<Value = Untyped> = KeySelection & {
  /**
   * The comparison operator, with the stored property on its left and the given operand on its
   * right.
   *
   * @default "="
   */
  readonly is?: "=" | "!=" | "<" | ">" | undefined;
} & (
    | { readonly exists: boolean; readonly is?: undefined }
    | { readonly value: Value }
    | { readonly revision: Revision }
    | { readonly createRevision: Revision }
    | { readonly version: number }
    | { readonly lease: Lease | LeaseId | null }
  );

/**
 * A step of a transaction, which does what the store's method of the same name does.
 *
 * Each step has an item in `results`, and sees the changes of earlier steps. A `put` accepts `lease`
 * but not `ttlMs`, and no other step may put or delete its key. A `delete` of keys both before and after
 * `_quorate/` spares that prefix, and so counts as two steps against the limits of a transaction.
 */
export type StoreStep<Value = Untyped> =
  | {
      readonly put: StoreKey;
      readonly value: Value;
      readonly lease?: Lease | LeaseId | undefined;
      readonly previous?: boolean | undefined;
    }
  | { readonly delete: StoreKey | KeySelection; readonly previous?: boolean | undefined }
  | { readonly get: StoreKey }
  | ({ readonly list: StoreKey | KeySelection } & ListShape)
  | { readonly count: StoreKey | KeySelection }
  | StoreTransaction<Value>;

/**
 * A transaction, which runs the steps of `then` if all conditions of `if` hold, and the steps of
 * `else` otherwise. The conditions of nested transactions do not see the changes of any step.
 */
export interface StoreTransaction<Value = Untyped> {
  readonly if?: readonly StoreCondition<Value>[];
  readonly then?: readonly StoreStep<Value>[];
  readonly else?: readonly StoreStep<Value>[];
}

/**
 * The result of one step of a transaction. All kinds of step have the same fields, so no narrowing
 * is needed.
 */
export interface StepResult<Value = Untyped> {
  /**
   * The entries that `get` or `list` found. For `put` and `delete`, the entries that were replaced
   * or deleted, if `previous` asked for them.
   */
  readonly entries: readonly StoreEntry<Value>[];
  /** How many keys were put, deleted, returned or counted; 0 for a nested transaction. */
  readonly count: number;
  /** For a nested transaction, whether its conditions held. */
  readonly succeeded?: boolean;
  /** For a nested transaction, what its steps did. */
  readonly results?: readonly StepResult<Value>[];
}

/** What a transaction did. */
export interface TransactionResult<Value = Untyped> {
  /** Whether all conditions held. */
  readonly succeeded: boolean;
  /** The revision of the store afterwards. */
  readonly revision: Revision;
  /** One result for each step of the branch that ran. */
  readonly results: readonly StepResult<Value>[];
}

const targetFields: Fields = {
  exists: "boolean",
  value: "other",
  revision: "whole",
  createRevision: "whole",
  version: "whole",
  lease: "other",
};
const conditionFields: Fields = { ...selectionFields, is: "other", ...targetFields };

/** Carries out `transaction`. */
export async function transact(
  connection: Connection,
  entries: Entries,
  transaction: StoreTransaction<unknown>,
  options: StoreWriteOptions,
): Promise<TransactionResult<unknown>> {
  checkFields("the options of transaction", options, writeFields);
  const operation = transactionOf(entries, transaction, 0);
  const { revision, result } = await writeSparingReserved(
    connection,
    operation,
    connection.rawOptions(options),
    connection.platform.clock,
  );
  assertKind(result, "transaction");
  const results = result.results.map((inner) => resultOf(entries, inner));
  return { succeeded: result.succeeded, revision, results };
}

function transactionOf(
  entries: Entries,
  given: StoreTransaction<unknown>,
  depth: number,
): TransactionOperation {
  // oxlint-disable-next-line unicorn/no-thenable -- not a function
  checkFields("a transaction", given, { if: "other", then: "other", else: "other" });
  if (depth > operationCountMax) throw invalid("transactions are nested too deeply");
  for (const [name, list] of Object.entries(given)) {
    if (!Array.isArray(list)) throw invalid(`${shown(name)} of a transaction must be an array`);
  }
  return {
    kind: "transaction",
    comparisons: Array.from(given.if ?? [], (condition) => comparisonOf(entries, condition)),
    success: Array.from(given.then ?? [], (step) => operationOf(entries, step, depth)),
    failure: Array.from(given.else ?? [], (step) => operationOf(entries, step, depth)),
  };
}

function comparisonOf(entries: Entries, given: StoreCondition<unknown>): Comparison {
  checkFields("a condition", given, conditionFields);
  const targets = Object.entries(given).filter(([name]) => name in targetFields);
  if (targets.length !== 1 || targets[0]?.[1] === undefined) {
    throw invalid(`a condition must define exactly one of ${Object.keys(targetFields).join(", ")}`);
  }
  const { is = "=" } = given;
  if (!["=", "!=", "<", ">"].includes(is)) {
    throw invalid(`"is" must be =, !=, < or >: got ${shown(is)}`);
  }
  const keys = { ...selectedRange(entries.platform, given), is };
  if ("value" in given) {
    return { ...keys, target: "value", operand: entries.encode(keys.key, given.value) };
  }
  if ("lease" in given) {
    return { ...keys, target: "lease", operand: leaseIdOf(given.lease ?? undefined) };
  }
  if ("revision" in given) return { ...keys, target: "modRevision", operand: given.revision };
  if ("version" in given) return { ...keys, target: "version", operand: given.version };
  if ("createRevision" in given) {
    return { ...keys, target: "createRevision", operand: given.createRevision };
  }
  if (is !== "=") throw invalid('a condition with "exists" cannot have "is"');
  return { ...keys, target: "version", is: given.exists ? ">" : "=", operand: 0 };
}

function operationOf(entries: Entries, step: StoreStep<unknown>, depth: number): Operation {
  const { platform } = entries;
  const names = ["put", "delete", "get", "list", "count", "if", "then", "else"];
  if (
    typeof step !== "object" ||
    step === null ||
    !Object.keys(step).some((name) => names.includes(name))
  ) {
    throw invalid(
      `a step must be an object such as { get: "key" }, with one of ${names.join(", ")}`,
    );
  }
  if ("put" in step) {
    checkFields("a put", step, {
      put: "other",
      value: "other",
      lease: "other",
      previous: "boolean",
    });
    const key = keyOf(platform, step.put);
    const lease = step.lease === undefined ? undefined : leaseIdOf(step.lease);
    return {
      kind: "put",
      key,
      value: entries.encode(key, step.value),
      lease,
      previous: step.previous,
    };
  }
  if ("delete" in step) {
    checkFields("a delete", step, { delete: "other", previous: "boolean" });
    return { kind: "delete", ...rangeOf(platform, step.delete, "key"), previous: step.previous };
  }
  if ("get" in step) {
    checkFields("a get", step, { get: "other" });
    return { kind: "range", key: keyOf(platform, step.get) };
  }
  if ("list" in step) {
    checkFields("a list", step, { list: "other", ...shapeFields });
    const { list, limit, descending } = step;
    return { kind: "range", ...rangeOf(platform, list, "prefix"), limit, descending };
  }
  if ("count" in step) {
    checkFields("a count", step, { count: "other" });
    return { kind: "range", ...rangeOf(platform, step.count, "prefix"), count: "only" };
  }
  return transactionOf(entries, step, depth + 1);
}

function resultOf(entries: Entries, result: OperationResult): StepResult<unknown> {
  if (result.kind === "transaction") {
    const results = result.results.map((inner) => resultOf(entries, inner));
    return { entries: [], count: 0, succeeded: result.succeeded, results };
  }
  if (result.kind === "put") {
    return {
      entries: result.previous === undefined ? [] : [entries.entry(result.previous)],
      count: 1,
    };
  }
  const found = result.kind === "delete" ? result.previous : result.entries;
  return { entries: found.map((raw) => entries.entry(raw)), count: result.count ?? found.length };
}
