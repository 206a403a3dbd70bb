import type { IncomingHttpHeaders } from "node:http";
import { ApiError } from "@quorate/client";
import {
  allKeys,
  decodeIncrement,
  decodeOperation,
  entryJson,
  freshnessIn,
  incrementedJson,
  JsonFields,
  keyRangeIn,
  pageMax,
  pageTarget,
  type QueryFields,
  rangeRequestIn,
  rangeResultJson,
  restOf,
  resultJson,
} from "@quorate/client/internal";
import { shown } from "@quorate/core";
import {
  endOfKeys,
  type KeyRange,
  type RangeRequest,
  type RawStore,
  type RawWriteOptions,
  type RawWritten,
  type StoreReadOptions,
  type StoreStatus,
  writeSparingReserved,
} from "@quorate/store";
import { errorAnswer, type HttpAnswer, jsonAnswer, marked, withHeaders } from "./answer.ts";

/** A request to the store. */
export interface StoreCall {
  /** As the caller may use it. */
  readonly store: RawStore;
  readonly status: () => StoreStatus;
  /** The error of a watch from `revision`, if the history no longer has that. */
  readonly lossFrom: (revision: number) => Error | undefined;
  /** Throws unless the caller may read `range`, by the rules as they are now. */
  readonly checkRead: (range: KeyRange) => void;
  readonly query: QueryFields;
  readonly body: Uint8Array;
  /** The update for whose turn a read of one key is to wait. */
  readonly turnId?: number | undefined;
  readonly options: RawWriteOptions & { readonly timeoutMs: number };
}

/** The size of a page unless a request asks for another. */
export const pageDefault: typeof pageMax = { limit: 1000, bytesMax: 1024 * 1024 };

/** What a client asks to list. */
export interface AskedList {
  readonly request: RangeRequest;
  readonly freshness: StoreReadOptions;
}

/** The list in a query. Throws `invalid_argument`. */
export function askedListOf(query: QueryFields): AskedList {
  const asked = { request: rangeRequestIn(query, allKeys), freshness: freshnessIn(query) };
  query.finish();
  return asked;
}

/**
 * Answers with a page of keys, and a link to the next page of that revision, which any node can serve.
 *
 * While updates take turns at a key, the answer for that key has a `TurnState` in its field `turn`. With the
 * id of an update in the header `x-quorate-turn`, the read waits for that update's turn, for up to a second.
 */
export async function listKeys(
  { store, query, options, turnId }: StoreCall,
  { request, freshness }: AskedList = askedListOf(query),
): Promise<HttpAnswer> {
  const limit = Math.min(given(request.limit) ?? pageDefault.limit, pageMax.limit);
  const bytesMax = Math.min(given(request.bytesMax) ?? pageDefault.bytesMax, pageMax.bytesMax);
  const page = await store.range(
    { ...request, limit, bytesMax },
    { turnId, ...options, ...freshness },
  );
  const revision = given(request.revision) ?? page.revision;
  const last = page.more ? page.entries.at(-1) : undefined;
  const rest = last && restOf({ ...request, revision }, last.key);
  const next = rest && pageTarget(rest, { ...freshness, atLeast: revision });
  return pageAnswer(
    { revision, storeRevision: page.revision, turn: page.turn, ...rangeResultJson(page) },
    next,
  );
}

/** Returns the number in a header that only gives a hint, so that any other text is ignored. */
export function hintIn(header: string | string[] | undefined): number | undefined {
  return typeof header === "string" && /^\d{1,16}$/.test(header) ? Number(header) : undefined;
}

/** In a read, 0 is the same as nothing. */
function given(number: number | undefined): number | undefined {
  return number === 0 ? undefined : number;
}

/** An answer with `page`, which is continued at the target `next`, if there is one. */
export function pageAnswer(page: object, next: string | undefined): HttpAnswer {
  const answer = jsonAnswer(200, { ...page, next });
  return next === undefined ? answer : withHeaders(answer, { link: `<${next}>; rel="next"` });
}

/** Deletes a range of keys, and answers with their number. A range that reaches beyond `_quorate/` spares it. */
export async function deleteKeys({ store, query, options }: StoreCall): Promise<HttpAnswer> {
  const range = keyRangeIn(query);
  const previous = query.boolean("previous");
  query.finish();
  // This is what a variable of the shell that is not set would ask for.
  if (range.key === "" && range.end === endOfKeys) {
    throw new ApiError(
      "invalid_argument",
      "this would delete every key: if you mean that, say from=%00",
    );
  }
  const operation = { kind: "delete", ...range, previous } as const;
  const { result, ...written } = await writeSparingReserved(store, operation, options, performance);
  if (result.kind !== "delete") throw new Error(`a delete has the result of a ${result.kind}`);
  const entries = previous === true ? result.previous.map(entryJson) : undefined;
  return writtenAnswer(written, { count: result.count, previous: entries });
}

/**
 * Carries out the transaction, or the single operation, in the body.
 *
 * A delete that reaches beyond `_quorate/` spares it, unless the request has the header
 * `x-quorate-delete: exact`, as the raw calls of a client do.
 */
export async function transact(
  { store, query, body, options }: StoreCall,
  headers: IncomingHttpHeaders,
): Promise<HttpAnswer> {
  query.finish();
  const operation = decodeOperation(body);
  const written = await (headers["x-quorate-delete"] === "exact"
    ? store.write(operation, options)
    : writeSparingReserved(store, operation, options, performance));
  return writtenAnswer(written, resultJson(written.result));
}

/** Adds to the counter that the body names. */
export async function increment({ store, query, body, options }: StoreCall): Promise<HttpAnswer> {
  query.finish();
  const asked = decodeIncrement(body);
  const written = await store.increment(asked, options);
  const { result } = written;
  if (result.value !== undefined) return writtenAnswer(written, incrementedJson(result));
  const key = shown(Buffer.from(asked.key, "latin1").toString());
  const reason = `${key} holds no integer: delete it, or count in another key`;
  const error = new ApiError("malformed", reason, { status: 409, outcome: "not-applied" });
  return marked(written, errorAnswer(error, written.index));
}

/** Answers with how much history there is, as far as this node knows, and with its limits. */
export function getHistory({ status, query }: StoreCall): HttpAnswer {
  query.finish();
  const { revision, compactedRevision, history } = status();
  return jsonAnswer(200, { revision, compactedRevision, ...history });
}

/** Sets how much history the group keeps. */
export async function limitHistory({
  store,
  query,
  body,
  options,
}: StoreCall): Promise<HttpAnswer> {
  query.finish();
  const fields = JsonFields.parse(body);
  const limits = { countMax: fields.count("countMax"), bytesMax: fields.count("bytesMax") };
  fields.finish();
  return writtenAnswer(await store.limitHistory(limits, options), limits);
}

/** Forgets the history before a revision. */
export async function compact({ store, query, options }: StoreCall): Promise<HttpAnswer> {
  const before = query.integer("before", 0);
  query.finish();
  if (before === undefined) {
    throw query.invalid("before", "is missing: the oldest revision to keep");
  }
  return writtenAnswer(await store.compact(before, options), { compactedRevision: before });
}

/** The answer to a write, with further `fields`. */
export function writtenAnswer(written: RawWritten, fields: object): HttpAnswer {
  const { revision, index } = written;
  return marked(written, jsonAnswer(200, { revision, index, ...fields }, index));
}
