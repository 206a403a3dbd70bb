// What every HTTP server of a replica does, whatever it serves: it admits requests, sends answers, and drains.
import type { IncomingMessage, RequestListener, ServerResponse } from "node:http";
import type { Server as NetServer, Socket } from "node:net";
import { assert, checkFlag } from "@quorate/core";
import { ApiError } from "@quorate/client";
import { apiErrorOf, onlyReads, timeoutMsMax } from "@quorate/client/internal";
import { guardedListener, NodeClock, refuseExposure, type RegisteredTracer } from "@quorate/node";
import { type ReplicaStatus, Scope } from "@quorate/runtime";
import {
  type Answering,
  closeWithConnection,
  errorAnswer,
  type HttpAnswer,
  sendAnswer,
  turnOf,
} from "./answer.ts";
import { HttpAccess } from "./admission/access.ts";
import { HttpConnections } from "./admission/connections.ts";
import { AdmissionControl } from "./admission/control.ts";
import { type Exchange, exchangeOf } from "./admission/exchange.ts";
import { HttpListener, requestEvents } from "./admission/listener.ts";
import { idleMs } from "./group-answers.ts";
import type { HttpServerOptions } from "./options.ts";
import { answerBeforeJoining, type Newcomer } from "./readiness.ts";
import { answerClientError } from "./refusal.ts";
import { closeAfterBody, hasBody, refuseBody } from "./request-body.ts";
import type { HttpService, ServiceDeps } from "./service-port.ts";
import { refusalAsStream } from "./watches.ts";

/** The HTTP interface of one replica. */
export interface HttpServer {
  /** The status of the replica, including the certificates that this server uses. */
  status(): ReplicaStatus;
  /**
   * Starts to listen; port 0 picks a free one. Resolves with the port. Rejects if that fails, and with
   * `invalid_options` if `host` is no loopback address and the server has none of the options `tokenFile`,
   * `tls.ca` and `insecure`.
   */
  listen(host: string, port: number): Promise<number>;
  /**
   * Accepts no more work: answers further requests with `closed` and ends their connections, and waits until
   * those in progress are answered, for at most `graceMs`. While connections are open, it also waits a
   * moment for their next request: a client that gets an answer goes elsewhere, whereas one that is cut off
   * cannot know the outcome of a request that was on its way. Streams end at once.
   */
  drain(graceMs: number): Promise<void>;
  /**
   * Stops listening, and after a moment closes the connections that are still open. Resolves when there are
   * none left. Safe to call again.
   */
  close(): Promise<void>;
}

/** What a server tells while its instance has yet to join a group. */
export interface Joining extends Pick<Newcomer, "earlyMetrics" | "page"> {
  /** Returns undefined once the instance has joined. */
  readonly waitsFor: () => string | undefined;
}

/**
 * How long to wait for requests on open connections, to tell their clients that the node is stopping, in
 * milliseconds.
 */
const tellMs = 2_000;
/**
 * How long connections that are still open may stay open once the server has stopped listening, in
 * milliseconds.
 */
const lastMs = 50;

/** A server that passes the requests which it has admitted to a service. */
export class BaseHttpServer implements HttpServer {
  readonly #options: HttpServerOptions;
  readonly #joining: Joining | undefined;
  readonly #listener: HttpListener;
  readonly #access: HttpAccess;
  readonly #admission: AdmissionControl;
  readonly #onDefect: (error: Error) => void;
  readonly #continueTrace: RegisteredTracer["continueTrace"];
  /** Requests that were received and not answered yet. */
  readonly #active = new Set<IncomingMessage>();
  readonly #connections: HttpConnections;
  #service: HttpService | undefined;
  #draining = false;
  /** Called when a request was answered, or a connection ended. */
  readonly #onEnd = new Set<() => void>();

