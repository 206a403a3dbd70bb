import type { IncomingMessage, ServerResponse } from "node:http";
import { ApiError } from "@quorate/client";
import {
  allKeys,
  apiErrorOf,
  choiceIn,
  endEvent,
  eventStreamType,
  keyRangeIn,
  parseEventId,
  type QueryFields,
  resourceOf,
  splitTarget,
} from "@quorate/client/internal";
import { CompactedError, type WatchRequest } from "@quorate/store";
import { clientAddressOf } from "./admission/client-address.ts";
import type { HttpAnswer } from "./answer.ts";
import { catchUp, type KvReplica } from "./kv-calls.ts";
import type { StoreCall } from "./store-calls.ts";
import { endStream, WatchStream } from "./watch-stream.ts";

/** Which watches a server keeps. */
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
  /** How many changes of the first revision it already has. */
  readonly count: number;
  readonly heartbeatMs: number;
}

/** The watch in a query. `lastEventId`, unless empty, overrides its start. Throws `invalid_argument`. */
export function askedWatchOf(query: QueryFields, lastEventId: string): AskedWatch {
  const request = {
    ...keyRangeIn(query, allKeys),
    from: query.integer("fromRevision", 1),
    only: choiceIn(query, "only", ["put", "delete"]),
    previous: query.boolean("previous"),
  };
  const heartbeatMs = query.integer("heartbeatMs", 100) ?? 10_000;
  if (heartbeatMs > 60_000) throw query.invalid("heartbeatMs", "must be at most 60000");
  query.finish();
  if (lastEventId === "") return { request, count: 0, heartbeatMs };
  const { revision, count } = parseEventId(lastEventId);
  return { request: { ...request, from: revision + 1 }, count, heartbeatMs };
}

/** The watches of a server: begins them, counts them, and ends those that it should no longer serve. */
export class HttpWatches {
  readonly #replica: KvReplica;
  readonly #rules: WatchRules;
  /** Also those that have not begun yet, each with the address of its client. */
  readonly #open = new Map<ServerResponse, string>();
  /** What throws once the rules of the store no longer allow a watch. */
  readonly #checks = new WeakMap<ServerResponse, () => void>();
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
  async answer(
    { store, status, checkRead, query, options }: StoreCall,
    response: ServerResponse,
  ): Promise<HttpAnswer> {
    const { request, count, heartbeatMs } = askedWatchOf(query, lastEventIdOf(response.req) ?? "");
    this.#enter(response);
    if (request.from !== undefined) {
      // A node that is cut off would call the watch current.
      await catchUp(this.#replica, options);
      checkRead(request);
      const { compactedRevision, restoredRevision = 0 } = status();
      if (request.from < compactedRevision) {
        throw new CompactedError(compactedRevision, request.from < restoredRevision);
      }
    }
    const watch = await store.watch(request, options);
    this.#caughtUpAt = performance.now();
    if (this.#open.has(response)) response.once("close", () => watch.close());
    else watch.close();
    this.#checks.set(response, () => checkRead(request));
    this.#check(response);
    const start = {
      revision: request.from === undefined ? watch.revision : request.from - 1,
      count,
    };
    return {
      ...streamHead,
      headers: { ...streamHead.headers, "x-quorate-revision": String(start.revision) },
      body: () => new WatchStream(response, watch, start, heartbeatMs).run(),
    };
  }

  /** Ends the watches that the rules no longer allow. */
  review(): void {
    for (const response of this.#begun()) {
      try {
        this.#check(response);
      } catch (error) {
        endStream(response, apiErrorOf(error, "read"));
      }
    }
  }

  #check(response: ServerResponse): void {
    this.#rules.check(response.req);
    this.#checks.get(response)?.();
  }

  #begun(): readonly ServerResponse[] {
    return [...this.#open.keys()].filter((response) => response.headersSent);
  }

  #enter(response: ServerResponse): void {
    if (response.destroyed) throw new ApiError("aborted", "the connection has ended");
    const { countMax, perClientMax } = this.#rules;
    const client = clientAddressOf(response.req.socket.remoteAddress);
    const advice = "watch a prefix instead of its keys, or allow the node more connections";
    if (this.#open.size >= countMax) {
      throw new ApiError("busy", `this node serves ${countMax} watches: ${advice}`);
    }
    if ([...this.#open.values()].filter((each) => each === client).length >= perClientMax) {
      throw new ApiError("busy", `this address has ${perClientMax} watches: ${advice}`);
    }
    this.#open.set(response, client);
    this.#timer ??= this.#keepLooking();
    response.once("close", () => {
      this.#open.delete(response);
      if (this.#open.size > 0) return;
      clearInterval(this.#timer);
      this.#timer = undefined;
    });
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
      } catch {
        if (performance.now() - this.#caughtUpAt < timeoutMs) return;
        const message = `this node has not followed a leader for ${timeoutMs} ms: continue at another`;
        for (const response of this.#begun()) {
          endStream(response, new ApiError("unavailable", message));
        }
      }
    };
    return setInterval(() => void look(), timeoutMs / 3);
  }
}

/** The head of every stream of events. */
export const streamHead: Omit<HttpAnswer, "body"> = {
  status: 200,
  index: undefined,
  contentType: eventStreamType,
  headers: {
    // Proxies must neither compress nor collect events, and the next attempt may reach another node.
    "cache-control": "no-store, no-transform",
    "x-accel-buffering": "no",
    connection: "close",
  },
};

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
