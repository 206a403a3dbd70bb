// The HTTP interface of a member without a port. Its handlers get a request and a response in memory, since a
// framework may have read the real request's body, or offer neither.
import type { IncomingMessage, ServerResponse } from "node:http";
import { Socket } from "node:net";
import { PassThrough, Readable } from "node:stream";
import type { Relay, RelayedAnswer, RelayedRequest } from "@quorate/client/internal";
import { type Replica, whenAborted } from "@quorate/runtime";
import { ApiError } from "@quorate/client";
import type { BaseHttpServer } from "../http/base-server.ts";
import type { KvReplica } from "../http/kv-calls.ts";
import type { HttpServerOptions } from "../http/options.ts";
import { createInstanceHttpServer } from "../http/server.ts";
import { createOperationServer } from "../operation/server.ts";

/** All viewers have the same address here, so the limits for one address must not be lower than the rest. */
const limits = { requestsPerSecondMax: 0, connectionsPerClientMax: 1024 };

/** The relay of the member with `replica`. Its streams end when `stopped` aborts. */
export function relayTo(
  replica: KvReplica,
  options: Pick<HttpServerOptions, "store" | "overview" | "onDefect">,
  stopped: AbortSignal,
): Relay {
  const server = createInstanceHttpServer({ ...options, ...limits }, () => undefined);
  server.attach(replica);
  return relayThrough(server, stopped);
}

/** The same for a replica with a state machine of the application's own. */
export function relayToOperate(
  replica: Replica<never, unknown>,
  options: Pick<HttpServerOptions, "overview" | "onDefect">,
  stopped: AbortSignal,
): Relay {
  return relayThrough(createOperationServer(replica, { ...options, ...limits }), stopped);
}

function relayThrough(
  server: Pick<BaseHttpServer, "serve" | "close">,
  stopped: AbortSignal,
): Relay {
  if (stopped.aborted) void server.close();
  else stopped.addEventListener("abort", () => void server.close());
  return (request) =>
    new Promise((resolve, reject) => {
      request.signal.throwIfAborted();
      const response = new MemoryResponse(requestOf(request), resolve);
      const unlisten = whenAborted(request.signal, () => response.destroy());
      response.once("close", () => {
        unlisten();
        reject(new ApiError("aborted", "the request has ended", { outcome: "unknown" }));
      });
      // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- it has all that handlers use
      void server.serve(response.req, response as unknown as ServerResponse);
    });
}

function requestOf({ method, path, headers, body }: RelayedRequest): IncomingMessage {
  const socket: Pick<Socket, "setTimeout" | "setKeepAlive"> = new Socket();
  // There is no connection for a timer to end.
  socket.setTimeout = () => request.socket;
  const head = { method, url: path, headers, socket, complete: true };
  const stream = Readable.from(body === undefined ? [] : [body], { objectMode: false });
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- it has all that handlers use
  const request = Object.assign(stream, head) as unknown as IncomingMessage;
  return request;
}

/** What handlers use of a `ServerResponse`. It is itself the body of the answer. */
class MemoryResponse extends PassThrough {
  readonly req: IncomingMessage;
  statusCode = 200;
  headersSent = false;
  #contentType = "application/json";
  readonly #onHead: (answer: RelayedAnswer) => void;

  constructor(request: IncomingMessage, onHead: (answer: RelayedAnswer) => void) {
    super();
    this.req = request;
    this.#onHead = onHead;
    this.once("prefinish", () => this.flushHeaders());
  }

  setHeader(name: string, value: string): this {
    if (name === "content-type") this.#contentType = value;
    return this;
  }

  writeHead(status: number, headers: Readonly<Record<string, string>>): this {
    this.statusCode = status;
    for (const [name, value] of Object.entries(headers)) this.setHeader(name, value);
    return this;
  }

  flushHeaders(): void {
    this.headersSent = true;
    this.#onHead({ status: this.statusCode, contentType: this.#contentType, body: this });
  }

  override _transform(
    chunk: Uint8Array,
    _: string,
    done: (error: null, chunk: Uint8Array) => void,
  ): void {
    if (!this.headersSent) this.flushHeaders();
    done(null, chunk);
  }
}
