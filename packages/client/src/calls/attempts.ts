import {
  type Backoff,
  backoffMs,
  type CallOptions,
  leftShareMin,
  type Scope,
  subcodeOfPeer,
  whenAborted,
} from "@quorate/runtime";
import { ApiError } from "../api/error.ts";
import { RequestSignal } from "../api/request-signal.ts";
import type { Choice, EndpointChoice } from "./endpoint-choice.ts";
import type { Exchange, Reply, Transport } from "./transport.ts";
import type { EndpointLoad } from "./load.ts";
import { type ClientRequest, isRead, isRepeatable, type Served } from "./request.ts";

/** The pauses between attempts, of which jitter takes away up to half. */
const backoff: Backoff = { firstMs: 25, longestMs: 500 };
/** How many overdue attempts of a call are still awaited. Further ones are given up when they are overdue. */
const overdueCountMax = 2;
/** How often a write that is not hedged checks that its node still answers others, in milliseconds. */
const lookMs = 250;

/** The errors of writes that the group has refused as `busy` to the end. Their code does not tell. */
export const overloadErrors: WeakSet<ApiError> = new WeakSet();

/** What attempts need of their client. */
export interface AttemptDeps {
  readonly transport: Transport;
  readonly choice: EndpointChoice;
  readonly load: EndpointLoad;
  /** Makes one attempt, which is overdue after `attemptMs`. Resolves with the answer or the error. */
  send(call: ClientRequest & Exchange, attemptMs: number): Promise<Reply | ApiError>;
  /** Hears of every attempt that fails or is overdue. */
  onFailure(reason: string): void;
  /** Hears once that the call goes on trying. */
  onRetry(reason: string, leftMs: number): void;
}

interface Failure {
  readonly endpoint: URL | undefined;
  readonly reason: string;
  /** Whether the node there is about to stop. */
  readonly isLeaving: boolean;
}

/**
 * The attempts of one call. A slow node cannot be told from a frozen one. So when a repeatable request is
 * overdue, it is hedged: another node is asked as well, and the first answer counts.
 */
export class RequestAttempts {
  readonly #deps: AttemptDeps;
  readonly #request: ClientRequest;
  readonly #scope: Scope;
  readonly #ending = new RequestSignal();
  /** The attempts on their way. */
  readonly #pending = new Map<Promise<void>, URL>();
  #attemptMs: number;
  #failed: Failure | undefined;
  /** The error of the last attempt that may have had an effect. */
  #unknown: ApiError | undefined;
  /** Whether this is a write whose last attempt was refused for an overload. */
  #isBusy = false;
  #isSettled = false;
  #resolve: (served: Served) => void = () => {};
  #reject: (error: unknown) => void = () => {};

  constructor(deps: AttemptDeps, request: ClientRequest, scope: Scope, attemptMs: number) {
    this.#deps = deps;
    this.#request = request;
    this.#scope = scope;
    this.#attemptMs = attemptMs;
  }

