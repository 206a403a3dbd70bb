import type { NodeId } from "@quorate/core";
import type { NewStateMachine, ReplicaOptions, StateMachine } from "@quorate/runtime";
import type { StateMachineMaker } from "@quorate/typed";
import type { FlightRecordResult } from "../disk/flight-files.ts";
import type { RefusedConnection } from "../network/handshake.ts";
import type { TcpLimits } from "../network/options.ts";
import type { PeerTlsOptions } from "../tls/peers.ts";

/**
 * The options of `startReplica` for a group with fixed members: the node's identity and addresses,
 * and all limits of a replica, which have defaults.
 */
export interface StartOptions<Query, Answer> extends Omit<
  ReplicaOptions<Query, Answer>,
  | "memoryBytesMax"
  | "voters"
  | "addresses"
  | "address"
  | "clusterId"
  | "disk"
  | "network"
  | "clock"
  | "random"
> {
  /**
   * The address of each node of the group, by id: `HOST:PORT` or `[IPV6]:PORT`. A record or a map that
   * includes `id` itself.
   *
   * On an empty data directory, these are the members that the group starts with, and must be the same on
   * every node; a node that joins need only list itself. After that, the group keeps track of its own
   * members, and these addresses are used only to look for a node that is not where the group expects it.
   */
  readonly cluster: Readonly<Record<NodeId, string>> | ReadonlyMap<NodeId, string>;

  /**
   * The directory for the log: used by this node only, on a local disk, and created if it is missing. It
   * belongs to one id forever: a node that has lost it must not come back under the same id, but can be
   * replaced by one with a new id.
   */
  readonly dataDir: string;

  /**
   * The name of the group: 1 to 255 bytes of UTF-8, the same on every node. It protects the group from nodes
   * of another group that were given the wrong addresses.
   *
   * @default "default", as for `quorate serve`
   */
  readonly clusterId?: string;

  /**
   * Where this node listens, if that differs from where the others reach it: for example `0.0.0.0:7001`.
   *
   * @default this node's address in `cluster`
   */
  readonly listen?: string | undefined;

  /**
   * Where the others reach this node, if that is no longer its address in `cluster`, or not the same from
   * everywhere. It is sent to every node that this one connects to, and the group remembers it.
   *
   * @default this node's address in `cluster`
   */
  readonly advertise?: string | undefined;

  /**
   * The secret that authenticates and encrypts the connections between nodes. It must be the same for all
   * of them, and have at least 32 random characters; `quorate secret` generates one. A file is read once, at
   * the start. If you also give `tls` or `insecure`, the secret is ignored, with a warning.
   *
   * To change the secret, deploy `[old, new]`, then `[new, old]`, and then `new`.
   *
   * @default none, which needs `tls` or `insecure` unless the node listens on a loopback address
   */
  readonly secret?: string | readonly string[] | { readonly file: string } | undefined;

  /**
   * Certificates that secure the connections between nodes, in place of a secret. The guide on security
   * explains how to create them.
   *
   * @default none
   */
  readonly tls?: PeerTlsOptions | undefined;

  /**
   * Allows listening for other machines without a secret and without certificates. Anybody on the network
   * can then read and change everything.
   *
   * @default false
   */
  readonly insecure?: boolean | undefined;

  /**
   * How many bytes the state and the log may take in memory together: see `ReplicaOptions`. Several
   * replicas in one process must divide the available memory among themselves.
   *
   * @default 0.8 times what the process may use, less 128 MiB for everything else
   */
  readonly memoryBytesMax?: number | undefined;

  /**
   * Whether the `quorate` command can operate this replica or host with `--endpoints dir:PATH`, through a socket in
   * the data directory. Only the owner of that directory and root can connect.
   *
   * @default true
   */
  readonly adminSocket?: boolean | undefined;

  /** Limits on connections. By default, the largest frame is as large as the limits of `raft` require. */
  readonly connections?: Partial<TcpLimits>;

  /**
   * Called with the outcome of writing the flight record that a failed replica leaves in its data
   * directory, which keeps the newest eight. Must not throw.
   */
  readonly onFlightRecord?: ((result: FlightRecordResult) => void) | undefined;

  /**
   * Called for connections refused by either side, once per distinct reason. Must not throw.
   *
   * @default refusals go to `onError`; with `discover`, only those at an address that discovery names
   */
  readonly onRefused?: ((refusal: RefusedConnection) => void) | undefined;

  /**
   * Receives a warning when something makes no progress, for example because there is no majority,
   * a peer is missing, the disk is full, or the replica has stopped by itself. Each warning comes
   * once, and says what to do.
   *
   * @default warnings are printed on standard error
   */
  readonly onError?: ((error: Error) => unknown) | undefined;
}

/**
 * The options of `startReplica` for a group with fixed members, as in `StartOptions`, except that
 * the state machine may also be made by the replica.
 */
export interface AnyStartOptions<Query, Answer> extends Omit<
  StartOptions<Query, Answer>,
  "stateMachine"
> {
  /**
   * What the group replicates: the result of `replicated`, a function that makes a state machine, or a state
   * machine that only this replica has. With `discover`, it cannot be a function.
   */
  readonly stateMachine:
    | StateMachine<Query, Answer>
    | StateMachineMaker<Query, Answer>
    | NewStateMachine<Query, Answer>;
}

/** The options of `startReplica` for a witness: those of a fixed member, without a state machine. */
export interface WitnessStartOptions extends Omit<
  StartOptions<never, never>,
  "stateMachine" | "companion"
> {
  /**
   * Makes this node a witness: a voter that keeps the log, and has no state machine. Its data directory
   * belongs to a witness for ever.
   */
  readonly witness: boolean;
}
