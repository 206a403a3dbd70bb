import type { Socket } from "node:net";
import { ignoreError } from "@quorate/core";
import type { Warn } from "../system/warnings.ts";
import { listenInDirectory } from "./member-sockets.ts";

/** How long a connection may take to send its first byte, in milliseconds. */
const firstByteMs = 10_000;
/** How many connections may be open. */
const connectionCountMax = 1024;

/** A server that listens nowhere, and takes the connections that it is given. */
export interface SocketServer {
  accept(socket: Socket): void;
  close(): Promise<void>;
}

/** The options of an HTTP server that suit such a socket. */
export interface SocketServerOptions {
  readonly dashboard: false;
  readonly requestsPerSecondMax: number;
  readonly connectionCountMax: number;
  readonly connectionsPerClientMax: number;
  readonly onDefect: Warn;
}

/** The label of the socket of a replica that runs no store. A store's script takes it for another group's. */
export const replicaLabel = "000000000000000000000000";

/** The label of the socket of a host, by which the command knows what it has found. */
export const hostLabel = "000000000000000000000001";

/**
 * An HTTP interface at a socket in a data directory. It keeps no process alive, and makes its server at the
 * first request.
 *
 * The command and `connectStore` already speak that interface, so the socket is only one more kind of
 * endpoint. The mode of its folder takes the place of tokens, since whoever can enter that folder can read
 * the log.
 */
export class DirectoryListener {
  readonly #newServer: (options: SocketServerOptions) => Promise<SocketServer>;
  readonly #warn: Warn;
  /** The connections that the server does not have yet. */
  readonly #waiting = new Set<Socket>();
  #listening: Promise<(() => Promise<void>) | undefined> | undefined;
  #server: Promise<SocketServer> | undefined;
  #isClosed = false;

  constructor(newServer: (options: SocketServerOptions) => Promise<SocketServer>, warn: Warn) {
    this.#newServer = newServer;
    this.#warn = warn;
  }

  /** Makes the socket, unless it exists or this listener is closed. Never rejects, and calls `onFailure` instead. */
  async listen(dataDir: string, label: string, onFailure: (error: unknown) => void): Promise<void> {
    if (this.#isClosed) return;
    const accept = (socket: Socket): void => this.#onConnection(socket);
    this.#listening = Promise.resolve(this.#listening).then(
      (remove) =>
        remove ??
        listenInDirectory(dataDir, label, accept, this.#warn).catch((error: unknown) => {
          onFailure(error);
          return undefined;
        }),
    );
    await this.#listening;
  }

  /** Closes the server. The next request makes another. */
  dropServer(): void {
    this.#server?.then((server) => server.close()).catch(ignoreError);
    this.#server = undefined;
  }

  /** Removes the socket, and ends its connections. Never rejects, and is safe to call again. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.dropServer();
    for (const socket of this.#waiting) socket.destroy();
    const remove = await this.#listening;
    await remove?.();
  }

  /** Those who only look whether the member is alive send nothing, and so load nothing. */
  #onConnection(socket: Socket): void {
    const hangUp = (): void => void socket.destroy();
    socket.unref().on("error", hangUp);
    if (this.#waiting.size >= connectionCountMax || this.#isClosed) return hangUp();
    this.#waiting.add(socket);
    socket.once("close", () => this.#waiting.delete(socket));
    socket.setTimeout(firstByteMs).once("timeout", hangUp).once("end", hangUp);
    socket.once("data", (first: Uint8Array) => {
      socket.setTimeout(0).off("timeout", hangUp).off("end", hangUp);
      socket.pause().unshift(first);
      this.#handOver(socket).catch((error: unknown) => {
        hangUp();
        this.#warn(error);
      });
    });
  }

  async #handOver(socket: Socket): Promise<void> {
    const starting = (this.#server ??= this.#newServer({
      dashboard: false,
      requestsPerSecondMax: 0,
      connectionCountMax,
      // All connections have the same address.
      connectionsPerClientMax: connectionCountMax,
      onDefect: this.#warn,
    }));
    const server = await starting;
    if (socket.destroyed) return;
    if (starting !== this.#server) return this.#handOver(socket);
    this.#waiting.delete(socket);
    server.accept(socket);
    socket.resume();
  }
}
