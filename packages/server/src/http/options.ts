import type { RaftError } from "@quorate/core";
import type { RegisteredTracer, SnapshotArchive } from "@quorate/node";
import type { DoorLimits } from "./admission/control.ts";
import type { HttpTlsOptions } from "./admission/listener.ts";
import type { HttpServerMetrics } from "./answers.ts";
import type { GroupStreamOptions } from "./group-streams.ts";
import type { ServedStore } from "./served-store.ts";

/** Options of the HTTP interface. */
export interface HttpServerOptions extends DoorLimits, GroupStreamOptions {
  /**
   * How to secure connections, and whether clients must present a certificate.
   *
   * @default no security
   */
  readonly tls?: HttpTlsOptions | undefined;
  /**
   * The file of bearer tokens, one of which every request must present; it is watched while the server is
   * running. `/healthz` and `/readyz` need none.
   *
   * @default requests need no token
   */
  readonly tokenFile?: string | undefined;
  /**
   * Allows `listen` on other addresses than loopback without `tokenFile` and without `tls.ca`. Anybody who
   * can reach the port can then read and change everything.
   *
   * @default false
   */
  readonly insecure?: boolean | undefined;
  /**
   * Called when the file of tokens has changed. If the new tokens cannot be used, `error` says why.
   *
   * @default changes are not reported
   */
  readonly onTokens?: (error?: RaftError) => void;
  /**
   * How often to check the file of tokens for changes, in milliseconds, 10 to 3,600,000.
   *
   * @default 1000
   */
  readonly tokenCheckMs?: number | undefined;
  /**
   * The default timeout of a request about a key, in milliseconds.
   *
   * @default 10_000
   */
  readonly callTimeoutMs?: number;
  /**
   * Opens the latest snapshot of the node, for clients to copy; undefined if there is none yet. If it
   * fails, the request gets the status 500.
   *
   * @default there is never a snapshot
   */
  readonly openSnapshot?: () => Promise<SnapshotArchive | undefined>;
  /**
   * Runs the work of a request as part of the trace described by its headers.
   *
   * @default the headers are ignored
   */
  readonly continueTrace?: RegisteredTracer["continueTrace"] | undefined;
  /**
   * The store that the replica runs. The server needs it for conditions, lists, transactions,
   * leases, watches and users.
   *
   * @default those requests are refused as `not_implemented`, and no read is checked against access
   * rules
   */
  readonly store?: ServedStore | undefined;
  /**
   * How many streams of watches may be open; more are refused as `busy`. Each takes a connection, and one
   * client address may use half of its connections for them. They do not count towards
   * `requestCountMax`.
   *
   * @default half of `connectionCountMax`
   */
  readonly watchCountMax?: number | undefined;
  /**
   * How long watches stay open on a node that cannot follow a leader, in milliseconds.
   *
   * @default three election timeouts, and at least 3_000
   */
  readonly watchLeaderlessMs?: number | undefined;
  /**
   * Provides the answer to `GET /metrics`. If it fails, the request gets the status 500.
   *
   * @default there are no metrics
   */
  readonly metrics?: HttpServerMetrics;
  /**
   * Whether to serve the dashboard at `/`. Its files need no token or certificate.
   *
   * @default true
   */
  readonly dashboard?: boolean | undefined;
  /**
   * How many copies of snapshots and flight records may be in progress at once; more are refused as `busy`.
   *
   * @default 4
   */
  readonly snapshotCountMax?: number;
  /**
   * How many bytes of request bodies to hold at once; beyond that, requests are refused as `busy`.
   *
   * @default 64 MiB, but at most an eighth of the memory that the replica may use
   */
  readonly bodyBytesMax?: number;
  /**
   * The maximum size of the head of a request, in bytes; a longer one is refused as `head_too_large`.
   *
   * @default 16 KiB
   */
  readonly headBytesMax?: number;
  /**
   * How long the head of a request may take to arrive, in milliseconds. The TLS handshake may take
   * as long.
   *
   * @default 10_000
   */
  readonly headTimeoutMs?: number;
  /**
   * How long a whole request may take to arrive, in milliseconds.
   *
   * @default 30_000
   */
  readonly requestTimeoutMs?: number;
  /**
   * Called for every unexpected error, which the client sees as `internal`.
   *
   * @default unexpected errors are not reported
   */
  readonly onDefect?: (error: Error) => void;

  /**
   * Whether the process may end while the server listens and has connections.
   *
   * @default false
   * @internal
   */
  readonly letsProcessEnd?: boolean | undefined;
}
