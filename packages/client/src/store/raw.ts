import {
  CloseHooks,
  type HookedRawStore,
  hooksOf,
  type Place,
  type Store,
} from "@quorate/coordinate";
import { RaftError } from "@quorate/core";
import { guestStore, loadSpanHook, untraced, warnThrough } from "@quorate/node";
import { type CallOptions, checkCallOptions, type Context } from "@quorate/runtime";
import {
  checkChoice,
  checkGrant,
  checkHistoryLimits,
  checkIncrement,
  checkLeaseId,
  checkOperation,
  checkRange,
  checkRangeRequest,
  checkWhole,
  type GrantOptions,
  type HistoryLimits,
  type Increment,
  isReservedLease,
  isReservedOperation,
  type KeyValue,
  type LeaseId,
  type LeaseState,
  needsSparing,
  type Operation,
  type RangeRequest,
  type RawPage,
  type RawStore,
  type RawWatch,
  type RawWriteOptions,
  type RawWritten,
  type Revision,
  type ScanRequest,
  type StoreReadOptions,
  valueBytesOf,
  type WatchRequest,
} from "@quorate/store";
import { ApiError } from "../api/error.ts";
import { sessionHeader } from "../api/idempotency.ts";
import { jsonBytesMax } from "../api/limits.ts";
import { type Relay, setRelay } from "../api/relay.ts";
import { incrementJson } from "../api/store/increment-json.ts";
import { operationJson } from "../api/store/operation-json.ts";
import { targetOf } from "../api/store/query-fields.ts";
import { directoryOf } from "../calls/dir.ts";
import { incomingOf } from "../calls/exchange.ts";
import type { Reply } from "../calls/transport.ts";
import { type ClientRequest, jsonBody, resultBytesMax } from "../calls/request.ts";
import { ClientRequests } from "../calls/requests.ts";
import { withTimeLeft } from "../calls/scope.ts";
import {
  decodeIncremented,
  decodeLease,
  decodeLeases,
  decodeStoreWritten,
  decodeTransacted,
} from "./decode.ts";
import { closedError, storeErrorOf } from "./errors.ts";
import { checkConnectOptions, type ConnectStoreOptions } from "./options.ts";
import { Pages, type Step } from "./pages.ts";
import { ClientWatches } from "./watches.ts";

/** What the requests of a store have in common. */
const usual = { replyBytesMax: resultBytesMax, isBatchable: true };

/** The store of the group at some endpoints. Rejects with `invalid_options`. Makes no connection yet. */
export async function httpStore(options: ConnectStoreOptions): Promise<Store> {
  checkConnectOptions(options);
  try {
    const warn = warnThrough(options.onError);
    // The instrumentation of HTTP would record the keys in URLs. It would also put batches and the renewals
    // of leases beneath whichever call has begun them.
    const context: Context = (start) => (hooksOf(store).has("spans") ? untraced(start) : start());
    const requests = new ClientRequests(options, { retriesGateways: true, warn, context });
    const raw = new HttpRawStore(requests, options.silenceMs ?? 3_000);
    setRelay(raw, relayThrough(requests));
    const store = guestStore(raw, { warn });
    hooksOf(store).place = () => placeAt(requests.choice.current);
    const { tracer } = options;
    if (tracer !== undefined) hooksOf(store).set("spans", await loadSpanHook(tracer, warn));
    return store;
  } catch (cause) {
    throw cause instanceof ApiError
      ? new RaftError("invalid_options", cause.message, { cause })
      : cause;
  }
}

function placeAt(endpoint: URL | undefined): Place {
  if (endpoint === undefined) return {};
  const directory = directoryOf(endpoint);
  if (directory !== undefined) return { address: directory };
  const { hostname, port, protocol } = endpoint;
  const address = hostname.replace(/^\[(.*)]$/, "$1");
  return { address, port: Number(port || (protocol === "https:" ? 443 : 80)) };
}

