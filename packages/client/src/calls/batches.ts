import { whenAborted } from "@quorate/runtime";
import { batchCountMax, batchPath, decodeBatchedAnswer, encodeBatch } from "../api/batch.ts";
import { ApiError } from "../api/error.ts";
import { eventsIn } from "../api/event-parser.ts";
import { RequestSignal } from "../api/request-signal.ts";
import { progressEvents, progressHeader } from "../api/typed.ts";
import { lacksResource, OldServers, resultBytesMax } from "./request.ts";
import { Timeout } from "./timeout.ts";
import {
  type Exchange,
  ExchangeError,
  type Lane,
  type Reply,
  type Transport,
} from "./transport.ts";
import { utf8 } from "../api/utf8.ts";

/** How many connections a lane uses at once, and how many if their answers keep others waiting. */
const connectionCountUsual = 4;
const connectionCountMax = 8;
/** How long requests wait for the first further one, in milliseconds; twice that for the next, and so on. */
const waitMs = 200;
/** Longer than any request waits, in milliseconds. A batch ends with the last of its requests. */
const batchMsMax = 2 ** 31 - 1;

/**
 * Sends any number of requests over a few connections. A request that finds a free one leaves at once, as it
 * is. Those that have to wait leave together, as one batch.
 *
 * A request with `progressHeader` always leaves as a batch, in whose stream the server can say that it has begun.
 * From then on, that request is never overdue.
 */
export class Batches {
  readonly #transport: Transport;
  readonly #bytesMax: number;
  readonly #queues = new Map<string, Queue>();

  /** A batch has at most about `bytesMax`, and less for an endpoint that has refused one as too large. */
  constructor(transport: Transport, bytesMax: number) {
    this.#transport = transport;
    this.#bytesMax = bytesMax;
  }

  /** As `exchange`, but `timeoutMs` includes the wait for a connection. */
  exchange(call: Exchange): Promise<Reply> {
    const { endpoint, lane = "ordinary" } = call;
    const name = `${lane} ${endpoint.origin}`;
    let queue = this.#queues.get(name);
    if (queue === undefined) {
      queue = new Queue(this.#transport, endpoint, lane, this.#bytesMax);
      this.#queues.set(name, queue);
    }
    return queue.send(call);
  }
}

/** A request that has had to wait. */
class Waiting {
  readonly call: Exchange;
  readonly reply: Promise<Reply>;
  readonly #beganAt = performance.now();
  /** Whether the node may have it. */
  isSent = false;
  isOver = false;
  /** Whether it goes without a batch, since its answer may be too large for one. */
  isAlone = false;
  /** Called when it is over. */
  onEnd: (isAnswered: boolean) => void;
  readonly #overdue: Timeout | undefined;
  #settle: (result: Reply | ExchangeError) => void = () => {};

