import type net from "node:net";
import type tls from "node:tls";
import { none, type RaftError } from "@quorate/core";
import { formatAddress } from "../addresses/address.ts";
import { refusalFrame, type RefusedConnection } from "./handshake.ts";
import { beginsTls, type PeerTls, sameTlsRemedy, unauthenticated } from "../tls/peers.ts";
import type { TcpLimits } from "./options.ts";

/** What `PendingHandshakes` needs to know. */
export interface PendingHandshakesOptions {
  readonly limits: Pick<TcpLimits, "handshakeTimeoutMs" | "handshakeCountMax">;
  /** How connections are secured; undefined if they are not. */
  readonly tls: PeerTls | undefined;
  /** Called with a connection that is as secure as required, and can now identify itself. */
  readonly onGuest: (guest: PendingConnection) => void;
  readonly onRefused: (refusal: RefusedConnection) => void;
}

/** A connection that has not been let in yet. */
export interface PendingConnection {
  readonly socket: net.Socket;
  /** Where it comes from. */
  readonly address: string;
  /** Notes that the connection was let in, and so is no longer pending. */
  leave(): void;
}

/** The slot of a pending connection. */
interface Slot {
  readonly host: string;
  readonly address: string;
  readonly raw: net.Socket;
  /** The socket to use: the raw connection, or TLS on top of it. */
  socket: net.Socket;
  readonly deadline: NodeJS.Timeout;
}

/**
 * Holds connections until they have identified themselves. It establishes TLS, if required, and refuses
 * connections that do not use the same protocol. Their number and time are limited: when there are too many,
 * the oldest from the host with the most is closed, so that a host which floods this one mainly gets in its
 * own way.
 */
export class PendingHandshakes {
  readonly #options: PendingHandshakesOptions;
  readonly #places = new Map<string, Slot>();
  readonly #server: tls.Server | undefined;

  constructor(options: PendingHandshakesOptions) {
    this.#options = options;
    this.#server = options.tls?.createServer(options.limits.handshakeTimeoutMs);
    this.#server?.on("secureConnection", (socket) => this.#onSecure(socket));
    this.#server?.on("tlsClientError", (error, socket) => {
      const failure = options.tls?.failureOf(error, "caller");
      if (failure !== undefined) this.#report(addressOf(socket), failure);
    });
  }

  /** Takes a connection that has just been made. */
  enter(raw: net.Socket): void {
    const { handshakeTimeoutMs } = this.#options.limits;
    const { remoteAddress: host } = raw;
    if (host === undefined) {
      raw.destroy();
      return;
    }
    const address = addressOf(raw);
    const deadline = setTimeout(() => this.#end(place), handshakeTimeoutMs);
    const place: Slot = { host, address, raw, socket: raw, deadline };
    this.#places.set(address, place);
    raw.on("error", () => raw.destroy());
    raw.on("close", () => this.#forget(place));
    raw.once("data", (bytes: Buffer) => this.#onFirst(place, bytes));
    this.#trim();
  }

  /** Ends all connections that are pending. */
  clear(): void {
    for (const place of this.#places.values()) this.#end(place);
  }

  /** Classifies a connection by the first bytes that it sends. */
  #onFirst(place: Slot, bytes: Buffer): void {
    const { raw } = place;
    raw.pause();
    raw.unshift(bytes);
    if (beginsTls(bytes) !== (this.#server !== undefined)) {
      // Both sides report these words, so they name each by its part in the call.
      const mismatch =
        this.#server === undefined
          ? "the caller uses TLS, but the called node does not accept TLS"
          : "the caller does not use TLS, but the called node accepts only TLS";
      this.#refuse(place, unauthenticated(`${mismatch}: ${sameTlsRemedy}`));
    } else if (this.#server !== undefined) this.#server.emit("connection", raw);
    else this.#welcome(place);
  }

  #onSecure(socket: tls.TLSSocket): void {
    const place = this.#places.get(addressOf(socket));
    socket.on("error", () => socket.destroy());
    if (place === undefined) {
      socket.destroy();
      return;
    }
    place.socket = socket;
    const problem = this.#options.tls?.problemOf(socket);
    if (problem === undefined) this.#welcome(place);
    else this.#refuse(place, problem);
  }

  #welcome(place: Slot): void {
    const { socket, address } = place;
    this.#options.onGuest({ socket, address, leave: () => this.#forget(place) });
    socket.resume();
  }

  /**
   * Tells the other side why it is refused. The connection keeps its deadline and its place, so it cannot
   * linger.
   */
  #refuse(place: Slot, error: RaftError): void {
    this.#report(place.address, error);
    place.socket.end(refusalFrame(error));
    place.socket.resume();
  }

  #report(address: string, error: RaftError): void {
    this.#options.onRefused({ direction: "incoming", peer: none, address, error });
  }

  #trim(): void {
    if (this.#places.size <= this.#options.limits.handshakeCountMax) return;
    const countOf = new Map<string, number>();
    for (const { host } of this.#places.values()) countOf.set(host, (countOf.get(host) ?? 0) + 1);
    const most = Math.max(...countOf.values());
    for (const place of this.#places.values()) {
      if (countOf.get(place.host) !== most) continue;
      this.#end(place);
      return;
    }
  }

  #end(place: Slot): void {
    this.#forget(place);
    place.socket.destroy();
    place.raw.destroy();
  }

  #forget(place: Slot): void {
    clearTimeout(place.deadline);
    if (this.#places.get(place.address) === place) this.#places.delete(place.address);
  }
}

function addressOf(socket: net.Socket): string {
  return formatAddress({ host: socket.remoteAddress ?? "?", port: socket.remotePort ?? 0 });
}
