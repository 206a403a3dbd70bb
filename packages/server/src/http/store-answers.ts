import type { IncomingMessage, ServerResponse } from "node:http";
import type { AbortSignalLike } from "@quorate/node";
import { byteArrayOf, byteStringOf, type RawWriteOptions } from "@quorate/store";
import { idempotencyOf } from "../api/idempotency.ts";
import { decodeKey } from "../api/key-path.ts";
import { freshnessIn } from "../api/store/key-range.ts";
import { valueBytesMax } from "../api/limits.ts";
import { QueryFields } from "../api/store/query-fields.ts";
import { methodOf, readOptionsOf, type StoreResource } from "../api/request.ts";
import type { HttpAnswer, WholeAnswer } from "./answer.ts";
import { allOf, conditionsOf } from "./conditions.ts";
import { putWithTtl, writeIf } from "./key-transactions.ts";
import {
  deleteAnswer,
  type KeyWritten,
  type KvReplica,
  propose,
  putAnswer,
  valueAnswer,
} from "./kv-calls.ts";
import { getLease, grant, listLeases, renew, revoke } from "./lease-calls.ts";
import { partOf } from "./range.ts";
import { refuseOtherThanJson } from "./refusal.ts";
import { type BodyBudget, readBody } from "./request-body.ts";
import { type ServedStore, usableStore } from "./served-store.ts";
import {
  compact,
  deleteKeys,
  getHistory,
  limitHistory,
  listKeys,
  type StoreCall,
  transact,
} from "./store-calls.ts";
import type { HttpWatches } from "./watches.ts";

/** A request about keys, leases or history. */
export interface StoreRequest {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  readonly query: string;
  readonly options: { readonly signal: AbortSignalLike; readonly timeoutMs: number };
}

/** What serves such requests. */
export interface StoreParts {
  readonly replica: KvReplica;
  readonly store: ServedStore | undefined;
  readonly budget: BodyBudget;
  readonly watches: HttpWatches;
}

/** The longest transaction in JSON, in bytes. */
export const jsonBytesMax: number = 8 * 1024 * 1024;

/** The answer to a request about the store. Rejects if it is refused. */
export async function answerAboutStore(
  parts: StoreParts,
  resource: StoreResource,
  asked: StoreRequest,
): Promise<HttpAnswer> {
  if (resource.kind === "key") return answerAboutKey(parts, decodeKey(resource.key), asked);
  const { request, response } = asked;
  const { budget } = parts;
  const method = methodOf(request);
  const idempotency = method === "GET" ? undefined : idempotencyOf(request.headers);
  const options = { ...asked.options, idempotency };
  const query = new QueryFields(asked.query);
  if (method === "POST") refuseOtherThanJson(request);
  const limits = { noun: "body", bytesMax: Math.min(jsonBytesMax, budget.bytesMax), budget };
  const body = ["POST", "PUT"].includes(method)
    ? await readBody(request, response, limits)
    : undefined;
  try {
    const store = usableStore(parts.replica, parts.store);
    const call: StoreCall = { store, query, options, body: body?.bytes ?? new Uint8Array(0) };
    return await serve(resource, call, parts.watches, response);
  } finally {
    body?.release();
  }
}

async function serve(
  resource: Exclude<StoreResource, { kind: "key" }>,
  call: StoreCall,
  watches: HttpWatches,
  response: ServerResponse,
): Promise<HttpAnswer> {
  const method = methodOf(response.req);
  switch (resource.kind) {
    case "keys":
      return method === "GET" ? listKeys(call) : deleteKeys(call);
    case "transaction":
      return transact(call);
    case "watch":
      return watches.answer(call, response);
    case "leases":
      return method === "GET" ? listLeases(call) : grant(call);
    case "lease":
      return method === "GET" ? getLease(call, resource.id) : revoke(call, resource.id);
    case "renewal":
      return renew(call, resource.id);
    case "history":
      if (method === "GET") return getHistory(call);
      return method === "PUT" ? limitHistory(call) : compact(call);
  }
}

async function answerAboutKey(
  parts: StoreParts,
  key: Uint8Array,
  asked: StoreRequest,
): Promise<HttpAnswer> {
  const { request } = asked;
  if (methodOf(request) === "GET") return partOf(await get(parts, key, asked), request.headers);
  if (request.method === "PUT") return putAnswer(await put(parts, key, asked));
  return deleteAnswer(await remove(parts, key, asked));
}

async function get(
  { replica, store }: StoreParts,
  key: Uint8Array,
  { request, query, options }: StoreRequest,
): Promise<WholeAnswer> {
  const conditions = conditionsOf(request.headers);
  if (!/(^|&)(revision|atLeastRevision)=/.test(query)) {
    const { index, answer } = await replica.read({ key }, { ...options, ...readOptionsOf(query) });
    return valueAnswer(answer, index, conditions);
  }
  const fields = new QueryFields(query);
  const range = { key: byteStringOf(key), revision: fields.integer("revision", 0) };
  const freshness = freshnessIn(fields);
  fields.finish();
  const usable = usableStore(replica, store);
  const [entry] = (await usable.range(range, { ...options, ...freshness })).entries;
  const found = entry && {
    value: byteArrayOf(entry.value),
    modifiedIndex: entry.index,
    revision: entry.modRevision,
  };
  return valueAnswer(found, undefined, conditions);
}

async function put(
  { replica, store, budget }: StoreParts,
  key: Uint8Array,
  { request, response, query, options }: StoreRequest,
): Promise<KeyWritten> {
  const fields = new QueryFields(query);
  const lease = fields.text("lease");
  const ttlMs = fields.integer("ttlMs", 1);
  fields.finish();
  // Otherwise a variable of the shell that is not set would make the key last for ever.
  if (lease === "") throw fields.invalid("lease", "is empty, must be the id of a lease");
  if (lease !== undefined && ttlMs !== undefined) {
    throw fields.invalid("lease", "and ttlMs cannot be used together");
  }
  const condition = allOf(conditionsOf(request.headers));
  const once = writeOptionsOf(request, options);
  const body = await readBody(request, response, {
    noun: "value",
    bytesMax: valueBytesMax,
    budget,
  });
  try {
    const value = body.bytes;
    if ((condition ?? lease ?? ttlMs) === undefined) {
      return await propose(replica, { kind: "put", key, value }, once);
    }
    const usable = usableStore(replica, store);
    const operation = { kind: "put", key: byteStringOf(key), value, lease } as const;
    return await (ttlMs === undefined
      ? writeIf(usable, operation, { ...once, condition })
      : putWithTtl(usable, operation, ttlMs, { ...once, condition }));
  } finally {
    body.release();
  }
}

function writeOptionsOf(
  { headers }: IncomingMessage,
  { signal, timeoutMs }: StoreRequest["options"],
): RawWriteOptions & StoreRequest["options"] {
  return { signal, timeoutMs, idempotency: idempotencyOf(headers) };
}

async function remove(
  { replica, store }: StoreParts,
  key: Uint8Array,
  { request, query, options }: StoreRequest,
): Promise<KeyWritten> {
  new QueryFields(query).finish();
  const condition = allOf(conditionsOf(request.headers));
  const once = writeOptionsOf(request, options);
  if (condition === undefined) return propose(replica, { kind: "delete", key }, once);
  const usable = usableStore(replica, store);
  return writeIf(usable, { kind: "delete", key: byteStringOf(key) }, { ...once, condition });
}
