import type { ClientCredentials } from "@quorate/client";
import type { RaftError } from "@quorate/core";
import {
  type Address,
  isLoopback,
  type PeerTlsOptions,
  refuseExposure,
  secretIn,
  type StartOptions,
  type TlsChange,
} from "@quorate/node";
import type { HttpServerOptions } from "@quorate/server";
import { type Command, Option } from "commander";
import type { Logger } from "pino";
import { readCredentials } from "../shell/credentials.ts";
import { CommandError } from "../shell/exit-status.ts";
import { variable } from "../shell/nearby.ts";
import { integer } from "../shell/options.ts";
import { connectionLimit } from "./connection-limit.ts";

/** How the connections of a node to its peers are secured. */
export interface PeerSecuritySettings {
  readonly secretFile?: string;
  readonly peerTlsCert?: string;
  readonly peerTlsKey?: string;
  readonly peerTlsCa?: string;
  /** Whether any certificate of the authority can represent every node. */
  readonly peerTlsAnyNode: boolean;
  readonly tlsMin: "1.2" | "1.3";
  /** Whether to allow a node without authentication to listen where everybody can reach it. */
  readonly insecure: boolean;
}

/** How a node is secured, and how much it accepts. All of these are files and numbers. */
export interface SecuritySettings extends PeerSecuritySettings {
  readonly tlsCert?: string;
  readonly tlsKey?: string;
  /** Clients must present a certificate issued by this authority. */
  readonly tlsCa?: string;
  readonly tokenFile?: string;
  /** The authorities to trust for the endpoints of `--join`. */
  readonly joinCa?: string;
  readonly httpRate: number;
  readonly httpConnections: number;
  readonly httpConnectionsPerClient: number;
  readonly httpIdleMs: number;
}

/** Adds the options that secure the connections to peers. */
export function addPeerSecurity(command: Command): void {
  command
    .option(
      "--secret-file <file>",
      "file with the secret that all nodes share, read once at the start; or set QUORATE_SECRET",
    )
    .option(
      "--peer-tls-cert <file>",
      "the certificate for peers, in place of a secret: needed on all nodes or none",
    )
    .option("--peer-tls-key <file>", "the private key for --peer-tls-cert")
    .option("--peer-tls-ca <file>", "accept only peers with a certificate from these authorities")
    .option("--peer-tls-any-node", "let the certificate of any peer speak for every node", false)
    .addOption(
      new Option("--tls-min <version>", "the oldest TLS version to accept")
        .choices(["1.2", "1.3"])
        .default("1.3"),
    )
    .option("--insecure", "accept connections from other machines without authentication", false);
}

/** Adds the security options to the command that runs a server. */
export function addSecurity(command: Command): void {
  command
    .option(
      "--tls-cert <file>",
      "the certificate for clients, as PEM: serves HTTPS instead of HTTP",
    )
    .option("--tls-key <file>", "the private key for --tls-cert")
    .option("--tls-ca <file>", "accept only clients with a certificate from these authorities")
    .option("--token-file <file>", "accept only clients with a bearer token from this file");
  addPeerSecurity(command);
  command
    .addOption(
      new Option("--join-ca <file>", "authorities to trust for the URLs in --join").env(
        "QUORATE_CA",
      ),
    )
    .option(
      "--http-rate <count>",
      "the most requests per second from one client address; 0 for no limit",
      integer(0, 1_000_000),
      5000,
    )
    .option(
      "--http-connections <count>",
      "the most open client connections in total",
      integer(1, 1_000_000),
      1024,
    )
    .option(
      "--http-connections-per-client <count>",
      "the most open connections from one client address",
      integer(1, 1_000_000),
      256,
    )
    .option(
      "--http-idle-ms <ms>",
      "how long to keep idle client connections: longer than your load balancer does",
      integer(1, 86_400_000),
      75_000,
    );
}

/** Where a node listens for clients. */
interface ListenAddresses {
  readonly http: Address;
  readonly etcd?: Address | undefined;
}

/**
 * Throws `CommandError` or `invalid_options` if others could reach an unprotected port for clients, unless
 * the user explicitly allowed that. The servers would refuse too, but later, and not in the words of flags.
 */
export function refuseClientExposure(
  settings: SecuritySettings,
  { http, etcd }: ListenAddresses,
): void {
  if (etcd !== undefined && settings.tokenFile !== undefined) {
    throw new CommandError(
      "--etcd would be a way around --token-file, since clients of etcd send no such tokens: secure both " +
        "ports with --tls-ca instead",
    );
  }
  if (settings.insecure || settings.tlsCa !== undefined) return;
  const certificates = "--tls-ca with --tls-cert and --tls-key";
  const port = { callers: "clients", override: "--insecure", overridesPeers: true } as const;
  if (etcd !== undefined) {
    refuseExposure({
      ...port,
      host: etcd.host,
      protection: `to protect --etcd, give ${certificates}`,
    });
  }
  if (settings.tokenFile === undefined) {
    refuseExposure({
      ...port,
      host: http.host,
      protection: `give --token-file, or ${certificates}`,
    });
  }
}

