import { type NodeId, RaftError, type RaftOptions, shown } from "@quorate/core";
import {
  checkGiven,
  checkWanted,
  type CompleteMemoryOptions,
  ForwardingReplica,
  type GivenMachine,
  isForWitness,
  type MadeMachine,
  makeMachine,
  type Missing,
  openReplica,
  type Random,
  repairWarning,
  type Replica,
  type ReplicaMembers,
  type ReplicaOptions,
  type WitnessOptions,
} from "@quorate/runtime";
import { type ClaimedDirectory, claimDirectory } from "../disk/claim.ts";
import { NodeDisk } from "../disk/disk.ts";
import { poolWaitMs } from "../disk/file-calls.ts";
import { recordFailure } from "../disk/flight-files.ts";
import { openMemberFolder } from "../disk/machine-folder.ts";
import { remainsWarning } from "../disk/remains.ts";
import { nodeBuffers } from "../network/buffers.ts";
import { TcpNetwork } from "../network/tcp.ts";
import { GuestClock, NodeClock } from "../system/clock.ts";
import { warnOfWeakSync } from "../system/host.ts";
import { limitsOfProcess } from "../system/process-memory.ts";
import { NodeRandom } from "../system/random.ts";
import { guardedListener, type Warn, warnThrough } from "../system/warnings.ts";
import type { AnyStartOptions, StartOptions, WitnessStartOptions } from "./options.ts";
import { memberTlsOf, type Protection } from "./protection.ts";
import { ReplicaWarnings } from "./warnings.ts";
import {
  ownAddressIn,
  validateCluster,
  validateDataDir,
  validateFrameBytesMax,
} from "./validate.ts";

/** How a replica fits into the program that starts it. */
export interface StartSetting {
  /** The directory of the log, if the caller has already locked it. */
  readonly claimed?: ClaimedDirectory | undefined;
  /** Is called once the directory of a fixed member is locked. */
  readonly onClaimed?: (() => void) | undefined;
  /** Is awaited when the replica has ended, before its directory is released. Must not reject. */
  readonly onEnded?: (() => Promise<void>) | undefined;
  /** Whether the process may end while a fixed member is idle and alone, both in `cluster` and in its group. */
  readonly isGuest?: boolean;
  /** What a function that makes the state machine is told. */
  readonly shard?: number;
}

/** Starts a member with a fixed id, which may be a witness. Rejects as `startReplica` does. */
export async function startMember<Query, Answer>(
  options: AnyStartOptions<Query, Answer> | WitnessStartOptions,
  setting: StartSetting = {},
): Promise<Replica<Query, Answer>> {
  if (typeof options !== "object" || options === null) {
    throw new RaftError("invalid_options", `options must be an object: got ${shown(options)}`);
  }
  const warn = warnThrough(options.onError);
  const warnings = new ReplicaWarnings(warn);
  const place = fixedPlaceOf(options, warn, warnings, options.raft);
  const mayEnd = setting.isGuest === true && place.isAlone;
  if (!isForWitness(options)) checkGiven(options.stateMachine);
  const complete = {
    ...options,
    ...place,
    onFunctionError: warn,
    onMissing:
      options.onMissing ??
      ((missing: Missing) => warn(repairWarning(`node ${options.id}`, missing))),
    buffers: nodeBuffers(),
    clock: mayEnd ? new GuestClock() : new NodeClock(),
  };
  const replica = await openInDirectory<Query, Answer>(options.dataDir, complete, setting);
  if (mayEnd) place.network.unref();
  warnOfWeakSync(warn);
  warnings.watch(replica);
  return replica;
}

/** The options that a fixed member and a host have in common. */
type PlaceOptions = Pick<
  StartOptions<never, unknown>,
  "id" | "cluster" | "dataDir" | "listen" | "advertise" | "connections" | "onRefused"
> &
  Protection & { readonly clusterId?: string | undefined; readonly join?: boolean | undefined };

/** The place of a fixed member or a host among its peers, in the terms of `openReplica` and `openHost`. */
interface Place {
  readonly clusterId: string;
  readonly voters: readonly NodeId[];
  readonly addresses: ReadonlyMap<NodeId, string>;
  readonly address: string;
  /** It has yet to be opened, and holds no resources until then. */
  readonly network: TcpNetwork;
  /** Whether `cluster` names no other node. */
  readonly isAlone: boolean;
}

