import { RaftError, shown, shownForNumber } from "@quorate/core";
import type { Bytes, ByteString } from "./bytes.ts";
import type { Increment } from "./counter.ts";
import { endOfKeys, isInRange, type KeyRange, type LeaseId, noLease } from "./keys.ts";
import { isLeaseId } from "./lease-id.ts";
import {
  type HistoryLimits,
  keyBytesMax,
  operationCountMax,
  operationTotalMax,
  storedValueBytesMax,
  ttlMsMax,
} from "./limits.ts";
import {
  type Comparison,
  isSeries,
  mayOverlap,
  type Operation,
  type PutOperation,
  type RangeRequest,
} from "./operations.ts";

// All checks throw `invalid_argument` or `too_large`. Commands have the places of these words in their lists.

/** What a range can be sorted by. */
export const sortTargets = ["key", "version", "createRevision", "modRevision", "value"] as const;
/** What can be compared. */
export const targets = ["version", "createRevision", "modRevision", "value", "lease"] as const;
/** How it can be compared. */
export const relations = ["=", "!=", "<", ">"] as const;
/** Whether a range is counted. */
export const countings: readonly RangeRequest["count"][] = [undefined, "also", "only"];

const beyondByte = /[\u0100-\uffff]/;

/** Checks the number of operations, then each by itself, and then whether they write a key twice. */
export function checkOperation(operation: Operation): void {
  if (operation?.kind !== "transaction") {
    checkFields(operation);
    return;
  }
  if (totalOf(operation, operationCountMax) > operationTotalMax) throw tooMany();
  checkFields(operation);
  if (isSeries(operation)) checkSeries(operation.success);
  if (writeCountOf(operation) < 2) return;
  writesOf(isSeries(operation) ? { ...operation, success: [] } : operation, mayOverlap(operation));
}

/** If the first put of a series can be applied, so can all. */
function checkSeries(puts: readonly Operation[]): void {
  const [first] = puts;
  const isAlike = (put: Operation): boolean =>
    put.kind === "put" &&
    first?.kind === "put" &&
    put.key === first.key &&
    (put.lease ?? noLease) === (first.lease ?? noLease) &&
    (put.keepLease === true) === (first.keepLease === true) &&
    put.ttlMs === first.ttlMs &&
    put.keepValue !== true &&
    put.previous !== true;
  if (!puts.every(isAlike)) throw invalid("a series has puts that differ only in their values");
}

/** Checks an increment. */
export function checkIncrement({ key, by, max = 0, min = 0, ttlMs, restarts }: Increment): void {
  checkKey(key);
  if (!Number.isSafeInteger(by)) {
    throw invalid(`a counter changes by a safe integer: got ${shownForNumber(by)}`);
  }
  if (!Number.isSafeInteger(max)) {
    throw invalid(`max must be a safe integer: got ${shownForNumber(max)}`);
  }
  if (!Number.isSafeInteger(min)) {
    throw invalid(`min must be a safe integer: got ${shownForNumber(min)}`);
  }
  if (ttlMs !== undefined) checkTtl(ttlMs);
  else if (restarts === true) {
    throw invalid("an increment that restarts its key's time needs ttlMs");
  }
}

/** Whether `operation` changes nothing, on any of its branches. */
export function onlyReads(operation: Operation): boolean {
  if (operation.kind !== "transaction") return operation.kind === "range";
  return operation.success.every(onlyReads) && operation.failure.every(onlyReads);
}

/** Checks a read of keys. */
export function checkRangeRequest(request: RangeRequest): void {
  checkRange(request);
  checkOptional("revision", request.revision);
  checkOptional("limit", request.limit);
  checkOptional("bytesMax", request.bytesMax);
  checkOptional("modRevisionMin", request.modRevisionMin);
  checkOptional("modRevisionMax", request.modRevisionMax);
  checkOptional("createRevisionMin", request.createRevisionMin);
  checkOptional("createRevisionMax", request.createRevisionMax);
  if (request.sortBy !== undefined) checkChoice("sortBy", request.sortBy, sortTargets);
  if (request.count !== undefined) checkChoice("count", request.count, ["also", "only"]);
}

