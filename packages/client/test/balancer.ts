import { Agent, type IncomingMessage, request as forward, type ServerResponse } from "node:http";
import type { Socket } from "node:net";
import { atEnd, stranger } from "./client-fixture.ts";

/** A load balancer for the running test, which sends each request to the next node. */
export class Balancer {
  url = "";
  /** The method and the path of each request so far. */
  readonly lines: string[] = [];
  /** The responses that have not ended, with the line of their request. */
  readonly open = new Map<ServerResponse, string>();
  /** The most connections that clients have had at once. */
  connectionCountPeak = 0;
  /** The bytes in the bodies of all requests for watches. */
  watchBytes = 0;
  /** How late every chunk of an answer is, in milliseconds. */
  delayMs = 0;
  /** Whether the nodes seem to be of 0.2.0. */
  isOld = false;
  readonly #nodes: readonly string[];
  readonly #sockets = new Set<Socket>();
  readonly #agent = new Agent({ keepAlive: true });

  private constructor(nodes: readonly string[]) {
    this.#nodes = nodes;
  }

  static async before(...nodes: readonly { readonly url: string }[]): Promise<Balancer> {
    const balancer = new Balancer(nodes.map(({ url }) => url));
    balancer.url = await stranger((request, response) => balancer.#serve(request, response));
    atEnd(() => balancer.#agent.destroy());
    return balancer;
  }

  /** The responses with watches that have not ended. */
  get streams(): ServerResponse[] {
    return [...this.open].flatMap(([response, line]) =>
      line.endsWith("/watch") ? [response] : [],
    );
  }

  #serve(request: IncomingMessage, response: ServerResponse): void {
    const { url = "", socket } = request;
    const line = `${request.method ?? ""} ${url.replace(/\?.*/, "")}`;
    const node = this.#nodes[this.lines.push(line) % this.#nodes.length] ?? "";
    this.#count(socket);
    this.open.set(response, line);
    if (line === "POST /v1/watch") this.watchBytes += Number(request.headers["content-length"]);
    const { method, headers, path } = this.isOld ? asOld(line, request) : asIs(request);
    const onward = forward(node + path, { method, headers, agent: this.#agent }, (answer) => {
      response.writeHead(answer.statusCode ?? 502, answer.headers);
      answer.on("error", () => response.destroy());
      const { delayMs } = this;
      if (delayMs === 0) answer.pipe(response);
      else {
        answer.on("data", (piece: Buffer) => setTimeout(() => response.write(piece), delayMs));
        answer.on("end", () => setTimeout(() => response.end(), delayMs));
      }
    });
    request.pipe(onward).on("error", () => {
      if (response.headersSent) response.destroy();
      else response.writeHead(502).end("<html>");
    });
    response.on("close", () => {
      this.open.delete(response);
      if (!response.writableEnded) onward.destroy();
    });
  }

  #count(socket: Socket): void {
    if (this.#sockets.has(socket)) return;
    this.#sockets.add(socket.once("close", () => this.#sockets.delete(socket)));
    this.connectionCountPeak = Math.max(this.connectionCountPeak, this.#sockets.size);
  }
}

function asIs({ method, headers, url: path = "" }: IncomingMessage) {
  return { method, headers, path };
}

/** A request to which a node of today answers as one of 0.2.0 answers to `request`. */
function asOld(line: string, request: IncomingMessage): ReturnType<typeof asIs> {
  const same = asIs(request);
  if (line === "POST /v1/watch") return { ...same, method: "PUT" };
  if (line === "POST /v1/batch") return { ...same, path: "/v1/unknown" };
  return { ...same, headers: { ...same.headers, accept: "*/*" } };
}
