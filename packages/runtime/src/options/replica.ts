import {
  checkFlag,
  type NodeId,
  RaftNode,
  type RaftOptions,
  shown,
  type Ticks,
} from "@quorate/core";
import { addressFlaw, clusterIdFlaw } from "@quorate/wire";
import type { Mended, Missing } from "../api/repair.ts";
import { isSignal } from "./abort-signal.ts";
import { callTimeoutMsMax, defaultCallTimeoutMs } from "./call.ts";
import { atLeast, atLeastOne, refuse, within } from "./check.ts";
import {
  type CompleteLeadershipOptions,
  type LeadershipOptions,
  validateLeadershipOptions,
} from "./leadership.ts";
import { type DigestOptions, validateDigestOptions } from "./digests.ts";
import {
  type CompleteMemoryOptions,
  logTailBytesOf,
  type MemoryOptions,
  validateMemoryOptions,
  withinMemory,
} from "./memory.ts";
import type { Companion } from "../api/companion.ts";
import type { ReplicaObserver } from "../api/replica-observer.ts";
import type { Clock, Disk, Network, Random } from "../api/ports.ts";
import type { AbortSignalLike } from "../api/replica.ts";
import {
  type CompleteSnapshotOptions,
  type SnapshotOptions,
  validateSnapshotOptions,
} from "./snapshots.ts";
import type { StateMachine } from "../api/state-machine.ts";

