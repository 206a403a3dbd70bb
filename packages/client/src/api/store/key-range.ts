import { shown } from "@quorate/core";
import {
  type ByteString,
  endOfKeys,
  type KeyRange,
  prefixRange,
  type RangeRequest,
  type StoreReadOptions,
} from "@quorate/store";
import type { JsonFields } from "../json-fields.ts";
import { type QueryFields, type QueryValues, targetOf } from "./query-fields.ts";
import { consistencies } from "../request.ts";

/** The parameters of a query or the fields of a JSON object. Both select keys by the same names. */
type Fields = JsonFields | QueryFields;

/** The range with every key. */
export const allKeys: KeyRange = { key: "", end: endOfKeys };

/** The most keys in a page, and the most bytes before its last key, whatever a request asks for. */
export const pageMax: { readonly limit: number; readonly bytesMax: number } = {
  limit: 10_000,
  bytesMax: 4 * 1024 * 1024,
};

/** How long a stream of pages waits for a client that does not read, in milliseconds: an hour. */
export const listIdleMsMax = 3_600_000;

/** Takes the field `name`, which must be one of `choices`. */
export function choiceIn<const T extends string>(
  fields: Fields,
  name: string,
  choices: readonly T[],
): T | undefined {
  const text = fields.text(name);
  const choice = choices.find((each) => each === text);
  if (text === undefined || choice !== undefined) return choice;
  throw fields.invalid(name, `is ${shown(text)}, must be one of ${choices.join(", ")}`);
}

/** Takes `key`, or `prefix`, or `from` and `to`. Without any of them, there must be a `fallback`. */
export function keyRangeIn(fields: Fields, fallback?: KeyRange): KeyRange {
  const [key, prefix, from, to] = ["key", "prefix", "from", "to"].map((name) => fields.bytes(name));
  const ranges: KeyRange[] = [];
  if (key !== undefined) ranges.push({ key });
  if (prefix !== undefined) ranges.push(prefixRange(prefix));
  if ((from ?? to) !== undefined) ranges.push({ key: from ?? "", end: to ?? endOfKeys });
  const [range = fallback, other] = ranges;
  if (range !== undefined && other === undefined) return range;
  throw fields.invalid("key", "or prefix or from/to must select the keys, and only one of them");
}

/** The fields from which `keyRangeIn` takes a range again. */
export function keyRangeFields({ key, end }: KeyRange): Readonly<Record<string, ByteString>> {
  if (end === undefined) return { key };
  return end === endOfKeys ? { from: key } : { from: key, to: end };
}

/** Takes the fields that describe a read of keys, and returns the request. */
export function rangeRequestIn(fields: Fields, fallback?: KeyRange): RangeRequest {
  return {
    ...keyRangeIn(fields, fallback),
    revision: fields.integer("revision", 0),
    limit: fields.integer("limit", 0),
    bytesMax: fields.integer("bytesMax", 0),
    sortBy: choiceIn(fields, "sortBy", [
      "key",
      "version",
      "createRevision",
      "modRevision",
      "value",
    ]),
    descending: fields.boolean("descending"),
    keysOnly: fields.boolean("keysOnly"),
    count: choiceIn(fields, "count", ["also", "only"]),
    modRevisionMin: fields.integer("modRevisionMin", 0),
    modRevisionMax: fields.integer("modRevisionMax", 0),
    createRevisionMin: fields.integer("createRevisionMin", 0),
    createRevisionMax: fields.integer("createRevisionMax", 0),
  };
}

/** The fields of a read, apart from those that select its keys. */
export function rangeOptionFields(request: RangeRequest): QueryValues {
  const { revision, limit, bytesMax, sortBy, descending, keysOnly, count } = request;
  const { modRevisionMin, modRevisionMax, createRevisionMin, createRevisionMax } = request;
  const bounds = { modRevisionMin, modRevisionMax, createRevisionMin, createRevisionMax };
  return { revision, limit, bytesMax, sortBy, descending, keysOnly, count, ...bounds };
}

/** Takes how fresh a read must be. */
export function freshnessIn(fields: QueryFields): StoreReadOptions {
  return {
    consistency: choiceIn(fields, "consistency", consistencies),
    stalenessMsMax: fields.integer("stalenessMsMax", 0),
    atLeast: fields.integer("atLeastRevision", 0),
  };
}

/** Returns the path and the query with which to get a page of keys. */
export function pageTarget(request: RangeRequest, options: StoreReadOptions): string {
  const { consistency, stalenessMsMax, atLeast: atLeastRevision } = options;
  const freshness = { consistency, stalenessMsMax, atLeastRevision };
  return targetOf("/v1/kv", {
    ...keyRangeFields(request),
    ...rangeOptionFields(request),
    ...freshness,
  });
}

/** What is left of a read after the key `last`; undefined unless it is in the order of keys. */
export function restOf(request: RangeRequest, last: ByteString): RangeRequest | undefined {
  if ((request.sortBy ?? "key") !== "key") return undefined;
  const rest = request.descending === true ? { end: last } : { key: `${last}\0` };
  return { ...request, ...rest, count: undefined };
}
