import { setTimeout as delay } from "node:timers/promises";
import { isSignal } from "@quorate/runtime";
import { ApiError } from "../api/error.ts";
import { adminTimeoutMsMax, timeoutMsMax } from "../api/request.ts";
import { ClientConnections } from "./connections.ts";
import { Countdown } from "./countdown.ts";
import type { ClientCredentials } from "./credentials.ts";
import { decodeRefusal } from "./decode.ts";
import { EndpointChoice, parseEndpoint } from "./endpoint-choice.ts";
import {
  download,
  type DownloadOptions,
  exchange,
  type Exchange,
  ExchangeError,
  type Reply,
} from "./exchange.ts";
import type { AttemptOptions, ClientRequest, Served } from "./request.ts";
import { ClientSession } from "./session.ts";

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
/**
 * The pause between attempts doubles from the minimum to the maximum, in milliseconds, with random jitter.
 */
const pauseMsMin = 25;
const pauseMsMax = 500;
/** Three weeks. Timers of Node.js that are much longer end at once. */
const timerMsMax = 21 * 24 * 60 * 60 * 1000;

/**
 * The path of every request, of `Client` and of the store alike: to any node that can serve it, or to a
 * particular node. A request that certainly had no effect is retried on another node until the deadline; one
 * with an unknown outcome is retried only if it is marked as repeatable.
 */
export class ClientRequests {
  readonly #timeoutMs: number;
  readonly #attemptMs: number;
  readonly #onRetry: (reason: string, leftMs: number) => void;
  readonly #connections: ClientConnections;
  readonly #choice: EndpointChoice;
  readonly #session = new ClientSession((request, options) => this.call(request, options));

  /**
   * A node has `attemptMs` to answer a repeatable request before another one is asked. Further attempts get
   * more time if the first was too short. Throws `invalid_argument` for unusable endpoints or credentials.
   * Makes no connection yet.
   */
  constructor(options: ClientRequestsOptions, attemptMs = 3_000) {
    const { endpoints, timeoutMs = 10_000, onRetry = () => {} } = options;
    if (!Array.isArray(endpoints)) {
      throw new ApiError("invalid_argument", "endpoints must be a list of URLs");
    }
    this.#connections = new ClientConnections(options, idleMs);
    this.#choice = new EndpointChoice(endpoints.map(parseEndpoint), this.#connections);
    this.#timeoutMs = timeoutMs;
    this.#attemptMs = attemptMs;
    this.#onRetry = onRetry;
  }

  /**
   * The timeout of a call, in milliseconds; at most `timerMsMax`. Throws `invalid_argument` for a signal that
   * is none, before anything is sent.
   */
  timeoutMsOf({ timeoutMs = this.#timeoutMs, signal }: AttemptOptions): number {
    if (signal !== undefined && !isSignal(signal)) {
      throw new ApiError("invalid_argument", "signal must be an AbortSignal");
    }
    return Math.min(timeoutMs, timerMsMax);
  }

  /** Starts the time of a call. Throws as `timeoutMsOf` does. */
  countdown(options: AttemptOptions): Countdown {
    return new Countdown(this.timeoutMsOf(options));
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
    const reply = await this.#attempt(call, timeoutMs);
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
      throw error instanceof ExchangeError ? unavailable(error.message) : error;
    }
  }

