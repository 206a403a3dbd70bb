import { assert, type LogIndex, RaftError } from "@quorate/core";
import { compareBytes } from "../model/bytes.ts";
import { type KeyValue, type LeaseId, noLease } from "../model/keys.ts";
import { resultBytesMax } from "../model/limits.ts";
import type {
  Comparison,
  DeleteOperation,
  Operation,
  OperationResult,
  PutOperation,
  RangeRequest,
  TransactionOperation,
} from "../model/operations.ts";
import type { TimeSlicer, Work } from "../tree/work.ts";
import { eachKey, findRange } from "./range.ts";
import type { State } from "./state.ts";
import { effortOf, live, tombstone, Version } from "./version.ts";
import { currentOf, type View } from "./view.ts";

const absent = new Version(tombstone("", 0, 0), -1);

/** One operation with all that is nested in it. Its changes get the revision after that of the state. */
export class Execution {
  readonly #state: State;
  readonly #index: LogIndex;
  readonly #slicer: TimeSlicer;
  readonly #startMs: number;
  /** Whether the comparisons hold, for each transaction that will run, in the order in which they begin. */
  #decisions: boolean[] | undefined;
  #begunCount = 0;
  #resultBytes = 0;

  /** The implicit leases that it begins count from `startMs`, or are undated if that is `Infinity`. */
  constructor(state: State, index: LogIndex, slicer: TimeSlicer, startMs: number = Infinity) {
    this.#startMs = startMs;
    this.#state = state;
    this.#index = index;
    this.#slicer = slicer;
  }

