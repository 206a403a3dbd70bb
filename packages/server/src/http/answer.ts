import type { ServerResponse } from "node:http";
import { Readable } from "node:stream";
import { pipeline } from "node:stream/promises";
import type { LogIndex } from "@quorate/node";
import { type ApiError, errorJson } from "../api/error.ts";

/** The answer to a request. */
export interface HttpAnswer {
  readonly status: number;
  /** The log index for `x-quorate-index`; undefined if the answer has none. */
  readonly index: LogIndex | undefined;
  /** Further headers, with lower-case names. */
  readonly headers: Readonly<Record<string, string>>;
  readonly contentType: string;
  /** A function writes a body of unknown length to the response, and ends it. */
  readonly body: Uint8Array | StreamedBody | (() => Promise<void>);
}

/** A body that is read while it is being sent. */
export interface StreamedBody {
  /** Its length, in bytes. */
  readonly bytes: number;
  readonly chunks: AsyncIterable<Uint8Array>;
  /** Called once, when all reading has finished. */
  close(): Promise<void>;
}

/** An answer whose body is already available. */
export interface WholeAnswer extends HttpAnswer {
  readonly body: Uint8Array;
}

/** An answer with `value` as JSON. */
export function jsonAnswer(status: number, value: unknown, index?: LogIndex): WholeAnswer {
  return {
    status,
    index,
    headers: {},
    contentType: "application/json",
    body: Buffer.from(`${JSON.stringify(value)}\n`),
  };
}

/** `answer` with further headers. */
export function withHeaders(answer: WholeAnswer, headers: HttpAnswer["headers"]): WholeAnswer {
  return { ...answer, headers: { ...answer.headers, ...headers } };
}

/** The answer to a write, with a header if that had already been applied. */
export function marked(write: { readonly isReplay: boolean }, answer: WholeAnswer): WholeAnswer {
  return write.isReplay ? withHeaders(answer, { "x-quorate-replayed": "true" }) : answer;
}

/** Conditions that may soon pass: too many requests, no leader, or no room on the disk. */
const mayPass: ReadonlySet<number> = new Set([429, 503, 507]);

/** The answer for `error`. */
export function errorAnswer(error: ApiError, index?: LogIndex): WholeAnswer {
  const answer = jsonAnswer(error.status, errorJson(error), index);
  if (error.status === 401) return { ...answer, headers: { "www-authenticate": "Bearer" } };
  return mayPass.has(error.status) ? { ...answer, headers: { "retry-after": "1" } } : answer;
}

/**
 * Writes `answer` and ends the response; does nothing if the client is gone. The answers to `HEAD`, and those
 * with status 304, have the head of the whole answer and no body. If a body cannot be read or sent
 * completely, closes the connection and rejects.
 */
export async function sendAnswer(response: ServerResponse, answer: HttpAnswer): Promise<void> {
  const { body } = answer;
  if (body instanceof Uint8Array) {
    if (!writeHead(response, answer, body.length)) return;
    // Node.js leaves out the body if there must be none.
    response.end(body);
    return;
  }
  if (typeof body === "function") {
    if (!writeHead(response, answer)) return;
    if (response.req.method === "HEAD") response.end();
    else await body();
    return;
  }
  try {
    if (!writeHead(response, answer, body.bytes)) return;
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

/** Sets all headers. Returns whether the client is still there to receive them. */
function writeHead(response: ServerResponse, answer: HttpAnswer, bodyBytes?: number): boolean {
  if (response.destroyed || response.headersSent) return false;
  response.statusCode = answer.status;
  for (const [name, value] of Object.entries(answer.headers)) response.setHeader(name, value);
  if (answer.index !== undefined) response.setHeader("x-quorate-index", String(answer.index));
  response.setHeader("content-type", answer.contentType);
  if (bodyBytes !== undefined) response.setHeader("content-length", String(bodyBytes));
  response.setHeader("cache-control", answer.headers["cache-control"] ?? "no-store");
  response.setHeader("x-content-type-options", "nosniff");
  return true;
}
