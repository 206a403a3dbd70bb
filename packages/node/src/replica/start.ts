import { RaftError, shown } from "@quorate/core";
import {
  checkWanted,
  type CompleteMemoryOptions,
  type Disk,
  ForwardingReplica,
  isForWitness,
  openReplica,
  registryOf,
  repairWarning,
  type Replica,
  type ReplicaMembers,
  type ReplicaOptions,
  type StateMachine,
  type WitnessOptions,
} from "@quorate/runtime";
import { type ClaimedDirectory, claimDirectory } from "../disk/claim.ts";
import type { DirectoryLock } from "../disk/directory-lock.ts";
import { NodeDisk } from "../disk/disk.ts";
import { poolWaitMs } from "../disk/file-calls.ts";
import { type FlightRecordResult, recordFailure } from "../disk/flight-files.ts";
import { remainsWarning } from "../disk/remains.ts";
import { nodeBuffers } from "../network/buffers.ts";
import { TcpNetwork } from "../network/tcp.ts";
import { GuestClock, NodeClock } from "../system/clock.ts";
import { warnOfWeakSync } from "../system/host.ts";
import { limitsOfProcess } from "../system/process-memory.ts";
import { NodeRandom } from "../system/random.ts";
import { guardedListener, warnThrough } from "../system/warnings.ts";
import type { AnyStartOptions, WitnessStartOptions } from "./options.ts";
import { memberTlsOf } from "./protection.ts";
import { ReplicaWarnings } from "./warnings.ts";
import {
  ownAddressIn,
  stateMachineOf,
  validateCluster,
  validateDataDir,
  validateFrameBytesMax,
} from "./validate.ts";

/** What a caller does while the data directory is locked. */
interface DirectoryHooks {
  /** Is called once the directory is locked. */
  readonly onClaimed?: (() => void) | undefined;
  /** Is awaited when the replica has been closed, before the directory is released. Must not reject. */
  readonly onEnded?: (() => Promise<void>) | undefined;
}

/** `startReplica` for a member with a fixed id, which may be a witness. */
export function startMember<Query, Answer>(
  options: AnyStartOptions<Query, Answer> | WitnessStartOptions,
  onEnded?: DirectoryHooks["onEnded"],
): Promise<Replica<Query, Answer>> {
  return start(options, false, { onEnded });
}

/**
 * Starts a member as `startMember` does, but lets the process end while the replica is idle and
 * alone, both in `cluster` and in its group. Calls `onClaimed` once the directory is locked.
 */
export function startGuest<Query, Answer>(
  options: AnyStartOptions<Query, Answer>,
  claimed?: ClaimedDirectory,
  onClaimed?: () => void,
): Promise<Replica<Query, Answer>> {
  return start(options, true, { onClaimed }, claimed);
}

async function start<Query, Answer>(
  options: AnyStartOptions<Query, Answer> | WitnessStartOptions,
  isGuest: boolean,
  hooks: DirectoryHooks,
  claimed?: ClaimedDirectory,
): Promise<Replica<Query, Answer>> {
  if (typeof options !== "object" || options === null) {
    throw new RaftError("invalid_options", `options must be an object: got ${shown(options)}`);
  }
  const {
    cluster,
    dataDir,
    clusterId = "default",
    listen,
    advertise,
    connections,
    secret,
    tls,
    insecure,
    onRefused,
    onError,
    onFlightRecord,
    ...rest
  } = options;
  const { id } = rest;
  const addresses = validateCluster(cluster);
  const own = ownAddressIn(addresses, id);
  validateDataDir(dataDir);
  const warn = warnThrough(onError);
  const warnings = new ReplicaWarnings(warn);
  const given = isForWitness(rest)
    ? rest
    : { ...rest, stateMachine: machineWarningTo(warn, rest.stateMachine) };
  const network = new TcpNetwork({
    ...connections,
    frameBytesMax: validateFrameBytesMax(connections?.frameBytesMax, options.raft),
    id,
    clusterId,
    listen: listen ?? own,
    advertise: advertise ?? own,
    peers: new Map([...addresses].filter(([peer]) => peer !== id)),
    tls: memberTlsOf({ id, cluster, listen, secret, tls, insecure }),
    insecure,
    onRefused: guardedListener(onRefused ?? ((refusal) => warnings.onRefused(refusal)), warn),
  });
  const mayEnd = isGuest && addresses.size === 1;
  const replica = await openInDirectory(claimed ?? dataDir, guardedListener(onFlightRecord, warn), {
    ...given,
    ...hooks,
    onFunctionError: warn,
    onMissing: rest.onMissing ?? ((missing) => warn(repairWarning(`node ${id}`, missing))),
    voters: rest.join === true ? [] : [...addresses.keys()],
    addresses: rest.join === true ? new Map() : addresses,
    address: advertise ?? own,
    clusterId,
    network,
    buffers: nodeBuffers(),
    clock: mayEnd ? new GuestClock() : new NodeClock(),
  });
  if (mayEnd) network.unref();
  warnOfWeakSync(warn);
  warnings.watch(replica);
  return replica;
}

