import type { Store } from "@quorate/coordinate";
import { RaftError } from "@quorate/core";
import { storeWith, warnThrough } from "@quorate/node";
import { type CallOptions, checkCallOptions } from "@quorate/runtime";
import {
  type GrantOptions,
  type HistoryLimits,
  isLeaseId,
  type KeyValue,
  type LeaseId,
  type LeaseState,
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
  type WatchRequest,
} from "@quorate/store";
import { ApiError } from "../api/error.ts";
import { sessionHeader } from "../api/idempotency.ts";
import { pageTarget, restOf } from "../api/store/key-range.ts";
import { operationJson } from "../api/store/operation-json.ts";
import { targetOf } from "../api/store/query-fields.ts";
import type { Reply } from "../calls/exchange.ts";
import { type ClientRequest, jsonBody } from "../calls/request.ts";
import { ClientRequests } from "../calls/requests.ts";
import {
  decodeLease,
  decodeLeases,
  decodePage,
  decodeStoreWritten,
  decodeTransacted,
} from "./decode.ts";
import { closedError, storeErrorOf } from "./errors.ts";
import { checkConnectOptions, type ConnectStoreOptions } from "./options.ts";
import { HttpWatch } from "./watch.ts";

/** Enough for the largest page or result, if every byte takes six in JSON. */
const replyBytesMax = 64 * 1024 * 1024;

/** The store of the group at some endpoints. Throws `invalid_options`. Makes no connection yet. */
export function httpStore(options: ConnectStoreOptions): Store {
  checkConnectOptions(options);
  try {
    const raw = new HttpRawStore(new ClientRequests(options), options.silenceMs ?? 3_000);
    return storeWith(raw, { warn: warnThrough(options.onError) });
  } catch (cause) {
    throw cause instanceof ApiError
      ? new RaftError("invalid_options", cause.message, { cause })
      : cause;
  }
}

class HttpRawStore implements RawStore {
  readonly #requests: ClientRequests;
  readonly #silenceMs: number;

  constructor(requests: ClientRequests, silenceMs: number) {
    this.#requests = requests;
    this.#silenceMs = silenceMs;
  }

