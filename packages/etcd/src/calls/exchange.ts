import { setImmediate as nextIteration } from "node:timers/promises";
import type { Message } from "@bufbuild/protobuf";
import { ignoreError } from "@quorate/core";
import type { Call, Sink } from "../api/call.ts";
import { Code, EtcdError, etcdError } from "../api/errors.ts";
import { Parts } from "../api/parts.ts";
import { statusOf, statusOfWrite } from "../api/status.ts";
import type { Account } from "./budget.ts";
import { Inbox } from "./inbox.ts";
import { EncodedAnswer, encodeInParts, type Notation } from "./long-answer.ts";
import type { Answer, Method } from "./methods.ts";

/** What a client says about a call besides its requests. */
export interface Metadata extends Omit<Call, "signal" | "include"> {
  /** Whether the call is to fail if this member has no leader. */
  readonly needsLeader: boolean;
}

/** How a call ends. */
export type Outcome = EtcdError | EncodedAnswer | Answer | undefined;

/** The way back to the client. */
export interface ResponseSink {
  readonly notation: Notation;
  /**
   * Sends a message of a stream. After false, it calls `onDrain` of the exchange once it can take more.
   */
  write(answer: Answer): boolean;
  /** Ends the call: with the status of a failure, with its only answer, or with nothing more. */
  finish(outcome: Outcome): void;
  /** Stops reading requests, or carries on. */
  hold(isHeld: boolean): void;
  /** The call has begun, or it is done, which may be long after its end. */
  setBusy(isBusy: boolean): void;
}

/** What an exchange needs of its server. */
export interface ExchangeDeps {
  /** Whether a new call is one too many. */
  isFullFor(exchange: Exchange): boolean;
  /** Whether a call that needs a leader is to wait for one. If so, `resume` is called unless it ends. */
  postpones(exchange: Exchange, resume: () => void): boolean;
  /** Why the call is refused, if it is. A stream of requests begins without one. */
  refusalOf(exchange: Exchange, request: Message | undefined): EtcdError | undefined;
  /** Runs `encode` after those of other calls, so that only one long answer at a time is being made. */
  inTurn(encode: () => Promise<void>): Promise<void>;
  /** The call is over, and its handler has settled, with all the work that it has included. */
  onDone(exchange: Exchange): void;
  onError(error: unknown): void;
}

/** At this many waiting requests, a stream is no longer read. */
const waitingCountMax = 64;
/** What a waiting request counts besides its bytes. */
const requestOverheadBytes = 128;

const settled = Promise.resolve();
/** Why a call is over whose handler has ended well. An error takes long to make. */
const finished = etcdError("canceled");

/** One call from its first byte to its end: runs the handler, and is its `Call` and its `Sink`. */
export class Exchange implements Call, Sink<Answer> {
  readonly method: Method;
  readonly token: string | undefined;
  readonly commonName: string | undefined;
  readonly needsLeader: boolean;
  readonly account: Account;
  readonly #deps: ExchangeDeps;
  readonly #sink: ResponseSink;
  readonly #deadline: number | undefined;
  readonly #inbox: Inbox | undefined;
  #phase: "receiving" | "postponed" | "running" | "settled" = "receiving";
  /** How much has not settled: the handler, and the work that it has included. */
  #workCount = 1;
  #end: EtcdError | undefined;
  #controller: AbortController | undefined;
  #timer: NodeJS.Timeout | undefined;
  #drain: { promise: Promise<void>; resolve(): void; reject(error: Error): void } | undefined;
  /** Of requests that have arrived in part, and of whole ones with the token. */
  #partBytes = 0;
  #requestBytes = 0;
  /** When the request began that has not arrived whole, by `performance.now()`. */
  waitsSince: number | undefined;

  constructor(
    deps: ExchangeDeps,
    method: Method,
    metadata: Metadata,
    sink: ResponseSink,
    account: Account,
  ) {
    const now = performance.now();
    this.method = method;
    this.token = metadata.token;
    this.commonName = metadata.commonName;
    this.needsLeader = metadata.needsLeader;
    this.account = account;
    this.#deps = deps;
    this.#sink = sink;
    this.#deadline = metadata.timeoutMs === undefined ? undefined : now + metadata.timeoutMs;
    this.#inbox = method.takesStream ? new Inbox((bytes) => this.#onTaken(bytes)) : undefined;
    this.waitsSince = method.takesStream ? undefined : now;
  }

