import { emitRange } from "../admin/fields.ts";
import { endOfKeys, type KeyRange, noLease } from "../model/keys.ts";
import { numberedLeaseId, numberOfLease } from "../model/lease-id.ts";
import { operationCountMax } from "../model/limits.ts";
import type { Comparison, Operation, OperationResult, RangeRequest } from "../model/operations.ts";
import { countings, relations, sortTargets, targets } from "../model/rules.ts";
import { entryFrom, leaseIdFrom, malformed, type Reader, stringFrom, valueFrom } from "./reader.ts";
import type { Writer } from "./writer.ts";

const kinds = ["put", "delete", "range", "transaction", "expiring-put"] as const;
const putPlace = kinds.indexOf("put");
const deletePlace = kinds.indexOf("delete");
const rangePlace = kinds.indexOf("range");
const transactionPlace = kinds.indexOf("transaction");
const expiringPlace = kinds.indexOf("expiring-put");

/** Writes an operation that has been checked. */
export function writeOperation(writer: Writer, operation: Operation): void {
  switch (operation.kind) {
    case "put":
      if (operation.ttlMs === undefined) {
        writer.number(putPlace).bytes(operation.key).bytes(operation.value);
        writer.lease(operation.lease ?? noLease);
        writer.flag(operation.keepValue).flag(operation.keepLease).flag(operation.previous);
      } else {
        writer.number(expiringPlace).bytes(operation.key).bytes(operation.value);
        writer.number(operation.ttlMs).flag(operation.keepValue).flag(operation.previous);
      }
      break;
    case "delete":
      writeRange(writer.number(deletePlace), operation).flag(operation.previous);
      break;
    case "range":
      writeRequest(writer.number(rangePlace), operation);
      break;
    case "transaction":
      writer.number(transactionPlace);
      writer.list(operation.comparisons, (comparison) => writeComparison(writer, comparison));
      writer.list(operation.success, (inner) => writeOperation(writer, inner));
      writer.list(operation.failure, (inner) => writeOperation(writer, inner));
      break;
  }
}

/** The next operation in a command of `format`. `lengthMax` limits its lists, and so how deep it is nested. */
export function operationFrom(
  reader: Reader,
  format: number,
  lengthMax: number = operationCountMax,
): Operation {
  const kind = reader.choice(kinds);
  switch (kind) {
    case "put":
      return {
        kind,
        key: stringFrom(reader),
        value: valueFrom(reader),
        lease: leaseIdFrom(reader),
        keepValue: reader.flag(),
        keepLease: reader.flag(),
        previous: reader.flag(),
      };
    case "expiring-put":
      if (format < 4) throw malformed("a put with a time to live needs format 4");
      return {
        kind: "put",
        key: stringFrom(reader),
        value: valueFrom(reader),
        ttlMs: reader.number(),
        keepValue: reader.flag(),
        previous: reader.flag(),
      };
    case "delete":
      return { kind, key: stringFrom(reader), end: endFrom(reader), previous: reader.flag() };
    case "range":
      return requestFrom(reader);
    case "transaction":
      return {
        kind,
        comparisons: reader.list(() => comparisonFrom(reader), lengthMax),
        success: reader.list(() => operationFrom(reader, format, lengthMax - 1), lengthMax),
        failure: reader.list(() => operationFrom(reader, format, lengthMax - 1), lengthMax),
      };
  }
}

/** The next operation, which must be a transaction. */
export function transactionFrom(
  reader: Reader,
  format: number,
): Operation & { readonly kind: "transaction" } {
  const operation = operationFrom(reader, format);
  if (operation.kind !== "transaction") throw malformed("this step needs a transaction");
  return operation;
}