  /** Tries until there is an answer, an error for which trying again is no use, or no time is left. */
  async run(signal: CallOptions["signal"]): Promise<Served> {
    const unlisten = signal && whenAborted(signal, () => this.#ending.abort());
    if (signal?.aborted === true) this.#ending.abort();
    try {
      return await new Promise<Served>((resolve, reject) => {
        [this.#resolve, this.#reject] = [resolve, reject];
        this.#persist().catch(reject);
      });
    } finally {
      this.#isSettled = true;
      unlisten?.();
      this.#ending.abort();
    }
  }

  async #persist(): Promise<void> {
    let isTold = false;
    for (let attemptCount = 1; !this.#isSettled; attemptCount++) {
      const choice = await this.#choose();
      if (this.#isSettled) return;
      // If one node refuses, the next may serve the call at once.
      const isNews = !isTold && (choice.endpoint === undefined || this.#failed !== undefined);
      if (choice.endpoint === undefined) this.#note(undefined, choice.reason);
      else await this.#attempt(choice.endpoint);
      while (this.#isQueued()) await this.#scope.within(lookMs, Promise.race(this.#pending.keys()));
      if (this.#isSettled) return;
      const pauseMs = backoffMs(attemptCount, backoff);
      if (this.#reasonToEnd(pauseMs) !== undefined) {
        await Promise.all(this.#pending.keys());
        const error =
          this.#unknown ?? new ApiError("unavailable", this.#reasonToEnd(Infinity) ?? "");
        if (this.#isBusy && !this.#ending.aborted) overloadErrors.add(error);
        throw error;
      }
      if (isNews) {
        this.#deps.onRetry(this.#failed?.reason ?? "", Math.ceil(this.#scope.leftMs));
        isTold = true;
      }
      await this.#deps.transport.sleep(pauseMs * (0.5 + Math.random() / 2));
    }
  }

  /** Why there is no further attempt after `pauseMs`; undefined if there is one. */
  #reasonToEnd(pauseMs: number): string | undefined {
    if (this.#ending.aborted) return "aborted by the caller";
    if (this.#deps.transport.isClosed()) return "the client was closed";
    // A write that an overloaded group took at the last moment would end with an unknown outcome.
    const marginMs = this.#isBusy ? this.#scope.timeoutMs * leftShareMin : 0;
    return this.#scope.isOverdue(pauseMs + marginMs) ? this.#failed?.reason : undefined;
  }

  /** Whether an overdue write probably waits behind others, and so is not to be hedged for now. */
  #isQueued(): boolean {
    if (this.#isSettled || isRead(this.#request) || this.#request.lane === "urgent") return false;
    if (!this.#scope.isRunning || this.#scope.isOverdue()) return false;
    return [...this.#pending.values()].some((endpoint) => this.#deps.load.isLoaded(endpoint));
  }

  #choose(): Promise<Choice> {
    const { choice } = this.#deps;
    const { need } = this.#request;
    const wait = { timeoutMs: Math.ceil(this.#scope.leftMs), signal: this.#ending };
    const [slow] = this.#pending.values();
    if (slow !== undefined) return choice.findBeside(slow, need, wait);
    const { endpoint: avoid, isLeaving = false } = this.#failed ?? {};
    return choice.find(need, { ...wait, avoid, isLeaving });
  }

  /** Resolves when the attempt has ended, or is overdue. */
  #attempt(endpoint: URL): Promise<void> {
    const request = this.#request;
    const attemptMs = this.#attemptMs;
    const isHedge = this.#pending.size > 0;
    const beganAt = performance.now();
    // Otherwise, what takes longer than one attempt might never succeed.
    const lengthen = (): void => {
      this.#attemptMs = Math.max(this.#attemptMs, Math.ceil(2 * (performance.now() - beganAt)));
    };
    return new Promise((goOn) => {
      const onOverdue = (): void => {
        if (isHedge) lengthen();
        this.#note(endpoint, `${endpoint.origin}: no answer within ${Math.round(attemptMs)} ms`);
        goOn();
      };
      const call = {
        ...request,
        endpoint,
        // The usual connections may all be waiting for the same frozen node.
        lane: isHedge && request.lane !== "stream" ? "hedge" : request.lane,
        timeoutMs: Math.ceil(this.#scope.leftMs),
        signal: this.#ending,
        onOverdue: this.#pending.size < overdueCountMax ? onOverdue : undefined,
      } as const;
      const attempt: Promise<void> = this.#deps
        .send(call, attemptMs)
        .then((reply) => {
          this.#pending.delete(attempt);
          lengthen();
          const isSlow = performance.now() - beganAt > attemptMs / 2;
          const isLoaded =
            reply instanceof ApiError ? reply.code === "busy" && !lacksKeySpace(reply) : isSlow;
          if (isLoaded && !isRead(request)) this.#deps.load.note(endpoint);
          if (this.#isSettled) this.#discard(reply);
          else if (reply instanceof ApiError) this.#refused(endpoint, reply);
          else this.#served({ ...reply, endpoint }, isHedge);
        })
        .catch((error: unknown) => {
          this.#isSettled = true;
          this.#reject(error);
        })
        .then(goOn);
      this.#pending.set(attempt, endpoint);
    });
  }

  #discard(reply: Reply | ApiError): void {
    if (!(reply instanceof ApiError)) reply.stream?.destroy();
  }

  #served(served: Served, isHedge: boolean): void {
    if (isHedge && this.#request.need === "ready") this.#deps.choice.prefer(served.endpoint);
    this.#isSettled = true;
    this.#resolve(served);
  }

  /** Throws unless the request may be repeated. */
  #refused(endpoint: URL, error: ApiError): void {
    const request = this.#request;
    // Every node would refuse the key, for up to a minute, and the call would hold up the writes behind it.
    const isKeyRefused = lacksKeySpace(error);
    if (!this.#ending.aborted && !isKeyRefused) this.#deps.choice.forget(endpoint);
    if (isKeyRefused || !mayRepeat(error, request)) {
      if (this.#pending.size > 0 && !isRead(request)) {
        this.#unknown ??= new ApiError("no_answer", "another attempt has not been answered");
      }
      throw this.#unknown === undefined ? error : error.withOutcome("unknown", this.#unknown);
    }
    if (error.outcome === "unknown") this.#unknown = error;
    // The last attempt may have had hardly any time, so the failure before it says more.
    const isCutShort = error.code === "no_answer" && this.#scope.isOverdue(1);
    if (isCutShort && this.#failed !== undefined) return;
    const isWrite = request.isRepeatable === true && !isRead(request) && request.lane !== "urgent";
    const lacksMemory = subcodeOfPeer(error.code, error.message) === "no_memory";
    this.#isBusy = isWrite && error.code === "busy" && !lacksMemory;
    // A request to a stopping node may be cut off, and then its outcome is unknown.
    const isLeaving = error.code === "closed" || error.code === "removed";
    const isNamed = error.message.startsWith(endpoint.origin);
    this.#note(
      endpoint,
      isNamed ? error.message : `${endpoint.origin}: ${error.message}`,
      isLeaving,
    );
  }

  #note(endpoint: URL | undefined, reason: string, isLeaving = false): void {
    this.#failed = { endpoint, reason, isLeaving };
    if (!this.#ending.aborted && !this.#deps.transport.isClosed()) this.#deps.onFailure(reason);
  }
}

/** Whether the group has refused a write only because it takes no new idempotency key or session for now. */
export function lacksKeySpace({ code, message }: ApiError): boolean {
  return subcodeOfPeer(code, message) === "no_key_space";
}

/** Whether a call that failed with `error` may be repeated, and may succeed then. */
function mayRepeat(error: ApiError, request: ClientRequest): boolean {
  if (error.outcome === "unknown") return isRepeatable(request) && error.status === 504;
  return mayPass.has(error.status) && error.code !== "compacted" && error.code !== "quota_exceeded";
}

/** Another node may have free space on its disk, or still be a member where this one was removed. */
const mayPass: ReadonlySet<number> = new Set([410, 429, 503, 507]);
