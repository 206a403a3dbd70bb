import { ignoreError, RaftError } from "@quorate/core";
import { ApiError } from "../api/error.ts";
import { EventParser, eventStreamType, type ServerEvent } from "../api/event-parser.ts";
import { JsonFields } from "../api/json-fields.ts";
import { raftErrorOf } from "../api/raft-error.ts";
import { RequestSignal } from "../api/request-signal.ts";
import { dataIn, progressEvents, progressHeader } from "../api/typed.ts";
import { utf8 } from "../api/utf8.ts";
import { decodeRefusal } from "../calls/decode.ts";
import { jsonBody, resultBytesMax, type Served } from "../calls/request.ts";
import type { RetryingRequests } from "../calls/retrying.ts";
import { networkScope } from "../calls/scope.ts";
import { Timeout } from "../calls/timeout.ts";

/** A server that sends nothing for this many milliseconds is left for another. It sends a line every second. */
const silenceMs = 4000;
/** How much longer a server may be silent that has begun to run queries, in milliseconds. */
const runningMs = 60_000;
/** How long one request for a stream is tried, in milliseconds. */
const openingMs = 10_000;
/** An answer in the middle of which this many streams in a row have ended is too large for the connection. */
const cutCountMax = 5;

/** What is known about a live query. */
export interface News {
  /** The encoded result. */
  readonly latest?: Uint8Array | undefined;
  /** The error that has ended the query. */
  readonly failure?: unknown;
  /** Undefined until the first attempt has succeeded or failed. */
  readonly isCurrent?: boolean;
  /** Why the last attempt has failed. */
  readonly reason?: string;
}

/** One live query, as a stream sees it. */
export interface Reader {
  readonly call: { readonly name: string; readonly data: string };
  /** How many streams have ended within an answer to it, since the last whole answer. */
  cutCount: number;
  tell(news: News): void;
}

/** One request for the answers to some live queries. Each query begins with a linearizable read. */
export class WatchStream {
  /** The queries that still listen. */
  readonly readers: Set<Reader>;
  readonly signal: RequestSignal = new RequestSignal();
  /** The id of an event is the place of its query in this list. */
  readonly #asked: readonly Reader[];
  readonly #answered = new Set<Reader>();
  readonly #onAnswered: () => void;
  readonly #beganMs = performance.now();
  #answeredMs = this.#beganMs;
  readonly #parser = new EventParser(resultBytesMax);
  /** The beginning of the line that is arriving, and the query whose event that line belongs to. */
  #line = "";
  #arriving: Reader | undefined;
  /** Whether the server has said that it runs queries, which may block its event loop. */
  #isRunning = false;
  /** Whether the last event was for a query. An `end` for no query says that the server cannot go on. */
  #isSound = false;

  /** `onAnswered` is called after the first event for each query. */
  constructor(readers: readonly Reader[], onAnswered: () => void) {
    this.readers = new Set(readers);
    this.#asked = readers;
    this.#onAnswered = onAnswered;
  }