/** Writes what an operation did. */
export function writeOperationResult(writer: Writer, result: OperationResult): void {
  switch (result.kind) {
    case "put":
      if (result.lease === undefined) writer.number(putPlace);
      else writer.number(expiringPlace).number(numberOfLease(result.lease));
      writer.flag(result.previous !== undefined);
      if (result.previous !== undefined) writer.entry(result.previous, result.previous.value);
      break;
    case "delete":
      writer.number(deletePlace).number(result.count);
      writer.list(result.previous, (entry) => writer.entry(entry, entry.value));
      break;
    case "range":
      writer.number(rangePlace).list(result.entries, (entry) => writer.entry(entry, entry.value));
      writer.flag(result.more).flag(result.count !== undefined);
      if (result.count !== undefined) writer.number(result.count);
      break;
    case "transaction":
      writer.number(transactionPlace).flag(result.succeeded);
      writer.list(result.results, (inner) => writeOperationResult(writer, inner));
      break;
  }
}

/** The next result of an operation. */
export function operationResultFrom(
  reader: Reader,
  lengthMax: number = operationCountMax,
): OperationResult {
  const kind = reader.choice(kinds);
  switch (kind) {
    case "put":
      return { kind, previous: reader.flag() ? entryFrom(reader) : undefined };
    case "expiring-put": {
      const lease = numberedLeaseId(reader.number());
      return { kind: "put", previous: reader.flag() ? entryFrom(reader) : undefined, lease };
    }
    case "delete":
      return { kind, count: reader.number(), previous: reader.list(() => entryFrom(reader)) };
    case "range":
      return {
        kind,
        entries: reader.list(() => entryFrom(reader)),
        more: reader.flag(),
        count: reader.flag() ? reader.number() : undefined,
      };
    case "transaction":
      return {
        kind,
        succeeded: reader.flag(),
        results: reader.list(() => operationResultFrom(reader, lengthMax - 1), lengthMax),
      };
  }
}

function writeRange(writer: Writer, range: KeyRange): Writer {
  emitRange(range, writer);
  return writer;
}

/** The end of a range whose key has been read. */
export function endFrom(reader: Reader): KeyRange["end"] {
  const form = reader.number(2);
  if (form === 0) return undefined;
  return form === 1 ? endOfKeys : stringFrom(reader);
}

function writeRequest(writer: Writer, request: RangeRequest): void {
  const { revision = 0, limit = 0, bytesMax = 0, sortBy = "key" } = request;
  writeRange(writer, request).number(revision).number(limit).number(bytesMax);
  writer.number(sortTargets.indexOf(sortBy)).flag(request.descending).flag(request.keysOnly);
  writer.number(countings.indexOf(request.count));
  writer.number(request.modRevisionMin ?? 0).number(request.modRevisionMax ?? 0);
  writer.number(request.createRevisionMin ?? 0).number(request.createRevisionMax ?? 0);
}

function requestFrom(reader: Reader): Operation {
  return {
    kind: "range",
    key: stringFrom(reader),
    end: endFrom(reader),
    revision: reader.number(),
    limit: reader.number(),
    bytesMax: reader.number(),
    sortBy: reader.choice(sortTargets),
    descending: reader.flag(),
    keysOnly: reader.flag(),
    count: reader.choice(countings),
    modRevisionMin: reader.number(),
    modRevisionMax: reader.number(),
    createRevisionMin: reader.number(),
    createRevisionMax: reader.number(),
  };
}

function writeComparison(writer: Writer, comparison: Comparison): void {
  const { is, target, operand } = comparison;
  writeRange(writer, comparison).number(relations.indexOf(is)).number(targets.indexOf(target));
  if (typeof operand === "number") writer.number(operand);
  else writer.bytes(operand);
}

function comparisonFrom(reader: Reader): Comparison {
  const key = stringFrom(reader);
  const end = endFrom(reader);
  const is = reader.choice(relations);
  const target = reader.choice(targets);
  if (target === "value") return { key, end, is, target, operand: valueFrom(reader) };
  if (target === "lease") return { key, end, is, target, operand: leaseIdFrom(reader) };
  return { key, end, is, target, operand: reader.number() };
}
