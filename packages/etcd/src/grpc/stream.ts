import { shortened, shown } from "@quorate/core";
import { Code, EtcdError } from "../api/errors.ts";
import { statusOf } from "../api/status.ts";
import type { Calls, Client } from "../calls/calls.ts";
import type { Exchange, Outcome, ResponseSink } from "../calls/exchange.ts";
import { EncodedAnswer } from "../calls/long-answer.ts";
import { readMetadata } from "../calls/metadata.ts";
import type { Answer, Method } from "../calls/methods.ts";
import type { ChannelListener } from "../http2/channel.ts";
import { encodeHeaders, type HeaderValues } from "../http2/hpack.ts";
import type { Stream } from "../http2/stream.ts";
import { encodeAnswer, protobufNotation, withPrefix } from "./encoder.ts";
import { decodeRequest, MessageReader } from "./messages.ts";

const head = encodeHeaders({
  ":status": "200",
  "content-type": "application/grpc",
  "grpc-accept-encoding": "identity,gzip",
});
const success = encodeHeaders({ "grpc-status": "0" });
/** Compressed, a request with all the fields that it may have takes about half as much. */
const gzipSliceBytes = 256;

/** Whether a request is a call of gRPC. */
export function isGrpc(headers: HeaderValues): boolean {
  return (
    headers[":method"] === "POST" &&
    /^application\/grpc(?:$|[+;])/.test(headers["content-type"] ?? "")
  );
}

/** Serves such a request. */
export function serveGrpc(
  calls: Calls,
  client: Client,
  stream: Stream,
  headers: HeaderValues,
): void {
  const { ":path": path = "", "grpc-encoding": encoding = "identity" } = headers;
  const method = calls.methods.get(path);
  if (method !== undefined && (encoding === "identity" || encoding === "gzip")) {
    const call = new GrpcCall(calls, client, stream, method, headers);
    stream.listener = call;
    return call.exchange.begin();
  }
  const text =
    method === undefined
      ? unknownMethod(calls, path)
      : `grpc: Decompressor is not installed for grpc-encoding ${shown(encoding)}`;
  stream.end(Buffer.concat([head, trailersOf(new EtcdError(Code.unimplemented, text))]));
}

/** Carries messages between a stream and its exchange. */
class GrpcCall implements ChannelListener, ResponseSink {
  readonly exchange: Exchange;
  readonly notation = protobufNotation;
  readonly sliceBytes: number | undefined;
  readonly #stream: Stream;
  readonly #reader: MessageReader;
  #hasBegun = false;

  constructor(calls: Calls, client: Client, stream: Stream, method: Method, headers: HeaderValues) {
    this.#stream = stream;
    const isGzip = headers["grpc-encoding"] === "gzip";
    this.sliceBytes = isGzip ? gzipSliceBytes : undefined;
    this.#reader = new MessageReader(calls.messageBytesMax, isGzip);
    this.exchange = calls.open(
      method,
      readMetadata(headers, client.commonName),
      this,
      client.account,
    );
  }

  onData(chunk: Buffer): void {
    const { exchange } = this;
    if (!exchange.wantsRequests) return;
    try {
      this.#reader.read(chunk, (bytes) => {
        const { description, takesStream } = exchange.method;
        // Any number of these may wait, and each would keep all that was read with it.
        const own = takesStream ? new Uint8Array(bytes) : bytes;
        const { request, memoryBytes } = decodeRequest(description.input, own);
        exchange.receive(request, memoryBytes);
        return exchange.wantsRequests;
      });
      exchange.onPart(this.#reader.partBytes);
    } catch (error) {
      exchange.end(statusOf(error));
    }
  }

  onEnd(): void {
    this.exchange.onLastRequest();
  }

  onDrain(): void {
    this.exchange.onDrain();
  }

  onClose(): void {
    this.exchange.cancel();
  }

  write(answer: Answer): boolean {
    return this.#send(encodeAnswer(this.exchange.method.description.output, answer));
  }

  finish(outcome: Outcome): void {
    const hasFailed = outcome instanceof EtcdError;
    if (outcome instanceof EncodedAnswer) {
      for (const chunk of withPrefix(outcome.chunks)) if (chunk.length > 0) this.#send(chunk);
    } else if (!hasFailed && outcome !== undefined) this.write(outcome);
    const trailers = hasFailed ? trailersOf(outcome) : success;
    this.#stream.end(this.#hasBegun ? trailers : Buffer.concat([head, trailers]));
  }

  hold(isHeld: boolean): void {
    this.#stream.hold(isHeld);
  }

  setBusy(isBusy: boolean): void {
    this.#stream.setBusy(isBusy);
  }

  #send(bytes: Buffer): boolean {
    if (!this.#hasBegun) this.#stream.begin(head);
    this.#hasBegun = true;
    return this.#stream.write(bytes);
  }
}

function trailersOf({ code, message }: EtcdError): Buffer {
  const text = Buffer.from(shortened(message))
    .toString("latin1")
    .replace(
      /[^ -$&-~]|^ | $/g,
      (byte) => `%${Buffer.from(byte, "latin1").toString("hex").toUpperCase()}`,
    );
  return encodeHeaders({ "grpc-status": String(code), "grpc-message": text });
}

function unknownMethod(calls: Calls, path: string): string {
  const [, service = "", name = ""] = path.split("/");
  const isKnown = [...calls.methods.keys()].some((known) => known.startsWith(`/${service}/`));
  return isKnown ? `unknown method ${name} for service ${service}` : `unknown service ${service}`;
}
