import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import type { Socket } from "node:net";
import { TLSSocket } from "node:tls";
import { handOverTo } from "@quorate/node";
import type { Calls, Client } from "../calls/calls.ts";
import type { Gateway } from "../gateway/gateway.ts";
import { isGrpc, serveGrpc } from "../grpc/stream.ts";
import { Connection } from "../http2/connection.ts";
import { headerBytesMax } from "../http2/hpack.ts";
import { Http1Channel } from "./http1.ts";

/** A connection that has got past TLS. */
export interface Arrival {
  readonly socket: Socket;
  readonly client: Client;
  /** False at a listener for metrics. */
  readonly mayCall: boolean;
}

/** How HTTP/2 begins, and no request of HTTP/1.1 does. */
const http2Start = "PRI ";
/** How many requests of HTTP/1.1 a client may send before it has the answer to the first. */
const pipelineCountMax = 64;
/** How long a connection of HTTP/2 is read at a stretch, in milliseconds: far less than a heartbeat. */
const sliceMs = 5;

/** Finds out which version of HTTP a connection speaks, and takes its requests to gRPC or the gateway. */
export class ProtocolMux {
  readonly #calls: Calls;
  readonly #gateway: Gateway;
  /** The server for HTTP/1. It does not listen, but is handed its connections. */
  readonly #http1: Server;
  readonly #handOver: (socket: Socket) => void;
  readonly #silent = new Set<Socket>();
  readonly #ofHttp1 = new Map<Socket, Arrival & { readonly channels: Set<Http1Channel> }>();
  readonly #ofHttp2 = new Set<Connection>();
  #isLeaving = false;

  constructor(calls: Calls, gateway: Gateway) {
    const { handshakeMs, idleMs } = calls.limits;
    this.#calls = calls;
    this.#gateway = gateway;
    this.#http1 = createServer(
      {
        // The requests of a watch may come for as long as it lasts.
        requestTimeout: 0,
        headersTimeout: handshakeMs,
        connectionsCheckingInterval: Math.min(handshakeMs, 1000),
        keepAliveTimeout: idleMs,
        maxHeaderSize: headerBytesMax,
      },
      (request, response) => this.#onRequest(request, response),
    );
    // Only then does it look after its deadlines.
    this.#http1.emit("listening");
    const deadlines = { headMs: handshakeMs, bodyMs: undefined, nextHeadMs: idleMs + handshakeMs };
    this.#handOver = handOverTo(this.#http1, deadlines);
  }

  receive(arrival: Arrival): void {
    const { socket } = arrival;
    if (this.#isLeaving) return void socket.destroy();
    const timer = setTimeout(() => socket.destroy(), this.#calls.limits.handshakeMs);
    let start: Buffer = Buffer.alloc(0);
    const forget = (): void => {
      clearTimeout(timer);
      this.#silent.delete(socket);
      socket.off("data", onData).off("close", forget);
    };
    const onData = (chunk: Buffer): void => {
      start = Buffer.concat([start, chunk]);
      if (start.length < http2Start.length) return;
      forget();
      const isAgreed = socket instanceof TLSSocket && socket.alpnProtocol === "h2";
      if (isAgreed || start.toString("latin1", 0, http2Start.length) === http2Start) {
        this.#speakHttp2(arrival, start);
      } else this.#speakHttp1(arrival, start);
    };
    this.#silent.add(socket.on("data", onData).on("close", forget));
  }

  /** Hangs up on each client as soon as it has the answers that it waits for. */
  leave(): void {
    this.#isLeaving = true;
    for (const socket of this.#silent) socket.destroy();
    for (const connection of this.#ofHttp2) connection.leave();
    for (const [socket, { channels }] of this.#ofHttp1) {
      if (channels.size === 0) socket.destroySoon();
    }
  }

  /** Call it once all connections are closed. */
  close(): void {
    this.#http1.close();
  }

  #speakHttp2({ socket, client, mayCall }: Arrival, start: Buffer): void {
    const calls = this.#calls;
    const connection = new Connection(socket, {
      ...calls.limits,
      sliceMs,
      meter: client.account,
      onError: calls.onError,
      onRequest: (channel, headers) => {
        if (mayCall && isGrpc(headers)) return serveGrpc(calls, client, channel, headers);
        const { ":method": method = "", ":path": target = "", ":authority": host = "" } = headers;
        this.#gateway.serve({ method, target, host, headers, channel, client }, mayCall);
      },
    });
    this.#ofHttp2.add(connection);
    socket.on("close", () => this.#ofHttp2.delete(connection));
    connection.receive(start);
  }

  #speakHttp1(arrival: Arrival, start: Buffer): void {
    const { socket } = arrival;
    const channels = new Set<Http1Channel>();
    this.#ofHttp1.set(socket, { ...arrival, channels });
    socket.on("close", () => {
      this.#ofHttp1.delete(socket);
      for (const channel of channels) channel.close();
    });
    this.#handOver(socket);
    socket.emit("data", start);
  }

  #onRequest(request: IncomingMessage, response: ServerResponse): void {
    const { socket, method = "", url: target = "", headers } = request;
    const arrival = this.#ofHttp1.get(socket);
    if (arrival === undefined || arrival.channels.size >= pipelineCountMax) {
      return void socket.destroy();
    }
    const { client, mayCall, channels } = arrival;
    const channel = new Http1Channel(
      request,
      response,
      client.account,
      this.#calls.limits.handshakeMs,
    );
    channels.add(channel);
    response.on("close", () => {
      channels.delete(channel);
      channel.close();
      if (this.#isLeaving && channels.size === 0) socket.destroySoon();
    });
    this.#gateway.serve(
      { method, target, host: headers.host ?? "", headers, channel, client },
      mayCall,
    );
  }
}
