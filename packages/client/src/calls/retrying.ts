import { RaftError } from "@quorate/core";
import { CallQueue, isSignal, type Scope } from "@quorate/runtime";
import { ApiError } from "../api/error.ts";
import { adminTimeoutMsMax, timeoutMsMax } from "../api/request.ts";
import { lacksKeySpace, overloadErrors, RequestAttempts } from "./attempts.ts";
import { Batches } from "./batches.ts";
import { decodeRefusal } from "./decode.ts";
import { EndpointChoice } from "./endpoint-choice.ts";
import { EndpointLoad } from "./load.ts";
import { Outage } from "./outage.ts";
import {
  type AttemptOptions,
  bodyBytesUsual,
  type ClientRequest,
  isRead,
  isRepeatable,
  type Served,
} from "./request.ts";
import { networkClock, networkScope, withTimeLeft } from "./scope.ts";
import { ClientSession, type Opener } from "./session.ts";
import { type Exchange, ExchangeError, type Reply, type Transport } from "./transport.ts";

/** How the requests of one kind of client differ from those of another. */
export interface RequestPolicy {
  /** How long a node has to answer a repeatable request before another is asked as well. @default 3000 */
  readonly attemptMs?: number;
  /** Whether a proxy's answer that it reaches no node counts as no answer, and is retried. @default false */
  readonly retriesGateways?: boolean;
  /** How many bytes of requests are put into one batch. @default `bodyBytesUsual` */
  readonly batchBytesMax?: number;
  /** Told once when the group has served no call for some seconds. @default nobody is told */
  readonly warn?: (error: RaftError) => void;
}

/** What the requests of a client are made with. */
export interface RequestsSetup extends RequestPolicy {
  readonly transport: Transport;
  readonly endpoints: readonly URL[];
  readonly timeoutMs: number;
  readonly opener: Opener;
  readonly onRetry?: (reason: string, leftMs: number) => void;
}

/** Three weeks. Timers of Node.js that are much longer end at once. */
const timerMsMax = 21 * 24 * 60 * 60 * 1000;

/**
 * The path of every request to any node that can serve it, for `Client`, the store and typed state
 * alike. A request that certainly had no effect is retried on another node until the deadline; one
 * with an unknown outcome is retried only if it is marked as repeatable.
 */
export class RetryingRequests {
  readonly #timeoutMs: number;
  readonly #attemptMs: number;
  readonly #onRetry: (reason: string, leftMs: number) => void;
  readonly #retriesGateways: boolean;
  readonly #outage: Outage;
  readonly #batches: Batches;
  readonly #transport: Transport;
  readonly choice: EndpointChoice;
  readonly #load = new EndpointLoad();
  /** A write keeps its place in the window while it is retried, so retries do not add to an overload. */
  readonly #writes = new CallQueue(networkClock, { faultOf });
  readonly #session: ClientSession;

  /** Throws `invalid_argument` if there are no endpoints. Makes no connection yet. */
  constructor(setup: RequestsSetup) {
    const { transport, attemptMs = 3_000, retriesGateways = false } = setup;
    const { warn = () => {}, onRetry = () => {} } = setup;
    this.#transport = transport;
    this.choice = new EndpointChoice(setup.endpoints, transport);
    this.#session = new ClientSession(
      (request, options) => this.call(request, options),
      setup.opener,
    );
    this.#timeoutMs = setup.timeoutMs;
    this.#attemptMs = attemptMs;
    this.#onRetry = onRetry;
    this.#retriesGateways = retriesGateways;
    this.#outage = new Outage(warn);
    this.#batches = new Batches(transport, setup.batchBytesMax ?? bodyBytesUsual);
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

  /** Starts the scope of a call. Throws as `timeoutMsOf` does. */
  scopeOf(options: AttemptOptions): Scope {
    return networkScope(options.signal, this.timeoutMsOf(options));
  }

  get isClosed(): boolean {
    return this.#transport.isClosed();
  }

  /** `endpoint` has failed after it had answered: the next call looks for a node again. */
  forget(endpoint: URL): void {
    this.choice.forget(endpoint);
  }

