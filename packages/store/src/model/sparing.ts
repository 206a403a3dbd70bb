// A delete of a range that reaches beyond `_quorate/` spares the keys under that prefix, or a lock could
// get a second holder. The caller splits such a delete before it becomes a command, so every version
// applies a command alike, and old logs replay as they were written.
import { assert, hasCode, RaftError } from "@quorate/core";
import type { Clock } from "@quorate/runtime";
import { operationCountMax, operationTotalMax } from "./limits.ts";
import {
  assertKind,
  type DeleteOperation,
  type Operation,
  type OperationResult,
  transactionIf,
  type TransactionOperation,
} from "./operations.ts";
import type { RawStore, RawWriteOptions } from "./raw-store.ts";
import { reservedRange } from "./reserve.ts";
import { checkOperation } from "./rules.ts";

/** Whether a delete in `operation`, on any of its branches, selects both reserved keys and others. */
export function needsSparing(operation: Operation): boolean {
  if (operation.kind === "transaction") {
    return operation.success.some(needsSparing) || operation.failure.some(needsSparing);
  }
  if (operation.kind !== "delete" || operation.end === undefined) return false;
  const { key, end } = operation;
  const overlaps = key < reservedRange.end && end > reservedRange.key;
  return overlaps && (key < reservedRange.key || end > reservedRange.end);
}

/**
 * Carries out `operation` as one write, in which a delete spares the reserved keys unless it selects
 * no others. The result has one item for each step of `operation`. Any operation without such a delete
 * is passed on unchanged. The write is handed to `store` before this function returns.
 *
 * Rejects as `store.write` does.
 */
export function writeSparingReserved(
  store: Pick<RawStore, "write">,
  operation: Operation,
  options: RawWriteOptions,
  clock: Pick<Clock, "now">,
): ReturnType<RawStore["write"]> {
  if (!needsSparing(operation)) return store.write(operation, options);
  return writeSplit(store, operation, options, clock);
}

async function writeSplit(
  store: Pick<RawStore, "write">,
  operation: Operation,
  options: RawWriteOptions,
  clock: Pick<Clock, "now">,
): ReturnType<RawStore["write"]> {
  // A single delete becomes the only step of a transaction.
  const whole: TransactionOperation =
    operation.kind === "transaction" ? operation : transactionIf([], [operation]);
  const split = splitTransaction(whole);
  checkSplit(split, whole);
  const startMs = clock.now();
  try {
    const written = await store.write(split, options);
    const joined = joinTransaction(whole, written.result);
    const result = whole === operation ? joined : joined.results[0];
    assert(result !== undefined, "a transaction without conditions has run its step");
    return { ...written, result };
  } catch (error) {
    if (!hasCode(error, "idempotency_conflict")) throw error;
    // The first attempt may have come from 0.9.0 or older, which did not split it, and only the same bytes
    // get its result. They delete nothing now: the group has a write under this name, and the conflict has
    // renewed the time for which it remembers that name.
    const { timeoutMs } = options;
    const leftMs = timeoutMs && Math.max(1, Math.ceil(startMs + timeoutMs - clock.now()));
    return store.write(operation, { ...options, timeoutMs: leftMs });
  }
}

/** The parts of a delete's range that lie before and after the reserved keys. There is at least one. */
function partsOf(operation: DeleteOperation): DeleteOperation[] {
  const { key, end = key } = operation;
  const parts: DeleteOperation[] = [];
  if (key < reservedRange.key) parts.push({ ...operation, end: reservedRange.key });
  if (end > reservedRange.end) parts.push({ ...operation, key: reservedRange.end });
  return parts;
}

/** The parts of a delete take its place in its branch, since nesting them would use more of the limits. */
function splitTransaction(transaction: TransactionOperation): TransactionOperation {
  const split = (step: Operation): Operation | Operation[] => {
    if (step.kind === "transaction") return splitTransaction(step);
    return step.kind === "delete" && needsSparing(step) ? partsOf(step) : step;
  };
  const { success, failure } = transaction;
  return { ...transaction, success: success.flatMap(split), failure: failure.flatMap(split) };
}

/** Throws if `split` breaks a rule, and says so if only the added steps do. */
function checkSplit(split: TransactionOperation, whole: TransactionOperation): void {
  try {
    checkOperation(split);
  } catch (cause) {
    checkOperation(whole);
    throw new RaftError(
      "invalid_argument",
      `too many operations: a transaction may have ${operationCountMax} in a branch and ` +
        `${operationTotalMax} in all, and a delete of keys both before and after ` +
        `${reservedRange.key} counts as two. Narrow its range, or leave out another step`,
      { cause },
    );
  }
}

/** Turns the result of `splitTransaction(transaction)` into that of `transaction`. */
function joinTransaction(
  transaction: TransactionOperation,
  result: OperationResult | undefined,
): OperationResult & { readonly kind: "transaction" } {
  assertKind(result, "transaction");
  const left = [...result.results];
  const results = (result.succeeded ? transaction.success : transaction.failure).map((step) => {
    if (step.kind === "delete" && needsSparing(step)) {
      return joinDeletes(left.splice(0, partsOf(step).length));
    }
    const own = left.shift();
    assert(own !== undefined, "each step has a result");
    return step.kind === "transaction" ? joinTransaction(step, own) : own;
  });
  return { ...result, results };
}

function joinDeletes(results: readonly OperationResult[]): OperationResult {
  const parts = results.filter((result) => result.kind === "delete");
  return {
    kind: "delete",
    count: parts.reduce((sum, { count }) => sum + count, 0),
    previous: parts.flatMap(({ previous }) => previous),
  };
}