class HttpRawStore implements HookedRawStore {
  readonly closeHooks = new CloseHooks(() => this.#disconnect());
  readonly close = this.closeHooks.close;
  readonly #requests: ClientRequests;
  readonly #watches: ClientWatches;
  readonly #pages: Pages;
  /** How long the last renewal took, in milliseconds. */
  #renewalMs = 0;

  constructor(requests: ClientRequests, silenceMs: number) {
    this.#requests = requests;
    this.#watches = new ClientWatches(requests, silenceMs);
    this.#pages = new Pages(requests, silenceMs);
  }

  range(request: RangeRequest, options: StoreReadOptions = {}): Promise<RawPage> {
    return this.#call(options, async () => {
      checkRead(request, options);
      const scope = this.#requests.scopeOf(options);
      const step: Step = (work) => work(withTimeLeft(scope, options));
      const entries: KeyValue[] = [];
      let whole: RawPage = { entries, more: false, count: undefined, revision: 0 };
      for await (const page of this.#pages.read(request, step)) {
        for (const entry of page.entries) entries.push(entry);
        whole = { ...page, entries, count: whole.count ?? page.count };
      }
      return whole;
    });
  }

  async *scan(request: ScanRequest, options: StoreReadOptions = {}): AsyncIterable<RawPage> {
    const step: Step = (work) => this.#call(options, () => work(options));
    await step(async () => checkRead(request, options));
    const { key, end, revision, limit, descending, keysOnly } = request;
    yield* this.#pages.read({ key, end, revision, limit, descending, keysOnly }, step);
  }

  write(operation: Operation, options: RawWriteOptions = {}): ReturnType<RawStore["write"]> {
    return this.#call(options, async () => {
      checkOperation(operation);
      const body = valueBytesOf(operation) <= jsonBytesMax && jsonBody(operationJson(operation));
      // The server would hang up on it, which leaves the outcome unknown.
      if (body === false || body.length > jsonBytesMax) {
        throw new RaftError(
          "too_large",
          `the write has more than ${jsonBytesMax} bytes as JSON: divide it`,
        );
      }
      const isEssential = isReservedOperation(operation);
      // Without this header, the server would spare Quorate's own keys, which a raw call does not.
      const headers = needsSparing(operation) ? { "x-quorate-delete": "exact" } : {};
      return decodeTransacted(
        await this.#once(
          { method: "POST", path: "/v1/transaction", body, headers, isEssential },
          options,
        ),
      );
    });
  }

  increment(
    increment: Increment,
    options: RawWriteOptions = {},
  ): ReturnType<RawStore["increment"]> {
    return this.#call(options, async () => {
      checkIncrement(increment);
      const body = jsonBody(incrementJson(increment));
      return decodeIncremented(
        await this.#once({ method: "POST", path: "/v1/increment", body }, options),
      );
    });
  }

  watch(request: WatchRequest, options: CallOptions = {}): Promise<RawWatch> {
    return this.#call(options, () => {
      checkRange(request);
      checkWhole("from", request.from ?? 0);
      checkChoice("only", request.only ?? "put", ["put", "delete"]);
      return this.#watches.begin(request, options);
    });
  }

  async compact(before: Revision, options: RawWriteOptions = {}): Promise<RawWritten> {
    checkWhole("revision", before);
    return this.#change({ method: "DELETE", path: targetOf("/v1/history", { before }) }, options);
  }

  async limitHistory(limits: HistoryLimits, options: RawWriteOptions = {}): Promise<RawWritten> {
    checkHistoryLimits(limits);
    const { countMax, bytesMax } = limits;
    return this.#change(
      { method: "PUT", path: "/v1/history", body: jsonBody({ countMax, bytesMax }) },
      options,
    );
  }

  async grant(id: LeaseId, ttlMs: number, options: GrantOptions = {}): Promise<RawWritten> {
    checkGrant(id, ttlMs);
    const body = jsonBody({ id, ttlMs });
    // Not a field of the body, which a server of 0.2.0 would refuse.
    const headers = options.isHeld === false ? { "x-quorate-lease": "unheld" } : {};
    const isEssential = isReservedLease(id);
    return this.#change(
      { method: "POST", path: "/v1/leases", body, headers, isEssential },
      options,
    );
  }

  renew(id: LeaseId, options: Parameters<RawStore["renew"]>[1] = {}): Promise<number> {
    return this.#call(options, async () => {
      // While all answers are slow, hedges would only double the load.
      const overdueMs = Math.max(1_000, 2 * this.#renewalMs);
      const request: ClientRequest = {
        method: "PUT",
        path: `/v1/leases/${checked(id)}/renewal`,
        headers: { "x-quorate-granted": String(options.granted ?? "") },
        need: "ready",
        isRepeatable: true,
        isBatchable: true,
        // The lease runs out meanwhile: wait behind no other calls, and soon ask a second node.
        lane: "urgent",
        attemptMs: Math.ceil(Math.min(overdueMs, this.#requests.timeoutMsOf(options) / 3)),
      };
      const beganAt = performance.now();
      const lease = await leaseIn(this.#requests.call(request, options));
      this.#renewalMs = performance.now() - beganAt;
      return lease?.ttlMs ?? 0;
    });
  }

  async revoke(id: LeaseId, options: RawWriteOptions = {}): Promise<RawWritten> {
    const path = `/v1/leases/${checked(id)}`;
    return this.#change({ method: "DELETE", path, isEssential: isReservedLease(id) }, options);
  }

  lease(
    id: LeaseId,
    options: Parameters<RawStore["lease"]>[1] = {},
  ): Promise<LeaseState | undefined> {
    return this.#call(options, () =>
      leaseIn(this.#get(targetOf(`/v1/leases/${checked(id)}`, { keys: options.keys }), options)),
    );
  }

  leases(after: LeaseId, limit: number, options: CallOptions = {}): Promise<readonly LeaseId[]> {
    return this.#call(options, async () => {
      checkWhole("limit", limit, 1);
      const scope = this.#requests.scopeOf(options);
      const ids: LeaseId[] = [];
      while (ids.length < limit) {
        const rest = { after: ids.at(-1) ?? after, limit: Math.min(limit - ids.length, 1000) };
        const path = targetOf("/v1/leases", rest);
        const page = decodeLeases(await this.#get(path, withTimeLeft(scope, options)));
        for (const id of page.ids) ids.push(id);
        if (!page.more) break;
      }
      return ids;
    });
  }

  #disconnect(): void {
    this.#requests.close();
    this.#watches.close();
    this.#pages.close();
  }

  #get(path: string, options: CallOptions): Promise<Reply> {
    return this.#requests.call({ method: "GET", path, need: "ready", ...usual }, options);
  }

  #change(request: Omit<ClientRequest, "need">, options: RawWriteOptions): Promise<RawWritten> {
    return this.#call(options, async () => decodeStoreWritten(await this.#once(request, options)));
  }

  #once(write: Omit<ClientRequest, "need">, options: RawWriteOptions): Promise<Reply> {
    const { idempotency } = options;
    const name = idempotency === undefined ? undefined : headersOf(idempotency);
    return this.#requests.write({ ...write, ...usual }, options, name);
  }

  /** Checks the options of a call, and gives it the errors that it would have on a member. */
  async #call<T>(options: CallOptions, work: () => Promise<T>): Promise<T> {
    const refusal = this.#requests.isClosed ? closedError() : checkCallOptions(options);
    if (refusal !== undefined) throw refusal;
    try {
      return await work();
    } catch (error) {
      if (!(error instanceof ApiError)) throw error;
      const { outcome } = error;
      if (options.signal?.aborted === true) {
        throw new RaftError("aborted", "the call was aborted", {
          outcome,
          cause: options.signal.reason,
        });
      }
      if (!this.#requests.isClosed) throw storeErrorOf(error);
      throw outcome === "unknown"
        ? new RaftError("stopped", "the store was closed during the write")
        : closedError();
    }
  }
}

