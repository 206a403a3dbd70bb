import { connect, type Socket } from "node:net";
import { at } from "@quorate/scripts/at";

/** What a server has answered. */
export interface Visit {
  readonly allowed: boolean;
  /** Whether the limiter has answered before the server's event loop went on. */
  readonly isAtOnce: boolean;
  /** How long the request has waited for its limiter, by the server's clock. */
  readonly waitMs: number;
}

/** All connections read into this buffer, one at a time. */
const buffer = Buffer.alloc(4096);

/**
 * Sends requests to the servers of `serveTask` in rotation, as a load balancer does. It uses bare sockets,
 * since Node's HTTP client would take more time than the servers.
 */
export class Visitors {
  readonly #servers: readonly { readonly port: number; readonly idle: Connection[] }[];
  #count = 0;

  constructor(ports: readonly number[]) {
    this.#servers = ports.map((port) => ({ port, idle: [] }));
  }

  /** Rejects if the limiter or the connection fails. */
  async visit(path: string): Promise<Visit> {
    const { port, idle } = at(this.#servers, this.#count++ % this.#servers.length);
    const connection = idle.pop() ?? new Connection(port);
    const response = await connection.get(path);
    idle.push(connection);
    const body = response.slice(response.indexOf("\r\n\r\n") + 4, -1);
    const allowed = response.startsWith("HTTP/1.1 200");
    if (!allowed && !response.startsWith("HTTP/1.1 429")) throw new Error(body);
    return { allowed, isAtOnce: body.startsWith("1"), waitMs: Number(body.slice(2)) };
  }

  /** Closes the connections. No request may be under way. */
  close(): void {
    for (const { idle } of this.#servers) for (const each of idle.splice(0)) each.close();
  }
}

/** A connection that is kept alive, and carries one request at a time. */
class Connection {
  readonly #socket: Socket;
  #response = "";
  #waiter: { resolve(response: string): void; reject(error: Error): void } | undefined;

  constructor(port: number) {
    const callback = (length: number): boolean => {
      this.#response += buffer.toString("latin1", 0, length);
      if (this.#response.endsWith(";")) this.#waiter?.resolve(this.#response);
      return true;
    };
    const socket = connect({
      host: "127.0.0.1",
      port,
      noDelay: true,
      onread: { buffer, callback },
    });
    socket.setTimeout(30_000, () => {
      if (!this.#response.endsWith(";")) socket.destroy(new Error("a request was not answered"));
    });
    socket.on("error", (error) => this.#waiter?.reject(error));
    socket.on("close", () => this.#waiter?.reject(new Error("a connection was closed")));
    this.#socket = socket;
  }

  get(path: string): Promise<string> {
    return new Promise((resolve, reject) => {
      if (this.#socket.destroyed) throw new Error("a connection was closed");
      this.#response = "";
      this.#waiter = { resolve, reject };
      this.#socket.write(`GET ${path} HTTP/1.1\r\nhost: localhost\r\n\r\n`, "latin1");
    });
  }

  close(): void {
    this.#socket.destroy();
  }
}