/** The parts and limits of a replica. Only the first eight options are required. */
export interface ReplicaOptions<Query, Answer>
  extends SnapshotOptions, LeadershipOptions, DigestOptions, MemoryOptions {
  /**
   * The node id of this replica. Keep the id as long as the replica's disk, and never reuse an id
   * with an empty disk.
   */
  readonly id: NodeId;

  /**
   * All voters that the group starts with, including `id`, each listed once. Give every replica the
   * same list, except that it is empty for a replica that joins. The list is used only on an empty
   * disk, since any other disk records the members.
   */
  readonly voters: readonly NodeId[];

  /** The name of the group: 1 to 255 bytes of UTF-8. A disk that belongs to another group is refused. */
  readonly clusterId: string;

  /**
   * The state machine that the group replicates. At every start, it is restored from the latest
   * snapshot, if there is one, and the rest of the log is applied to it. So it must start empty,
   * unless it is durable by itself.
   */
  readonly stateMachine: StateMachine<Query, Answer>;

  /** The disk on which the log is kept. Nothing else may use it. */
  readonly disk: Disk;

  /** The network that carries frames to the other members. The replica opens and closes it. */
  readonly network: Network;

  /** The source of time. */
  readonly clock: Clock;

  /** The source of randomness: it spreads election timeouts, and distinguishes this run from earlier ones. */
  readonly random: Random;

  /**
   * Whether this replica joins an existing group. On an empty disk, it then stays silent until a member of
   * the group adds it, and learns everything else from that member. On any other disk, this option has no
   * effect.
   *
   * @default false
   */
  readonly join?: boolean;

  /**
   * Where the others can reach this replica, in the network's notation; empty if it does not say. If it
   * differs from what the group knows, the leader records it.
   *
   * @default what `addresses` says about `id`, or empty
   */
  readonly address?: string;

  /**
   * Where the first members can be reached, in the network's notation: the initial content of the member
   * table. Used only on an empty disk, and must then be the same on every replica.
   *
   * @default no addresses are known
   */
  readonly addresses?: ReadonlyMap<NodeId, string>;

  /**
   * The length of a tick of the core, in milliseconds, 1 to 60,000. With ten ticks per election timeout, the
   * default finds a new leader one to two seconds after the old one fell silent.
   *
   * Give all replicas the same `tickMs`, `raft.electionTimeoutTicks` and `raft.leaseReads`, except while
   * you change them. In tests, 20 shortens an election to a fraction of a second.
   *
   * @default 100
   */
  readonly tickMs?: number;

  /**
   * The default timeout of a call, in milliseconds, 1 to 2^31 - 1. For typed state and sessions, the
   * option can only raise their default.
   *
   * @default 5000
   */
  readonly callTimeoutMs?: number;

  /**
   * The default timeout of a membership change, including the time to catch up, in milliseconds. It
   * must be at least 1, and less than 2^31.
   *
   * @default 60000
   */
  readonly memberTimeoutMs?: number;

  /**
   * How long to wait before retrying a call that failed because there was no leader, in milliseconds, 1 to
   * 60,000. The wait ends early when a leader becomes known.
   *
   * @default 20
   */
  readonly retryMs?: number;

  /**
   * How long a replica with a full disk waits before it tries to write again, in milliseconds, 1 to
   * 3,600,000. It is also the longest pause after a write could not create its file for another reason.
   *
   * @default 1000
   */
  readonly diskFullRetryMs?: number;

  /**
   * How many proposals may be pending, counting both this replica's own and those forwarded to it; more are
   * refused as `busy`. At least 1.
   *
   * @default 65536
   */
  readonly proposalCountMax?: number;

  /**
   * How many bytes of commands may be pending; more are refused as `busy`. A single larger command is
   * accepted if nothing else is pending. At least 1.
   *
   * @default 64 MiB, but at most an eighth of `memoryBytesMax`
   */
  readonly proposalBytesMax?: number;

  /**
   * How many reads may be pending; more are refused as `busy`. At least 1.
   *
   * @default 65536
   */
  readonly readCountMax?: number;

  /**
   * How many bytes of entries may wait for the disk. Beyond that, proposals are refused as `busy`, and
   * appends from a leader are dropped as if the network had lost them: the leader sends them again. At
   * least 1.
   *
   * @default 64 MiB
   */
  readonly unpersistedBytesMax?: number;

  /**
   * How many bytes of committed entries may wait for the state machine. Beyond that, a leader
   * refuses proposals as `busy`, and a follower drops appends, which the leader sends again. A
   * follower also does so if the objects of very many small entries take that much memory. The
   * count does not include what was in the log at startup. At least 1.
   *
   * @default 64 MiB
   */
  readonly unappliedBytesMax?: number;

  /**
   * The size at which a log file is full and the next one is started, in bytes.
   *
   * @default about as much as the log so far, from 16 KiB to 16 MiB
   */
  readonly segmentBytes?: number;

  /**
   * How long a replica with a damaged log looks for members that can prove what was there, in milliseconds,
   * 1 to 2^31 - 1. Until the log is repaired, the replica takes no part in its group; if the time runs out,
   * it does not start.
   *
   * @default 60000
   */
  readonly repairTimeoutMs?: number;

  /**
   * Called when entries are missing from the log, before other members are asked for them, which
   * can take up to `repairTimeoutMs`. `onMended` follows once they are restored. Must not throw.
   *
   * @default `startReplica` and hosts report to their `onError`; `openReplica` reports nothing
   */
  readonly onMissing?: (missing: Missing) => void;

  /**
   * Called for each damaged place in the log that was repaired before the replica starts. A disk
   * that loses data should be replaced. Must not throw.
   *
   * @default repairs are not reported
   */
  readonly onMended?: (mended: Mended) => void;

  /**
   * Receives the errors of those functions of the user's that a replica can do without, such as listeners.
   *
   * @default the errors are not caught
   * @internal
   */
  readonly onFunctionError?: ((error: unknown) => void) | undefined;

  /**
   * Returns how long the writes of `disk` wait for a thread pool that other work fills, in milliseconds, if
   * they do. That only serves to explain them.
   *
   * @default the disk is taken to be the cause of slow writes
   * @internal
   */
  readonly poolWaitMs?: (() => number | undefined) | undefined;

  /**
   * Aborts the start: reading and repairing the log, and restoring the state machine, whose chunks then end
   * in an error. The start rejects with `aborted`, and nothing is left open or half-repaired on the disk:
   * the next start continues from there. Has no effect once the replica has started: see `Replica.close`.
   *
   * @default the start cannot be aborted
   */
  readonly signal?: AbortSignalLike | undefined;

  /**
   * Receives measurements of how the replica works, for metrics.
   *
   * @default none, and nothing is measured
   */
  readonly observer?: ReplicaObserver | undefined;

  /**
   * The part of the service that runs beside the state machine without being replicated, if there
   * is one.
   */
  readonly companion?: Companion<Query, Answer> | undefined;

  /**
   * How much disk space to set aside, in bytes. When the log fills the disk, this reserve makes
   * space for a snapshot, so that the log can be compacted. It should be at least as large as the
   * state that `save` produces. The reserve is restored before proposals are accepted again. 0
   * reserves nothing. Set this option if a small command can add much to the state.
   *
   * @default `segmentBytes` if that is given; otherwise as much as the newest snapshot and the log,
   * up to 64 MiB
   */
  readonly reserveBytes?: number;

  /**
   * How much memory to use for recording the recent inputs of the core, in bytes, so that they can be
   * replayed: see `Replica.flightRecord`. Once enough has happened, at least half of it is filled at any
   * time. 0 to record nothing, or 65,536 to 2^30. Recording pauses while the core's own state would fill a
   * quarter of this size, which takes hundreds of thousands of uncommitted writes.
   *
   * @default 4 MiB
   */
  readonly flightRecorderBytes?: number;

  /** Options of the consensus core, except for its initial state, which the replica provides. */
  readonly raft?: Omit<
    RaftOptions,
    "storage" | "seed" | "appliedIndex" | "applied" | "join" | "holdMessages"
  >;
}

