import { Agent, request as post } from "node:http";
import { Client, type ClientDuplexStream, credentials, Metadata } from "@grpc/grpc-js";
import { methodNamed, routes } from "./methods.ts";
import { type Message, messageOf, type Outcome, textOf } from "./step.ts";

/** How long any answer may take. Long, since a busy machine must not look like a difference. */
export const waitMsMax = 30_000;

/** The outcome for the error with which a call has ended. */
export function failureOf(error: unknown): Outcome {
  const { code, details } = messageOf(error);
  return { error: { code, message: details } };
}

/** Talks to one member on the loopback interface, with gRPC and with JSON. */
export class Connection {
  readonly #port: number;
  readonly #client: Client;
  readonly #agent = new Agent({ keepAlive: true, timeout: 2000 });

  constructor(port: number) {
    this.#port = port;
    this.#client = new Client(`127.0.0.1:${port}`, credentials.createInsecure(), {
      "grpc.max_receive_message_length": -1,
      "grpc.enable_retries": 0,
      "grpc.enable_http_proxy": 0,
      "grpc.enable_channelz": 0,
    });
  }

  /** Begins a call. On the wire, all four kinds of call are streams. */
  open(name: string, token: string | undefined): ClientDuplexStream<object, object> {
    const { path, requestSerialize, responseDeserialize } = methodNamed(name);
    const metadata = new Metadata();
    if (token !== undefined) metadata.set("token", token);
    return this.#client.makeBidiStreamRequest(
      path,
      requestSerialize,
      responseDeserialize,
      metadata,
    );
  }

  /** The answer to a request; of a stream, the first. */
  call(name: string, request: Message, token: string | undefined): Promise<Outcome> {
    const { requestStream, responseStream } = methodNamed(name);
    const stream = this.open(name, token);
    return within(
      () => stream.cancel(),
      (finish) => {
        let outcome: Outcome = {};
        stream.on("data", (answer: unknown) => {
          outcome = { answer: messageOf(answer) };
          if (responseStream) finish(outcome);
        });
        stream.on("error", (error) => finish(failureOf(error)));
        stream.on("end", () => finish(outcome));
        stream.write(request);
        if (!requestStream) stream.end();
      },
    );
  }

  /** The same through the gateway. */
  callJson(name: string, request: Message, token: string | undefined): Promise<Outcome> {
    const { responseStream } = methodNamed(name);
    const outgoing = post({
      host: "127.0.0.1",
      port: this.#port,
      agent: responseStream ? false : this.#agent,
      method: "POST",
      path: `/v3/${routes[name] ?? ""}`,
      headers: token === undefined ? {} : { authorization: token },
    });
    return within(
      () => responseStream && outgoing.destroy(),
      (finish) => {
        outgoing.on("error", ({ message }) => finish({ error: { message } }));
        outgoing.on("response", (incoming) => {
          let body = "";
          const done = (text: string): void => finish(outcomeOf(incoming.statusCode ?? 0, text));
          incoming.setEncoding("utf8").on("data", (chunk: string) => {
            body += chunk;
            if (responseStream && body.includes("\n")) done(body.slice(0, body.indexOf("\n")));
          });
          incoming.on("error", ({ message }) => finish({ error: { message } }));
          incoming.on("end", () => done(body));
        });
        outgoing.end(JSON.stringify(request));
      },
    );
  }

  close(): void {
    this.#client.close();
    this.#agent.destroy();
  }
}

/** The first outcome that `begin` reports, or that there is none in time. Then calls `end`. */
async function within(
  end: () => unknown,
  begin: (finish: (outcome: Outcome) => void) => void,
): Promise<Outcome> {
  let timer: NodeJS.Timeout | undefined;
  try {
    return await new Promise<Outcome>((resolve) => {
      timer = setTimeout(() => resolve({ error: { message: "no answer" } }), waitMsMax);
      begin(resolve);
    });
  } finally {
    clearTimeout(timer);
    end();
  }
}

function outcomeOf(status: number, text: string): Outcome {
  let body: Message;
  try {
    body = messageOf(JSON.parse(text));
  } catch {
    return { status, error: { text } };
  }
  // Streams wrap what they send.
  if (body["result"] !== undefined) {
    return { status, answer: messageOf(body["result"]), wrapped: true };
  }
  if (textOf(messageOf(body["error"])["message"]) !== "") {
    return { status, error: messageOf(body["error"]), wrapped: true };
  }
  return status === 200 ? { status, answer: body } : { status, error: body };
}
