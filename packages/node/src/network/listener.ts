import net from "node:net";
import { ignoreError, none, RaftError } from "@quorate/core";
import { type Frame, FrameReader } from "@quorate/wire";
import { type Address, formatAddress } from "../addresses/address.ts";
import { systemCode } from "../system/system-code.ts";
import { socketOptions } from "../tls/peers.ts";
import { refusalFrame } from "./handshake.ts";
import {
  type PendingConnection,
  PendingHandshakes,
  type PendingHandshakesOptions,
} from "./pending-handshakes.ts";

/** Takes a connection, and the frames that it has begun with: at least one. */
export type OnCaller = (caller: PendingConnection, frames: readonly Frame[]) => void;

/** Where a node's connections come from. */
export interface Listener {
  /** Listens, and resolves to the port. Throws `invalid_options` if it cannot listen on the address. */
  listen(address: Address, onCaller: OnCaller): Promise<number>;
  /** Once it listens: only connections keep the process alive. */
  unref(): void;
  /** From now on, hands over no connection. */
  silence(): void;
  /** Stops listening. Resolves once the connections that were handed over have ended too. */
  close(): Promise<void>;
}

/** What a `TcpListener` needs to know. */
export interface TcpListenerOptions extends Omit<PendingHandshakesOptions, "onGuest"> {
  /** The longest first frame, in bytes. */
  readonly frameBytesMax: number;
}

/** Listens at a port, secures connections, and reads their first frame. */
export class TcpListener implements Listener {
  readonly #options: TcpListenerOptions;
  readonly #server: net.Server;
  /** Listens at the other address of `localhost`, if that is where this node listens. */
  readonly #twin: net.Server;
  /** Connections in their handshake, or just refused. */
  readonly #handshakes: PendingHandshakes;
  #onCaller: OnCaller | undefined;
  #listening: Promise<number> | undefined;

  constructor(options: TcpListenerOptions) {
    this.#options = options;
    this.#handshakes = new PendingHandshakes({ ...options, onGuest: (guest) => this.#read(guest) });
    const enter = (socket: net.Socket): void => {
      if (this.#onCaller === undefined) socket.destroy();
      else this.#handshakes.enter(socket);
    };
    this.#server = net.createServer(socketOptions, enter);
    this.#twin = net.createServer(socketOptions, enter);
  }

  listen(address: Address, onCaller: OnCaller): Promise<number> {
    this.#onCaller = onCaller;
    this.#listening = this.#listen(address);
    return this.#listening;
  }

  unref(): void {
    this.#server.unref();
    this.#twin.unref();
  }

  silence(): void {
    this.#onCaller = undefined;
    this.#handshakes.clear();
  }

  async close(): Promise<void> {
    this.silence();
    // A server that is closed while it starts to listen never reports that it is listening, either.
    await this.#listening?.catch(ignoreError);
    const servers = [this.#server, this.#twin];
    await Promise.all(servers.map((server) => new Promise((done) => server.close(done))));
  }

  async #listen(address: Address): Promise<number> {
    await new Promise<void>((done, fail) => {
      this.#server.once("error", (error) => {
        // The caller may try again.
        this.#server.off("listening", done);
        fail(listenError(address, error));
      });
      // Exclusive: a worker of `node:cluster` must listen itself, since replicas cannot share connections.
      this.#server.listen({ host: address.host, port: address.port, exclusive: true }, done);
    });
    this.#server.removeAllListeners("error");
    // Any error from now on concerns the accepting of one connection, which the other side will retry.
    this.#server.on("error", () => {});
    const bound = this.#server.address();
    if (typeof bound !== "object" || bound === null) return address.port;
    if (address.host.toLowerCase() === "localhost") await this.#listenToTwin(bound);
    return bound.port;
  }

  /**
   * Peers may try either address of this machine, while a server listens only at the first. If the other does
   * not exist, or is taken, they can still use the first.
   */
  async #listenToTwin({ family, port }: net.AddressInfo): Promise<void> {
    const host = family === "IPv6" ? "127.0.0.1" : "::1";
    await new Promise<void>((done) => {
      this.#twin.on("error", () => done());
      this.#twin.listen({ host, port, exclusive: true }, done);
    });
  }

  /** A connection that is not let in keeps its deadline and its place, so it cannot linger. */
  #read(guest: PendingConnection): void {
    const { socket, address } = guest;
    const { frameBytesMax, onRefused } = this.#options;
    const reader = new FrameReader({ frameBytesMax });
    const onData = (bytes: Buffer): void => {
      let frames: Frame[];
      try {
        frames = reader.push(bytes);
      } catch (error) {
        if (!(error instanceof RaftError)) throw error;
        onRefused({ direction: "incoming", peer: none, address, error });
        socket.off("data", onData).end(refusalFrame(error)).resume();
        return;
      }
      if (frames.length === 0) return;
      socket.off("data", onData).resume();
      this.#onCaller?.(guest, frames);
    };
    socket.on("data", onData);
  }
}

/** The error for an address at which a node cannot listen. */
export function listenError(address: Address, cause: Error): RaftError {
  const code = systemCode(cause);
  const why =
    code === "EADDRINUSE"
      ? "the port is in use"
      : code === "EADDRNOTAVAIL"
        ? "this machine has no such address"
        : cause.message;
  return new RaftError("invalid_options", `cannot listen on ${formatAddress(address)}: ${why}`, {
    cause,
  });
}
