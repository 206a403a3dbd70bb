import type { IncomingHttpHeaders, OutgoingHttpHeaders, ServerHttp2Stream } from "node:http2";
import { Code, EtcdError } from "../api/errors.ts";
import { statusOf } from "../api/status.ts";
import type { Account } from "../calls/budget.ts";
import type { Calls } from "../calls/calls.ts";
import type { Exchange, Outlet } from "../calls/exchange.ts";
import { headerOf, readMetadata } from "../calls/metadata.ts";
import type { Answer, Method } from "../calls/methods.ts";
import { decodeRequest, encodeAnswer } from "./codec.ts";
import { MessageReader } from "./messages.ts";

/** What the calls on one connection share. */
export interface GrpcClient {
  readonly commonName: string | undefined;
  readonly account: Account;
}

const head = { ":status": 200, "content-type": "application/grpc" };
const withTrailers = { waitForTrailers: true, sendDate: false };
const success = { "grpc-status": "0" };

/** Serves a stream whose content is gRPC. */
export function serveGrpc(
  calls: Calls,
  client: GrpcClient,
  stream: ServerHttp2Stream,
  headers: IncomingHttpHeaders,
): void {
  const path = headers[":path"] ?? "";
  const method = calls.methods.get(path);
  const encoding = headerOf(headers, "grpc-encoding") ?? "identity";
  if (method === undefined) return refuse(stream, unknownMethod(calls, path));
  if (encoding !== "identity" && encoding !== "gzip") {
    const text = `grpc: Decompressor is not installed for grpc-encoding "${encoding}"`;
    return refuse(stream, new EtcdError(Code.unimplemented, text));
  }
  const outlet = new GrpcOutlet(stream, method, client.account);
  const metadata = readMetadata(headers, client.commonName);
  const exchange = calls.open(method, metadata, outlet, client.account);
  const reader = new MessageReader(calls.messageBytesMax, encoding === "gzip");
  stream.on("data", (chunk: Buffer) => receive(exchange, reader, chunk));
  stream.on("end", () => exchange.onLastRequest());
  stream.on("close", () => exchange.cancel());
  if (method.givesStream) stream.on("drain", () => exchange.onRoom());
  exchange.begin();
}

function receive(exchange: Exchange, reader: MessageReader, chunk: Buffer): void {
  if (!exchange.wantsRequests) return;
  try {
    reader.read(chunk, (bytes) => {
      exchange.receive(decodeRequest(exchange.method.description.input, bytes), bytes.length);
      return exchange.wantsRequests;
    });
    exchange.onPart(reader.partBytes);
  } catch (error) {
    exchange.end(statusOf(error));
  }
}

class GrpcOutlet implements Outlet {
  readonly #stream: ServerHttp2Stream;
  readonly #method: Method;
  readonly #account: Account;

  constructor(stream: ServerHttp2Stream, method: Method, account: Account) {
    this.#stream = stream;
    this.#method = method;
    this.#account = account;
  }

  write(answer: Answer): boolean {
    const bytes = encodeAnswer(this.#method.description.output, answer);
    if (!this.#open()) return false;
    return this.#stream.write(bytes, this.#counted(bytes));
  }

  finish(outcome: EtcdError | Answer | undefined): void {
    const stream = this.#stream;
    const hasFailed = outcome instanceof EtcdError;
    if (hasFailed && !stream.headersSent) return refuse(stream, outcome);
    const bytes =
      hasFailed || outcome === undefined
        ? undefined
        : encodeAnswer(this.#method.description.output, outcome);
    if (!this.#open()) return;
    stream.once("wantTrailers", () => {
      stream.sendTrailers(hasFailed ? trailersOf(outcome) : success);
      // Trailers are sent a turn later. Then the client is told that further requests are of no use.
      if (this.#method.takesStream) setImmediate(() => stream.close());
    });
    if (bytes === undefined) stream.end();
    else stream.end(bytes, this.#counted(bytes));
    stream.resume();
  }

  hold(isHeld: boolean): void {
    if (isHeld) this.#stream.pause();
    else this.#stream.resume();
  }

  /** Sends the headers, unless they are sent. False if the client is gone. */
  #open(): boolean {
    const stream = this.#stream;
    if (stream.closed || stream.destroyed) return false;
    if (!stream.headersSent) stream.respond(head, withTrailers);
    return true;
  }

  /** Counts `bytes` until the result is called. */
  #counted({ length }: Buffer): () => void {
    this.#account.add(length);
    return () => this.#account.add(-length);
  }
}

/** Ends a call that has no answer. */
function refuse(stream: ServerHttp2Stream, status: EtcdError): void {
  if (stream.closed || stream.destroyed) return;
  stream.respond({ ...head, ...trailersOf(status) }, { endStream: true });
  stream.resume();
  if (!stream.readableEnded) stream.close();
}

function trailersOf({ code, message }: EtcdError): OutgoingHttpHeaders {
  const text = Buffer.from(message.slice(0, 1024))
    .toString("latin1")
    .replace(/[^ -$&-~]|^ | $/g, (byte) => `%${Buffer.from(byte, "latin1").toString("hex")}`);
  return { "grpc-status": String(code), "grpc-message": text };
}

function unknownMethod(calls: Calls, path: string): EtcdError {
  const [, service = "", name = ""] = path.split("/");
  const isKnown = [...calls.methods.keys()].some((known) => known.startsWith(`/${service}/`));
  const text = isKnown
    ? `unknown method ${name} for service ${service}`
    : `unknown service ${service}`;
  return new EtcdError(Code.unimplemented, text);
}