function checkRead(request: RangeRequest, { atLeast = 0 }: StoreReadOptions): void {
  checkRangeRequest(request);
  checkWhole("atLeast", atLeast);
}

/** The headers by which the group recognizes a write that the caller has named. */
function headersOf(name: NonNullable<RawWriteOptions["idempotency"]>): Record<string, string> {
  return name.kind === "once"
    ? { "x-quorate-idempotency-hex": Buffer.from(name.key, "latin1").toString("hex") }
    : { "x-quorate-session": sessionHeader(name.session, name.sequence, name.floor) };
}

async function leaseIn(replying: Promise<Reply>): Promise<LeaseState | undefined> {
  try {
    return decodeLease(await replying);
  } catch (error) {
    if (error instanceof ApiError && error.code === "lease_not_found") return undefined;
    throw error;
  }
}

function checked(id: LeaseId): LeaseId {
  checkLeaseId(id);
  return id;
}

/** Passes requests on to any node that runs, with the credentials of `requests`. */
function relayThrough(requests: ClientRequests): Relay {
  return async ({ timeoutMs, signal, ...request }) => {
    const { status, headers, body, stream } = await requests.call(
      { ...request, need: "alive", lane: "stream" },
      { timeoutMs, signal },
    );
    const contentType = headers["content-type"] ?? "application/json";
    return { status, contentType, body: incomingOf({ stream }) ?? body, isRemote: true };
  };
}
