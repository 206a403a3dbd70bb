import type { IncomingMessage, ServerResponse } from "node:http";
import { setImmediate as nextIteration } from "node:timers/promises";
import { ApiError } from "@quorate/client";
import {
  apiErrorOf,
  decodeWatchList,
  endEvent,
  eventStreamType,
  type QueryFields,
  resourceOf,
  splitTarget,
  watchIn,
} from "@quorate/client/internal";
import { ignoreError } from "@quorate/core";
import { TimeSlicer, type WatchRequest } from "@quorate/store";
import { clientAddressOf } from "./admission/client-address.ts";
import type { HttpAnswer } from "./answer.ts";
import { Backlog } from "./backlog.ts";
import { endStream, streamHead } from "./event-stream.ts";
import { catchUp, type KvReplica } from "./kv-calls.ts";
import type { StoreCall } from "./store-calls.ts";
import { type BegunWatch, concernsOneWatch, WatchStream } from "./watch-stream.ts";

/** How many watches all streams of a node may have together, and those of one client address. */
const watchCountMax = 200_000;
const watchesPerClientMax = 100_000;

/** For how long the streams may write before the event loop turns, in microseconds. */
const sliceUs = 4000;

/** Which streams of watches a server keeps. */
export interface WatchRules {
  readonly countMax: number;
  readonly perClientMax: number;
  /** How long they last on a node that cannot follow a leader, in milliseconds; undefined for the default. */
  readonly leaderlessMs: number | undefined;
  /** Throws unless `request` may still be served. */
  check(request: IncomingMessage): void;
}

/** What a client asks to watch. */
export interface AskedWatch {
  readonly request: WatchRequest;
  /** How many changes of the first revision the client already has. */
  readonly count: number;
  readonly heartbeatMs: number;
}

/**
 * Parses the watch that a query asks for. `lastEventId`, unless empty, overrides where the watch
 * starts. Throws `invalid_argument` if either is malformed.
 */
export function askedWatchOf(query: QueryFields, lastEventId: string): AskedWatch {
  return { ...watchIn(query, lastEventId), heartbeatMs: heartbeatMsOf(query) };
}

/** Takes the last parameter of `query`. */
function heartbeatMsOf(query: QueryFields): number {
  const heartbeatMs = query.integer("heartbeatMs", 100) ?? 10_000;
  if (heartbeatMs > 60_000) throw query.invalid("heartbeatMs", "must be at most 60000");
  query.finish();
  return heartbeatMs;
}

/** A response with watches. */
interface Entry {
  /** The address of its client. */
  readonly client: string;
  readonly watchCount: number;
  /** Undefined until they have begun. */
  stream?: WatchStream;
}