/**
 * Returns the options that protect the port at which a fixed member listens for its `peers`. Throws as
 * `refuseClientExposure` does.
 */
export function peerProtectionOf(
  settings: PeerSecuritySettings,
  peers: Address,
  log: Logger,
): Pick<StartOptions<never, unknown>, "secret" | "tls" | "insecure"> {
  const { secretFile: file, insecure } = settings;
  // The secret has no flag of its own, since every user of the machine could read that.
  const secret = file === undefined ? secretIn(variable) : { file };
  const tls = peerTlsOf(settings, log);
  if (!insecure && (secret ?? tls) === undefined) {
    refuseExposure({
      host: peers.host,
      callers: "peers",
      protection:
        'set QUORATE_SECRET on all nodes to one output of "quorate secret", or give --secret-file, or ' +
        "--peer-tls-ca, --peer-tls-cert and --peer-tls-key",
      override: "--insecure",
    });
  }
  return { secret, tls, insecure };
}

/** Warns about traffic that leaves this machine unencrypted. */
export function warnOfEavesdroppers(
  { tokenFile, tlsCert }: SecuritySettings,
  http: Address,
  log: Logger,
): void {
  if (isLoopback(http.host) || tokenFile === undefined || tlsCert !== undefined) return;
  log.warn("tokens and values travel in the clear: give --tls-cert and --tls-key");
}

/** How to secure the connections between nodes. Throws `CommandError` if something is missing. */
export function peerTlsOf(settings: PeerSecuritySettings, log: Logger): PeerTlsOptions | undefined {
  const { peerTlsCert: cert, peerTlsKey: key, peerTlsCa: ca, peerTlsAnyNode, tlsMin } = settings;
  if (cert === undefined && key === undefined && ca === undefined) return undefined;
  if (cert === undefined || key === undefined || ca === undefined) {
    throw new CommandError(
      "--peer-tls-cert, --peer-tls-key and --peer-tls-ca must be given together",
    );
  }
  return {
    ca: { file: ca },
    cert: { file: cert },
    key: { file: key },
    versionMin: `TLSv${tlsMin}`,
    verifyNode: !peerTlsAnyNode,
    onChange: changeLogger(log, "peers"),
  };
}

/** How to secure and limit the HTTP interface. Throws `CommandError` if something is missing. */
export function httpSecurityOf(settings: SecuritySettings, log: Logger): HttpServerOptions {
  const { tlsCert: cert, tlsKey: key, tlsCa: ca, tokenFile, tlsMin } = settings;
  if ((cert === undefined) !== (key === undefined)) {
    throw new CommandError("--tls-cert and --tls-key must be given together");
  }
  if (ca !== undefined && cert === undefined) {
    throw new CommandError("--tls-ca needs --tls-cert and --tls-key");
  }
  const limits = {
    requestsPerSecondMax: settings.httpRate,
    connectionCountMax: connectionLimit(settings.httpConnections, log),
    connectionsPerClientMax: settings.httpConnectionsPerClient,
    idleTimeoutMs: settings.httpIdleMs,
    tokenFile,
    insecure: settings.insecure,
    onTokens: tokenLogger(log),
  };
  if (cert === undefined || key === undefined) return limits;
  const tls = {
    ca: ca === undefined ? undefined : { file: ca },
    cert: { file: cert },
    key: { file: key },
    versionMin: `TLSv${tlsMin}` as const,
    onChange: changeLogger(log, "clients"),
  };
  return { ...limits, tls };
}

/**
 * The credentials with which a node asks to be added: the certificate for its own clients, and its first
 * token.
 */
export function joinCredentialsOf(settings: SecuritySettings): ClientCredentials {
  const { joinCa, tlsCa, tlsCert: cert, tlsKey: key, tokenFile } = settings;
  return readCredentials({ ca: joinCa ?? tlsCa, cert, key, tokenFile });
}

/** Logs what became of new certificates for `use`. */
export function changeLogger(
  log: Pick<Logger, "info" | "error">,
  use: string,
): (change: TlsChange) => void {
  return (change) => {
    if (change.kind === "reloaded") {
      log.info({ use, validTo: change.validTo }, "certificates reloaded");
    } else {
      const reason = change.error.reason;
      log.error({ use, reason }, "new certificates cannot be used; keeping the old ones");
    }
  };
}

function tokenLogger(log: Logger): (error?: RaftError) => void {
  return (error) => {
    if (error === undefined) log.info("tokens reloaded");
    else {
      log.error({ reason: error.reason }, "new tokens cannot be used; keeping the old ones");
    }
  };
}
