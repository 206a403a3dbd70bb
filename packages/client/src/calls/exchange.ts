import { type ClientRequest, type IncomingHttpHeaders, IncomingMessage } from "node:http";
import { isIP } from "node:net";
import { setTimeout as delay } from "node:timers/promises";
import { isError } from "@quorate/core";
import { certificateProblem, connectionFailure, lacksTls } from "@quorate/node";
import { type CallOptions, whenAborted } from "@quorate/runtime";
import { type ClientConnections, hostOf } from "./connections.ts";
import { adminTimeoutMsMax, interimHeader } from "../api/request.ts";
import { Timeout } from "./timeout.ts";
import { type Exchange, ExchangeError, type Reply, type Transport } from "./transport.ts";

/** The transport over `connections`. A test runner's fake timers do not stop its pauses. */
export function httpTransport(connections: ClientConnections): Transport {
  return {
    exchange: (call) => exchange(connections, call),
    sleep: (ms) => delay(ms),
    isClosed: () => connections.isClosed,
  };
}

/** The body of a streamed response of that transport. */
export function incomingOf({ stream }: Pick<Reply, "stream">): IncomingMessage | undefined {
  return stream instanceof IncomingMessage ? stream : undefined;
}

/** An exchange whose endpoint accepted the connection, and then did not answer in time. */
export class SilenceError extends ExchangeError {}

/**
 * The longest response that is kept in memory, in bytes: enough for a value or a status, with headroom.
 */
const replyBytesMax = 4 * 1024 * 1024;

/** Sends one request and reads the whole response. Rejects only with an `ExchangeError`. */
export function exchange(connections: ClientConnections, call: Exchange): Promise<Reply> {
  return new Promise((resolve, reject) => {
    let sent = false;
    const headers = { ...call.headers, "content-length": String(call.body?.length ?? 0) };
    const request = connections.start({ ...call, headers });
    const { timeoutMs, wholeMs = timeoutMs, isStreamed = call.lane === "stream" } = call;
    const avoid = (): void => connections.avoid(call.endpoint, request);
    const giveUp = (ms: number) => () => breakOff(request, timeoutOf(request, ms, sent));
    const timeouts = [new Timeout(wholeMs, giveUp(wholeMs))];
    const abort = (): void => breakOff(request, "aborted by the caller");
    const settle = (): void => {
      for (const timeout of timeouts) timeout.cancel();
      unlisten?.();
    };
    const unlisten = call.signal && whenAborted(call.signal, abort);

    request.on("socket", (socket) => {
      const begin = (): void => {
        if (timeoutMs >= wholeMs || request.destroyed) return;
        const onOverdue = call.onOverdue ?? giveUp(timeoutMs);
        timeouts.push(
          new Timeout(timeoutMs, () => {
            avoid();
            onOverdue();
          }),
        );
      };
      if (socket.connecting && isIP(hostOf(call.endpoint)) === 0) socket.once("lookup", begin);
      else begin();
      // Nothing is sent before the connection is established, so a refused one had no effect.
      const stands = call.endpoint.protocol === "https:" ? "secureConnect" : "connect";
      if (!socket.connecting) sent = !socket.destroyed;
      else socket.once(stands, () => (sent = true));
    });
    if (interimHeader in headers) restartAtInterim(request, timeouts);
    request.on("error", (error) => {
      settle();
      const Failure = error instanceof SilenceError ? SilenceError : ExchangeError;
      reject(new Failure(describe(error), sent));
    });
    request.on("response", (response) => {
      const head = {
        method: call.method,
        status: response.statusCode ?? 0,
        headers: response.headers,
      };
      if (head.status === 503 || head.status === 504) avoid();
      if (isStreamed && head.status === 200) {
        settle();
        resolve({ ...head, body: Buffer.alloc(0), stream: response });
        return;
      }
      const chunks: Uint8Array[] = [];
      let bytes = 0;
      response.on("data", (chunk: Uint8Array) => {
        bytes += chunk.length;
        if (bytes <= (call.replyBytesMax ?? replyBytesMax)) chunks.push(chunk);
        else request.destroy(new Error("the answer is too long"));
      });
      response.on("error", (error) => {
        settle();
        reject(new ExchangeError(describe(error), true));
      });
      response.on("end", () => {
        settle();
        resolve({ ...head, body: Buffer.concat(chunks) });
      });
    });
    if (call.signal?.aborted === true) abort();
    else request.end(call.body);
  });
}

/** Restarts `timeouts` whenever the server says that it is still at work, for up to an hour. */
function restartAtInterim(request: ClientRequest, timeouts: readonly Timeout[]): void {
  const lastAt = performance.now() + adminTimeoutMsMax;
  request.on("information", ({ statusCode }) => {
    if (statusCode !== 102 || performance.now() > lastAt) return;
    for (const timeout of timeouts) timeout.refresh();
  });
}

