import { type ClientHttp2Session, connect, type SecureClientSessionOptions } from "node:http2";
import {
  create,
  type DescMessage,
  type DescMethod,
  type DescService,
  fromBinary,
  type MessageInitShape,
  type MessageShape,
  toBinary,
} from "@bufbuild/protobuf";
import { EtcdError } from "../src/api/errors.ts";

/** The metadata of a call, such as `token`, `hasleader` or `grpc-timeout`. */
export type Metadata = Readonly<Record<string, string>>;

/** A call with streams. It is read only as far as it is asked, so it can play a slow client. */
export interface Stream<Request, Answer> extends AsyncIterable<Answer> {
  send(request: Request): void;
  /** Says that no more requests come. */
  end(): void;
  cancel(): void;
  /** The next answer. Rejects with an `EtcdError` if the call has failed, and also if it has ended well. */
  next(): Promise<Answer>;
}

type Fields = Record<string, unknown>;

type Caller<Method> = Method extends {
  readonly methodKind: infer Kind;
  readonly input: infer Input extends DescMessage;
  readonly output: infer Output extends DescMessage;
}
  ? Kind extends "unary"
    ? (request?: MessageInitShape<Input>) => Promise<MessageShape<Output>>
    : Kind extends "server_streaming"
      ? (request?: MessageInitShape<Input>) => Stream<never, MessageShape<Output>>
      : () => Stream<MessageInitShape<Input>, MessageShape<Output>>
  : never;

/** The methods of a service. Calls reject with an `EtcdError`. */
export type Client<Service extends DescService> = {
  readonly [Name in keyof Service["method"]]: Caller<Service["method"][Name]>;
};

/** One connection to any server of gRPC. */
export class Connection {
  readonly session: ClientHttp2Session;

  constructor(url: string, options: SecureClientSessionOptions = {}) {
    this.session = connect(url, { maxSessionMemory: 1024, ...options }).on("error", () => {});
  }

  /** The methods of `service`, which all send `metadata`. */
  client<Service extends DescService>(service: Service, metadata: Metadata = {}): Client<Service> {
    const callers = service.methods.map((method) => {
      const call = (request: Fields = {}) => {
        const stream = this.#open(method, metadata);
        if (method.methodKind === "bidi_streaming") return stream;
        stream.send(request);
        stream.end();
        return method.methodKind === "unary" ? onlyOf(stream) : stream;
      };
      return [method.localName, call];
    });
    return Object.fromEntries(callers) as Client<Service>;
  }

  close(): void {
    this.session.destroy();
  }

  #open(method: DescMethod, metadata: Metadata): Stream<Fields, unknown> {
    const stream = this.session.request({
      ":method": "POST",
      ":path": `/${method.parent.typeName}/${method.name}`,
      "content-type": "application/grpc",
      te: "trailers",
      ...metadata,
    });
    const status: Record<string, unknown> = {};
    const keep = (headers: object): void => void Object.assign(status, headers);
    let wake = (): void => {};
    stream.on("response", keep).on("trailers", keep);
    for (const event of ["readable", "end", "close", "error"]) stream.on(event, () => wake());
    async function* read(): AsyncGenerator {
      let bytes = Buffer.alloc(0);
      const pieces: Buffer[] = [];
      for (;;) {
        const end = bytes.length < 5 ? Infinity : 5 + bytes.readUInt32BE(1);
        if (end <= bytes.length) {
          yield fromBinary(method.output, new Uint8Array(bytes.subarray(5, end)));
          bytes = bytes.subarray(end);
          continue;
        }
        const chunk = stream.read() as Buffer | null;
        if (chunk !== null) {
          pieces.push(chunk);
          // A long answer is joined once, not at each chunk.
          const length = pieces.reduce((sum, piece) => sum + piece.length, bytes.length);
          if (end === Infinity || end <= length) {
            bytes = Buffer.concat([bytes, ...pieces.splice(0)]);
          }
        } else if (stream.readableEnded || stream.destroyed) break;
        else await new Promise<void>((resolve) => (wake = resolve));
      }
      const { "grpc-status": code = 14, "grpc-message": text = "the stream broke" } = status;
      if (code !== "0") throw new EtcdError(Number(code), decodeURIComponent(text as string));
    }
    const answers = read();
    return {
      send: (request) =>
        stream.write(framed(toBinary(method.input, create(method.input, request)))),
      end: () => stream.end(),
      cancel: () => stream.close(8),
      async next() {
        const next = await answers.next();
        if (next.done === true) throw new EtcdError(0, "the stream has ended");
        return next.value;
      },
      [Symbol.asyncIterator]: () => answers,
    };
  }
}

/** `message` with the prefix that gRPC gives it. */
export function framed(message: Uint8Array, isCompressed = false): Buffer {
  const prefix = Buffer.of(Number(isCompressed), 0, 0, 0, 0);
  prefix.writeUInt32BE(message.length, 1);
  return Buffer.concat([prefix, message]);
}

async function onlyOf(stream: AsyncIterable<unknown>): Promise<unknown> {
  const answers = await Array.fromAsync(stream);
  if (answers.length !== 1) throw new Error(`${answers.length} answers came, not one`);
  return answers[0];
}

/** The UTF-8 of `text`, for a field of a request. */
export function bytes(text: string): Uint8Array {
  return new TextEncoder().encode(text);
}

/** The text in a field of an answer. */
export function text(field: Uint8Array | undefined): string {
  return new TextDecoder().decode(field);
}