  constructor(call: Exchange, onEnd: () => void) {
    const { timeoutMs, wholeMs = timeoutMs, signal, onOverdue } = call;
    const giveUp = (reason: string) => () => this.end(new ExchangeError(reason, this.isSent));
    this.call = call;
    this.onEnd = onEnd;
    const timeout = new Timeout(wholeMs, giveUp(`no answer within ${Math.round(wholeMs)} ms`));
    if (timeoutMs < wholeMs) {
      this.#overdue = new Timeout(
        timeoutMs,
        onOverdue ?? giveUp(`no answer within ${Math.round(timeoutMs)} ms`),
      );
    }
    const unlisten = signal && whenAborted(signal, giveUp("aborted by the caller"));
    this.reply = new Promise((resolve, reject) => {
      this.#settle = (result) => {
        timeout.cancel();
        this.#overdue?.cancel();
        unlisten?.();
        if (result instanceof ExchangeError) reject(result);
        else resolve(result);
      };
    });
  }

  /**
   * The headers to send now. The time that the request has waited is taken off the server's
   * timeout, so that the server's verdict still arrives in time.
   */
  get headers(): Record<string, string> {
    const headers = { ...this.call.headers };
    const givenMs = Number(headers["x-quorate-timeout-ms"]);
    const leftMs = Math.max(1, Math.floor(givenMs - (performance.now() - this.#beganAt)));
    if (givenMs > 0) headers["x-quorate-timeout-ms"] = String(leftMs);
    return headers;
  }

  /** The server has begun to run it. */
  onBegun(): void {
    this.#overdue?.cancel();
  }

  end(result: Reply | ExchangeError): void {
    if (this.isOver) return;
    this.isOver = true;
    this.#settle(result);
    this.onEnd(!(result instanceof ExchangeError));
  }
}

/** The requests of one lane to one endpoint. */
class Queue {
  readonly #transport: Transport;
  readonly #endpoint: URL;
  readonly #lane: Lane;
  readonly #waiting = new Set<Waiting>();
  readonly #oldServers = new OldServers();
  #bytesMax: number;
  #busyCount = 0;
  #timeout: Timeout | undefined;

  constructor(transport: Transport, endpoint: URL, lane: Lane, bytesMax: number) {
    this.#bytesMax = bytesMax;
    this.#transport = transport;
    this.#endpoint = endpoint;
    this.#lane = lane;
  }

  send(call: Exchange): Promise<Reply> {
    const isFree = this.#busyCount < connectionCountUsual || this.#oldServers.areKnown;
    if ((isFree && !this.#needsBatch(call)) || call.signal?.aborted === true) {
      return this.#occupy(this.#transport.exchange(call));
    }
    const request: Waiting = new Waiting(call, () => {
      this.#waiting.delete(request);
      this.#keepTime();
    });
    this.#waiting.add(request);
    this.#flush();
    return request.reply;
  }

  /** A call that is too large for a batch goes without one, since the batch's own bytes might get it refused. */
  #needsBatch(call: Exchange): boolean {
    return (
      call.headers?.[progressHeader] !== undefined &&
      bytesOf(call) <= this.#bytesMax &&
      !this.#oldServers.areKnown
    );
  }

  async #occupy<T>(work: Promise<T>): Promise<T> {
    this.#busyCount += 1;
    try {
      return await work;
    } finally {
      this.#busyCount -= 1;
      if (this.#busyCount < connectionCountUsual) this.#flush();
    }
  }

  /** A few calls that wait long, as for a future revision, must not hold up all others. */
  #keepTime(): void {
    if (this.#waiting.size === 0) {
      this.#timeout?.cancel();
      this.#timeout = undefined;
      return;
    }
    const furtherCount = Math.max(0, this.#busyCount - connectionCountUsual);
    this.#timeout ??= new Timeout(waitMs * (1 + furtherCount), () => {
      this.#timeout = undefined;
      this.#flush(connectionCountMax);
    });
  }

  /** Sends what waits, over up to `countMax` connections in all. */
  #flush(countMax = connectionCountUsual): void {
    while (this.#waiting.size > 0 && this.#busyCount < countMax) {
      void this.#occupy(this.#carry(this.#take()));
    }
    this.#keepTime();
  }

  /** The oldest requests that fit in one batch; at least one. */
  #take(): readonly Waiting[] {
    const taken: Waiting[] = [];
    let bytes = 0;
    for (const request of this.#waiting) {
      bytes += bytesOf(request.call);
      if (taken.length === batchCountMax || (taken.length > 0 && bytes > this.#bytesMax)) break;
      taken.push(request);
      this.#waiting.delete(request);
    }
    return taken;
  }

  /** Sends `requests` over one connection, until all are over. Never rejects. */
  async #carry(requests: readonly Waiting[]): Promise<void> {
    const unwanted = new RequestSignal();
    let leftCount = requests.length;
    let lingering: Timeout | undefined;
    for (const request of requests) {
      request.isSent = true;
      request.onEnd = (isAnswered) => {
        if (--leftCount > 0) return;
        // The end of the response is near, after which the connection can be used again.
        if (isAnswered) lingering = new Timeout(waitMs, () => unwanted.abort());
        else unwanted.abort();
      };
    }
    try {
      const [first, second] = requests;
      const isBatch = first === undefined || second !== undefined;
      if (isBatch || (!first.isAlone && this.#needsBatch(first.call))) {
        await this.#batch(requests, unwanted);
      } else {
        const { call, headers } = first;
        const rest = { timeoutMs: batchMsMax, wholeMs: undefined, signal: unwanted };
        first.end(await this.#transport.exchange({ ...call, headers, ...rest }));
      }
    } catch (error) {
      const failure =
        error instanceof ExchangeError ? error : new ExchangeError("the answer is cut short", true);
      for (const request of requests) request.end(failure);
    } finally {
      lingering?.cancel();
    }
  }

  async #batch(requests: readonly Waiting[], signal: RequestSignal): Promise<void> {
    const items = requests.map(({ call: { method, path, body = new Uint8Array(0) }, headers }) => {
      return { method, path, headers, body };
    });
    const reply = await this.#transport.exchange({
      endpoint: this.#endpoint,
      lane: this.#lane,
      method: "POST",
      path: batchPath,
      headers: { "content-type": "application/json" },
      body: encodeBatch(items),
      isStreamed: true,
      timeoutMs: batchMsMax,
      signal,
    });
    const { stream } = reply;
    if (lacksResource(reply.status)) {
      this.#oldServers.note();
      return this.#resend(requests.map((request) => [request]));
    }
    if (reply.status === 413) {
      // A proxy or a body parser has a lower limit, which each of the requests may meet by itself.
      const bytes = requests.reduce((sum, { call }) => sum + bytesOf(call), 0);
      this.#bytesMax = Math.min(this.#bytesMax, bytes / 2);
      const half = Math.ceil(requests.length / 2);
      return this.#resend([requests.slice(0, half), requests.slice(half)]);
    }
    if (stream === undefined) {
      for (const request of requests) request.end({ ...reply, method: request.call.method });
      return;
    }
    if (signal.aborted) stream.destroy();
    else whenAborted(signal, () => stream.destroy());
    try {
      await answerFrom(stream, requests);
    } catch (error) {
      if (!(error instanceof ApiError)) throw error;
      stream.destroy();
      return this.#separate(requests);
    }
    if (requests.some(({ isOver }) => !isOver)) {
      throw new ExchangeError("an answer is missing", true);
    }
  }

  /**
   * An answer to one of `requests` was too long for an event, and would be so again. Queries are repeated alone,
   * where an answer has no limit. Any other request may have had an effect, so only its caller can repeat it.
   */
  #separate(requests: readonly Waiting[]): void {
    for (const request of requests) {
      request.isAlone = request.call.headers?.[progressHeader] !== undefined;
      if (!request.isAlone) request.end(new ExchangeError("the answer is cut short", true));
    }
    this.#resend(requests.map((request) => [request]));
  }

  /** Sends each of `parts` over a connection of its own, after they have failed as one batch. */
  #resend(parts: readonly (readonly Waiting[])[]): void {
    for (const part of parts) {
      const left = part.filter(({ isOver }) => !isOver);
      if (left.length > 0) void this.#occupy(this.#carry(left));
    }
  }
}

/** Ends each of `requests` whose answer is in `stream`. Throws an `ApiError` for an event that it cannot read. */
async function answerFrom(
  stream: AsyncIterable<Uint8Array>,
  requests: readonly Waiting[],
): Promise<void> {
  for await (const events of eventsIn(stream, resultBytesMax)) {
    for (const { name, id, data } of events) {
      if (name === progressEvents.begun) requests[Number(id)]?.onBegun();
      if (name !== "message") continue;
      const { status, isReplay, json, ...answer } = decodeBatchedAnswer(data);
      const request = requests[answer.request];
      const headers = isReplay ? { "x-quorate-replayed": "true" } : {};
      request?.end({ method: request.call.method, status, headers, body: utf8.encode(json) });
    }
  }
}

/** Roughly how many bytes `call` takes in a batch. */
function bytesOf({ path, body }: Exchange): number {
  return 256 + path.length + (body?.length ?? 0);
}