  get timeoutMs(): number | undefined {
    if (this.#deadline === undefined) return undefined;
    return Math.max(1, Math.ceil(this.#deadline - performance.now()));
  }

  get signal(): AbortSignal {
    this.#controller ??= new AbortController();
    if (this.#end === undefined) this.#watchDeadline();
    else this.#controller.abort(this.#end);
    return this.#controller.signal;
  }

  /** Whether it may wait for as long as its client likes. */
  get isOpenEnded(): boolean {
    return this.method.givesStream || this.#controller !== undefined || this.#phase === "postponed";
  }

  /** Whether further requests would be used. */
  get wantsRequests(): boolean {
    return this.#end === undefined && (this.#inbox !== undefined || this.#phase === "receiving");
  }

  /** Writes that wait on the same connection must not cost its client a lease. */
  get #isOverdrawn(): boolean {
    const { account, method } = this;
    if (!account.isOverdrawn) return false;
    return method.description.name !== "LeaseKeepAlive" || account.isFarOverdrawn;
  }

  /** Starts the handler, if it does not have to wait for a request. */
  begin(): void {
    this.#sink.setBusy(true);
    this.#requestBytes = this.token?.length ?? 0;
    this.account.add(this.#requestBytes);
    const isRefused = this.#deps.isFullFor(this) || this.#isOverdrawn;
    if (isRefused) this.end(etcdError("tooManyRequests"));
    else if (this.#inbox !== undefined) this.#run(this.#inbox, undefined);
  }

  /** Takes a request, which takes so many bytes. */
  receive(request: Message, bytes: number): void {
    if (!this.wantsRequests) return;
    this.waitsSince = undefined;
    this.#requestBytes += bytes + requestOverheadBytes;
    this.account.add(bytes + requestOverheadBytes);
    if (this.#isOverdrawn) return this.end(etcdError("tooManyRequests"));
    if (this.#inbox === undefined) return this.#run(request, request);
    this.#inbox.add(request, bytes + requestOverheadBytes);
    if (this.#inbox.count >= waitingCountMax) this.#sink.hold(true);
  }

  /** Says how many bytes of an incomplete request the transport now holds. */
  onPart(bytes: number): void {
    if (bytes === this.#partBytes || this.#end !== undefined) return;
    this.account.add(bytes - this.#partBytes);
    this.#partBytes = bytes;
    if (bytes > 0 && this.#isOverdrawn) this.end(etcdError("tooManyRequests"));
  }

  /** The client has sent all its requests. */
  onLastRequest(): void {
    if (!this.wantsRequests) return;
    if (this.#inbox !== undefined && this.#partBytes === 0) this.#inbox.complete();
    else this.end(new EtcdError(Code.internal, "grpc: the request is missing or cut short"));
  }

  send(answer: Answer): Promise<void> {
    if (this.account.isFarOverdrawn) this.end(etcdError("tooManyRequests"));
    if (this.#end !== undefined) return quietly(Promise.reject(this.#end));
    if (this.#sink.write(answer)) return this.#drain?.promise ?? settled;
    if (this.#drain === undefined) {
      const drain = { promise: settled, resolve: () => {}, reject: (_: Error) => {} };
      drain.promise = quietly(
        new Promise((resolve, reject) => Object.assign(drain, { resolve, reject })),
      );
      this.#drain = drain;
    }
    return this.#drain.promise;
  }

  include(work: Promise<unknown>): void {
    if (this.#workCount === 0) return void quietly(work);
    this.#workCount += 1;
    const onWorkDone = (): void => this.#onWorkDone();
    void work.catch(ignoreError).then(onWorkDone);
  }

  /** The sink takes messages again. */
  onDrain(): void {
    this.#drain?.resolve();
    this.#drain = undefined;
  }

  /** Ends the call, whatever its handler is doing. Does nothing if it is over. */
  end(status: EtcdError): void {
    if (this.#end !== undefined) return;
    const mayApply = this.method.isWrite && this.#phase === "running";
    // As `statusOfWrite` has it.
    this.#finish(mayApply ? new EtcdError(Code.failedPrecondition, status.message) : status);
    if (this.#phase === "receiving" || this.#phase === "postponed") this.#onSettled();
  }

  /** The client is gone. */
  cancel(): void {
    if (this.#end === undefined) this.end(etcdError("canceled"));
  }

  #run(input: Message | Inbox, request: Message | undefined): void {
    if (this.needsLeader && this.#deps.postpones(this, () => this.#run(input, request))) {
      this.#phase = "postponed";
      return this.#watchDeadline();
    }
    const refusal = this.#deps.refusalOf(this, request);
    if (refusal !== undefined) return this.end(refusal);
    this.#phase = "running";
    if (this.method.givesStream) this.#watchDeadline();
    try {
      this.method.run(input, this, this).then(
        (answer) => this.#onAnswer(answer),
        (thrown: unknown) => this.#onThrown(thrown),
      );
    } catch (thrown) {
      this.#onThrown(thrown);
    }
  }

  #onAnswer(answer: Answer | undefined): void {
    if (this.account.isFarOverdrawn) this.end(etcdError("tooManyRequests"));
    if (answer?.["parts"] instanceof Parts) {
      return void this.#deps
        .inTurn(() => this.#answerInParts(answer))
        .then(
          () => this.#onSettled(),
          (thrown: unknown) => this.#onThrown(thrown),
        );
    }
    if (this.#end === undefined) this.#finish(this.method.givesStream ? undefined : answer);
    this.#onSettled();
  }

  async #answerInParts(answer: Answer): Promise<void> {
    if (this.account.isFarOverdrawn) this.end(etcdError("tooManyRequests"));
    const steps = encodeInParts(this.#sink.notation, this.method.description.output, answer);
    while (this.#end === undefined) {
      const step = steps.next();
      if (step.done === true) this.#finish(new EncodedAnswer(step.value));
      else await nextIteration();
    }
  }

  #onThrown(thrown: unknown): void {
    if (this.#end === undefined) {
      const status = statusOf(thrown);
      if (status.code === Code.internal && status !== thrown) this.#deps.onError(thrown);
      const isLate = status.code === Code.unavailable && this.timeoutMs === 1;
      if (this.method.isWrite) this.#finish(statusOfWrite(thrown));
      else this.#finish(isLate ? deadlineExceeded() : status);
    }
    this.#onSettled();
  }

  #finish(outcome: Outcome): void {
    const end = outcome instanceof EtcdError ? outcome : finished;
    this.#end = end;
    clearTimeout(this.#timer);
    try {
      this.#sink.finish(outcome);
    } catch (thrown) {
      // The answer cannot be encoded.
      this.#deps.onError(thrown);
      this.#sink.finish(this.method.isWrite ? statusOfWrite(thrown) : statusOf(thrown));
    }
    this.#drain?.reject(end);
    this.#inbox?.fail(end);
    this.#controller?.abort(end);
  }

  #onSettled(): void {
    this.#phase = "settled";
    this.#onWorkDone();
  }

  #onWorkDone(): void {
    this.#workCount -= 1;
    if (this.#workCount > 0) return;
    this.account.add(-this.#partBytes - this.#requestBytes);
    this.#sink.setBusy(false);
    this.#deps.onDone(this);
  }

  #onTaken(bytes: number): void {
    this.#requestBytes -= bytes;
    this.account.add(-bytes);
    if (this.#inbox?.count === 0) this.#sink.hold(false);
  }

  /** Other calls need no timer, since all that they wait for has their `timeoutMs`. */
  #watchDeadline(): void {
    const { timeoutMs } = this;
    if (timeoutMs === undefined || timeoutMs >= 2 ** 31) return;
    this.#timer ??= setTimeout(() => this.end(deadlineExceeded()), timeoutMs);
  }
}

function deadlineExceeded(): EtcdError {
  return new EtcdError(Code.deadlineExceeded, "context deadline exceeded");
}

/** `promise`, whose rejection nobody has to handle. */
function quietly<Value>(promise: Promise<Value>): Promise<Value> {
  promise.catch(ignoreError);
  return promise;
}