/** The options of a replica, with all defaults filled in. */
export interface CompleteReplicaOptions<Query, Answer>
  extends
    Required<Omit<ReplicaOptions<Query, Answer>, "segmentBytes" | "raft" | keyof MemoryOptions>>,
    CompleteSnapshotOptions,
    CompleteMemoryOptions,
    CompleteLeadershipOptions {
  readonly segmentBytes: number | undefined;
  /**
   * Whether the reserve grows with the data, so that `reserveBytes` is only its maximum. @internal
   */
  readonly reserveGrows: boolean;
  /** See `CompleteDigestOptions`. @internal */
  readonly skipsSlowDigests?: boolean;
  readonly raft: Omit<
    RaftOptions,
    "storage" | "seed" | "appliedIndex" | "applied" | "join" | "holdMessages"
  >;
  readonly logCountMax: number | undefined;
  /** @internal */
  readonly logTailBytes: number;
  /** @internal */
  readonly buffers: MemoryOptions["buffers"];
  /** The largest accepted command, in bytes. */
  readonly commandBytesMax: number;
  /** How long a follower waits for its leader, in ticks: at least this long, and less than twice as long. */
  readonly electionTimeoutTicks: Ticks;
  /** The same in milliseconds. @internal */
  readonly electionTimeoutMs: number;
  /**
   * How many missed ticks are made up for after a pause. The number is too small to cause an
   * election timeout.
   */
  readonly tickCatchUpMax: number;
}

const mebi = 1024 * 1024;

/** The default of `raft.commandBytesMax`. */
export const commandBytesDefault: number = 4 * mebi;

/** Fills in the defaults. Throws `invalid_options` for a value of the wrong type or range. */
export function validateReplicaOptions<Query, Answer>(
  options: ReplicaOptions<Query, Answer>,
): CompleteReplicaOptions<Query, Answer> {
  return { ...validateWithoutNetwork(options), network: options.network };
}

/** Validates options as `validateReplicaOptions` does, for a replica that has no network yet. */
export function validateWithoutNetwork<Query, Answer>(
  options: Omit<ReplicaOptions<Query, Answer>, "network">,
): Omit<CompleteReplicaOptions<Query, Answer>, "network"> {
  const { id, voters, clusterId, join = false } = options;
  atLeastOne("id", id);
  checkFlag("join", join);
  validateVoters(id, voters, join);
  const problem = clusterIdFlaw(clusterId);
  if (problem !== undefined) refuse(`clusterId ${problem}`);
  // Refuses what the core would refuse, before touching a disk.
  const { commandBytesMax = commandBytesDefault, electionTimeoutTicks = 10 } = options.raft ?? {};
  const raft = { ...options.raft, commandBytesMax, electionTimeoutTicks };
  new RaftNode(id, join ? [id] : voters, raft).status();
  const tickMs = within(1, 60_000, "tickMs", options.tickMs ?? 100);
  const tickCatchUpMax = Math.min(2, electionTimeoutTicks - 1);
  const memory = validateMemoryOptions(options);
  const timing = { tickMs, electionTimeoutTicks, tickCatchUpMax };
  return {
    id,
    voters: [...voters],
    clusterId,
    join,
    address: validateAddress(id, options),
    addresses: validateAddresses(voters, options.addresses ?? new Map()),
    stateMachine: options.stateMachine,
    disk: options.disk,
    clock: options.clock,
    random: options.random,
    tickMs,
    callTimeoutMs: timeoutOf("callTimeoutMs", options.callTimeoutMs ?? defaultCallTimeoutMs),
    memberTimeoutMs: timeoutOf("memberTimeoutMs", options.memberTimeoutMs ?? 60_000),
    retryMs: within(1, 60_000, "retryMs", options.retryMs ?? 20),
    diskFullRetryMs: within(1, 3_600_000, "diskFullRetryMs", options.diskFullRetryMs ?? 1000),
    proposalCountMax: atLeastOne("proposalCountMax", options.proposalCountMax ?? 65_536),
    proposalBytesMax: atLeastOne(
      "proposalBytesMax",
      options.proposalBytesMax ?? Math.min(64 * mebi, Math.ceil(memory.memoryBytesMax / 8)),
    ),
    readCountMax: atLeastOne("readCountMax", options.readCountMax ?? 65_536),
    unpersistedBytesMax: atLeastOne(
      "unpersistedBytesMax",
      options.unpersistedBytesMax ?? 64 * mebi,
    ),
    unappliedBytesMax: atLeastOne("unappliedBytesMax", options.unappliedBytesMax ?? 64 * mebi),
    signal: validateSignal(options.signal),
    observer: options.observer,
    onFunctionError: options.onFunctionError,
    poolWaitMs: options.poolWaitMs,
    companion: options.companion,
    flightRecorderBytes: validateRecorderBytes(options.flightRecorderBytes ?? 4 * mebi),
    ...validateLogOptions(options),
    ...memory,
    logCountMax: memory.logCountMax,
    buffers: options.buffers,
    logTailBytes: logTailBytesOf(options),
    ...withinMemory(validateSnapshotOptions(options), memory),
    ...validateDigestOptions(options),
    raft,
    commandBytesMax,
    electionTimeoutTicks,
    electionTimeoutMs: tickMs * electionTimeoutTicks,
    tickCatchUpMax,
    ...validateLeadershipOptions(options, raft, timing),
  };
}

