import { createServer, type Server, type Socket } from "node:net";
import { createServer as createSecureServer } from "node:tls";
import { checkFlag, isOn, RaftError } from "@quorate/core";
import { commonNameOf, isAtLoopback, refuseExposure, TlsCredentials } from "@quorate/node";
import type { EtcdServerOptions, EtcdTlsOptions } from "../api/options.ts";
import type { Calls } from "../calls/calls.ts";
import type { Gateway } from "../gateway/gateway.ts";
import { listenAt, type ListenUrl, parseListenUrl } from "./listen-url.ts";
import { ProtocolMux } from "./protocol-mux.ts";

/** How long clients have to take their last answers and hang up, in milliseconds. */
const shutdownGraceMs = 500;

/** The listeners of a server, and all their connections. */
export class Listeners {
  readonly urls: string[] = [];
  readonly metricsUrls: string[] = [];
  readonly #calls: Calls;
  readonly #mux: ProtocolMux;
  readonly #servers: Server[] = [];
  /** Including those whose handshake is not over. */
  readonly #sockets = new Set<Socket>();
  #credentials: TlsCredentials | undefined;

  constructor(calls: Calls, gateway: Gateway) {
    this.#calls = calls;
    this.#mux = new ProtocolMux(calls, gateway);
  }

  /** Starts to listen. Rejects with `invalid_options`, or the error of the system; `close` it even then. */
  async open(
    options: Pick<EtcdServerOptions, "listen" | "listenMetrics" | "tls" | "insecure">,
  ): Promise<void> {
    const { listen = "http://127.0.0.1:2379", listenMetrics = [], tls, insecure = false } = options;
    const places = [listen].flat().map(parseListenUrl);
    const metricsPlaces = listenMetrics.map(parseListenUrl);
    if (tls?.commonNameIsUser === true && tls.ca === undefined) {
      throw new RaftError("invalid_options", "tls.commonNameIsUser needs tls.ca");
    }
    if (!checkFlag("insecure", insecure)) for (const place of places) checkProtected(place, tls);
    for (const place of places) this.urls.push(await this.#listen(place, tls, true));
    for (const place of metricsPlaces) this.metricsUrls.push(await this.#listen(place, tls, false));
  }

  /**
   * Stops listening and closes the calls. Connections that are still open `graceMs` later are destroyed. Call
   * it once.
   */
  async close(graceMs: number = shutdownGraceMs): Promise<void> {
    const closed = this.#servers.map((server) => new Promise((resolve) => server.close(resolve)));
    this.#credentials?.close();
    this.#mux.leave();
    await this.#calls.close();
    const timer = setTimeout(() => this.#sockets.forEach((socket) => socket.destroy()), graceMs);
    await Promise.all(closed);
    clearTimeout(timer);
    this.#mux.close();
  }

  async #listen(
    place: ListenUrl,
    tls: EtcdTlsOptions | undefined,
    mayCall: boolean,
  ): Promise<string> {
    const { limits, onError } = this.#calls;
    const receive = (socket: Socket, commonName?: string): void => {
      const isPlainLoopback = !place.isSecure && isAtLoopback(socket);
      const client = { commonName, isPlainLoopback, account: this.#calls.newAccount() };
      this.#mux.receive({ socket, client, mayCall });
    };
    const secure = place.isSecure ? this.#secureServer(tls, receive) : undefined;
    const tcp = { noDelay: true, keepAlive: true, keepAliveInitialDelay: limits.idleMs };
    const server = createServer(tcp, (socket) => {
      if (this.#sockets.size >= limits.connectionCountMax) return void socket.destroy();
      this.#sockets.add(
        socket.on("error", () => {}).on("close", () => this.#sockets.delete(socket)),
      );
      if (secure === undefined) receive(socket);
      else secure.emit("connection", socket);
    });
    this.#servers.push(server);
    const url = await listenAt(server, place);
    server.on("error", onError);
    return url;
  }

  /** A server that does not listen, but makes the handshakes of the connections that it is handed. */
  #secureServer(
    tls: EtcdTlsOptions | undefined,
    receive: (socket: Socket, commonName?: string) => void,
  ): Server {
    if (tls === undefined) {
      throw new RaftError("invalid_options", "an https or unixs URL needs tls");
    }
    const { versionMin = "TLSv1.2", onChange, ca } = tls;
    const commonNameIsUser = isOn("commonNameIsUser", tls.commonNameIsUser);
    this.#credentials ??= new TlsCredentials({ ...tls, versionMin }, { onChange });
    this.#credentials.start();
    const server = createSecureServer(
      {
        ...this.#credentials.options,
        ALPNProtocols: ["h2", "http/1.1"],
        requestCert: ca !== undefined,
        handshakeTimeout: this.#calls.limits.handshakeMs,
      },
      (socket) =>
        receive(
          socket.on("error", () => {}),
          commonNameIsUser && socket.authorized
            ? commonNameOf(socket.getPeerCertificate())
            : undefined,
        ),
    );
    this.#credentials.follow(server);
    return server.on("tlsClientError", (_, socket) => socket.destroy());
  }
}

/** Throws `invalid_options` if other machines could call at `place` without a certificate. */
function checkProtected({ at, isSecure }: ListenUrl, tls: EtcdTlsOptions | undefined): void {
  if (typeof at === "string" || (isSecure && tls?.ca !== undefined)) return;
  refuseExposure({
    host: at.host,
    callers: "clients",
    protection: "listen at an https URL, and add tls: { ca, cert, key } to demand certificates",
    override: "insecure: true",
  });
}
