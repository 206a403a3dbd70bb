import { isSafe, type NodeId, shown, shownForNumber } from "@quorate/core";
import { guestCountDefault, refuse } from "@quorate/runtime";
import { clusterIdFlaw } from "@quorate/wire";
import { type Address, isPeerAddress, parseAddress } from "../addresses/address.ts";
import type { RefusedConnection } from "./handshake.ts";
import type { PeerTlsOptions } from "../tls/peers.ts";

/** Which nodes a `TcpNetwork` connects, and its limits. */
export interface TcpNetworkOptions {
  /** The id of this node. */
  readonly id: NodeId;

  /** The name of the group: 1 to 255 bytes of UTF-8. Nodes of other groups are refused. */
  readonly clusterId: string;

  /** Where this node listens: `HOST:PORT` or `[IPV6]:PORT`. Port 0 lets the system pick one. */
  readonly listen: string;

  /**
   * Where the others reach this node: `HOST:PORT` or `[IPV6]:PORT`. It is sent to every node that this one
   * connects to, and replaces any earlier address there.
   *
   * @default where this node listens; nothing is sent if that is `0.0.0.0` or `[::]`
   */
  readonly advertise?: string | undefined;

  /**
   * The peers until `setPeers` is called, with their addresses; undefined if unknown. Later, these addresses
   * are only used to look for a peer that is not where the group expects it.
   */
  readonly peers: ReadonlyMap<NodeId, string | undefined>;

  /**
   * How to secure connections. With this option, only TLS is accepted, and both sides present certificates.
   *
   * @default none, which needs `insecure` unless the node listens on a loopback address
   */
  readonly tls?: PeerTlsOptions | undefined;

  /**
   * Lets the node listen for other machines without `tls`. Anybody on the network can then read and forge
   * everything.
   *
   * @default false
   */
  readonly insecure?: boolean | undefined;

  /**
   * Called for connections that either side refused, once per peer and reason; for incoming connections, at
   * most 100 times a minute. Must not throw.
   */
  readonly onRefused?: ((refusal: RefusedConnection) => void) | undefined;

  /**
   * How many bytes may wait for one peer, not counting snapshot chunks; further frames are dropped. At least
   * `frameBytesMax`.
   *
   * @default 32 MiB
   */
  readonly sendQueueBytesMax?: number | undefined;

  /**
   * How many bytes of snapshot chunks may wait for one peer; further frames are dropped. They are sent only
   * when nothing else is waiting. At least `frameBytesMax`.
   *
   * @default `frameBytesMax`
   */
  readonly snapshotQueueBytesMax?: number | undefined;

  /**
   * The largest frame to accept, in bytes: 1 KiB to 1 GiB. A larger frame ends its connection, so
   * this must exceed what a batch of messages and the largest command need together, and the
   * largest result.
   *
   * @default 16 MiB
   */
  readonly frameBytesMax?: number | undefined;

  /**
   * The maximum wait before the first attempt to reconnect, in milliseconds, 1 to 60,000. It doubles with
   * every failure; the actual wait is a random part of it.
   *
   * @default 50
   */
  readonly reconnectMsMin?: number | undefined;

  /**
   * The maximum wait before any attempt to connect, in milliseconds, `reconnectMsMin` to 60,000. After a
   * connection that lasted at least this long, waits start from `reconnectMsMin` again.
   *
   * @default 2000
   */
  readonly reconnectMsMax?: number | undefined;

  /**
   * How long connecting and the handshake, including that of TLS, may take together, in milliseconds, 1 to
   * 60,000. Looking up the name of a peer may take as long again; an answer that is later than that counts
   * for the next attempt.
   *
   * @default 5000
   */
  readonly handshakeTimeoutMs?: number | undefined;

  /**
   * How long to keep a connection on which nothing moves although something should, in milliseconds, 1000 to
   * 600,000: either nothing of what was sent arrives, or the other side has stopped sending signs of life.
   *
   * @default 5000
   */
  readonly deadConnectionMs?: number | undefined;

  /**
   * How many incoming connections may be in their handshake at once. Beyond that, the oldest connection from
   * the address with the most of them is closed. At least 1.
   *
   * @default 64
   */
  readonly handshakeCountMax?: number | undefined;

  /**
   * How many nodes that belong to the same cluster, but are unknown to this one, may be connected at once, 0
   * to 4096. Beyond that, the oldest connection is closed. These connections allow a node with an outdated
   * member table to learn the current one. 0 refuses them all.
   *
   * @default 16
   */
  readonly guestCountMax?: number | undefined;

  /**
   * How long the connections of a peer that was left out or removed stay open, in milliseconds, 0 to 60,000,
   * so that both sides can finish sending. Also how long `close` waits for a peer that accepts nothing of
   * what was already sent; as long as it accepts something, `close` waits for up to `deadConnectionMs` more.
   *
   * @default 1000
   */
  readonly lingerMs?: number | undefined;
}

/** The limits of a `TcpNetwork`, with all defaults filled in. */
export interface TcpLimits {
  /**
   * How many bytes may wait for one peer, not counting snapshot chunks. Further frames are dropped, and
   * sent again later. It must be at least `frameBytesMax`.
   *
   * @default 32 MiB, or `frameBytesMax` if that is more
   */
  readonly sendQueueBytesMax: number;

  /**
   * How many bytes of snapshot chunks may wait for one peer. Further frames are dropped. It must be at
   * least `frameBytesMax`.
   *
   * @default `frameBytesMax`
   */
  readonly snapshotQueueBytesMax: number;

