import { withNumbers } from "@quorate/core";
import { captureContext } from "@quorate/node";
import { type Context, inCurrentContext } from "@quorate/runtime";
import { ApiError } from "../api/error.ts";
import { adminTimeoutMsMax } from "../api/request.ts";
import { ClientConnections } from "./connections.ts";
import type { ClientCredentials } from "./credentials.ts";
import { decodeRefusal } from "./decode.ts";
import { parseEndpoint } from "./endpoint.ts";
import { download, type DownloadOptions, exchange, httpTransport } from "./exchange.ts";
import { type AttemptOptions, type ClientRequest, jsonBody } from "./request.ts";
import { type RequestPolicy, RetryingRequests, serverTimeoutMs, unavailable } from "./retrying.ts";
import { sessionTtlMs } from "./session.ts";
import { ExchangeError, type Reply } from "./transport.ts";

/** The options of a client that concern its requests. */
export interface ClientRequestsOptions extends ClientCredentials {
  readonly endpoints: readonly string[];
  readonly timeoutMs?: number | undefined;
  readonly onRetry?: ((reason: string, leftMs: number) => void) | undefined;
}

/**
 * How long to keep a connection for the next call, in milliseconds. This is less than the time that a
 * stopping node waits for another request, so that no write is sent to a node that no longer listens.
 */
const idleMs = 1_000;

/** The requests of `Client` and of the store, over `node:http`. They can also go to a particular node. */
export class ClientRequests extends RetryingRequests {
  readonly #connections: ClientConnections;

  /**
   * Throws `invalid_argument` for unusable endpoints or credentials. Makes no connection yet. Requests start in
   * the `context` of the policy, by default that of the running code.
   */
  constructor(options: ClientRequestsOptions, policy: RequestPolicy & { context?: Context } = {}) {
    const { endpoints, timeoutMs = 10_000, onRetry = () => {} } = withNumbers(options);
    if (!Array.isArray(endpoints)) {
      throw new ApiError("invalid_argument", "endpoints must be a list of URLs");
    }
    const connections = new ClientConnections(options, idleMs, policy.context);
    super({
      ...policy,
      transport: httpTransport(connections),
      endpoints: endpoints.map(parseEndpoint),
      timeoutMs,
      opener: () => ({ path: "/v1/sessions", body: jsonBody({ ttlMs: sessionTtlMs }) }),
      onRetry: inCurrentContext({ captureContext }, onRetry),
    });
    this.#connections = connections;
  }

  /** How long a server may take for a change in a call with `options`, in milliseconds. */
  serverTimeoutMsOf(options: AttemptOptions): number {
    return serverTimeoutMs(this.timeoutMsOf(options), adminTimeoutMsMax);
  }

  /** Sends a request to the node at `endpoint`, once. Rejects with any refusal. */
  async askOne(endpoint: string, request: ClientRequest, options: AttemptOptions): Promise<Reply> {
    const { signal } = options;
    const timeoutMs = this.timeoutMsOf(options);
    const call = { ...request, endpoint: parseEndpoint(endpoint), timeoutMs, signal };
    const reply = await this.attempt(call, timeoutMs);
    if (reply instanceof ApiError) throw reply;
    if (reply.status !== 200) throw decodeRefusal(reply);
    return reply;
  }

  /**
   * Sends a `GET` request that needs no leader to the node at `endpoint`, once. The node has `answerMs` to
   * answer, once its address is known.
   */
  async lookAt(
    endpoint: string,
    path: string,
    options: AttemptOptions & { readonly answerMs?: number | undefined },
  ): Promise<Reply> {
    const { signal, answerMs } = options;
    const wholeMs = this.timeoutMsOf(options);
    const timeoutMs = Math.min(wholeMs, answerMs ?? wholeMs);
    const call = { endpoint: parseEndpoint(endpoint), method: "GET", path } as const;
    try {
      const reply = await exchange(this.#connections, { ...call, timeoutMs, wholeMs, signal });
      if (reply.status !== 200) throw decodeRefusal(reply);
      return reply;
    } catch (error) {
      if (!(error instanceof ExchangeError)) throw error;
      throw new ApiError("unavailable", error.message, { cause: error });
    }
  }

  /**
   * Reads the resource `path` of the node at `endpoint`, chunk by chunk. Gives up when nothing arrives for
   * the timeout of a call. Resolves with the length, or with undefined if the answer is not wanted.
   */
  async download(
    endpoint: string,
    path: string,
    take: (chunk: Uint8Array) => Promise<void>,
    options: AttemptOptions & Pick<DownloadOptions, "request" | "isWanted">,
  ): Promise<number | undefined> {
    const target = { endpoint: parseEndpoint(endpoint), path };
    const stallMs = this.timeoutMsOf(options);
    try {
      const copied = await download(this.#connections, target, { ...options, stallMs }, take);
      if (copied.kind === "whole") return copied.bytes;
      if (copied.kind === "unwanted") return undefined;
      throw decodeRefusal(copied.reply);
    } catch (error) {
      throw error instanceof ExchangeError ? unavailable(error.message) : error;
    }
  }

  /** Closes all connections. Calls in progress fail. */
  override close(): void {
    super.close();
    this.#connections.close();
  }
}
