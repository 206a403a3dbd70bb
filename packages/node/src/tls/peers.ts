// An untrusted peer completes the TLS handshake and is then told why it is refused, since TLS 1.3 would drop
// it without a word. Sessions are not resumed, which would skip the check of a certificate whose authority
// may have been removed.
import type net from "node:net";
import tls from "node:tls";
import { isOn, type NodeId, none, RaftError } from "@quorate/core";
import type { UsedCertificate } from "@quorate/runtime";
import type { Address } from "../addresses/address.ts";
import { certificateProblem, lacksTls } from "./certificate-problem.ts";
import {
  type AllowedNames,
  isNamed,
  isOfCluster,
  peerName,
  urisOf,
  whyNotAllowed,
} from "./peer-certificate.ts";
import { systemCode } from "../system/system-code.ts";
import { type TlsChange, TlsCredentials, type TlsSource } from "./credentials.ts";

/** How to secure the connections between nodes. Both sides present a certificate issued by `ca`. */
export interface PeerTlsOptions extends TlsSource {
  readonly ca: NonNullable<TlsSource["ca"]>;

  /**
   * Whether a certificate represents only the nodes that it names, as `quorate://CLUSTER/ID` among its
   * subject alternative names. If false, every certificate issued by `ca` can represent every node. In
   * a group that forms itself, a certificate that names one node of the cluster represents all.
   * A cluster id that is no valid host name is percent-encoded after three slashes: `quorate:///my%20group/1`.
   *
   * @default true
   */
  readonly verifyNode?: boolean | undefined;

  /**
   * A further restriction on the certificates of other nodes: each must have one of these common names.
   *
   * @default any name
   */
  readonly commonNames?: readonly string[] | undefined;

  /**
   * A further restriction on the certificates of other nodes: each must be valid for one of these host
   * names or IP addresses. Only its subject alternative names count, and not its common name. If you also
   * give `commonNames`, a certificate must meet both restrictions.
   *
   * @default any host
   */
  readonly hosts?: readonly string[] | undefined;

  /** Called when certificate files have changed, with whether the new ones are used. Must not throw. */
  readonly onChange?: ((change: TlsChange) => void) | undefined;

  /**
   * How often to check the certificate files for changes, in milliseconds, 10 to 3,600,000.
   *
   * @default 1000
   */
  readonly checkMs?: number | undefined;

  /**
   * Whether the certificates were derived from a secret, so that another authority means another secret.
   *
   * @internal
   */
  readonly isOfSecret?: boolean | undefined;
}

/** The identity of this node, and whether certificates must name it. An instance has the id `none`. */
interface Names {
  readonly id: NodeId;
  readonly clusterId: string;
  readonly verifyNode: boolean;
}

/** TLS between nodes: makes and accepts connections, and determines which node a certificate represents. */
export class PeerTls {
  readonly #credentials: TlsCredentials;
  readonly #names: Names;
  readonly #allowed: AllowedNames;
  readonly #isOfSecret: boolean;

  /** Throws `invalid_options` if the credentials are unusable, or do not name this node. */
  constructor(options: PeerTlsOptions, own: { readonly id: NodeId; readonly clusterId: string }) {
    const { ca, onChange, checkMs } = options;
    const verifyNode = isOn("verifyNode", options.verifyNode ?? true);
    if (ca === undefined) throw new RaftError("invalid_options", "tls of peers needs a ca");
    this.#names = { ...own, verifyNode };
    this.#allowed = options;
    this.#isOfSecret = options.isOfSecret === true;
    const check = (certificate: Certificate): void => {
      const problem = this.#nameProblem(certificate, own.id);
      if (problem !== undefined) throw new RaftError("invalid_options", problem);
    };
    this.#credentials = new TlsCredentials(options, { check, onChange, checkMs });
  }

  /** Starts to watch the certificate files. */
  start(): void {
    this.#credentials.start();
  }

  close(): void {
    this.#credentials.close();
  }

  /** The certificates on which connections to peers depend. */
  get certificates(): readonly UsedCertificate[] {
    return this.#credentials.certificates("peers");
  }

  /** Starts to connect. The connection can be written to after `secureConnect`. */
  connect({ host, port }: Address, lookup: net.LookupFunction): tls.TLSSocket {
    const socket = tls.connect({
      host,
      port,
      lookup,
      secureContext: this.#credentials.context,
      rejectUnauthorized: true,
      // What matters is which node it is, not its host name: see `problemOf`.
      checkServerIdentity: () => undefined,
    });
    const { noDelay, keepAlive, keepAliveInitialDelay } = socketOptions;
    return socket.setNoDelay(noDelay).setKeepAlive(keepAlive, keepAliveInitialDelay);
  }