function timeoutOf({ socket }: ClientRequest, ms: number, sent: boolean): Error {
  const reason = `no answer within ${Math.round(ms)} ms`;
  return socket?.connecting === false ? new SilenceError(reason, sent) : new Error(reason);
}

/** The result of a download: a response that was passed on in chunks, or none of it. */
export type Download =
  | { readonly kind: "whole"; readonly bytes: number }
  | { readonly kind: "refused"; reply: Reply }
  /** The headers of the response show that it is not what the caller wants. */
  | { readonly kind: "unwanted" };

/** How to download. */
export interface DownloadOptions {
  /**
   * What to send.
   *
   * @default a `GET` request
   */
  readonly request?: Pick<Exchange, "method" | "headers" | "body"> | undefined;
  /** How long to wait for the next chunk, in milliseconds. */
  readonly stallMs: number;
  readonly signal?: CallOptions["signal"];
  /**
   * Decides by the head of a response whether to read the rest.
   *
   * @default all of it is read
   */
  readonly isWanted?: ((headers: IncomingHttpHeaders) => boolean) | undefined;
}

/**
 * Reads the response for `path` chunk by chunk; each chunk waits until `take` has handled the previous one.
 * Rejects with an `ExchangeError` if nothing arrives for `stallMs`, or the response is cut short, and with
 * any error of `take`.
 */
export async function download(
  connections: ClientConnections,
  { endpoint, path }: Pick<Exchange, "endpoint" | "path">,
  options: DownloadOptions,
  take: (chunk: Uint8Array) => Promise<void>,
): Promise<Download> {
  const { signal, stallMs, isWanted = () => true } = options;
  const { method, headers = {}, body } = options.request ?? { method: "GET" };
  const request = connections.start({ endpoint, method, path, headers });
  let taking = false;
  const timer = new Timeout(stallMs, () => {
    if (!taking) breakOff(request, `nothing was received for ${Math.round(stallMs)} ms`);
  });
  const abort = (): void => breakOff(request, "aborted by the caller");
  const unlisten = signal && whenAborted(signal, abort);
  // Why the request was broken off: the response only says that it was.
  let reason: Error | undefined;
  request.on("error", (error) => (reason = error));
  try {
    const answered = responseOf(request);
    if (signal?.aborted === true) abort();
    else request.end(body);
    const response = await answered;
    if (response.statusCode !== 200) return { kind: "refused", reply: await refusalOf(response) };
    if (!isWanted(response.headers)) return { kind: "unwanted" };
    let bytes = 0;
    for await (const chunk of chunksOf(response)) {
      bytes += chunk.length;
      taking = true;
      await take(chunk);
      taking = false;
      timer.refresh();
    }
    return { kind: "whole", bytes };
  } catch (error) {
    if (taking) throw error;
    const cause = reason ?? error;
    throw new ExchangeError(isError(cause) ? describe(cause) : String(cause), true);
  } finally {
    timer.cancel();
    unlisten?.();
    request.destroy();
  }
}

/**
 * Ends `request` at once. If it is still waiting for a connection, Node.js reports this only once there is
 * one, and then never sends the request.
 */
function breakOff(request: ClientRequest, reason: string | Error): void {
  const error = typeof reason === "string" ? new Error(reason) : reason;
  request.destroy(error);
  if (request.socket === null) request.emit("error", error);
}

/** Resolves with the head of the response; later errors are reported by the response. */
function responseOf(request: ClientRequest): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => {
    request.on("error", reject);
    request.on("response", resolve);
  });
}

async function* chunksOf(response: IncomingMessage): AsyncGenerator<Uint8Array, undefined> {
  const chunks: AsyncIterable<unknown> = response;
  for await (const chunk of chunks) {
    if (chunk instanceof Uint8Array) yield chunk;
  }
}

async function refusalOf(response: IncomingMessage): Promise<Reply> {
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  for await (const chunk of chunksOf(response)) {
    bytes += chunk.length;
    if (bytes > replyBytesMax) throw new Error("the answer is too long");
    chunks.push(chunk);
  }
  const { statusCode = 0, headers } = response;
  return { method: "GET", status: statusCode, headers, body: Buffer.concat(chunks) };
}

function describe(error: Error & { code?: string }): string {
  if (lacksTls(error)) return "it does not seem to use TLS";
  const problem = certificateProblem(error.code ?? "", {
    name: "its certificate",
    ofOtherAuthority: 'is not from a trusted authority: add that authority to "ca"',
  });
  if (problem !== undefined) return `${problem} (${error.message})`;
  if (error.code === "ERR_TLS_CERT_ALTNAME_INVALID") {
    const remedy = "use that name in the URL, or issue a certificate for this one";
    return `its certificate is for another name: ${remedy} (${error.message})`;
  }
  if (error.message === "socket hang up") {
    return "it closed the connection without an answer; if it uses TLS, its URL begins with https";
  }
  return connectionFailure(error);
}
