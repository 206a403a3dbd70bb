import type { IncomingMessage } from "node:http";
import { asError, RaftError } from "@quorate/core";
import { changeBytesOf } from "@quorate/store";
import { ApiError } from "../api/error.ts";
import { eventStreamType } from "../api/event-parser.ts";
import { keyRangeFields } from "../api/store/key-range.ts";
import { targetOf } from "../api/store/query-fields.ts";
import { encodeWatchList, lastEventIdOf, type ListedWatch } from "../api/store/watch-list.ts";
import { badAnswer } from "../calls/decode.ts";
import { incomingOf } from "../calls/exchange.ts";
import { type ClientRequest, lacksResource } from "../calls/request.ts";
import type { ClientRequests } from "../calls/requests.ts";
import { Timeout } from "../calls/timeout.ts";
import { EventReader, type WatchEvent } from "./event-reader.ts";
import type { HttpWatch, Subscription } from "./watch.ts";

/** Refusals that another attempt would not change. A watch outlasts all others. */
const lasting = new Set([
  "compacted",
  "unauthenticated",
  "forbidden",
  "permission_denied",
  "invalid_argument",
]);
/** How long one request for a stream is tried, in milliseconds. Then its watches make another. */
const openingMs = 60_000;
/**
 * How long a request for a stream is tried if all its watches are in the background, in
 * milliseconds. After that time, the watches end.
 */
const backgroundOpeningMs = 5000;

/** What a stream needs of its store. */
export interface StreamDeps {
  readonly requests: ClientRequests;
  /** A node that says nothing for so many milliseconds is left for another. */
  readonly silenceMs: number;
  readonly clock: { now(): number };
  /** Hears why a stream has not begun yet. */
  readonly onFailure: (reason: string) => void;
  /** Called when the stream has begun, has lost a watch, or has become wasteful. */
  onChange(): void;
  /**
   * Called when the stream ends. `unwanted` means that it has no watch left, and `unsupported` that
   * the server has no shared streams.
   */
  onEnd(stream: WatchStream, end: "unwanted" | "unsupported" | "failed"): void;
}

/** One response with the events of some watches. It is always read, whatever their readers do. */
export class WatchStream {
  /** When its first event arrived. */
  beganAt: number | undefined;
  /** What the watches that it still has take in a request, in bytes. */
  requestBytes = 0;
  readonly #deps: StreamDeps;
  readonly #isShared: boolean;
  /** By their place in the request. */
  readonly #subscriptions = new Map<number, Subscription>();
  readonly #askedCount: number;
  readonly #closing = new AbortController();
  #response: IncomingMessage | undefined;
  #silence: Timeout | undefined;
  /** How much has come for watches that have left. */
  #unwantedBytes = 0;
  /** How many of its watches keep the process alive. */
  #foregroundCount = 0;

  /** Unless it `isShared`, it has one watch, and a server of any version serves it. */
  constructor(deps: StreamDeps, watches: readonly HttpWatch[], isShared: boolean) {
    const listed = watches.map((watch) => watch.rest);
    this.#deps = deps;
    this.#isShared = isShared;
    this.#askedCount = watches.length;
    for (const [place, watch] of watches.entries()) {
      this.requestBytes += watch.requestBytes;
      if (!watch.isBackground) this.#foregroundCount += 1;
      this.#subscriptions.set(
        place,
        watch.subscribe(() => this.#remove(place, watch)),
      );
    }
    this.#open(listed).catch((error: unknown) => this.#onRefusal(error));
  }