/** Returns the state machine that `given` is or makes. Typed state gives its warnings to `warn`. */
function machineWarningTo<Query, Answer>(
  warn: (error: unknown) => void,
  given: AnyStartOptions<Query, Answer>["stateMachine"],
): StateMachine<Query, Answer> {
  const stateMachine = stateMachineOf(given);
  const registry = registryOf(stateMachine);
  if (registry !== undefined) registry.warn = warn;
  return stateMachine;
}

/** `Options`, less what this process provides. */
type InProcess<Options> = Omit<Options, "disk" | "random" | "memoryBytesMax"> & {
  readonly memoryBytesMax?: number | undefined;
};

type OptionsInProcess<Query, Answer> =
  | InProcess<ReplicaOptions<Query, Answer>>
  | InProcess<WitnessOptions>;

/** `options`, with the limits of this process where they have none. */
export function withinProcess<
  Options extends Pick<OptionsInProcess<never, unknown>, "memoryBytesMax" | "logCountMax">,
>(options: Options): Options & CompleteMemoryOptions {
  const limits = limitsOfProcess();
  return {
    ...limits,
    ...options,
    memoryBytesMax: options.memoryBytesMax ?? limits.memoryBytesMax,
    logCountMax: options.logCountMax ?? limits.logCountMax,
  };
}

/** Opens a replica with the randomness and the memory of this process, on a disk that no other can use. */
export function openOnDisk<Query, Answer>(
  disk: Disk,
  options: OptionsInProcess<Query, Answer>,
): Promise<Replica<Query, Answer>> {
  return openReplica({
    ...withinProcess(options),
    disk,
    lockDisk: noLock,
    random: new NodeRandom(),
  });
}

async function noLock(): Promise<DirectoryLock> {
  return { release: async () => {} };
}

/**
 * Opens a replica as `openOnDisk` does, in `dataDir`. The directory stays locked until the replica
 * is closed. If it has only the remains of a log, `onFunctionError` gets a warning.
 */
export async function openInDirectory<Query, Answer>(
  dataDir: string | ClaimedDirectory,
  onFlightRecord: (result: FlightRecordResult) => void,
  { onClaimed, onEnded, ...options }: OptionsInProcess<Query, Answer> & DirectoryHooks,
): Promise<Replica<Query, Answer>> {
  checkWanted(options.signal);
  const lock =
    typeof dataDir === "string" ? await claimDirectory(dataDir, options.signal) : dataDir;
  try {
    onClaimed?.();
    const warning = await remainsWarning(lock.path, "fixed");
    if (warning !== undefined) options.onFunctionError?.(warning);
    const replica = await openOnDisk(new NodeDisk(lock.path), { ...options, poolWaitMs });
    const path = typeof dataDir === "string" ? dataDir : lock.path;
    const recorded = recordFailure(replica, path, onFlightRecord);
    const release = async (): Promise<void> => {
      await onEnded?.();
      await lock.release();
    };
    return new LockedReplica(replica, { release }, recorded);
  } catch (error) {
    await options.network.close();
    await lock.release();
    throw error;
  }
}

/** A replica that releases its data directory when it is closed, and writes its flight record if it fails. */
class LockedReplica<Query, Answer> extends ForwardingReplica<Query, Answer> {
  readonly members: ReplicaMembers;
  readonly #lock: DirectoryLock;
  readonly #recorded: () => Promise<void>;
  #closing: Promise<void> | undefined;

  constructor(replica: Replica<Query, Answer>, lock: DirectoryLock, recorded: () => Promise<void>) {
    super(replica);
    this.members = replica.members;
    this.#lock = lock;
    this.#recorded = recorded;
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
      await this.#lock.release();
    }
  }
}
