import {
  type Bytes,
  type Comparison,
  isSeries,
  type KeyRange,
  type Operation,
  operationCountMax,
  type PutOperation,
  series,
} from "@quorate/store";
import { ApiError } from "../error.ts";
import { JsonFields } from "../json-fields.ts";
import {
  choiceIn,
  keyRangeFields,
  keyRangeIn,
  rangeOptionFields,
  rangeRequestIn,
} from "./key-range.ts";
import { bufferOf } from "./result-json.ts";

/**
 * Decodes the operation in the body of `POST /v1/transaction`. Throws `invalid_argument` if the
 * body is malformed.
 *
 * With `"series": true`, `then` must consist of puts to one key that differ only in their values. Each put
 * gets a revision of its own, so that watchers see each value, and the answer has the last revision.
 */
export function decodeOperation(body: Uint8Array): Operation {
  if (body.length === 0) {
    throw new ApiError("invalid_argument", 'the body is empty, must be {"if", "then", "else"}');
  }
  return whole(JsonFields.parse(body), (fields) => {
    const operation = operationIn(fields, 0);
    const inSeries = operation.kind === "transaction" && fields.boolean("series") === true;
    return inSeries ? series(operation) : operation;
  });
}

/** What `take` makes of `fields`, which may have nothing else. */
function whole<T>(fields: JsonFields, take: (fields: JsonFields) => T): T {
  const taken = take(fields);
  fields.finish();
  return taken;
}

function operationIn(fields: JsonFields, depth: number): Operation {
  if (depth > operationCountMax) {
    throw new ApiError(
      "invalid_argument",
      `more than ${operationCountMax} transactions are nested`,
    );
  }
  const put = fields.object("put");
  if (put !== undefined) return whole(put, putIn);
  const get = fields.object("get");
  if (get !== undefined) return { kind: "range", ...whole(get, rangeRequestIn) };
  const remove = fields.object("delete");
  if (remove !== undefined) {
    return { kind: "delete", previous: remove.boolean("previous"), ...whole(remove, keyRangeIn) };
  }
  const items = <T>(name: string, take: (item: JsonFields) => T): T[] =>
    fields.objects(name, operationCountMax)?.map((item) => whole(item, take)) ?? [];
  const nested = (item: JsonFields): Operation => operationIn(item, depth + 1);
  return {
    kind: "transaction",
    comparisons: items("if", comparisonIn),
    success: items("then", nested),
    failure: items("else", nested),
  };
}

function putIn(fields: JsonFields): PutOperation {
  const keepValue = fields.boolean("keepValue");
  return {
    kind: "put",
    key: fields.require("key", fields.bytes("key")),
    value: fields.require("value", fields.buffer("value") ?? (keepValue === true ? "" : undefined)),
    lease: fields.text("lease"),
    ttlMs: fields.integer("ttlMs", 1),
    keepValue,
    keepLease: fields.boolean("keepLease"),
    previous: fields.boolean("previous"),
  };
}

function comparisonIn(fields: JsonFields): Comparison {
  const is = choiceIn(fields, "is", ["=", "!=", "<", ">"]) ?? "=";
  const range = keyRangeIn(fields);
  const found: Comparison[] = [];
  for (const target of ["version", "createRevision", "modRevision"] as const) {
    const operand = fields.integer(target, 0);
    if (operand !== undefined) found.push({ is, target, operand, ...range });
  }
  const [value, lease] = [fields.buffer("value"), fields.text("lease")];
  if (value !== undefined) found.push({ ...range, is, target: "value", operand: value });
  if (lease !== undefined) found.push({ ...range, is, target: "lease", operand: lease });
  const [comparison, other] = found;
  if (comparison !== undefined && other === undefined) return comparison;
  throw fields.invalid(
    "value",
    "or version, createRevision, modRevision or lease must be compared, and only one of them",
  );
}

/**
 * Converts an operation to the JSON that `decodeOperation` reads. All bytes are in base64, so that
 * their encoded length does not depend on their contents.
 */
export function operationJson(operation: Operation): object {
  switch (operation.kind) {
    case "put": {
      const { key, value, lease, ttlMs, keepValue, keepLease, previous } = operation;
      return {
        put: {
          key: base64(key),
          value: base64(value),
          lease,
          ttlMs,
          keepValue,
          keepLease,
          previous,
        },
      };
    }
    case "delete":
      return { delete: { ...rangeJson(operation), previous: operation.previous } };
    case "range":
      return { get: { ...rangeJson(operation), ...rangeOptionFields(operation) } };
    case "transaction":
      return {
        if: operation.comparisons.map((each) => ({
          ...rangeJson(each),
          is: each.is,
          [each.target]: each.target === "value" ? base64(each.operand) : each.operand,
        })),
        // oxlint-disable-next-line unicorn/no-thenable -- a list, which no promise would call
        then: operation.success.map(operationJson),
        else: operation.failure.map(operationJson),
        series: isSeries(operation) || undefined,
      };
  }
}

function rangeJson(range: KeyRange): object {
  const fields = Object.entries(keyRangeFields(range));
  return Object.fromEntries(fields.map(([name, key]) => [name, base64(key)]));
}

/** Bytes as a request has them. */
export function base64(bytes: Bytes): object {
  return { base64: bufferOf(bytes).toString("base64") };
}
