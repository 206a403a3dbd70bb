import type { IncomingMessage, ServerResponse } from "node:http";
import { ApiError } from "@quorate/client";
import {
  type BatchedRequest,
  decodeBatch,
  decodeKey,
  freshnessIn,
  jsonBytesMax,
  methodOf,
  QueryFields,
  readOptionsOf,
  type StoreResource,
  valueBytesMax,
} from "@quorate/client/internal";
import {
  byteArrayOf,
  byteStringOf,
  type Caller,
  checkCaller,
  compactedError,
  guardRead,
  hasChangesAfter,
  mayRead,
  type RawWriteOptions,
  untilBumped,
} from "@quorate/store";
import { actOnJob, listAnswerOf } from "../jobs/calls.ts";
import { type Answering, type HttpAnswer, jsonAnswer, type WholeAnswer } from "./answer.ts";
import { answerBatch, type BatchedResource, type BatchDeps, isBatched } from "./batch.ts";
import { allOf, conditionsOf } from "./conditions.ts";
import { expire, putWithTtl, writeIf } from "./key-transactions.ts";
import {
  checkKept,
  deleteAnswer,
  type KeyWritten,
  type KvReplica,
  propose,
  putAnswer,
  valueAnswer,
} from "./kv-calls.ts";
import { getLease, grant, listLeases, renew, revoke } from "./lease-calls.ts";
import type { ListStreams } from "./list-streams.ts";
import { ownIdempotencyOf } from "./own-writes.ts";
import { partOf } from "./range.ts";
import { refuseOtherThanJson } from "./refusal.ts";
import { type BodyBudget, readBody } from "./request-body.ts";
import { type ServedStore, usableStore } from "./served-store.ts";
import {
  compact,
  deleteKeys,
  getHistory,
  hintIn,
  increment,
  limitHistory,
  listKeys,
  type StoreCall,
  transact,
} from "./store-calls.ts";
import type { HttpUsers, RequestOptions } from "./users.ts";
import type { HttpWatches } from "./watches.ts";

/** A request about keys, leases or history, which may be one of a batch. */
interface Asked {
  readonly request: Pick<IncomingMessage, "method" | "headers">;
  readonly query: string;
  readonly options: RequestOptions;
  readonly caller: Caller;
}

/** One that has come by itself. */
export interface StoreRequest extends Asked {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
}

/** What serves such requests. */
export interface StoreParts {
  readonly replica: KvReplica;
  readonly store: ServedStore | undefined;
  readonly budget: BodyBudget;
  readonly watches: HttpWatches;
  readonly lists: ListStreams;
  readonly users: HttpUsers;
  /** Lets in a request of `batch`, or throws. Returns what to call when it is over. */
  readonly admitBatched: (batch: IncomingMessage, request: BatchedRequest) => () => void;
}

type AskedResource = StoreResource | { readonly kind: "batch" };

/** The answer to a request about the store. Throws or rejects if it is refused. */
export function answerAboutStore(
  parts: StoreParts,
  resource: AskedResource,
  asked: StoreRequest,
): Promise<HttpAnswer> {
  const answer = (): Promise<HttpAnswer> =>
    resource.kind === "key"
      ? answerAboutKey(parts, decodeKey(resource.key), asked)
      : answerWithJson(parts, resource, asked);
  const bumping = parts.store && untilBumped(parts.store, asked.options);
  return bumping === undefined ? answer() : bumping.then(answer);
}