  /**
   * Carries out a put or the delete of one key, which are too short to yield, and so need no generator.
   * Returns undefined for any other operation.
   */
  atOnce(operation: Operation): OperationResult | undefined {
    const { kind } = operation;
    if (kind === "put") return this.put(operation);
    if (kind !== "delete" || operation.end !== undefined) return undefined;
    const old = currentOf(this.#state, operation.key);
    const previous: KeyValue[] = [];
    if (old !== undefined) this.#remove(old, operation, previous);
    return { kind: "delete", count: old === undefined ? 0 : 1, previous };
  }

  /** If this throws a `RaftError`, nothing has changed. */
  *run(operation: Operation): Work<OperationResult> {
    const { history, implicit } = this.#state;
    const { end } = history;
    const { lastNumber } = implicit;
    try {
      if (operation.kind === "transaction") yield* this.#decide(operation);
      return this.atOnce(operation) ?? (yield* this.#perform(operation));
    } catch (error) {
      while (history.end > end) {
        this.#state.undo();
        if (this.#slicer.spend(4)) yield;
      }
      implicit.lastNumber = lastNumber;
      throw error;
    }
  }

  /** Chooses all branches before anything changes. */
  *#decide(transaction: TransactionOperation): Work {
    const holds = yield* allHold(this.#state, transaction, this.#slicer);
    if (this.#decisions === undefined) this.#decisions = [holds];
    else this.#decisions.push(holds);
    for (const operation of holds ? transaction.success : transaction.failure) {
      if (operation.kind === "transaction") yield* this.#decide(operation);
    }
  }

  /** Carries out what `atOnce` does not. */
  #perform(operation: Operation): Work<OperationResult> {
    assert(operation.kind !== "put", "a put is carried out at once");
    if (operation.kind === "transaction") return this.#transact(operation);
    return operation.kind === "range" ? this.#read(operation) : this.#deleteRange(operation);
  }

  *#transact(transaction: TransactionOperation): Work<OperationResult> {
    const succeeded = this.#decisions?.[this.#begunCount++] === true;
    const results: OperationResult[] = [];
    for (const inner of succeeded ? transaction.success : transaction.failure) {
      const result = this.atOnce(inner) ?? (yield* this.#perform(inner));
      results.push(result);
      if (this.#slicer.spend(1)) yield;
    }
    return { kind: "transaction", succeeded, results };
  }

  *#read(request: RangeRequest): Work<OperationResult> {
    const { entries, more, count } = yield* findRange(this.#state, request, this.#slicer);
    for (const entry of entries) this.#returned(entry);
    return { kind: "range", entries, more, count };
  }

  /** Carries out a put as `run` would, but at once, because a put is too short to yield. */
  put(put: PutOperation, isWindow = false): OperationResult & { readonly kind: "put" } {
    const state = this.#state;
    const { keepValue = false, keepLease = false, lease: id = noLease, ttlMs } = put;
    const before = state.versions.prepareChange(put.key);
    const old = live(before);
    if (old === undefined && (keepValue || keepLease)) throw new RaftError("key_not_found", "");
    let lease = id === noLease ? noLease : state.granted.get(id)?.key;
    if (lease === undefined) throw new RaftError("lease_not_found", "");
    if (ttlMs !== undefined) {
      const number = state.freeLeaseNumber(this.#slicer);
      lease = state.implicit.add(number, ttlMs, isWindow, this.#startMs + ttlMs);
    }
    const modRevision = state.revision + 1;
    const entry: KeyValue = {
      // All versions share one string.
      key: before?.key ?? put.key,
      value: old !== undefined && keepValue ? old.peek() : put.value,
      createRevision: old?.createRevision ?? modRevision,
      modRevision,
      version: (old?.version ?? 0) + 1,
      lease: old !== undefined && keepLease ? old.lease : lease,
      index: this.#index,
    };
    this.#slicer.add(effortOf(state.change(before, entry)));
    const previous = put.previous === true ? old && this.#returned(old.toEntry()) : undefined;
    return ttlMs === undefined ? { kind: "put", previous } : { kind: "put", previous, lease };
  }

  *#deleteRange(operation: DeleteOperation): Work<OperationResult> {
    const previous: KeyValue[] = [];
    let count = 0;
    yield* eachKey(this.#state, operation, this.#slicer, (old) => {
      this.#remove(old, operation, previous);
      count += 1;
      return true;
    });
    return { kind: "delete", count, previous };
  }

  /** Deletes the key of `old`, and adds it to `previous` if `operation` asks for that. */
  #remove(old: Version, operation: DeleteOperation, previous: KeyValue[]): void {
    this.#state.change(old, tombstone(old.key, this.#state.revision + 1, this.#index));
    this.#slicer.add(4);
    if (operation.previous === true) previous.push(this.#returned(old.toEntry()));
  }

  /** Counts `entry` towards the result, which has to fit into a frame. */
  #returned(entry: KeyValue): KeyValue {
    this.#resultBytes += 64 + entry.key.length + entry.value.length;
    if (this.#resultBytes > resultBytesMax) throw new RaftError("too_large", "");
    return entry;
  }
}

/** Answers an operation that changes nothing, on any of its branches. Its result has no limit. */
export function* inspect(
  view: View,
  operation: Operation,
  slicer: TimeSlicer,
): Work<OperationResult> {
  if (operation.kind === "range") {
    return { kind: "range", ...(yield* findRange(view, operation, slicer)) };
  }
  assert(operation.kind === "transaction", "an operation that only reads is inspected");
  const succeeded = yield* allHold(view, operation, slicer);
  const results: OperationResult[] = [];
  for (const inner of succeeded ? operation.success : operation.failure) {
    results.push(yield* inspect(view, inner, slicer));
    if (slicer.spend(1)) yield;
  }
  return { kind: "transaction", succeeded, results };
}

/** Whether all comparisons of `transaction` hold. */
export function* allHold(
  view: View,
  transaction: TransactionOperation,
  slicer: TimeSlicer,
): Work<boolean> {
  let holds = true;
  for (const comparison of transaction.comparisons) {
    holds &&=
      comparison.end === undefined
        ? holdsFor(currentOf(view, comparison.key), comparison, slicer)
        : yield* held(view, comparison, slicer);
    if (slicer.spend(0.5)) yield;
  }
  return holds;
}

function holdsFor(
  version: Version | undefined,
  comparison: Comparison,
  slicer: TimeSlicer,
): boolean {
  if (version === undefined) return comparison.target !== "value" && isMet(comparison, absent);
  slicer.add(comparison.target === "value" ? effortOf(version) : 0);
  return isMet(comparison, version);
}

function* held(view: View, comparison: Comparison, slicer: TimeSlicer): Work<boolean> {
  let holds = holdsFor(undefined, comparison, slicer);
  yield* eachKey(view, comparison, slicer, (version) => {
    holds = holdsFor(version, comparison, slicer);
    return holds;
  });
  return holds;
}

function isMet(comparison: Comparison, entry: Version): boolean {
  const difference = differenceOf(entry, comparison);
  switch (comparison.is) {
    case "=":
      return difference === 0;
    case "!=":
      return difference !== 0;
    case "<":
      return difference < 0;
    case ">":
      return difference > 0;
  }
}

function differenceOf(entry: Version, { target, operand }: Comparison): number {
  if (target === "value") return compareBytes(entry.peek(), operand);
  if (target !== "lease") return entry[target] - operand;
  return (
    Number(isNegative(operand)) - Number(isNegative(entry.lease)) ||
    compareBytes(entry.lease, operand)
  );
}

/** Leases are ordered as signed numbers, which is what their ids are to etcd's clients. */
function isNegative(id: LeaseId): boolean {
  return id >= "8";
}