  get watches(): readonly HttpWatch[] {
    return Array.from(this.#subscriptions.values(), ({ watch }) => watch);
  }

  /** Whether its watches may move: none is moving, and none would have to repeat a long catching up. */
  get isSettled(): boolean {
    for (const { watch } of this.#subscriptions.values()) if (!watch.isSettled) return false;
    return true;
  }

  /** Whether the watches that have left cost more than it would to move the others. */
  get isWasteful(): boolean {
    const isMostlyLeft = this.#askedCount > 2 * this.#subscriptions.size + 16;
    return isMostlyLeft || this.#unwantedBytes > 65_536 + 4 * this.requestBytes;
  }

  async #open(listed: readonly ListedWatch[]): Promise<void> {
    const { requests, silenceMs, onFailure } = this.#deps;
    const heartbeatMs = Math.floor(silenceMs / 3);
    const [only] = listed;
    const request =
      this.#isShared || only === undefined
        ? sharedRequest(listed, heartbeatMs)
        : ownRequest(only, heartbeatMs);
    const { signal } = this.#closing;
    const timeoutMs = this.#foregroundCount > 0 ? openingMs : backgroundOpeningMs;
    const reply = await requests.call(request, { signal, timeoutMs, onFailure });
    const [stream, endpoint] = [incomingOf(reply), reply.endpoint];
    const isWatch = reply.headers["content-type"]?.startsWith(eventStreamType) === true;
    if (!isWatch || stream === undefined || signal.aborted) {
      stream?.destroy();
      throw badAnswer({ ...reply, method: "GET" });
    }
    const reader = new EventReader();
    const leave = (): void => {
      if (!signal.aborted) requests.forget(endpoint);
      this.#end("failed");
    };
    this.#response = stream;
    this.#silence = new Timeout(silenceMs, leave);
    if (this.#foregroundCount === 0) this.#letProcessEnd();
    stream.setEncoding("latin1").on("error", leave).on("close", leave);
    stream.on("data", (chunk: string) => {
      if (signal.aborted) return;
      this.#silence?.refresh();
      try {
        for (const event of reader.push(chunk)) this.#dispatch(event);
      } catch (cause) {
        const message = `${endpoint.origin} sent what is no event of a watch: does a proxy change it?`;
        this.#end("failed", () => new RaftError("malformed", message, { cause }));
      }
    });
  }

  #onRefusal(thrown: unknown): void {
    const error = asError(thrown);
    if (!(error instanceof ApiError)) this.#end("failed", () => error);
    else if (this.#isShared && lacksResource(error.status)) this.#end("unsupported");
    else {
      // A watch that has not begun has a deadline of its own.
      const isFinal = (watch: HttpWatch): boolean =>
        lasting.has(error.code) ||
        (watch.hasBegun ? watch.isBackground : error.code !== "unavailable");
      this.#end("failed", (watch) => (isFinal(watch) ? error : undefined));
    }
  }

  #dispatch(event: WatchEvent): void {
    if (this.beganAt === undefined) {
      this.beganAt = this.#deps.clock.now();
      this.#deps.onChange();
    }
    const { watch: place, change } = event;
    if (place === undefined) {
      for (const each of this.#subscriptions.values()) each.watch.receive(each, event);
      return;
    }
    const subscription = this.#subscriptions.get(place);
    if (subscription !== undefined) subscription.watch.receive(subscription, event);
    else if (change !== undefined) {
      this.#unwantedBytes += changeBytesOf(change);
      if (this.isWasteful) this.#deps.onChange();
    }
  }

  #remove(place: number, watch: HttpWatch): void {
    this.#subscriptions.delete(place);
    this.requestBytes -= watch.requestBytes;
    if (this.#subscriptions.size === 0) this.#end("unwanted");
    else this.#deps.onChange();
    if (!watch.isBackground && --this.#foregroundCount === 0) this.#letProcessEnd();
  }

  /** Only watches in the background are left. If it is still being asked for, they ask for a shorter time. */
  #letProcessEnd(): void {
    if (this.#response === undefined) this.#end("failed");
    this.#response?.socket?.unref();
    this.#silence?.unref();
  }

  /** The watches for which `errorOf` has an error end with it, unless another stream has them. */
  #end(
    end: Parameters<StreamDeps["onEnd"]>[1],
    errorOf?: (watch: HttpWatch) => Error | undefined,
  ): void {
    if (this.#closing.signal.aborted) return;
    this.#closing.abort();
    this.#silence?.cancel();
    this.#response?.destroy();
    this.#deps.onEnd(this, end);
    for (const each of this.#subscriptions.values()) {
      each.watch.unsubscribe(each, errorOf?.(each.watch));
    }
  }
}

function sharedRequest(listed: readonly ListedWatch[], heartbeatMs: number): ClientRequest {
  const path = targetOf("/v1/watch", { heartbeatMs });
  const body = encodeWatchList(listed);
  return { method: "POST", path, body, isRead: true, need: "ready", lane: "stream" };
}

function ownRequest(listed: ListedWatch, heartbeatMs: number): ClientRequest {
  const { from: fromRevision, only, previous } = listed.request;
  const query = { ...keyRangeFields(listed.request), fromRevision, only, previous, heartbeatMs };
  const id = lastEventIdOf(listed);
  const headers = id === undefined ? {} : { "last-event-id": id };
  return {
    method: "GET",
    path: targetOf("/v1/watch", query),
    headers,
    need: "ready",
    lane: "stream",
  };
}