async function answerWithJson(
  parts: StoreParts,
  resource: Exclude<AskedResource, { kind: "key" }>,
  asked: StoreRequest,
): Promise<HttpAnswer> {
  const { request, response } = asked;
  const { budget } = parts;
  const method = methodOf(request);
  if (method === "POST") refuseOtherThanJson(request);
  const limits = { noun: "body", bytesMax: Math.min(jsonBytesMax, budget.bytesMax), budget };
  const body = ["POST", "PUT"].includes(method)
    ? await readBody(request, response, limits)
    : undefined;
  const bytes = body?.bytes ?? new Uint8Array(0);
  if (resource.kind === "batch") {
    // Its requests are still in progress when it has begun to answer.
    if (response.destroyed) body?.release();
    else response.once("close", () => body?.release());
    new QueryFields(asked.query).finish();
    return answerBatch(decodeBatch(bytes), response, batchHostOf(parts, asked));
  }
  try {
    if (!isBatched(resource)) {
      const call = callOf(parts, asked, bytes, asked.options);
      if (resource.kind === "list") return jsonAnswer(200, await listAnswerOf(resource.list, call));
      if (resource.kind === "job-action") {
        refuseRepetition(parts.users, asked);
        return jsonAnswer(
          200,
          await actOnJob(resource.action, call, request.headers["x-quorate-run-id"]?.toString()),
        );
      }
      if (method === "POST") return await parts.watches.answerShared(call, response);
      return await parts.watches.answer(call, response);
    }
    if (resource.kind === "keys" && method === "GET") {
      return await parts.lists.answer(callOf(parts, asked, bytes, asked.options), response);
    }
    return await answerWhole(parts, resource, asked, bytes);
  } finally {
    body?.release();
  }
}

/** An action may take several writes, so a repetition could not be recognized. */
function refuseRepetition(users: HttpUsers, asked: Asked): void {
  if (writeOptionsOf(users, asked).idempotency === undefined) return;
  const remedy =
    "send it without an idempotency key or a session, and give a run an x-quorate-run-id";
  throw new ApiError("not_implemented", `an action on a job cannot be repeated safely: ${remedy}`);
}

function batchHostOf(parts: StoreParts, batch: StoreRequest): BatchDeps {
  return {
    admit: (request) => parts.admitBatched(batch.request, request),
    explain: (error) => parts.users.explain(batch.request, error),
    answer(resource, request, timeoutMs = batch.options.timeoutMs) {
      const options = { signal: batch.options.signal, timeoutMs };
      const asked = { request, query: request.query, options, caller: batch.caller };
      return answerWhole(parts, resource, asked, request.body);
    },
  };
}

function callOf(
  { replica, store: served, users }: StoreParts,
  { caller, query, request }: Asked,
  body: Uint8Array,
  options: StoreCall["options"],
): StoreCall {
  const fields = new QueryFields(query);
  const store = usableStore(replica, served);
  return {
    store: store.as(caller),
    status: () => store.status(),
    lossFrom: (revision) => {
      const kept = { admin: store.admin, compactedRevision: store.status().compactedRevision };
      return hasChangesAfter(kept, revision - 1) ? undefined : compactedError(kept, revision);
    },
    checkRead: (range) => guardRead(users.access, caller, range),
    query: fields,
    turnId: hintIn(request.headers["x-quorate-turn"]),
    options,
    body,
  };
}

/** The answer to a request that may be in a batch. */
async function answerWhole(
  parts: StoreParts,
  resource: BatchedResource,
  asked: Asked,
  body: Uint8Array,
): Promise<HttpAnswer> {
  const { request, caller } = asked;
  const options = methodOf(request) === "GET" ? asked.options : writeOptionsOf(parts.users, asked);
  const answer = await serve(resource, callOf(parts, asked, body, options), request);
  if (caller.user === "" && "x-quorate-replayed" in answer.headers) {
    await checkReplay(parts.users, asked);
  }
  return answer;
}

/** No rule is applied to a repeated write, whose result may have values. And this node may be behind. */
async function checkReplay(users: HttpUsers, { caller, options }: Asked): Promise<void> {
  try {
    await users.catchUp(options);
  } catch (cause) {
    const reason = "the result of the repeated write could not be checked: repeat it once more";
    throw new ApiError("unavailable", reason, { outcome: "unknown", cause });
  }
  checkCaller(users.access, caller);
}

function serve(resource: BatchedResource, call: StoreCall, request: Asked["request"]): Answering {
  const method = methodOf(request);
  switch (resource.kind) {
    case "keys":
      return method === "GET" ? listKeys(call) : deleteKeys(call);
    case "transaction":
      return transact(call, request.headers);
    case "increment":
      return increment(call);
    case "expire":
      return expire(call);
    case "leases":
      return method === "GET" ? listLeases(call) : grant(call, request.headers);
    case "lease":
      return method === "GET" ? getLease(call, resource.id) : revoke(call, resource.id);
    case "renewal":
      return renew(call, resource.id, request.headers);
    case "history":
      if (method === "GET") return getHistory(call);
      return method === "PUT" ? limitHistory(call) : compact(call);
  }
}

