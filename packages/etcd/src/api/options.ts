import { RaftError, shownForNumber } from "@quorate/core";
import type { TlsChange, TlsSource } from "@quorate/node";
import type { Replica } from "@quorate/runtime";
import { type KvAnswer, type KvQuery, operationCountMax, type RawStore } from "@quorate/store";
import type { EtcdLimits } from "./limits.ts";

/** The credentials of the `https` and `unixs` listeners. Files are read again when they change. */
export interface EtcdTlsOptions extends TlsSource {
  /**
   * The certificate authorities of clients. If this is given, every client needs a certificate from
   * one of them.
   */
  readonly ca?: TlsSource["ca"];
  /** The oldest accepted version of TLS. @default "TLSv1.2" */
  readonly versionMin?: TlsSource["versionMin"];
  /**
   * Whether the common name of a client's certificate is taken as its user, unless the client
   * presents a token. Needs `ca`.
   */
  readonly commonNameIsUser?: boolean | undefined;
  readonly onChange?: ((change: TlsChange) => void) | undefined;
}

/** How a server logs users in. Users and roles themselves are in the store. */
export interface EtcdAuthOptions {
  /**
   * The kind of tokens, as etcd's `--auth-token` has it: `simple`, or
   * `jwt,sign-method=RS256,priv-key=FILE,pub-key=FILE,ttl=5m`. With only `pub-key`, the server accepts tokens
   * that others have signed, and logs nobody in.
   *
   * @default "simple"
   */
  readonly token?: string | undefined;
  /** How long a simple token lasts without being used, in milliseconds. @default 300,000 */
  readonly tokenTtlMs?: number | undefined;
  /** The cost of hashing a new password, 4 to 31. Each step doubles the time. @default 10 */
  readonly bcryptCost?: number | undefined;
}

/** The limits on what a server of etcd's API accepts from its clients. */
export interface EtcdDoorLimits {
  /** The most connections, of all listeners together. @default 10,000 */
  readonly connectionCountMax: number;
  /**
   * The maximum number of concurrent calls on one connection. Further calls wait, and a cancelled
   * call counts until it has ended.
   *
   * @default 65,536
   */
  readonly streamCountMax: number;
  /**
   * The maximum number of concurrent calls. Further calls are refused, and so are those of a
   * connection that already has more calls than there is capacity left. Streams, `Lock` and `Campaign`
   * may not use the last quarter.
   *
   * @default 200,000
   */
  readonly callCountMax: number;
  /**
   * The maximum number of bytes in requests, and in answers that have not been sent yet. Beyond
   * this limit, the connections with the most bytes get no new calls. Beyond twice the limit, their
   * calls are ended.
   *
   * @default 256 MiB
   */
  readonly bufferedBytesMax: number;
  /**
   * How long a connection may take to show which protocol it speaks, and how long a request may
   * take to arrive, in milliseconds.
   *
   * @default 20,000
   */
  readonly handshakeMs: number;
  /**
   * How long a client may be silent before it is sent a ping, in milliseconds. It then has
   * `handshakeMs` to answer.
   *
   * @default 120,000
   */
  readonly idleMs: number;
  /** How long `close` waits for calls that are in progress, in milliseconds. @default 2000 */
  readonly drainMs: number;
}

/** One of the members that a cluster begins with. */
export interface EtcdFounder {
  /** The member's id in etcd's API. Its lowest 53 bits are the member's node id in the group. */
  readonly id: bigint;
  readonly name: string;
  readonly peerUrls: readonly string[];
}

/** How a member appears to clients, and which changes of members it accepts from them. */
export interface EtcdMemberOptions {
  /** The name of the member. @default "node-" followed by its id */
  readonly name?: string | undefined;
  /** The URLs at which clients reach the member. @default the URLs at which it serves */
  readonly clientUrls?: readonly string[] | undefined;
  /**
   * The members that the cluster begins with, as etcd's clients are to see them.
   *
   * @default members have the ids and addresses that they have in their group
   */
  readonly founders?: readonly EtcdFounder[] | undefined;
  /**
   * Whether to refuse a membership change after which the running members would not be a majority.
   *
   * @default true
   */
  readonly isStrict?: boolean | undefined;
  /** The maximum number of learners that clients may add. @default 1 */
  readonly learnerCountMax?: number | undefined;
}

