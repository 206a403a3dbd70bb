// From the requests of Node.js, Express, Fastify and the web's standard to visits, and back.
import type { IncomingMessage, ServerResponse } from "node:http";
import type { Readable } from "node:stream";
import { pipeline } from "node:stream/promises";
import { orElse } from "@quorate/core";
import type { Visit, VisitHandler } from "./visit.ts";

/** A request of Node.js, possibly with the fields that Express adds, or a request of Fastify. */
export type NodeRequest = (IncomingMessage | { readonly raw: IncomingMessage }) & {
  readonly originalUrl?: string | undefined;
  readonly body?: unknown;
};

/** A response of Node.js or Express, or a reply of Fastify. */
export type NodeResponse = ServerResponse | { readonly raw: ServerResponse; hijack(): unknown };

/** Resolves when the answer has been sent, or the visitor is gone. */
export async function serveNode(
  handler: VisitHandler,
  given: NodeRequest,
  reply: NodeResponse,
): Promise<void> {
  const request = "raw" in given ? given.raw : given;
  const response = "hijack" in reply ? reply.raw : reply;
  if ("hijack" in reply) reply.hijack();
  const gone = new AbortController();
  if (response.destroyed) return;
  response.once("close", () => gone.abort());
  const isClosing = closingOf(request);
  const { status, headers, body } = await handler({
    request: given,
    method: request.method ?? "",
    target: given.originalUrl ?? request.url ?? "",
    headers: request.headers,
    socket: request.socket,
    signal: gone.signal,
    isClosing,
    body: () => bodyOf(request, given.body),
  });
  const isWhole = body instanceof Uint8Array;
  // The application may have answered meanwhile, as after a timeout of its own.
  if (response.headersSent || gone.signal.aborted) return void (isWhole || body.destroy());
  const { connection, ...others } = headers;
  response.statusCode = status;
  for (const [name, value] of Object.entries(others)) response.setHeader(name, value);
  if (connection !== undefined && request.httpVersionMajor < 2) {
    response.setHeader("connection", connection);
  }
  if (isWhole) response.end(body);
  // Both ends are destroyed if either breaks, which is all that can be done.
  else await pipeline(body, response).catch(() => {});
}

/** A parser of Express 4 sets `parsed` also where it has read nothing. */
function bodyOf(request: IncomingMessage, parsed: unknown): ReturnType<Visit["body"]> {
  if (!request.readableDidRead && !request.readableEnded) {
    return request.iterator({ destroyOnReturn: false });
  }
  if (parsed instanceof Uint8Array) return [parsed];
  return [Buffer.from(typeof parsed === "string" ? parsed : (JSON.stringify(parsed) ?? ""))];
}

/** The servers that have been seen to listen. */
const listeners = new WeakSet<object>();

function closingOf({ socket }: IncomingMessage): (() => boolean) | undefined {
  const server: unknown = "server" in socket ? socket.server : undefined;
  if (typeof server !== "object" || server === null || !("listening" in server)) return undefined;
  // One that is handed its connections never listens, and one that closes no longer does.
  if (server.listening === true) listeners.add(server);
  return listeners.has(server) ? () => server.listening !== true : undefined;
}

/** The response to `request`. */
export async function serveWeb(handler: VisitHandler, request: Request): Promise<Response> {
  const { pathname, search } = new URL(request.url);
  const { status, headers, body } = await handler({
    request,
    method: request.method,
    target: pathname + search,
    headers: {
      host: new URL(request.url).host,
      ...Object.fromEntries(request.headers),
      // Compressing is left to the server: Next.js 16 drops the `content-encoding` of a `Response`.
      "accept-encoding": "identity",
    },
    socket: undefined,
    signal: request.signal,
    isClosing: undefined,
    body: () => request.body ?? [],
  });
  if (body instanceof Uint8Array) {
    const isEmpty = status === 304 || request.method === "HEAD";
    return new Response(isEmpty ? null : body, { status, headers });
  }
  return new Response(webStreamOf(body), { status, headers });
}

/** Unlike `Readable.toWeb`, this ends the stream without an error if `body` is cut short. */
function webStreamOf(body: Readable): ReadableStream<Uint8Array> {
  const chunks: AsyncIterator<Uint8Array, undefined> = body[Symbol.asyncIterator]();
  return new ReadableStream({
    async pull(controller) {
      // The page notices a body that is cut short. A server would log an error for every tab that is closed.
      const { value } = await chunks.next().catch(orElse({ value: undefined }));
      if (value === undefined) controller.close();
      else controller.enqueue(value);
    },
    cancel: () => void body.destroy(),
  });
}