  /**
   * Reads the resource `path` of the node at `endpoint`, piece by piece. Gives up when nothing arrives for
   * the timeout of a call. Resolves with the length, or with undefined if the answer is not wanted.
   */
  async download(
    endpoint: string,
    path: string,
    take: (chunk: Uint8Array) => Promise<void>,
    options: AttemptOptions & Pick<DownloadOptions, "request" | "isWanted">,
  ): Promise<number | undefined> {
    const url = new URL(path, parseEndpoint(endpoint));
    const stallMs = this.timeoutMsOf(options);
    try {
      const copied = await download(this.#connections, url, { ...options, stallMs }, take);
      if (copied.kind === "whole") return copied.bytes;
      if (copied.kind === "unwanted") return undefined;
      throw decodeRefusal(copied.reply);
    } catch (error) {
      throw error instanceof ExchangeError ? unavailable(error.message) : error;
    }
  }

  get isClosed(): boolean {
    return this.#connections.isClosed;
  }

  /** `endpoint` has failed after it had answered: the next call looks for a node again. */
  forget(endpoint: URL): void {
    this.#choice.forget(endpoint);
  }

  /** Closes all connections. Calls in progress fail. */
  close(): void {
    this.#connections.close();
  }

  /**
   * Makes a write that takes effect once, however often it has to be sent. The group recognizes it by the
   * headers in `name`, or else by its number in a session of this client.
   */
  async write(
    write: Omit<ClientRequest, "need">,
    options: AttemptOptions,
    name: ClientRequest["headers"],
  ): Promise<Reply> {
    const request = { ...write, need: "ready", isRepeatable: true } as const;
    return name === undefined
      ? this.#session.write(request, options, this.countdown(options))
      : this.call({ ...request, headers: { ...write.headers, ...name } }, options);
  }

  /** Tries until there is an answer, an error for which trying again is no use, or no time is left. */
  async call(request: ClientRequest, options: AttemptOptions): Promise<Served> {
    const { signal } = options;
    const countdown = this.countdown(options);
    let failed: Failure | undefined;
    /** The error of the last attempt that may have had an effect. */
    let unknown: ApiError | undefined;
    let isTold = false;
    let attemptMs = request.attemptMs ?? this.#attemptMs;
    for (let pauseMs = pauseMsMin; ; pauseMs = Math.min(2 * pauseMs, pauseMsMax)) {
      const choice = await this.#choice.find(request.need, {
        timeoutMs: countdown.leftMs,
        avoid: failed?.endpoint,
        isLeaving: failed?.isLeaving ?? false,
        signal,
      });
      // If one node refuses, the next may serve the call at once.
      const isNews = !isTold && (choice.endpoint === undefined || failed !== undefined);
      if (choice.endpoint === undefined) {
        failed = { endpoint: undefined, reason: choice.reason, isLeaving: false };
      } else {
        const { endpoint } = choice;
        const beganAt = performance.now();
        const call = { ...request, endpoint, timeoutMs: countdown.leftMs, signal };
        const reply = await this.#attempt(call, attemptMs);
        // Otherwise, what takes longer than one attempt would never succeed.
        attemptMs = Math.max(attemptMs, Math.ceil(2 * (performance.now() - beganAt)));
        if (!(reply instanceof ApiError)) return { ...reply, endpoint };
        this.#choice.forget(endpoint);
        if (!mayRepeat(reply, request)) {
          throw unknown === undefined ? reply : reply.withOutcome("unknown", unknown);
        }
        if (reply.outcome === "unknown") unknown = reply;
        // A request to a stopping node may be cut off, and then its outcome is unknown.
        const isLeaving = reply.code === "closed" || reply.code === "removed";
        const isNamed = reply.message.startsWith(endpoint.origin);
        const reason = isNamed ? reply.message : `${endpoint.origin}: ${reply.message}`;
        failed = { endpoint, reason, isLeaving };
      }
      if (signal?.aborted === true) throw unknown ?? unavailable("aborted by the caller");
      if (this.#connections.isClosed) throw unknown ?? unavailable("the client was closed");
      if (countdown.isOver(pauseMs)) throw unknown ?? unavailable(failed.reason);
      if (isNews) {
        this.#onRetry(failed.reason, countdown.leftMs);
        isTold = true;
      }
      await delay(pauseMs * (0.5 + Math.random() / 2));
    }
  }

  /**
   * One attempt at one endpoint: the answer, or the error if there was none. A repeatable request takes at
   * most `attemptMs`.
   */
  async #attempt(call: ClientRequest & Exchange, attemptMs: number): Promise<Reply | ApiError> {
    const isRead = call.method === "GET";
    const isRepeatable = isRead || call.isRepeatable === true;
    const timeoutMs = isRepeatable ? Math.min(call.timeoutMs, attemptMs) : call.timeoutMs;
    const isPost = call.method === "POST";
    const mostMs = isPost && !isRepeatable ? adminTimeoutMsMax : timeoutMsMax;
    const headers = {
      ...call.headers,
      "x-quorate-timeout-ms": String(serverTimeoutMs(timeoutMs, mostMs)),
      ...(isPost ? { "content-type": "application/json" } : {}),
    };
    try {
      const wholeMs = call.timeoutMs;
      const reply = await exchange(this.#connections, { ...call, timeoutMs, wholeMs, headers });
      if (reply.status === 200) return reply;
      const refusal = decodeRefusal(reply);
      return refusal.code === "not_found" ? reply : refusal;
    } catch (error) {
      if (!(error instanceof ExchangeError)) throw error;
      const outcome = error.sent && !isRead ? "unknown" : "not-applied";
      const message = `${call.endpoint.origin}: ${error.message}`;
      return new ApiError("no_answer", message, { outcome });
    }
  }
}

/** Whether a call that failed with `error` may be repeated, and may succeed then. */
function mayRepeat(error: ApiError, { isRepeatable = false }: ClientRequest): boolean {
  if (error.outcome === "unknown") {
    return isRepeatable && error.status === 504;
  }
  return mayPass.has(error.status) && error.code !== "compacted" && error.code !== "quota_exceeded";
}

/** Another node may have room on its disk, or still be a member where this one was removed. */
const mayPass: ReadonlySet<number> = new Set([410, 429, 503, 507]);

interface Failure {
  readonly endpoint: URL | undefined;
  readonly reason: string;
  /** Whether the node there is about to stop. */
  readonly isLeaving: boolean;
}

/** Slightly less than the client waits, so that the server's own verdict still arrives. */
function serverTimeoutMs(timeoutMs: number, mostMs: number): number {
  return Math.min(mostMs, Math.max(1, Math.floor(timeoutMs * 0.9)));
}

/** The error when there was no answer in time, and nothing was done. */
function unavailable(reason: string): ApiError {
  return new ApiError("unavailable", reason);
}
