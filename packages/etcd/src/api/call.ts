import type { DescMessage, DescService, MessageInitShape, MessageShape } from "@bufbuild/protobuf";

/** One call of a client, whichever way it came. */
export interface Call {
  /** From the metadata `token` or `authorization`. */
  readonly token: string | undefined;
  /** The common name of the client's verified certificate, if that name is to count as a user. */
  readonly commonName: string | undefined;
  /** How long the client waits, if it has said so. */
  readonly timeoutMs: number | undefined;
  /**
   * Aborted when the call is over: the client is gone, its deadline has passed, the leader that it insists on
   * is missing, the server stops, or the handler has ended. Its reason is an `EtcdError`. Made on first use.
   */
  readonly signal: AbortSignal;
  /** Has the call count until `work` has settled, even if its handler ends before. Handles its rejection. */
  include(work: Promise<unknown>): void;
}

/** Takes the answers of a stream. */
export interface Sink<Message> {
  /**
   * Queues a message, in the order of the calls. Resolves when the stream can take more, and rejects once the
   * call is over; such a rejection need not be handled.
   */
  send(message: Message): Promise<void>;
}

/** Answers one request. */
export type UnaryHandler<Request, Answer> = (request: Request, call: Call) => Promise<Answer>;

/** Gives any number of answers. The call ends when it settles. */
export type StreamHandler<Input, Answer> = (
  input: Input,
  call: Call,
  sink: Sink<Answer>,
) => Promise<void>;

/**
 * The handler of a method. A stream of requests ends when the client has sent its last, which does not end
 * the call, and throws once the call is over.
 */
type Handler<Method> = Method extends {
  readonly methodKind: infer Kind;
  readonly input: infer Input extends DescMessage;
  readonly output: infer Output extends DescMessage;
}
  ? Kind extends "unary"
    ? UnaryHandler<MessageShape<Input>, MessageInitShape<Output>>
    : StreamHandler<
        Kind extends "server_streaming" ? MessageShape<Input> : AsyncIterable<MessageShape<Input>>,
        MessageInitShape<Output>
      >
  : never;

/**
 * The handlers of a service, by the local names of its methods. The bytes in a request are views of a buffer
 * that others share: copy what is kept.
 */
export type Handlers<Service extends DescService> = {
  readonly [Name in keyof Service["method"]]: Handler<Service["method"][Name]>;
};

/** A service with its handlers. */
export interface Served {
  readonly service: DescService;
  readonly handlers: Readonly<Record<string, unknown>>;
}

/** Joins a service and its handlers. */
export function served<Service extends DescService>(
  service: Service,
  handlers: NoInfer<Handlers<Service>>,
): Served {
  return { service, handlers };
}
