import type { Socket } from "node:net";
import { guardedListener } from "@quorate/node";
import { clientAddressOf } from "./client-address.ts";

/** A connection that was closed at once, because of a limit. */
export interface RefusedClient {
  /** The address of the client. */
  readonly client: string;
  /**
   * Which limit was exceeded: `client` if that address has too many connections, and `total` if all
   * clients together have too many.
   */
  readonly limit: "client" | "total";
}

/** How many connections clients may have, and for how long. Every limit has a default. */
export interface ConnectionLimits {
  /**
   * How many connections may be open at a time. Further connections are closed immediately.
   *
   * @default 1024
   */
  readonly connectionCountMax?: number;
  /**
   * How many connections one client address may have open. Further connections are closed
   * immediately. The 2^64 addresses of an IPv6 network count as one.
   *
   * @default 256
   */
  readonly connectionsPerClientMax?: number;
  /**
   * How long a connection may be idle after an answer, in milliseconds, at least 1. Must exceed the
   * time for which a load balancer keeps idle connections, usually 60 s: otherwise the load
   * balancer could send a request just as this server closes the connection, and would never know
   * what became of it.
   *
   * @default 75_000
   */
  readonly idleTimeoutMs?: number;
  /**
   * Called for every connection that is closed because of a limit. Must not throw.
   *
   * @default closed connections are not reported
   */
  readonly onRefusedClient?: (refused: RefusedClient) => void;
}

/** The open connections of clients, encrypted or not, including those that are still in their handshake. */
export class HttpConnections {
  readonly countMax: number;
  readonly perClientMax: number;
  readonly #onRefused: (refused: RefusedClient) => void;
  readonly #open = new Set<Socket>();
  readonly #countOf = new Map<string, number>();

  constructor(limits: ConnectionLimits) {
    this.countMax = limits.connectionCountMax ?? 1024;
    this.perClientMax = limits.connectionsPerClientMax ?? 256;
    this.#onRefused = guardedListener(limits.onRefusedClient);
  }

  get count(): number {
    return this.#open.size;
  }

  /** Counts `socket` until it closes, and then calls `onClose`. Closes it at once if it is one too many. */
  enter(socket: Socket, onClose: () => void): void {
    const client = clientAddressOf(socket.remoteAddress);
    const count = (this.#countOf.get(client) ?? 0) + 1;
    const isFull = this.#open.size >= this.countMax;
    if (isFull || count > this.perClientMax) {
      socket.destroy();
      this.#onRefused({ client, limit: isFull ? "total" : "client" });
      return;
    }
    this.#open.add(socket);
    this.#countOf.set(client, count);
    socket.once("close", () => {
      this.#open.delete(socket);
      const left = (this.#countOf.get(client) ?? 1) - 1;
      if (left === 0) this.#countOf.delete(client);
      else this.#countOf.set(client, left);
      onClose();
    });
  }

  /** Closes all connections at once. */
  destroy(): void {
    for (const socket of this.#open) socket.destroy();
  }
}
