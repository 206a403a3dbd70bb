import type { IncomingMessage } from "node:http";
import { setTimeout as delay } from "node:timers/promises";
import { RaftError } from "@quorate/core";
import type { RawChange, RawWatch, Revision, WatchBatch, WatchRequest } from "@quorate/store";
import { ApiError } from "../api/error.ts";
import { keyRangeFields } from "../api/store/key-range.ts";
import { targetOf } from "../api/store/query-fields.ts";
import { eventIdOf, eventStreamType } from "../api/store/watch-events.ts";
import { badAnswer } from "../calls/decode.ts";
import type { AttemptOptions } from "../calls/request.ts";
import type { ClientRequests } from "../calls/requests.ts";
import { closedError, storeErrorOf } from "./errors.ts";
import { EventReader, type WatchEvent } from "./event-reader.ts";

/** Refusals that another attempt would not change. A watch outlasts all others. */
const lasting = new Set([
  "compacted",
  "unauthenticated",
  "forbidden",
  "permission_denied",
  "invalid_argument",
]);
/** The least time from one connection of a watch to the next, in milliseconds. */
const pauseMs = 250;

/** One response with events. */
interface Source {
  readonly endpoint: URL;
  readonly stream: IncomingMessage;
  readonly pieces: AsyncIterator<string, undefined>;
  readonly reader: EventReader;
}

/**
 * A watch over any number of connections, to any nodes. It reads only while `next` waits, so a slow reader
 * slows down the server's stream, and nothing piles up here.
 */
export class HttpWatch implements RawWatch {
  revision: Revision = 0;
  readonly #requests: ClientRequests;
  readonly #path: string;
  readonly #silenceMs: number;
  readonly #closing = new AbortController();
  #source: Source | undefined;
  #connectedAt = 0;
  /** The first changes of a revision whose others have not arrived yet. */
  #partial: RawChange[] = [];
  #isCurrent = false;
  #isWaiting = false;

  /** A node that says nothing for `silenceMs` is left for another. */
  constructor(requests: ClientRequests, request: WatchRequest, silenceMs: number) {
    const { from, only, previous } = request;
    const fromRevision = from === 0 ? undefined : from;
    const heartbeatMs = Math.floor(silenceMs / 3);
    this.#requests = requests;
    this.#silenceMs = silenceMs;
    this.#path = targetOf("/v1/watch", {
      ...keyRangeFields(request),
      fromRevision,
      only,
      previous,
      heartbeatMs,
    });
  }

  /** Makes the first connection. Rejects with an `ApiError`. */
  async begin(options: AttemptOptions): Promise<this> {
    this.revision = await this.#connect({}, options);
    return this;
  }

  async next(): Promise<WatchBatch | undefined> {
    if (this.#isWaiting) {
      throw new RaftError("invalid_argument", "await next() before calling it again");
    }
    this.#isWaiting = true;
    try {
      while (!this.#closing.signal.aborted) {
        if (this.#requests.isClosed) throw closedError();
        if (this.#source === undefined) await this.#reconnect();
        else {
          const batch = this.#batchOf(await this.#receive(this.#source));
          if (batch !== undefined) return batch;
        }
      }
      return undefined;
    } catch (error) {
      this.close();
      throw storeErrorOf(error);
    } finally {
      this.#isWaiting = false;
    }
  }

  close(): void {
    this.#closing.abort();
    this.#source?.stream.destroy();
  }

  /** Resolves with the revision after which the stream begins. */
  async #connect(headers: Record<string, string>, options: AttemptOptions): Promise<Revision> {
    this.#connectedAt = performance.now();
    const request = {
      method: "GET",
      path: this.#path,
      headers,
      need: "ready",
      lane: "stream",
    } as const;
    const reply = await this.#requests.call(request, options);
    const { stream, endpoint } = reply;
    const revision = Number(reply.headers["x-quorate-revision"]);
    const isWatch = reply.headers["content-type"]?.startsWith(eventStreamType) === true;
    if (!isWatch || !Number.isSafeInteger(revision) || stream === undefined) {
      stream?.destroy();
      throw badAnswer(reply);
    }
    const pieces: AsyncIterable<string, undefined> = stream.setEncoding("latin1");
    this.#source = {
      endpoint,
      stream,
      pieces: pieces[Symbol.asyncIterator](),
      reader: new EventReader(),
    };
    if (this.#closing.signal.aborted) stream.destroy();
    return revision;
  }

  async #reconnect(): Promise<void> {
    const { signal } = this.#closing;
    const [first] = this.#partial;
    const revision = first === undefined ? this.revision : first.entry.modRevision - 1;
    const headers = { "last-event-id": eventIdOf({ revision, count: this.#partial.length }) };
    try {
      await delay(Math.max(0, this.#connectedAt + pauseMs - performance.now()), undefined, {
        signal,
      });
      await this.#connect(headers, { signal, timeoutMs: 60_000 });
    } catch (error) {
      if (signal.aborted) return;
      if (!(error instanceof ApiError) || lasting.has(error.code)) throw error;
    }
  }

  /** The events in the next piece. Gives up a source that ends, breaks or stays silent. */
  async #receive({ endpoint, stream, pieces, reader }: Source): Promise<readonly WatchEvent[]> {
    const timer = setTimeout(() => stream.destroy(), this.#silenceMs);
    const piece = await pieces.next().catch(() => undefined);
    clearTimeout(timer);
    if (this.#closing.signal.aborted) return [];
    if (piece?.value === undefined) {
      this.#source = undefined;
      this.#requests.forget(endpoint);
      return [];
    }
    try {
      return reader.push(piece.value);
    } catch (cause) {
      const message = `${endpoint.origin} sent what is no event of a watch: does a proxy change it?`;
      throw new RaftError("malformed", message, { cause });
    }
  }

  /** The revisions that `events` complete; undefined if there is nothing to tell. */
  #batchOf(events: readonly WatchEvent[]): WatchBatch | undefined {
    const complete: RawChange[][] = [];
    const wasCurrent = this.#isCurrent;
    let { revision } = this;
    for (const { position, change, isCurrent } of events) {
      if (
        position.revision < revision ||
        (change !== undefined && change.entry.modRevision <= revision)
      ) {
        throw new RaftError(
          "malformed",
          `the watch went back behind revision ${revision}: a proxy must pass last-event-id on`,
        );
      }
      if (change !== undefined) this.#partial.push(change);
      if (position.count > 0) continue;
      complete.push(this.#partial);
      this.#partial = [];
      revision = position.revision;
      // Every stream begins as not current, which is no news.
      if (change !== undefined || isCurrent) this.#isCurrent = isCurrent;
    }
    this.revision = revision;
    const changes = complete.flat();
    const isCurrent = this.#isCurrent;
    return changes.length > 0 || (isCurrent && !wasCurrent)
      ? { changes, revision, isCurrent }
      : undefined;
  }
}