  /**
   * A server that secures raw connections, which are passed to it as events. It accepts connections with a
   * wrong certificate, or none, so that they can be told why they are refused: ask `problemOf`.
   */
  createServer(handshakeTimeout: number): tls.Server {
    const server = tls.createServer({
      ...this.#credentials.options,
      requestCert: true,
      rejectUnauthorized: false,
      handshakeTimeout,
    });
    this.#credentials.follow(server);
    return server;
  }

  /** Why the other end of `socket` may not act as node `id`, or as any node if `id` is undefined. */
  problemOf(socket: net.Socket, id?: NodeId): RaftError | undefined {
    if (!(socket instanceof tls.TLSSocket)) return unauthenticated("the connection has no TLS");
    const certificate = socket.getPeerX509Certificate();
    if (certificate === undefined) {
      return unauthenticated("the other side presented no certificate");
    }
    if (!socket.authorized) {
      // A call that this node makes ends before it gets here, so the other side is the caller.
      const code = String(socket.authorizationError);
      return (
        this.#distrust(code, "caller") ?? unauthenticated(`the certificate is not trusted: ${code}`)
      );
    }
    const problem = whyNotAllowed(certificate, this.#allowed) ?? this.#nameProblem(certificate, id);
    return problem === undefined ? undefined : unauthenticated(problem);
  }

  /** The TLS failure that `error` describes; undefined if the connection was merely lost. */
  failureOf(error: Error, other: Side): RaftError | undefined {
    if (lacksTls(error)) {
      const isFixedWithSecret = this.#isOfSecret && this.#names.id !== none;
      const upgrade = isFixedWithSecret
        ? ". Fixed members and hosts up to 0.9.0 ignore a secret, so to upgrade them node by node, turn on " +
          "insecure, as an option, a variable or a flag"
        : "";
      return unauthenticated(
        `this node uses TLS, but the other side does not seem to: ${sameTlsRemedy}${upgrade}`,
      );
    }
    const code = systemCode(error);
    if (code.startsWith("ERR_SSL_") || code.startsWith("ERR_TLS_") || code === "EPROTO") {
      return unauthenticated(`the TLS handshake failed: ${error.message}`);
    }
    return this.#distrust(code, other);
  }

  /** The caller is sent these words too, so they name each side by its part in the call. */
  #distrust(code: string, other: Side): RaftError | undefined {
    const own: Side = other === "caller" ? "called node" : "caller";
    const ofOtherAuthority = this.#isOfSecret
      ? "shows that it has another secret, or certificates in place of one: give all members the same " +
        "QUORATE_SECRET"
      : `is from an authority that the ${own} does not trust: add that authority to the ca of all nodes, ` +
        "or replace the certificate";
    const problem = certificateProblem(code, {
      name: `The ${other}'s certificate`,
      ofOtherAuthority,
    });
    if (problem === undefined) return undefined;
    return unauthenticated(`the certificate is not trusted: ${code}. ${problem}`);
  }

  #nameProblem(certificate: Certificate, id: NodeId | undefined): string | undefined {
    const { clusterId, verifyNode } = this.#names;
    if (!verifyNode) return undefined;
    const uris = urisOf(certificate);
    const whose = uris.length === 0 ? "no node" : uris.join(", ");
    // No certificate can name an id that the group has yet to give out.
    if (this.#names.id === none) {
      if (isOfCluster(uris, clusterId)) return undefined;
      return `the certificate must name ${peerName(clusterId, 1)}, or another id, but names ${whose}`;
    }
    if (id === undefined || isNamed(uris, clusterId, id)) return undefined;
    const name = peerName(clusterId, id);
    return `the certificate must name ${name} to speak for node ${id}, but names ${whose}`;
  }
}

/** An end of a connection. */
type Side = "caller" | "called node";

/** What to do if only one end of a connection uses TLS. */
export const sameTlsRemedy = "give certificates or a secret to all nodes, or to none";

interface Certificate {
  readonly subjectAltName: string | undefined;
}

/** Options for the TCP connections between nodes. */
export const socketOptions = {
  noDelay: true,
  keepAlive: true,
  keepAliveInitialDelay: 10_000,
} as const;

/** The first byte of a TLS connection. No frame begins with it. */
const tlsHandshakeByte = 0x16;

/** Whether a connection that begins with `bytes` is using TLS. */
export function beginsTls(bytes: Uint8Array): boolean {
  return bytes[0] === tlsHandshakeByte;
}

/** The error for a connection whose other side is not trusted. */
export function unauthenticated(message: string): RaftError {
  return new RaftError("unauthenticated", message);
}
