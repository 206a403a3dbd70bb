import { RaftError } from "@quorate/core";
import {
  checkOperation,
  type Comparison,
  type KeyRange,
  type Operation,
  operationTotalMax,
  overlapping,
  type TransactionOperation,
} from "@quorate/store";
import { leaseFromWire, noBytes, rangeFromWire } from "../api/bytes.ts";
import { etcdError } from "../api/errors.ts";
import type { Compare, RequestOp, TxnRequest } from "../proto/rpc_pb.ts";
import { beyond, bounded, clipped } from "./bounds.ts";
import { deleteOf, putOf, rangeOf } from "./requests.ts";

/** A transaction as the store takes it, and what there is in all its branches. */
export class Transaction {
  readonly operation: TransactionOperation;
  /** Comparisons and operations, at any depth. */
  partCount = 0;
  /** Puts and deletes. */
  writeCount = 0;
  /** Of the keys, ends and values in the request. */
  bytes = 0;
  /** Whether there are operations, and each is a read that asks for no more than the member has. */
  readonly isSerializable: boolean;

  /** Throws what etcd says before it looks at the store. No list may be longer than `countMax`. */
  constructor(request: TxnRequest, countMax: number) {
    const operation = this.#transaction(request, countMax);
    const all = [...request.success, ...request.failure];
    // Unlike in etcd, comparisons alone are linearizable: the client has not asked for a weaker read.
    this.isSerializable = all.length > 0 && all.every(isSerializable);
    // Only a transaction that has to overlap says so, since a group of format 2 cannot take it then.
    this.operation = this.writeCount < 2 || isApart(operation) ? operation : overlapping(operation);
    if (this.operation !== operation && !isApart(this.operation)) throw etcdError("duplicateKey");
  }

  #transaction(
    { compare, success, failure }: TxnRequest,
    operationCountMax: number,
  ): TransactionOperation {
    const left = operationCountMax - Math.max(compare.length, success.length, failure.length);
    this.partCount += compare.length + success.length + failure.length;
    if (left < 0 || this.partCount > operationTotalMax) throw etcdError("tooManyOperations");
    for (const { key, rangeEnd, targetUnion } of compare) {
      this.bytes += key.length + rangeEnd.length;
      if (targetUnion.case === "value") this.bytes += targetUnion.value.length;
    }
    return {
      kind: "transaction",
      comparisons: compare.map(comparisonOf),
      success: success.map((inner) => this.#operation(inner, left)),
      failure: failure.map((inner) => this.#operation(inner, left)),
    };
  }

  #operation({ request }: RequestOp, operationCountMax: number): Operation {
    switch (request.case) {
      case "requestRange":
        this.bytes += request.value.key.length + request.value.rangeEnd.length;
        return rangeOf(request.value);
      case "requestPut":
        this.bytes += request.value.key.length + request.value.value.length;
        this.writeCount += 1;
        return putOf(request.value);
      case "requestDeleteRange":
        this.bytes += request.value.key.length + request.value.rangeEnd.length;
        this.writeCount += 1;
        return deleteOf(request.value);
      case "requestTxn":
        return this.#transaction(request.value, operationCountMax);
      case undefined:
        throw etcdError("keyNotFound");
    }
  }
}

function isSerializable({ request }: RequestOp): boolean {
  return request.case === "requestRange" && request.value.serializable;
}

/** Whether its writes do not collide. All else that the store calls invalid has been refused by now. */
function isApart(operation: TransactionOperation): boolean {
  try {
    checkOperation(operation);
    return true;
  } catch (error) {
    if (error instanceof RaftError && error.code === "invalid_argument") return false;
    throw error;
  }
}

// Both lists are in the order of the protocol's numbers.
const relations = ["=", ">", "<", "!="] as const;
const targets = ["version", "createRevision", "modRevision", "value", "lease"] as const;

/**
 * A condition as the store takes it. As in etcd, an operand of the wrong kind counts as 0 or empty, an
 * unknown target is equal to anything, and an unknown relation holds.
 */
function comparisonOf(compare: Compare): Comparison {
  if (compare.key.length === 0) throw etcdError("keyNotProvided");
  const range = clipped(rangeFromWire(compare.key, compare.rangeEnd));
  const { key, end } = range;
  const is = relations[compare.result];
  const target = targets[compare.target];
  const given = compare.targetUnion;
  if (target === "value") {
    // No comparison of values holds for an absent key.
    if (is === undefined) return { key, end, target: "version", is: ">", operand: 0 };
    return { key, end, target, is, operand: given.case === "value" ? given.value : noBytes };
  }
  if (is === undefined) return constant(range, true);
  if (target === undefined) return constant(range, is === "=");
  const operand = given.case === target ? given.value : 0n;
  if (target === "lease") return { key, end, target, is, operand: leaseFromWire(operand) };
  if (operand < 0n) return constant(range, is === ">" || is === "!=");
  return { key, end, target, is, operand: bounded(operand) };
}

/**
 * Returns a comparison whose result is always `holds`. It still names the keys, because the caller
 * must be allowed to read them.
 */
function constant(range: KeyRange, holds: boolean): Comparison {
  return { ...range, target: "version", is: holds ? "!=" : "=", operand: beyond };
}