  /** Whether every query has had its first answer. */
  get isAnswered(): boolean {
    return this.readers.isSubsetOf(this.#answered);
  }

  /** How long the first answers have taken so far, in milliseconds. */
  get firstAnswersMs(): number {
    return (this.isAnswered ? this.#answeredMs : performance.now()) - this.#beganMs;
  }

  /** Resolves when the stream has had its time, or the signal aborts. Rejects if it ends in any other way. */
  async run(requests: RetryingRequests, path: string): Promise<void> {
    const doubt = (news: News = {}): void => {
      for (const reader of this.readers.difference(this.#answered)) {
        reader.tell({ ...news, isCurrent: false });
      }
    };
    // A query that comes from another stream counts as current, unless this one is slow or fails.
    const timeout = new Timeout(silenceMs, doubt);
    const body = jsonBody({ calls: this.#asked.map(({ call }) => call) });
    const headers = { [progressHeader]: "1" };
    let reply: Served | undefined;
    try {
      reply = await requests.call(
        { method: "POST", path, headers, body, isRead: true, need: "ready", lane: "stream" },
        { signal: this.signal, timeoutMs: openingMs, onFailure: (reason) => doubt({ reason }) },
      );
      if (await this.#read(reply)) return;
      requests.forget(reply.endpoint);
      throw new RaftError("unavailable", `${reply.endpoint.origin} has ended the stream`);
    } finally {
      timeout.cancel();
      reply?.stream?.destroy();
    }
  }

  /** Resolves with whether the server has served well to the end. */
  async #read({ stream, endpoint, headers }: Served): Promise<boolean> {
    if (!stream || headers["content-type"]?.startsWith(eventStreamType) !== true) {
      const reason = `other software has answered at ${endpoint.origin}: check the URL`;
      throw new RaftError("invalid_argument", reason);
    }
    const scope = networkScope(this.signal);
    const [chunks, decoder] = [stream[Symbol.asyncIterator](), new TextDecoder()];
    for (;;) {
      const next = chunks.next().catch((error: unknown) => {
        ignoreError(error);
        return "broken" as const;
      });
      let chunk = await scope.within(silenceMs, next);
      if (chunk === undefined && this.#isRunning) {
        const reason = `${endpoint.origin} is still running a query`;
        for (const reader of this.readers) reader.tell({ isCurrent: false, reason });
        chunk = await scope.within(runningMs, next);
      }
      if (!scope.isRunning) return true;
      if (chunk === undefined) return false;
      if (chunk === "broken" || chunk.done === true) {
        if (this.#arriving && ++this.#arriving.cutCount >= cutCountMax) this.#refuseAnswer();
        return chunk !== "broken" && this.#isSound && this.isAnswered;
      }
      if (!this.#take(decoder.decode(chunk.value, { stream: true }))) return true;
    }
  }

  /** Returns false if an answer is too large, after which the rest of the stream is not worth fetching. */
  #take(text: string): boolean {
    // The parser gets single lines, since it does not tell the id of an event that it refuses.
    for (const part of text.match(/[^\n]+\n?|\n/g) ?? []) {
      let events: readonly ServerEvent[];
      try {
        events = this.#parser.push(part);
      } catch (error) {
        if (!(error instanceof ApiError) || this.#arriving === undefined) throw error;
        this.#refuseAnswer();
        return false;
      }
      this.#line = (this.#line + part).slice(0, 16);
      if (!part.endsWith("\n")) continue;
      const [, id] = /^id: ?(\d+)/.exec(this.#line) ?? [];
      if (id !== undefined) this.#arriving = this.#asked[Number(id)];
      this.#line = "";
      for (const event of events) this.#dispatch(event);
    }
    return true;
  }

  #refuseAnswer(): void {
    const reason = "an answer of this live query is too large to arrive: ask for less at a time";
    this.#tell(this.#arriving, { failure: new RaftError("too_large", reason), isCurrent: false });
  }

  #dispatch({ name, id, data }: ServerEvent): void {
    const reader = this.#arriving;
    this.#arriving = undefined;
    if (name === progressEvents.begun) this.#isRunning = true;
    else if (name === progressEvents.idle) {
      this.#isRunning = false;
      for (const each of this.#answered) this.#tell(each, { isCurrent: true });
    } else this.#isSound = id !== "";
    if (reader === undefined) return;
    if (name === "message") {
      this.#tell(reader, { latest: dataIn(JsonFields.parse(data)), isCurrent: true });
    } else if (name === "end") {
      const reply = { method: "GET", status: 200, headers: {}, body: utf8.encode(data) } as const;
      this.#tell(reader, { failure: raftErrorOf(decodeRefusal(reply)), isCurrent: false });
    }
    if (this.#answered.has(reader)) return;
    this.#answered.add(reader);
    this.#answeredMs = performance.now();
    this.#onAnswered();
  }

  #tell(reader: Reader | undefined, news: News): void {
    if (reader === undefined || !this.readers.has(reader)) return;
    if (news.latest !== undefined) reader.cutCount = 0;
    reader.tell(news);
  }
}