/** Checks a range. Its ends may be one byte longer than a key, so that it can begin after any key. */
export function checkRange(range: KeyRange): void {
  const end = range?.end;
  if (end === undefined) {
    checkKey(range?.key);
    return;
  }
  checkString("the start of a range", range.key, keyBytesMax + 1);
  if (end !== endOfKeys) checkString("the end of a range", end, keyBytesMax + 1);
}

/** Checks a key. */
export function checkKey(key: ByteString): void {
  checkString("a key", key, keyBytesMax);
  if (key === "") throw invalid("a key must not be empty");
}

/** Checks the id of a lease. */
export function checkLeaseId(id: LeaseId): void {
  if (isLeaseId(id)) return;
  throw invalid(`the id of a lease has 16 lowercase hexadecimal digits: got ${shown(id)}`);
}

/** Checks what a lease is granted with. */
export function checkGrant(id: LeaseId, ttlMs: number): void {
  checkLeaseId(id);
  checkTtl(ttlMs);
}

function checkTtl(ttlMs: number): void {
  checkWhole("ttlMs", ttlMs, 1, ttlMsMax);
}

/** Checks the limits of a history. */
export function checkHistoryLimits(limits: HistoryLimits): void {
  checkWhole("countMax", limits?.countMax);
  checkWhole("bytesMax", limits.bytesMax);
}

/** Checks that `value`, which is called `name`, is an integer within bounds. */
export function checkWhole(name: string, value: unknown, least = 0, most: number = Infinity): void {
  if (typeof value === "number" && Number.isSafeInteger(value) && value >= least && value <= most) {
    return;
  }
  const bounds = most === Infinity ? `of at least ${least}` : `from ${least} to ${most}`;
  throw invalid(`${name} must be an integer ${bounds}: got ${shownForNumber(value)}`);
}

/** Checks that `value`, which is called `name`, is one of `choices`. */
export function checkChoice(name: string, value: string, choices: readonly string[]): void {
  if (choices.includes(value)) return;
  throw invalid(`${name} must be one of ${choices.join(", ")}: got ${shown(value)}`);
}

/** How many comparisons and operations there are within `operation`. No list may be longer than `lengthMax`. */
function totalOf(operation: Operation, lengthMax: number): number {
  if (operation?.kind !== "transaction") return 0;
  const { comparisons, success, failure } = operation;
  if (!isList(comparisons) || !isList(success) || !isList(failure)) {
    throw invalid("a transaction has three arrays: comparisons, success and failure");
  }
  const longest = Math.max(comparisons.length, success.length, failure.length);
  if (longest > lengthMax) throw tooMany();
  let total = comparisons.length;
  for (const branch of [success, failure]) {
    for (const inner of branch) total += 1 + totalOf(inner, lengthMax - longest);
  }
  return total;
}

function isList(value: unknown): boolean {
  return Array.isArray(value);
}

function checkOptional(name: string, value = 0): void {
  checkWhole(name, value);
}

function checkFields(operation: Operation): void {
  switch (operation?.kind) {
    case "put":
      checkPut(operation);
      break;
    case "delete":
      checkRange(operation);
      break;
    case "range":
      checkRangeRequest(operation);
      break;
    case "transaction":
      for (const comparison of operation.comparisons) checkComparison(comparison);
      for (const inner of operation.success) checkFields(inner);
      for (const inner of operation.failure) checkFields(inner);
      break;
    default:
      throw invalid("the kind of an operation must be put, delete, range or transaction");
  }
}