function timeoutOf(name: string, ms: number): number {
  return within(1, callTimeoutMsMax, name, ms);
}

/** The options that concern the log on disk. */
type LogOptions = Pick<
  CompleteReplicaOptions<never, unknown>,
  "segmentBytes" | "reserveBytes" | "reserveGrows" | "repairTimeoutMs" | "onMissing" | "onMended"
>;

function validateLogOptions(options: Partial<LogOptions>): LogOptions {
  const { segmentBytes, reserveBytes, repairTimeoutMs = 60_000 } = options;
  const { onMissing = () => {}, onMended = () => {} } = options;
  return {
    segmentBytes: segmentBytes === undefined ? undefined : atLeastOne("segmentBytes", segmentBytes),
    reserveBytes: atLeast(0, "reserveBytes", reserveBytes ?? segmentBytes ?? 64 * mebi),
    reserveGrows: (reserveBytes ?? segmentBytes) === undefined,
    repairTimeoutMs: within(1, callTimeoutMsMax, "repairTimeoutMs", repairTimeoutMs),
    onMissing,
    onMended,
  };
}

function validateSignal(signal: AbortSignalLike | undefined): AbortSignalLike | undefined {
  if (signal === undefined || isSignal(signal)) return signal;
  return refuse("signal must be an AbortSignal");
}

function validateRecorderBytes(bytes: number): number {
  return bytes === 0 ? 0 : within(65_536, 2 ** 30, "flightRecorderBytes", bytes);
}

function validateVoters(id: NodeId, voters: readonly NodeId[], join: boolean): void {
  if (!Array.isArray(voters)) refuse(`voters must be a list of ids: got ${shown(voters)}`);
  for (const voter of voters) atLeastOne("each of voters", voter);
  if (new Set(voters).size !== voters.length) {
    refuse(`voters must name each id once: got ${voters.join(", ")}`);
  }
  if (join) {
    if (voters.length > 0) refuse(`voters must be empty to join: got ${voters.join(", ")}`);
  } else if (!voters.includes(id)) {
    refuse(`voters must include id ${id}: got ${voters.join(", ")}`);
  }
}

function validateAddress(
  id: NodeId,
  { address, addresses }: Pick<ReplicaOptions<never, unknown>, "address" | "addresses">,
): string {
  const own = address ?? addresses?.get(id) ?? "";
  const problem = own === "" ? undefined : addressFlaw(own);
  return problem === undefined ? own : refuse(`address ${problem}`);
}

function validateAddresses(
  voters: readonly NodeId[],
  addresses: ReadonlyMap<NodeId, string>,
): ReadonlyMap<NodeId, string> {
  for (const [id, address] of addresses) {
    if (!voters.includes(id)) refuse(`addresses must belong to voters: got one for ${String(id)}`);
    const problem = addressFlaw(address);
    if (problem !== undefined) refuse(`the address of node ${id} ${problem}`);
  }
  return new Map(addresses);
}