  /** Refuses the writes that wait. The caller closes the transport. */
  close(): void {
    this.#writes.fail(unavailable("the client was closed"));
    this.#outage.end();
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
    const scope = this.scopeOf(options);
    const start = (): Promise<Reply> =>
      name === undefined
        ? this.#session.write(request, options, scope)
        : this.call(
            { ...request, headers: { ...write.headers, ...name } },
            withTimeLeft(scope, options),
          );
    try {
      return await this.#writes.run(write.body?.length ?? 0, scope, start, write.isEssential);
    } catch (error) {
      throw error instanceof RaftError ? refusalOf(error) : error;
    }
  }

  /** Tries until there is an answer, an error for which trying again is no use, or no time is left. */
  async call(request: ClientRequest, options: AttemptOptions): Promise<Served> {
    const needsGroup = request.need === "ready";
    const host = {
      transport: this.#transport,
      choice: this.choice,
      load: this.#load,
      send: (call: ClientRequest & Exchange, attemptMs: number) => this.attempt(call, attemptMs),
      onFailure: (reason: string) => {
        if (needsGroup) this.#outage.note(reason);
        options.onFailure?.(reason);
      },
      onRetry: this.#onRetry,
    };
    const { attemptMs = this.#attemptMs } = request;
    const attempts = new RequestAttempts(host, request, this.scopeOf(options), attemptMs);
    const served = attempts.run(options.signal);
    return needsGroup ? this.#outage.during(served) : served;
  }

  /**
   * One attempt at one endpoint: the answer, or the error if there was none. A repeatable request is overdue
   * after `attemptMs`, and ends then unless the call has `onOverdue`.
   */
  protected async attempt(
    call: ClientRequest & Exchange,
    attemptMs: number,
  ): Promise<Reply | ApiError> {
    const wholeMs = call.timeoutMs;
    const timeoutMs = isRepeatable(call) ? Math.min(wholeMs, attemptMs) : wholeMs;
    const isPost = call.method === "POST";
    const mostMs = isPost && !isRepeatable(call) ? adminTimeoutMsMax : timeoutMsMax;
    const serverMs = serverTimeoutMs(call.onOverdue === undefined ? timeoutMs : wholeMs, mostMs);
    const headers = {
      ...call.headers,
      "x-quorate-timeout-ms": String(serverMs),
      ...(isPost ? { "content-type": "application/json" } : {}),
    };
    try {
      const sent = { ...call, timeoutMs, wholeMs, headers };
      const reply = await (call.isBatchable === true
        ? this.#batches.exchange(sent)
        : this.#transport.exchange(sent));
      const { status } = reply;
      if (status < 429 && call.need === "ready") this.#outage.end();
      if (status === 200) return reply;
      const refusal = decodeRefusal(reply);
      if (
        refusal.code === "bad_answer" &&
        this.#retriesGateways &&
        status >= 502 &&
        status <= 504
      ) {
        throw new ExchangeError(`a proxy answered ${status}`, true);
      }
      return refusal.code === "not_found" ? reply : refusal;
    } catch (error) {
      if (!(error instanceof ExchangeError)) throw error;
      const outcome = error.sent && !isRead(call) ? "unknown" : "not-applied";
      const message = `${call.endpoint.origin}: ${error.message}`;
      return new ApiError("no_answer", message, { outcome });
    }
  }
}

/** The writes that a queue refuses together share one error. */
const refusals = new WeakMap<RaftError, ApiError>();

function refusalOf(error: RaftError): ApiError {
  // A client has one code for every write that was not made in its time.
  const code = error.code === "aborted" || error.code === "busy" ? "unavailable" : error.code;
  return refusals.getOrInsertComputed(error, () => new ApiError(code, error.reason));
}

function faultOf(error: unknown): "busy" | "unanswered" | undefined {
  if (error instanceof ApiError && (overloadErrors.has(error) || lacksKeySpace(error))) {
    return "busy";
  }
  if (!(error instanceof ApiError) || error.status > 429) return "unanswered";
  return error.status === 429 ? "busy" : undefined;
}

/** Slightly less than the client waits, so that the server's own verdict still arrives. */
export function serverTimeoutMs(timeoutMs: number, mostMs: number): number {
  return Math.min(mostMs, Math.max(1, Math.floor(timeoutMs * 0.9)));
}

/** The error when there was no answer in time, and nothing was done. */
export function unavailable(reason: string): ApiError {
  return new ApiError("unavailable", reason);
}