function checkPut(put: PutOperation): void {
  const { key, value, lease = noLease, ttlMs, keepValue, keepLease } = put;
  checkKey(key);
  checkValue(value);
  if (keepValue === true && value.length > 0) throw invalid("a put that keeps the value has none");
  if (ttlMs !== undefined) {
    checkTtl(ttlMs);
    if (lease !== noLease || keepLease === true) {
      throw invalid("a put with ttlMs has no other lease");
    }
  }
  if (lease === noLease) return;
  checkLeaseId(lease);
  if (keepLease === true) throw invalid("a put that keeps the lease names none");
}

function checkComparison(comparison: Comparison): void {
  checkRange(comparison);
  checkChoice("the target of a comparison", comparison.target, targets);
  checkChoice("the relation of a comparison", comparison.is, relations);
  if (comparison.target === "value") checkValue(comparison.operand);
  else if (comparison.target !== "lease") checkWhole(comparison.target, comparison.operand);
  else if (comparison.operand !== noLease) checkLeaseId(comparison.operand);
}

function checkValue(value: Bytes): void {
  if (value instanceof Uint8Array) checkLength("a value", value, storedValueBytesMax);
  else checkString("a value", value, storedValueBytesMax);
}

/** Checks that `bytes`, which are called `name`, are a byte string within a limit. */
export function checkString(name: string, bytes: ByteString, bytesMax: number): void {
  if (typeof bytes !== "string" || beyondByte.test(bytes)) {
    throw invalid(`${name} must be a string with one character per byte`);
  }
  checkLength(name, bytes, bytesMax);
}

function checkLength(name: string, { length }: Bytes, bytesMax: number): void {
  if (length <= bytesMax) return;
  throw new RaftError("too_large", `${name} has ${length} bytes, must have at most ${bytesMax}`);
}

type Write = KeyRange & { readonly kind: "put" | "delete" };

/** How many puts and deletes can happen together in `operation`. */
function writeCountOf(operation: Operation): number {
  const { kind } = operation;
  if (kind !== "transaction") return kind === "range" ? 0 : 1;
  return Math.max(operation.success.reduce(addWrites, 0), operation.failure.reduce(addWrites, 0));
}

function addWrites(count: number, operation: Operation): number {
  return count + writeCountOf(operation);
}

/** The writes of a branch so far. */
interface Earlier {
  readonly putKeys: Set<ByteString>;
  readonly deletes: KeyRange[];
}

/** All writes that `operation` may make. Throws if two that can both happen collide. */
function writesOf(operation: Operation, skipsEndless: boolean): Write[] {
  if (operation.kind === "range") return [];
  if (operation.kind === "put") return [{ kind: "put", key: operation.key }];
  if (operation.kind === "delete") {
    return skipsEndless && operation.end === endOfKeys ? [] : [operation];
  }
  const writes: Write[] = [];
  for (const branch of [operation.success, operation.failure]) {
    const earlier: Earlier = { putKeys: new Set(), deletes: [] };
    for (const inner of branch) {
      const own = writesOf(inner, skipsEndless);
      for (const write of own) checkApart(write, earlier);
      for (const write of own) {
        if (write.kind === "put") earlier.putKeys.add(write.key);
        else earlier.deletes.push(write);
        writes.push(write);
      }
    }
  }
  return writes;
}

function checkApart(write: Write, { putKeys, deletes }: Earlier): void {
  const { kind, key } = write;
  if (kind === "delete") {
    for (const putKey of putKeys) if (isInRange(write, putKey)) throw writtenTwice(putKey);
  } else if (putKeys.has(key) || deletes.some((range) => isInRange(range, key))) {
    throw writtenTwice(key);
  }
}

function writtenTwice(key: ByteString): RaftError {
  return invalid(`a transaction may write a key only once, but has ${shown(key)} twice`);
}

function tooMany(): RaftError {
  return invalid(
    `too many operations: a transaction may have ${operationCountMax} in a branch, of which nested ` +
      `ones get what is left, and ${operationTotalMax} in all`,
  );
}

function invalid(message: string): RaftError {
  return new RaftError("invalid_argument", message);
}
