import { ignoreError, isTransient, messageOf, RaftError, sameBytes } from "@quorate/core";
import { type CallOptions, type Scope, WaitQueue } from "@quorate/runtime";
import { eventsIn, eventStreamType, type ServerEvent } from "../api/event-parser.ts";
import { JsonFields } from "../api/json-fields.ts";
import { raftErrorOf } from "../api/raft-error.ts";
import { RequestSignal } from "../api/request-signal.ts";
import { dataIn, watchCountMax } from "../api/typed.ts";
import { utf8 } from "../api/utf8.ts";
import { badAnswer, decodeRefusal } from "../calls/decode.ts";
import { bodyBytesUsual, jsonBody, resultBytesMax, type Served } from "../calls/request.ts";
import type { RetryingRequests } from "../calls/retrying.ts";
import { networkScope } from "../calls/scope.ts";

/** A server that sends nothing for this many milliseconds is left for another. It sends a line every second. */
const silenceMs = 4000;
/** How long one request for a stream is tried, in milliseconds. */
const openingMs = 10_000;
/** The pause after a stream has failed, in milliseconds. */
const retryMs = 100;

/** One loop over a live query. */
interface Reader {
  readonly call: { readonly name: string; readonly data: string };
  readonly waiters: WaitQueue;
  latest: Uint8Array | undefined;
  failure: unknown;
}

/**
 * The live queries of one client. They share one stream, since a browser allows only six connections to a server.
 * The stream is replaced whenever it ends or a query is added. Each stream begins with linearizable reads, and the
 * one before it is no longer read, so no answer is older than an earlier one.
 */
export class RemoteWatches {
  readonly #requests: RetryingRequests;
  readonly #path: string;
  readonly #readers = new Set<Reader>();
  /** Ends the work on the present list of readers. */
  #stop = new RequestSignal();
  /** Why the last attempt to get a stream has failed. */
  #reason = "";

  constructor(requests: RetryingRequests, path: string) {
    this.#requests = requests;
    this.#path = path;
  }

  /** Yields the encoded results of a query, until the signal aborts. The timeout applies to the first. */
  async *follow(call: Reader["call"], options: CallOptions): AsyncGenerator<Uint8Array, void> {
    let scope = this.#requests.scopeOf(options);
    if (this.#readers.size >= watchCountMax) {
      throw new RaftError("busy", `a client can follow ${watchCountMax} queries: end some first`);
    }
    const calls = [call, ...Array.from(this.#readers, (other) => other.call)];
    if (calls.reduce((sum, { data }) => sum + data.length, 0) > bodyBytesUsual) {
      throw new RaftError(
        "too_large",
        "the arguments of a client's live queries have at most 384 KiB together",
      );
    }
    const reader: Reader = {
      call,
      waiters: new WaitQueue(),
      latest: undefined,
      failure: undefined,
    };
    this.#readers.add(reader);
    this.#stop.abort();
    void this.#keepStream((this.#stop = new RequestSignal()));
    try {
      for (let last: Uint8Array | undefined; scope.isRunning;) {
        const { latest, failure } = reader;
        if (latest !== undefined && (last === undefined || !sameBytes(latest, last))) {
          scope = networkScope(options.signal);
          yield (last = latest);
        } else if (failure === undefined) await this.#untilNews(reader, scope);
        // oxlint-disable-next-line typescript/only-throw-error -- it is thrown as it was caught
        else throw failure;
      }
    } catch (error) {
      if (scope.isRunning) throw error;
    } finally {
      this.#readers.delete(reader);
      if (this.#readers.size === 0) this.#stop.abort();
    }
  }

  #untilNews({ waiters }: Reader, scope: Scope): Promise<unknown> {
    const what = (): string => `the first answer${this.#reason && ` (${this.#reason})`}`;
    return scope.wait(what, (resolve, reject) => waiters.add(() => true, resolve, reject));
  }

  async #keepStream(signal: RequestSignal): Promise<void> {
    const scope = networkScope(signal);
    // Queries that begin together share their first request.
    await scope.sleep(0);
    while (scope.isRunning) {
      const readers = [...this.#readers].filter(({ failure }) => failure === undefined);
      if (readers.length === 0) return;
      try {
        await this.#read(await this.#open(readers, signal), readers, scope);
      } catch (thrown) {
        const error = raftErrorOf(thrown);
        if (!scope.isRunning) return;
        this.#reason = messageOf(error);
        if (isTransient(error)) await scope.sleep(retryMs);
        else for (const reader of readers) tell(reader, { failure: error });
      }
    }
  }

  #open(readers: readonly Reader[], signal: RequestSignal): Promise<Served> {
    const body = jsonBody({ calls: readers.map(({ call }) => call) });
    return this.#requests.call(
      { method: "POST", path: this.#path, body, isRead: true, need: "ready", lane: "stream" },
      { signal, timeoutMs: openingMs, onFailure: (reason) => (this.#reason = reason) },
    );
  }

  /** Resolves when the stream has had its time, and rejects if it ends in any other way. */
  async #read(reply: Served, readers: readonly Reader[], scope: Scope): Promise<void> {
    const { stream, endpoint, headers } = reply;
    try {
      if (!stream || headers["content-type"]?.startsWith(eventStreamType) !== true) {
        throw badAnswer({ ...reply, method: "GET" });
      }
      const chunks = eventsIn(stream, resultBytesMax);
      // An event for no query says that this server cannot go on.
      for (let isSound = false; ;) {
        const chunk = await scope.within(silenceMs, chunks.next().catch(ignoreError));
        if (!scope.isRunning) return;
        if (chunk?.done === true && isSound) return;
        if (chunk?.done !== false) break;
        for (const event of chunk.value) {
          isSound = event.id !== "";
          dispatch(event, readers);
        }
      }
      this.#requests.forget(endpoint);
      throw new RaftError("unavailable", `${endpoint.origin} has ended the stream`);
    } finally {
      stream?.destroy();
    }
  }
}

/** The id of an event is the place of its query in the request. */
function dispatch({ name, id, data }: ServerEvent, readers: readonly Reader[]): void {
  const reader = id === "" ? undefined : readers[Number(id)];
  if (reader === undefined) return;
  if (name === "message") tell(reader, { latest: dataIn(JsonFields.parse(data)) });
  if (name !== "end") return;
  const refusal = decodeRefusal({
    method: "GET",
    status: 200,
    headers: {},
    body: utf8.encode(data),
  });
  tell(reader, { failure: raftErrorOf(refusal) });
}

function tell(reader: Reader, news: Partial<Pick<Reader, "latest" | "failure">>): void {
  Object.assign(reader, news).waiters.notify();
}