  constructor(options: HttpServerOptions, joining?: Joining) {
    checkFlag("insecure", options.insecure ?? false);
    this.#options = options;
    this.#joining = joining;
    this.#onDefect = guardedListener(options.onDefect);
    const onTokens = guardedListener(options.onTokens);
    this.#continueTrace = options.continueTrace ?? ((_headers, work) => work());
    this.#connections = new HttpConnections(options);
    this.#listener = new HttpListener(
      {
        headTimeoutMs: options.headTimeoutMs ?? 10_000,
        requestTimeoutMs: options.requestTimeoutMs ?? 30_000,
        headBytesMax: options.headBytesMax ?? 16 * 1024,
        idleTimeoutMs: options.idleTimeoutMs ?? 75_000,
      },
      options.tls,
    );
    this.#access = new HttpAccess({
      needsCertificate: options.tls?.ca !== undefined,
      tokenFile: options.tokenFile,
      onTokens: (error) => {
        this.#service?.review();
        onTokens(error);
      },
      checkMs: options.tokenCheckMs,
    });
    this.#admission = new AdmissionControl(this.#access, options);
    const { server } = this.#listener;
    // For a client that neither sends nor receives anything; longer than any request about a key may wait.
    server.timeout = timeoutMsMax + idleMs;
    this.#follow(server);
    if (options.letsProcessEnd === true) {
      this.#listener.acceptor.unref().on("connection", (socket: Socket) => socket.unref());
    }
  }

  /** Gives it the service, once. `status` needs that. */
  startService(newService: (deps: ServiceDeps) => HttpService): void {
    assert(this.#service === undefined, "a server has one replica");
    this.#service = newService({
      connections: this.#connections,
      access: this.#access,
      admission: this.#admission,
      status: () => this.status(),
      isDraining: () => this.#draining,
    });
  }

  /** Handles the connections of `server`, encrypted or not. */
  #follow(server: NetServer): void {
    const listener: RequestListener = (request, response) => {
      void this.serve(request, response);
    };
    for (const event of requestEvents) server.on(event, listener);
    server.on("clientError", (error: Error, socket: Socket) => {
      // A client that waits for an answer would take anything it receives for that answer.
      if (this.#owesAnswer(socket)) socket.destroy();
      else answerClientError(error, socket);
    });
    this.#listener.acceptor.on("connection", (socket: Socket) => {
      this.#connections.enter(socket, () => {
        for (const look of this.#onEnd) look();
      });
    });
  }

  /** Whether a request on `socket` may take effect: it is unanswered, and does not wait for its body. */
  #owesAnswer(socket: Socket): boolean {
    return [...this.#active].some(
      (request) =>
        request.socket === socket && (request.complete || request.readableFlowing === null),
    );
  }

  get #attached(): HttpService {
    assert(this.#service !== undefined, "only a server with a replica is asked about that");
    return this.#service;
  }

  status(): ReplicaStatus {
    const status = this.#attached.replica.status();
    const certificates = [...status.certificates, ...this.#listener.certificates];
    return Object.assign(status, { certificates });
  }

  async listen(host: string, port: number): Promise<number> {
    const { tokenFile, tls, insecure } = this.#options;
    if (tokenFile === undefined && tls?.ca === undefined && insecure !== true) {
      refuseExposure({
        host,
        callers: "clients",
        protection:
          'add tokenFile: "FILE" to the options of createHttpServer, or tls: { ca, cert, key } to ' +
          "demand certificates",
        override: "insecure: true",
      });
    }
    this.#access.start();
    return this.#listener.listen(host, port);
  }

  /** Serves a connection that has not come through its own port. Only for a server without TLS. */
  accept(socket: Socket): void {
    this.#listener.accept(socket);
  }

  async drain(graceMs: number): Promise<void> {
    this.#draining = true;
    this.#service?.review();
    await Promise.all([
      this.#within(graceMs, () => this.#active.size === 0),
      this.#within(tellMs, () => this.#connections.count === 0),
    ]);
  }

  /** Resolves once `condition` holds, or after `ms`. */
  async #within(ms: number, condition: () => boolean): Promise<void> {
    if (condition()) return;
    await new Scope(new NodeClock()).within<void>(ms, (resolve) => {
      const look = (): void => {
        if (condition()) resolve();
      };
      this.#onEnd.add(look);
      return () => this.#onEnd.delete(look);
    });
  }

  async close(): Promise<void> {
    this.#draining = true;
    this.#service?.review();
    this.#access.close();
    this.#service?.close?.();
    this.#listener.stopListening();
    // Gives an answer that was just written, or that is due for a request that has just arrived, time to
    // leave.
    await this.#within(lastMs, () => this.#connections.count === 0);
    const closed = this.#listener.close();
    this.#connections.destroy();
    await closed;
  }

  /** Answers a request, also one that has not come through its own port. Never rejects. */
  async serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const exchange = exchangeOf(request, response);
    let leave: (() => void) | undefined;
    this.#active.add(request);
    if (response.socket === null) closeWithConnection(response);
    response.on("close", () => {
      exchange.signal.abort();
      if (!this.#active.delete(request)) return;
      leave?.();
      for (const look of this.#onEnd) look();
    });
    try {
      let answer: HttpAnswer;
      try {
        leave = this.#admit(exchange);
        if (response.socket === null) await turnOf(response);
        answer = await this.#answer(exchange);
      } catch (thrown) {
        answer = await this.#refusal(exchange, thrown);
      }
      // Nobody wanted the body, or looked at it.
      if (!request.complete && request.readableFlowing === null) refuseBody(request, response);
      if (this.#draining && !response.headersSent) response.setHeader("connection", "close");
      const sending = sendAnswer(response, answer);
      if (sending !== undefined) await sending;
    } catch (thrown) {
      const isGone = response.destroyed && response.errored === null;
      if (!isGone) this.#onDefect(new Error("an answer could not be sent", { cause: thrown }));
    }
  }

  #admit(exchange: Exchange): (() => void) | undefined {
    try {
      return this.#admission.enter(exchange, this.#service?.streamCount ?? 0);
    } catch (error) {
      // A client with an untrusted certificate gets another chance on a new connection.
      const { request, response } = exchange;
      const isUnknown = error instanceof ApiError && error.code === "unauthenticated";
      if (isUnknown && !hasBody(request)) response.setHeader("connection", "close");
      throw error;
    }
  }

  #answer(exchange: Exchange): Answering {
    const { request, signal } = exchange;
    // Node.js goes on parsing after an answer has ended the connection, although the client may then repeat.
    if (signal.aborted || request.socket.writableEnded) {
      throw new ApiError("aborted", "the connection ended before it was served");
    }
    const answer = (): Answering =>
      this.#continueTrace(request.headers, () => this.#attached.answer(exchange));
    const joining = this.#joining;
    const waitsFor = joining?.waitsFor();
    if (joining === undefined || waitsFor === undefined) return answer();
    const newcomer = { ...joining, waitsFor, hasReplica: this.#service !== undefined };
    return answerBeforeJoining(request, newcomer).then((early) => early ?? answer());
  }

  async #refusal({ request, response }: Exchange, thrown: unknown): Promise<HttpAnswer> {
    const refusal = apiErrorOf(thrown, onlyReads(request) ? "read" : "write");
    const error = this.#service?.explain?.(request, refusal) ?? refusal;
    // Behind a load balancer, only a new connection can lead to an instance that is ready.
    if (error.waitsFor !== undefined) await closeAfterBody(request, response);
    if (error.code === "internal") this.#onDefect(error);
    return refusalAsStream(request, error) ?? errorAnswer(error);
  }
}