function answerAboutKey(
  parts: StoreParts,
  key: Uint8Array,
  asked: StoreRequest,
): Promise<HttpAnswer> {
  const { request } = asked;
  if (request.method === "PUT") return put(parts, key, asked);
  if (request.method === "DELETE") return remove(parts, key, asked).then(deleteAnswer);
  return get(parts, key, asked).then((answer) => partOf(answer, request.headers));
}

async function get(
  { replica, store, users }: StoreParts,
  key: Uint8Array,
  { request, query, options, caller }: StoreRequest,
): Promise<WholeAnswer> {
  const conditions = conditionsOf(request.headers);
  if (!/(^|&)(revision|atLeastRevision)=/.test(query)) {
    const read = { ...options, ...readOptionsOf(query) };
    if (store !== undefined && read.atLeast !== undefined) await checkKept(replica, store, read);
    const { index, answer } = await replica.read({ key }, read);
    // Only now: the rules are then at least as new as the value.
    if (users.access.isEnabled) guardRead(users.access, caller, { key: byteStringOf(key) });
    return valueAnswer(answer, index, conditions);
  }
  const fields = new QueryFields(query);
  const range = { key: byteStringOf(key), revision: fields.integer("revision", 0) };
  const freshness = freshnessIn(fields);
  fields.finish();
  const usable = usableStore(replica, store).as(caller);
  const [entry] = (await usable.range(range, { ...options, ...freshness })).entries;
  const found = entry && {
    value: byteArrayOf(entry.value),
    modifiedIndex: entry.index,
    revision: entry.modRevision,
  };
  return valueAnswer(found, undefined, conditions);
}

async function put(
  { replica, store, budget, users }: StoreParts,
  key: Uint8Array,
  asked: StoreRequest,
): Promise<WholeAnswer> {
  const { request, response, query, caller } = asked;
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
  const once = writeOptionsOf(users, asked);
  const body = await readBody(request, response, {
    noun: "value",
    bytesMax: valueBytesMax,
    budget,
  });
  try {
    const value = body.bytes;
    if ((condition ?? lease ?? ttlMs) === undefined && caller.user === "") {
      return putAnswer(await propose(replica, { kind: "put", key, value }, once));
    }
    const usable = usableStore(replica, store).as(caller);
    const range = { key: byteStringOf(key) };
    const guarded = { ...once, condition, mayRead: mayRead(users.access, caller, range) };
    const operation = { kind: "put", key: byteStringOf(key), value, lease } as const;
    const writing =
      ttlMs === undefined
        ? writeIf(usable, operation, guarded)
        : putWithTtl(usable, operation, ttlMs, guarded);
    return putAnswer(await writing);
  } finally {
    body.release();
  }
}

function writeOptionsOf(
  { admin }: HttpUsers,
  { request, caller, options: { signal, timeoutMs } }: Asked,
): RawWriteOptions & RequestOptions {
  return { signal, timeoutMs, idempotency: ownIdempotencyOf(admin, caller, request.headers) };
}

function remove(
  { replica, store, users }: StoreParts,
  key: Uint8Array,
  asked: StoreRequest,
): Promise<KeyWritten> {
  const { request, query, caller } = asked;
  new QueryFields(query).finish();
  const condition = allOf(conditionsOf(request.headers));
  const once = writeOptionsOf(users, asked);
  if (condition === undefined && caller.user === "") {
    return propose(replica, { kind: "delete", key }, once);
  }
  const usable = usableStore(replica, store).as(caller);
  const range = { key: byteStringOf(key) };
  const guarded = { ...once, condition, mayRead: mayRead(users.access, caller, range) };
  return writeIf(usable, { kind: "delete", key: byteStringOf(key) }, guarded);
}