/** Throws `invalid_options`. The network accepts the frames that the limits of `raft` need. */
export function fixedPlaceOf(
  options: PlaceOptions,
  warn: Warn,
  warnings: ReplicaWarnings,
  raft?: RaftOptions,
): Place {
  const { id, clusterId = "default", connections, onRefused } = options;
  const cluster = validateCluster(options.cluster);
  const own = ownAddressIn(cluster, id);
  validateDataDir(options.dataDir);
  const address = options.advertise ?? own;
  const network = new TcpNetwork({
    ...connections,
    frameBytesMax: validateFrameBytesMax(connections?.frameBytesMax, raft),
    id,
    clusterId,
    listen: options.listen ?? own,
    advertise: address,
    peers: new Map([...cluster].filter(([peer]) => peer !== id)),
    tls: memberTlsOf(options),
    insecure: options.insecure,
    onRefused: guardedListener(onRefused ?? ((refusal) => warnings.onRefused(refusal)), warn),
  });
  const addresses = options.join === true ? new Map<NodeId, string>() : cluster;
  const voters = [...addresses.keys()];
  return { clusterId, voters, addresses, address, network, isAlone: cluster.size === 1 };
}

/** `options`, with the randomness of this process, and its limits where they have none. The caller locks the disk. */
export function withinProcess<
  Options extends Pick<StartOptions<never, unknown>, "memoryBytesMax" | "logCountMax">,
>(options: Options): Options & CompleteMemoryOptions & { readonly random: Random } {
  const limits = limitsOfProcess();
  return {
    ...limits,
    ...options,
    memoryBytesMax: options.memoryBytesMax ?? limits.memoryBytesMax,
    logCountMax: options.logCountMax ?? limits.logCountMax,
    random: new NodeRandom(),
    lockDisk: async () => ({ release: async () => {} }),
  };
}

/** `Options`, less what `openInDirectory` provides. */
type InDirectory<Options> = Omit<Options, "disk" | "random" | "memoryBytesMax"> &
  Pick<StartOptions<never, unknown>, "memoryBytesMax" | "onFlightRecord">;

type WithGivenMachine<Query, Answer> = Omit<ReplicaOptions<Query, Answer>, "stateMachine"> & {
  readonly stateMachine: GivenMachine<Query, Answer>;
};

/**
 * Opens a replica in `dataDir`, which stays locked until the replica is closed, and its state machine is disposed of. If it has only the remains
 * of a log, `onFunctionError` gets a warning.
 */
export async function openInDirectory<Query, Answer>(
  dataDir: string,
  options: InDirectory<WithGivenMachine<Query, Answer>> | InDirectory<WitnessOptions>,
  { claimed, onClaimed, onEnded, shard = 0 }: StartSetting,
): Promise<Replica<Query, Answer>> {
  const onFlightRecord = guardedListener(options.onFlightRecord, options.onFunctionError);
  checkWanted(options.signal);
  const lock = claimed ?? (await claimDirectory(dataDir, options.signal));
  let made: MadeMachine<Query, Answer> | undefined;
  const release = async (): Promise<void> => {
    await made?.dispose();
    await lock.release();
  };
  try {
    onClaimed?.();
    const warning = await remainsWarning(lock.path, "fixed");
    if (warning !== undefined) options.onFunctionError?.(warning);
    const ports = { disk: new NodeDisk(lock.path), poolWaitMs };
    const open = async (): Promise<Replica<Query, Answer>> => {
      if (isForWitness(options)) return openReplica({ ...withinProcess(options), ...ports });
      made = await makeMachine(options.stateMachine, {
        shard,
        group: 0,
        clock: options.clock,
        signal: options.signal,
        openFolder: () => openMemberFolder(lock.path),
        warn: (problem) => options.onFunctionError?.(problem),
      });
      return openReplica({ ...withinProcess(options), ...ports, stateMachine: made.machine });
    };
    const replica = await open();
    const recorded = recordFailure(replica, claimed?.path ?? dataDir, onFlightRecord);
    return new LockedReplica(replica, recorded, async () => {
      await onEnded?.();
      await release();
    });
  } catch (error) {
    await options.network.close();
    await release();
    throw error;
  }
}

/** A replica that releases its data directory when it is closed, and writes its flight record if it fails. */
class LockedReplica<Query, Answer> extends ForwardingReplica<Query, Answer> {
  readonly members: ReplicaMembers;
  readonly #recorded: () => Promise<void>;
  readonly #release: () => Promise<void>;
  #closing: Promise<void> | undefined;

  constructor(
    replica: Replica<Query, Answer>,
    recorded: () => Promise<void>,
    release: () => Promise<void>,
  ) {
    super(replica);
    this.members = replica.members;
    this.#recorded = recorded;
    this.#release = release;
  }

  override close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    try {
      await super.close();
      await this.#recorded();
    } finally {
      await this.#release();
    }
  }
}
