import { Code, EtcdError } from "../api/errors.ts";
import { statusOf } from "../api/status.ts";
import type { Calls } from "../calls/calls.ts";
import type { Exchange, Outcome, ResponseSink } from "../calls/exchange.ts";
import { EncodedAnswer } from "../calls/long-answer.ts";
import { readMetadata } from "../calls/metadata.ts";
import type { Answer, Method } from "../calls/methods.ts";
import type { ChannelListener } from "../http2/channel.ts";
import { jsonNotation, jsonOf, ObjectReader, parseRequest } from "./json.ts";
import { type GatewayRequest, type Page, show } from "./request.ts";

const type = "application/json";

/** The status of HTTP for each one of gRPC. */
const statuses = [
  200, 499, 500, 400, 504, 404, 409, 403, 429, 400, 409, 400, 501, 500, 503, 500, 401,
];

/** What a client of the gateway is told about a call that has failed. */
export function pageOf({ code, message }: EtcdError): Page {
  return { status: statuses[code] ?? 500, type, text: JSON.stringify({ code, message }) };
}

/**
 * Serves a call of `method` as JSON. The answers of a stream are lines, with a `result` or an `error`.
 *
 * A malformed request ends a stream with an error, which etcd leaves out. A common name in the client's
 * certificate is ignored, and the token names the user, whereas etcd refuses such a request.
 */
export function serveJson(
  calls: Calls,
  method: Method,
  visit: GatewayRequest,
  headers: Page["headers"],
): void {
  const call = new JsonCall(calls, method, visit, { ...headers });
  visit.channel.listener = call;
  call.exchange.begin();
}

/** Carries messages between a request of HTTP and its exchange. */
class JsonCall implements ChannelListener, ResponseSink {
  readonly exchange: Exchange;
  readonly notation = jsonNotation;
  readonly #visit: GatewayRequest;
  readonly #headers: Readonly<Record<string, string>>;
  readonly #reader: ObjectReader;
  #hasBegun = false;

  constructor(
    calls: Calls,
    method: Method,
    visit: GatewayRequest,
    headers: Record<string, string>,
  ) {
    const { account } = visit.client;
    this.#visit = visit;
    this.#headers = headers;
    // Base64 takes four bytes for three.
    this.#reader = new ObjectReader(Math.ceil((calls.messageBytesMax * 4) / 3));
    // As in etcd, a certificate names no user here.
    const metadata = readMetadata(visit.headers, undefined, "grpc-metadata-");
    this.exchange = calls.open(method, metadata, this, account);
  }

  onData(chunk: Buffer): void {
    const { exchange } = this;
    if (!exchange.wantsRequests) return;
    try {
      this.#reader.read(chunk, (json) => this.#take(json));
      exchange.onPart(this.#reader.partBytes);
    } catch (error) {
      exchange.end(statusOf(error));
    }
  }

  onEnd(): void {
    const { exchange } = this;
    if (!exchange.wantsRequests) return;
    if (this.#reader.partBytes > 0) {
      exchange.end(new EtcdError(Code.invalidArgument, "unexpected EOF"));
    } else if (exchange.method.takesStream) exchange.onLastRequest();
    else this.#take("{}");
  }

  onDrain(): void {
    this.exchange.onDrain();
  }

  onClose(): void {
    this.exchange.cancel();
  }

  write(answer: Answer): boolean {
    return this.#line(200, { result: jsonOf(this.exchange.method.description.output, answer) });
  }

  finish(outcome: Outcome): void {
    const { givesStream, description } = this.exchange.method;
    const headers = this.#headers;
    if (outcome instanceof EtcdError) {
      const page = pageOf(outcome);
      if (!givesStream) return show(this.#visit, { ...page, headers });
      this.#line(page.status, { error: { code: outcome.code, message: outcome.message } });
    } else if (outcome !== undefined) {
      const body =
        outcome instanceof EncodedAnswer
          ? outcome.chunks
          : [jsonNotation.message(description.output, outcome)];
      return show(this.#visit, { status: 200, type, text: "", headers }, body);
    }
    this.#begin(200);
    this.#visit.channel.end();
  }

  hold(isHeld: boolean): void {
    this.#visit.channel.hold(isHeld);
  }

  setBusy(isBusy: boolean): void {
    this.#visit.channel.setBusy(isBusy);
  }

  #take(json: string): boolean {
    const { exchange } = this;
    exchange.receive(parseRequest(exchange.method.description.input, json), json.length);
    return exchange.wantsRequests;
  }

  #line(status: number, value: object): boolean {
    this.#begin(status);
    return this.#visit.channel.write(Buffer.from(`${JSON.stringify(value)}\n`));
  }

  #begin(status: number): void {
    if (this.#hasBegun) return;
    this.#hasBegun = true;
    this.#visit.channel.respond(status, { "content-type": type, ...this.#headers });
  }
}