  /**
   * The largest frame to accept, in bytes, 1 KiB to 1 GiB. A frame can carry several messages, and a
   * larger one ends its connection. A replica refuses a value that is too small for the limits of
   * `raft`.
   *
   * @default 16 MiB, or more if the limits of `raft` require that
   */
  readonly frameBytesMax: number;

  /**
   * The maximum wait before the first attempt to reconnect, in milliseconds, 1 to 60,000. It doubles
   * with every failure, and the actual wait is a random part of it.
   *
   * @default 50
   */
  readonly reconnectMsMin: number;

  /**
   * The maximum wait before any attempt to connect, in milliseconds, `reconnectMsMin` to 60,000.
   *
   * @default 2000, or `reconnectMsMin` if that is more
   */
  readonly reconnectMsMax: number;

  /**
   * How long connecting and the handshake may take together, in milliseconds, 1 to 60,000. Looking up
   * the name of a peer may take as long again.
   *
   * @default 5000, but 30,000 for the incoming connections of an instance
   */
  readonly handshakeTimeoutMs: number;

  /**
   * How long a connection may be silent in either direction before it is replaced, in milliseconds, 1000
   * to 600,000.
   *
   * @default 5000
   */
  readonly deadConnectionMs: number;

  /**
   * How many incoming connections may be in their handshake at once, 1 to 65,536. Beyond that, the
   * oldest connection from the address with the most of them is closed.
   *
   * @default 64, but 400 for an instance
   */
  readonly handshakeCountMax: number;

  /**
   * How many nodes of the same cluster that this node does not know as members may be connected at once,
   * 0 to 4096. Beyond that, the oldest connection is closed.
   *
   * @default 16
   */
  readonly guestCountMax: number;

  /**
   * How long the connections of a removed peer stay open, so that both sides can finish sending, in
   * milliseconds, 0 to 60,000.
   *
   * @default 1000
   */
  readonly lingerMs: number;
}

/** The validated options of a `TcpNetwork`. */
export interface CompleteTcpOptions {
  readonly id: NodeId;
  readonly clusterId: string;
  readonly listen: Address;
  readonly advertise: Address | undefined;
  readonly peers: ReadonlyMap<NodeId, Address | undefined>;
  readonly onRefused: (refusal: RefusedConnection) => void;
  readonly limits: TcpLimits;
}

const mebi = 1024 * 1024;

/** Fills in the defaults. Throws `invalid_options` for a value of the wrong type or range. */
export function validateTcpOptions(options: TcpNetworkOptions): CompleteTcpOptions {
  const { id, clusterId } = options;
  const problem = clusterIdFlaw(clusterId);
  if (problem !== undefined) refuse(`clusterId ${problem}`);
  validateId(id);
  const peers = new Map<NodeId, Address | undefined>();
  for (const [peer, address] of options.peers) {
    validateId(peer);
    if (peer === id) refuse(`peers must not name node ${id} itself`);
    peers.set(peer, address === undefined ? undefined : parsePeerAddress(address));
  }
  return {
    id,
    clusterId,
    listen: parseAddress(options.listen),
    advertise: options.advertise === undefined ? undefined : parsePeerAddress(options.advertise),
    peers,
    onRefused: options.onRefused ?? ((): void => {}),
    limits: validateLimits(options),
  };
}

/** Parses the address of a peer, which must have a port. Throws `invalid_options`. */
export function parsePeerAddress(text: string): Address {
  const address = parseAddress(text);
  return isPeerAddress(text)
    ? address
    : refuse(`the address of a peer needs a port: got ${shown(text)}`);
}

function validateLimits(options: TcpNetworkOptions): TcpLimits {
  const frameBytesMax = within(
    1024,
    1024 * mebi,
    "frameBytesMax",
    options.frameBytesMax ?? 16 * mebi,
  );
  const reconnectMsMin = within(1, 60_000, "reconnectMsMin", options.reconnectMsMin ?? 50);
  return {
    frameBytesMax,
    sendQueueBytesMax: within(
      frameBytesMax,
      Number.MAX_SAFE_INTEGER,
      "sendQueueBytesMax",
      options.sendQueueBytesMax ?? Math.max(32 * mebi, frameBytesMax),
    ),
    snapshotQueueBytesMax: within(
      frameBytesMax,
      Number.MAX_SAFE_INTEGER,
      "snapshotQueueBytesMax",
      options.snapshotQueueBytesMax ?? frameBytesMax,
    ),
    reconnectMsMin,
    reconnectMsMax: within(
      reconnectMsMin,
      60_000,
      "reconnectMsMax",
      options.reconnectMsMax ?? Math.max(2000, reconnectMsMin),
    ),
    handshakeTimeoutMs: within(1, 60_000, "handshakeTimeoutMs", options.handshakeTimeoutMs ?? 5000),
    deadConnectionMs: within(1000, 600_000, "deadConnectionMs", options.deadConnectionMs ?? 5000),
    handshakeCountMax: within(1, 65_536, "handshakeCountMax", options.handshakeCountMax ?? 64),
    guestCountMax: within(0, 4096, "guestCountMax", options.guestCountMax ?? guestCountDefault),
    lingerMs: within(0, 60_000, "lingerMs", options.lingerMs ?? 1000),
  };
}

function validateId(id: NodeId): void {
  if (isSafe(id) && id >= 1) return;
  refuse(`a node's id must be an integer of at least 1: got ${shownForNumber(id)}`);
}

function within(least: number, most: number, name: string, value: number): number {
  if (Number.isSafeInteger(value) && value >= least && value <= most) return value;
  return refuse(
    `${name} must be an integer from ${least} to ${most}: got ${shownForNumber(value)}`,
  );
}
