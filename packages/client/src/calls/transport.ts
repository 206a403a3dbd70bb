// What a client needs of its platform. Nothing that `RetryingRequests` imports needs more, so it runs in browsers.
import { limitedMessage } from "@quorate/core";
import type { CallOptions } from "@quorate/runtime";

/** Carries the requests of one client, over `node:http` or over `fetch`. */
export interface Transport {
  /** Sends one request, and reads the response. Rejects only with an `ExchangeError`. */
  exchange(call: Exchange): Promise<Reply>;
  /** Pauses between two attempts. */
  sleep(ms: number): Promise<void>;
  /** Whether the client is closed, so that no request can succeed any more. */
  isClosed(): boolean;
}

/**
 * The queue in which a request waits for a connection. A request waits only behind those of its own
 * lane.
 *
 * A `hedge` repeats a request that is overdue, and a `probe` asks whether a node can serve. A
 * `stream` has a connection to itself, and its answer may never end. In `turn`, reads wait for the
 * turns of their updates.
 */
export type Lane = "ordinary" | "urgent" | "hedge" | "probe" | "stream" | "turn";

/** One request to one endpoint. */
export interface Exchange {
  readonly endpoint: URL;
  readonly method: "GET" | "PUT" | "POST" | "DELETE";
  /** The path and the query, percent-encoded; sent unchanged. */
  readonly path: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: Uint8Array;
  /** The queue in which the request waits for a connection. @default "ordinary" */
  readonly lane?: Lane | undefined;
  /** Whether an answer with status 200 is handed out as a `stream`. @default only in the lane `stream` */
  readonly isStreamed?: boolean;
  /** The longest response, in bytes. @default enough for a value or a status */
  readonly replyBytesMax?: number;
  /** How long the exchange may take once it has a socket and an address, in milliseconds. */
  readonly timeoutMs: number;
  /**
   * How long the exchange may take including the wait for a socket and an address, in milliseconds.
   *
   * @default `timeoutMs`
   */
  readonly wholeMs?: number | undefined;
  /**
   * If this function is given, it is called after `timeoutMs`, and the exchange continues until
   * `wholeMs` instead of failing.
   */
  readonly onOverdue?: (() => void) | undefined;
  readonly signal?: CallOptions["signal"];
}

/** A complete response. */
export interface Reply {
  /** The method of the request. */
  readonly method: Exchange["method"];
  readonly status: number;
  readonly headers: NodeJS.Dict<string | string[]> & { "content-type"?: string | undefined };
  readonly body: Uint8Array;
  /** The body of a streamed response, which the caller must read or destroy. */
  readonly stream?: (AsyncIterable<Uint8Array> & { destroy(): unknown }) | undefined;
}

/** An exchange that ended without a response. */
export class ExchangeError extends Error {
  override readonly name = "ExchangeError";
  /** Whether the endpoint may have received the request. If not, it certainly had no effect. */
  readonly sent: boolean;

  constructor(message: string, sent: boolean) {
    super(limitedMessage(message));
    this.sent = sent;
  }
}