/** The watches of a server: begins them, counts them, and ends those that it should no longer serve. */
export class HttpWatches {
  readonly #replica: KvReplica;
  readonly #rules: WatchRules;
  readonly #open = new Map<ServerResponse, Entry>();
  readonly #shares = {
    slicer: new TimeSlicer(sliceUs, { defer: (work) => void nextIteration().then(work) }),
    backlog: new Backlog(),
  };
  #timer: NodeJS.Timeout | undefined;
  /** When the node last had all that the group had. */
  #caughtUpAt = 0;

  constructor(replica: KvReplica, rules: WatchRules) {
    this.#replica = replica;
    this.#rules = rules;
  }

  get count(): number {
    return this.#open.size;
  }

  /** Begins a watch, which lasts as long as `response`. */
  async answer(call: StoreCall, response: ServerResponse): Promise<HttpAnswer> {
    const { lossFrom, checkRead, query, options } = call;
    const { request, count, heartbeatMs } = askedWatchOf(query, lastEventIdOf(response.req) ?? "");
    const entry = this.#enter(response, 1);
    if (request.from !== undefined) {
      // A node that is cut off would call the watch current.
      await catchUp(this.#replica, options);
      checkRead(request);
      const loss = lossFrom(request.from);
      if (loss !== undefined) throw loss;
    }
    const begun = await begin(call, request, count);
    const stream = new WatchStream(response, [begun], false);
    begun.check();
    return {
      ...streamHead,
      headers: { ...streamHead.headers, "x-quorate-revision": String(begun.start.revision) },
      body: this.#bodyOf(response, entry, stream, heartbeatMs),
    };
  }

  /** Begins the watches in the body of a request, on one stream. Each may be refused, or end, by itself. */
  async answerShared(call: StoreCall, response: ServerResponse): Promise<HttpAnswer> {
    const heartbeatMs = heartbeatMsOf(call.query);
    const listed = decodeWatchList(call.body);
    const entry = this.#enter(response, listed.length);
    await catchUp(this.#replica, call.options);
    const { format, revision } = call.status();
    // That one read serves them all, unless the group has no revisions yet.
    const now = format.used > 1 ? revision + 1 : undefined;
    const watches = await Promise.all(
      listed.map(({ request, count, orLater }) => {
        const { from } = request;
        const isNow = from === undefined || (orLater && call.lossFrom(from) !== undefined);
        const beginning = isNow
          ? begin(call, { ...request, from: now }, 0)
          : begin(call, request, count);
        return beginning.catch((error: unknown) => apiErrorOf(error, "read"));
      }),
    );
    const stream = new WatchStream(response, watches, true);
    const refusal = watches.find((each) => each instanceof ApiError && !concernsOneWatch(each));
    if (refusal instanceof ApiError) throw refusal;
    return { ...streamHead, body: this.#bodyOf(response, entry, stream, heartbeatMs) };
  }

  /** Ends the watches that the rules no longer allow. */
  review(): void {
    for (const response of this.#begun()) {
      try {
        this.#rules.check(response.req);
        this.#open.get(response)?.stream?.review();
      } catch (error) {
        endStream(response, apiErrorOf(error, "read"));
      }
    }
  }

  /** Throws if the request may no longer be served. */
  #bodyOf(
    response: ServerResponse,
    entry: Entry,
    stream: WatchStream,
    heartbeatMs: number,
  ): () => Promise<void> {
    this.#caughtUpAt = performance.now();
    this.#rules.check(response.req);
    entry.stream = stream;
    return () => {
      stream.review();
      return stream.run(heartbeatMs, this.#shares);
    };
  }

  #begun(): readonly ServerResponse[] {
    return [...this.#open.keys()].filter((response) => response.headersSent);
  }

  #enter(response: ServerResponse, watchCount: number): Entry {
    if (response.destroyed) throw new ApiError("aborted", "the connection has ended");
    const entry = { client: clientAddressOf(response.req.socket.remoteAddress), watchCount };
    const all = [...this.#open.values()];
    const own = all.filter(({ client }) => client === entry.client);
    checkCapacity("this node", all, watchCount, [this.#rules.countMax, watchCountMax]);
    checkCapacity("this address", own, watchCount, [this.#rules.perClientMax, watchesPerClientMax]);
    this.#open.set(response, entry);
    this.#timer ??= this.#keepLooking();
    response.once("close", () => {
      this.#open.delete(response);
      if (this.#open.size > 0) return;
      clearInterval(this.#timer);
      this.#timer = undefined;
    });
    return entry;
  }

  /**
   * Ends all watches once no read has succeeded for a while. Unlike asking who leads, that also finds a node
   * that hears its leader but cannot follow it.
   */
  #keepLooking(): NodeJS.Timeout {
    const timeoutMs =
      this.#rules.leaderlessMs ?? Math.max(3_000, 3 * this.#replica.status().electionTimeoutMs);
    const look = async (): Promise<void> => {
      try {
        await catchUp(this.#replica, { timeoutMs });
        this.#caughtUpAt = performance.now();
      } catch (error) {
        ignoreError(error);
        if (performance.now() - this.#caughtUpAt < timeoutMs) return;
        const message =
          `this node has not followed a leader for ${Math.round(timeoutMs)} ms: ` +
          "continue at another";
        for (const response of this.#begun()) {
          endStream(response, new ApiError("unavailable", message));
        }
      }
    };
    return setInterval(() => void look(), timeoutMs / 3).unref();
  }
}

async function begin(call: StoreCall, request: WatchRequest, count: number): Promise<BegunWatch> {
  const watch = await call.store.watch(request, call.options);
  const revision = request.from === undefined ? watch.revision : request.from - 1;
  return { watch, start: { revision, count }, check: () => call.checkRead(request) };
}

/** Throws `busy` unless `who`, which has `entries`, may have another with `watchCount` watches. */
function checkCapacity(
  who: string,
  entries: readonly Entry[],
  watchCount: number,
  [streamsMax, watchesMax]: readonly [streams: number, watches: number],
): void {
  const advice = "watch a prefix instead of its keys";
  if (entries.length >= streamsMax) {
    const more = "or allow the node more connections";
    throw new ApiError("busy", `${who} has ${streamsMax} streams of watches: ${advice}, ${more}`);
  }
  if (entries.reduce((sum, each) => sum + each.watchCount, watchCount) > watchesMax) {
    throw new ApiError("busy", `${who} may have ${watchesMax} watches: ${advice}`);
  }
}

/**
 * An `EventSource` gives up for good at any status but 200. So it gets a refusal that may pass as a stream
 * that ends at once. Undefined for all other requests and errors.
 */
export function refusalAsStream(request: IncomingMessage, error: ApiError): HttpAnswer | undefined {
  const mayPass = [429, 503, 507].includes(error.status) || error.code === "removed";
  if (!mayPass || request.headers.accept !== eventStreamType) return undefined;
  const kind = resourceOf(splitTarget(request.url ?? "").path)?.kind;
  if (kind !== "watch" && kind !== "group") return undefined;
  return { ...streamHead, body: Buffer.from(endEvent(error, lastEventIdOf(request))) };
}

function lastEventIdOf({ headers }: IncomingMessage): string | undefined {
  return headers["last-event-id"]?.toString();
}