/**
 * How much history automatic compaction keeps: that of the last `ms` milliseconds, or the last
 * `revisionCount` revisions.
 */
export type EtcdRetention = { readonly ms: number } | { readonly revisionCount: number };

/** The options of `createEtcdServer`. */
export interface EtcdServerOptions {
  /** The store to serve, as `openStore` has returned it. */
  readonly store: { readonly raw: RawStore; readonly replica: Replica<KvQuery, KvAnswer> };
  /**
   * Where to serve: `http://HOST:PORT` or just `HOST:PORT`, `https://HOST:PORT`, `unix://PATH` or
   * `unixs://PATH`. With port 0 the system picks one.
   *
   * @default "http://127.0.0.1:2379"
   */
  readonly listen?: string | readonly string[] | undefined;
  /** Further URLs at which to serve only `/metrics` and the health checks. */
  readonly listenMetrics?: readonly string[] | undefined;
  readonly tls?: EtcdTlsOptions | undefined;
  /**
   * Allows `listen` to have other addresses than loopback that demand no certificate, as only an `https` URL
   * with `tls.ca` does. Anybody who can reach such a port can read and change everything, unless the store
   * has users and access control is on.
   *
   * @default false
   */
  readonly insecure?: boolean | undefined;
  readonly auth?: EtcdAuthOptions | undefined;
  /**
   * The origins of the web pages that may call this server, such as `https://example.com`, or `*`.
   *
   * @default none
   */
  readonly origins?: readonly string[] | undefined;
  /**
   * Further names by which HTTP requests may address a loopback port without TLS or users, or `*`.
   *
   * @default only IP addresses, `localhost`, and names without a dot
   */
  readonly hostNames?: readonly string[] | undefined;
  readonly limits?: {
    readonly [Name in keyof (EtcdLimits & EtcdDoorLimits)]?: number | undefined;
  };
  readonly member?: EtcdMemberOptions | undefined;
  /**
   * The size of keys, leases and history at which the alarm `NOSPACE` is raised, in bytes.
   *
   * @default 2 GiB
   */
  readonly quotaBytes?: number | undefined;
  /**
   * How much history automatic compaction keeps.
   *
   * @default no automatic compaction, beyond the store's own limits on history
   */
  readonly retention?: EtcdRetention | undefined;
  /** Returns more text for `/metrics`, in the format of Prometheus. */
  readonly metrics?: (() => string | Promise<string>) | undefined;
  /** Receives the errors that calls throw unexpectedly, and the errors of listeners. */
  readonly onError?: ((error: unknown) => void) | undefined;
}

const mebibyte = 1024 * 1024;

/** The limits with their defaults. Throws `invalid_options`. */
export function limitsOf(given: EtcdServerOptions["limits"] = {}): EtcdLimits & EtcdDoorLimits {
  const limit = (name: keyof typeof given, usual: number, most = 2 ** 31 - 1): number => {
    const value = given[name] ?? usual;
    if (Number.isInteger(value) && value >= 1 && value <= most) return value;
    const message = `limits.${name} must be a whole number from 1 to ${most}: got ${shownForNumber(value)}`;
    throw new RaftError("invalid_options", message);
  };
  const electionMs = limit("electionMs", 1000, 3_600_000);
  return {
    requestBytesMax: limit("requestBytesMax", 1.5 * mebibyte),
    operationCountMax: limit("operationCountMax", operationCountMax, operationCountMax),
    leaseTtlSecondsMin: limit("leaseTtlSecondsMin", Math.ceil((1.5 * electionMs) / 1000)),
    progressMs: limit("progressMs", 600_000),
    electionMs,
    callTimeoutMs: limit("callTimeoutMs", 5000 + 2 * electionMs),
    connectionCountMax: limit("connectionCountMax", 10_000),
    streamCountMax: limit("streamCountMax", 65_536),
    callCountMax: limit("callCountMax", 200_000),
    bufferedBytesMax: limit("bufferedBytesMax", 256 * mebibyte),
    handshakeMs: limit("handshakeMs", 20_000),
    idleMs: limit("idleMs", 120_000),
    drainMs: limit("drainMs", 2000),
  };
}