  range(request: RangeRequest, options: StoreReadOptions = {}): Promise<RawPage> {
    return this.#call(options, async () => {
      const countdown = this.#requests.countdown(options);
      const entries: KeyValue[] = [];
      let whole: RawPage = { entries, more: false, count: undefined, revision: 0 };
      for await (const page of this.#pages(request, () => countdown.rest(options))) {
        for (const entry of page.entries) entries.push(entry);
        whole = { ...page, entries, count: whole.count ?? page.count };
      }
      return whole;
    });
  }

  scan(request: ScanRequest, options: StoreReadOptions = {}): AsyncIterable<RawPage> {
    return this.#pages(request, () => options);
  }

  write(operation: Operation, options: RawWriteOptions = {}): ReturnType<RawStore["write"]> {
    return this.#call(options, async () => {
      const body = jsonBody(operationJson(operation));
      return decodeTransacted(
        await this.#once({ method: "POST", path: "/v1/transaction", body }, options),
      );
    });
  }

  watch(request: WatchRequest, options: CallOptions = {}): Promise<RawWatch> {
    return this.#call(options, () =>
      new HttpWatch(this.#requests, request, this.#silenceMs).begin(options),
    );
  }

  compact(before: Revision, options: RawWriteOptions = {}): Promise<RawWritten> {
    return this.#change({ method: "DELETE", path: targetOf("/v1/history", { before }) }, options);
  }

  async limitHistory(
    { countMax, bytesMax }: HistoryLimits,
    options: RawWriteOptions = {},
  ): Promise<RawWritten> {
    return this.#change(
      { method: "PUT", path: "/v1/history", body: jsonBody({ countMax, bytesMax }) },
      options,
    );
  }

  async grant(id: LeaseId, ttlMs: number, options: GrantOptions = {}): Promise<RawWritten> {
    const body = jsonBody({ id: checked(id), ttlMs });
    // Not a field of the body, which a server of 0.2.0 would refuse.
    const headers = options.isHeld === false ? { "x-quorate-lease": "unheld" } : {};
    return this.#change({ method: "POST", path: "/v1/leases", body, headers }, options);
  }

  renew(id: LeaseId, options: Parameters<RawStore["renew"]>[1] = {}): Promise<number> {
    return this.#call(options, async () => {
      const request: ClientRequest = {
        method: "PUT",
        path: `/v1/leases/${checked(id)}/renewal`,
        headers: { "x-quorate-granted": String(options.granted ?? "") },
        need: "ready",
        isRepeatable: true,
        // The lease runs out meanwhile: wait neither behind other calls, nor long for a node that is frozen.
        lane: "urgent",
        attemptMs: Math.min(1_000, Math.ceil(this.#requests.timeoutMsOf(options) / 3)),
      };
      return (await leaseIn(this.#requests.call(request, options)))?.ttlMs ?? 0;
    });
  }

  async revoke(id: LeaseId, options: RawWriteOptions = {}): Promise<RawWritten> {
    return this.#change({ method: "DELETE", path: `/v1/leases/${checked(id)}` }, options);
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
      const countdown = this.#requests.countdown(options);
      const ids: LeaseId[] = [];
      while (ids.length < limit) {
        const rest = { after: ids.at(-1) ?? after, limit: Math.min(limit - ids.length, 1000) };
        const path = targetOf("/v1/leases", rest);
        const page = decodeLeases(await this.#get(path, countdown.rest(options)));
        for (const id of page.ids) ids.push(id);
        if (!page.more) break;
      }
      return ids;
    });
  }

  async close(): Promise<void> {
    this.#requests.close();
  }

  /** The pages that the server cuts a read into. Each may come from another node. */
  async *#pages(
    request: RangeRequest,
    optionsOf: () => StoreReadOptions,
  ): AsyncGenerator<RawPage, undefined> {
    let rest: RangeRequest | undefined = request;
    let revision: Revision | undefined;
    while (rest !== undefined) {
      const options = revision === undefined ? optionsOf() : { ...optionsOf(), atLeast: revision };
      const page = await this.#page(rest, options);
      revision ??= page.revision;
      yield { ...page, revision };
      rest = requestAfter(rest, page);
    }
  }

  #page(request: RangeRequest, options: StoreReadOptions): Promise<RawPage> {
    return this.#call(options, async () =>
      decodePage(await this.#get(pageTarget(request, options), options)),
    );
  }

  #get(path: string, options: StoreReadOptions): Promise<Reply> {
    const need = options.consistency === "local" ? "alive" : "ready";
    return this.#requests.call({ method: "GET", path, need, replyBytesMax }, options);
  }

  #change(request: Omit<ClientRequest, "need">, options: RawWriteOptions): Promise<RawWritten> {
    return this.#call(options, async () => decodeStoreWritten(await this.#once(request, options)));
  }

  #once(write: Omit<ClientRequest, "need">, options: RawWriteOptions): Promise<Reply> {
    const { idempotency } = options;
    const name = idempotency === undefined ? undefined : headersOf(idempotency);
    return this.#requests.write({ ...write, replyBytesMax }, options, name);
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

/** What `request` still asks for after `page`; undefined if it has all, or has reached a limit of its own. */
function requestAfter(request: RangeRequest, page: RawPage): RangeRequest | undefined {
  const { limit = 0, bytesMax = 0, revision = 0 } = request;
  const { entries } = page;
  const last = entries.at(-1);
  if (!page.more || last === undefined) return undefined;
  const bytes = entries.reduce((sum, { key, value }) => sum + key.length + value.length, 0);
  if ((limit > 0 && entries.length >= limit) || (bytesMax > 0 && bytes >= bytesMax)) {
    return undefined;
  }
  const rest = restOf(request, last.key);
  if (rest === undefined) {
    throw new RaftError("too_large", "a read with sortBy must fit one page: set a limit");
  }
  return {
    ...rest,
    revision: revision > 0 ? revision : page.revision,
    limit: Math.max(0, limit - entries.length),
    bytesMax: Math.max(0, bytesMax - bytes),
  };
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
  if (isLeaseId(id)) return id;
  throw new RaftError(
    "invalid_argument",
    "the id of a lease has 16 lowercase hexadecimal digits, not all 0",
  );
}
