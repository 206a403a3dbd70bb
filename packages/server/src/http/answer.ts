import type { ServerResponse } from "node:http";
import { Readable } from "node:stream";
import { pipeline } from "node:stream/promises";
import type { ApiError } from "@quorate/client";
import { errorJson } from "@quorate/client/internal";
import type { LogIndex } from "@quorate/core";

/** The answer to a request. */
export interface HttpAnswer {
  readonly status: number;
  /** The log index for `x-quorate-index`; undefined if the answer has none. */
  readonly index: LogIndex | undefined;
  /** Further headers, with lower-case names. */
  readonly headers: Readonly<Record<string, string>>;
  readonly contentType: string;
  /** Text is sent as UTF-8. A function writes a body of unknown length to the response, and ends it. */
  readonly body: string | Uint8Array | StreamedBody | (() => Promise<void>);
}

/**
 * An answer, now or later; its maker may throw instead of rejecting. What only passes a request on is not
 * `async`, which would cost each request a promise and three microtasks.
 */
export type Answering = HttpAnswer | Promise<HttpAnswer>;

/** A body that is read while it is being sent. */
export interface StreamedBody {
  /** The length of the body, in bytes, if that is known in advance. */
  readonly bytes: number | undefined;
  readonly chunks: AsyncIterable<Uint8Array>;
  /** Called once, when all reading has finished. */
  close(): Promise<void>;
}

/** An answer whose body is already available. */
export interface WholeAnswer extends HttpAnswer {
  readonly body: string | Uint8Array;
}

/** All metrics as text, with their content type. */
export interface MetricsText {
  readonly contentType: string;
  readonly text: string;
}

/** The answer to a scrape. */
export function metricsAnswer({ contentType, text }: MetricsText): WholeAnswer {
  return { status: 200, index: undefined, headers: {}, contentType, body: Buffer.from(text) };
}

/** An answer with `value` as JSON. */
export function jsonAnswer(
  status: number,
  value: unknown,
  index?: LogIndex,
  headers: HttpAnswer["headers"] = {},
): WholeAnswer {
  return {
    status,
    index,
    headers,
    contentType: "application/json",
    body: `${JSON.stringify(value)}\n`,
  };
}

/** The body of `answer`, as it is sent. */
export function bytesOf({ body }: WholeAnswer): Uint8Array {
  return typeof body === "string" ? Buffer.from(body) : body;
}

/** `answer` with further headers. */
export function withHeaders(answer: WholeAnswer, headers: HttpAnswer["headers"]): WholeAnswer {
  return { ...answer, headers: { ...answer.headers, ...headers } };
}

/** The answer to a write, with a header if that had already been applied. */
export function marked(write: { readonly isReplay: boolean }, answer: WholeAnswer): WholeAnswer {
  return write.isReplay ? withHeaders(answer, { "x-quorate-replayed": "true" }) : answer;
}

/** Conditions that may soon pass: too many requests, no leader, or no space on the disk. */
const mayPass: ReadonlySet<number> = new Set([429, 503, 507]);

/** The answer for `error`. */
export function errorAnswer(error: ApiError, index?: LogIndex): WholeAnswer {
  const answer = jsonAnswer(error.status, errorJson(error), index);
  if (error.status === 401) return { ...answer, headers: { "www-authenticate": "Bearer" } };
  return mayPass.has(error.status) ? { ...answer, headers: { "retry-after": "1" } } : answer;
}

/**
 * Writes `answer` and ends the response; does nothing if the client is gone. The answers to `HEAD`, and those
 * with status 304, have the head of the whole answer and no body. Returns a promise for a body that is
 * streamed. If that cannot be read or sent completely, closes the connection and rejects.
 */
export function sendAnswer(
  response: ServerResponse,
  answer: HttpAnswer,
): Promise<void> | undefined {
  const { status, body } = answer;
  if (typeof body !== "string" && !(body instanceof Uint8Array)) {
    return stream(response, answer, body);
  }
  // All headers at once take much less time than one by one. Node.js leaves out the body if there must be
  // none.
  if (isAwaited(response)) {
    response.writeHead(status, headersOf(answer, Buffer.byteLength(body))).end(body);
  }
  return undefined;
}

async function stream(
  response: ServerResponse,
  answer: HttpAnswer,
  body: StreamedBody | (() => Promise<void>),
): Promise<void> {
  if (typeof body === "function") {
    if (!setHead(response, answer)) return;
    if (response.req.method === "HEAD") response.end();
    else await body();
    return;
  }
  try {
    if (!setHead(response, answer, body.bytes)) return;
    if (response.req.method === "HEAD") response.end();
    else await pipeline(Readable.from(body.chunks, { objectMode: false }), response);
  } finally {
    await body.close();
  }
}

/**
 * Resolves when all earlier requests on the same connection have been answered, or the connection has ended.
 * A client that does not wait for answers still expects its requests to be processed in order (RFC 9112,
 * 9.3.2).
 */
export async function turnOf(response: ServerResponse): Promise<void> {
  if (response.socket !== null || response.destroyed) return;
  await new Promise<void>((resolve) => {
    const finish = (): void => {
      response.off("socket", finish).off("close", finish);
      resolve();
    };
    response.on("socket", finish).on("close", finish);
  });
}

/** Node.js reports the end of a connection to the current response, but not to those that wait behind it. */
export function closeWithConnection(response: ServerResponse): void {
  const { socket } = response.req;
  const tell = (): void => {
    if (response.socket === null) response.destroy().emit("close");
  };
  // Every request that waits on a connection listens for its end.
  socket.setMaxListeners(0).on("close", tell);
  response.once("close", () => socket.off("close", tell));
}

/** Whether the client is still there to receive an answer. */
function isAwaited(response: ServerResponse): boolean {
  return !response.destroyed && !response.headersSent;
}

/** Sets all headers, to be sent with the first part of the body. Returns whether the answer is awaited. */
function setHead(response: ServerResponse, answer: HttpAnswer, bodyBytes?: number): boolean {
  if (!isAwaited(response)) return false;
  response.statusCode = answer.status;
  for (const [name, value] of Object.entries(headersOf(answer, bodyBytes))) {
    response.setHeader(name, value);
  }
  return true;
}

/** All headers of `answer`. */
export function headersOf(
  answer: Omit<HttpAnswer, "status" | "body">,
  bodyBytes: number | undefined,
): Record<string, string> {
  const headers: Record<string, string> = {};
  Object.assign(headers, answer.headers);
  if (answer.index !== undefined) headers["x-quorate-index"] = String(answer.index);
  headers["content-type"] = answer.contentType;
  if (bodyBytes !== undefined) headers["content-length"] = String(bodyBytes);
  headers["cache-control"] ??= "no-store";
  headers["x-content-type-options"] = "nosniff";
  return headers;
}
