import {
  assert,
  checkFlag,
  confStateOf,
  joiningSnapshot,
  type LogIndex,
  type NodeId,
  none,
  RaftError,
  snapshotAtStart,
  type Storage,
} from "@quorate/core";
import {
  guardedDisk,
  MissingFileFinder,
  type OpenedWal,
  openWal,
  type WalOptions,
  type WalStart,
} from "@quorate/wal";
import { encodeMembers } from "@quorate/wire";
import { damageOf } from "../api/failure.ts";
import { randomUint52 } from "../base/random.ts";
import { checkWanted } from "../options/abort-signal.ts";
import { newNode } from "../flight/recorded-node.ts";
import {
  emptyMemberTable,
  foldMembership,
  newMemberTable,
  restoredMembership,
} from "../members/table.ts";
import { CountedNetwork } from "../network/counted.ts";
import { isOfWitness, newIncarnation, newWitnessIncarnation } from "../network/incarnation.ts";
import { PacedNetwork } from "../network/paced.ts";
import { openLog } from "../start/open-log.ts";
import type { Replica } from "../api/replica.ts";
import { ReplicaLoop } from "./loop.ts";
import {
  type CompleteReplicaOptions,
  type ReplicaOptions,
  validateReplicaOptions,
  validateWithoutNetwork,
} from "../options/replica.ts";
import { keptWithinMemory } from "../options/memory.ts";
import { refuse } from "../options/check.ts";
import {
  checkStateMachine,
  isMaker,
  type StateMachineMaker,
  machineFrom,
} from "../options/state-machine.ts";
import { restoreAtStart } from "../snapshots/restore.ts";
import { type DiskLockOptions, withDiskLock } from "../start/disk-lock.ts";
import { StartDisk } from "../start/disk.ts";
import { Scope } from "../time/scope.ts";
import { entriesOf, type LoopOptions, type Opened } from "./opened.ts";
import { allEnded } from "../time/all-ended.ts";
import { replicaOptionsOf, type WitnessOptions } from "../witness/options.ts";
import { RunningReplica, WitnessReplica } from "./replica.ts";

/** The options of a replica, whose state machine may also be a definition of typed state. */
type OpenReplicaOptions<Query, Answer> = Omit<ReplicaOptions<Query, Answer>, "stateMachine"> &
  DiskLockOptions & {
    readonly stateMachine:
      | ReplicaOptions<Query, Answer>["stateMachine"]
      | StateMachineMaker<Query, Answer>;
  };

/**
 * Starts a replica from its disk, or as a new member if the disk is empty, and resolves once it
 * takes part in the group. There may be no known leader yet: calls wait for one.
 *
 * If the log is damaged, it is repaired first, with the help of other members if necessary
 * (`repairTimeoutMs`).
 *
 * With `witness: true` in place of `stateMachine`, the replica only votes and keeps the log.
 *
 * Rejects with:
 *
 * - `invalid_options`;
 * - `aborted` if `signal` is aborted;
 * - `locked` if another replica uses the directory of a disk from `openNodeDisk`;
 * - `corrupt`, `wrong_identity` or `unsupported_version` if the disk cannot be trusted;
 * - `diverged` if the replica's state was found to differ from the group's;
 * - `log_lost` if the state machine has applied more than the log holds;
 * - `snapshot_failed`, or the state machine's own error, if the state machine cannot be restored;
 * - any error of the disk, of `lockDisk` or of the network.
 *
 * Nothing is left running after a rejection.
 *
 * The replica has no `onError`. It prints only defects that no call can report, and errors of the work of
 * `whileLeader`.
 */
export function openReplica<Query, Answer>(
  options: OpenReplicaOptions<Query, Answer> | (WitnessOptions & DiskLockOptions),
): Promise<Replica<Query, Answer>>;
export async function openReplica<Query, Answer>(
  options: OpenReplicaOptions<Query, Answer> | (WitnessOptions & DiskLockOptions),
): Promise<Replica<Query, Answer> | Replica<never, never>> {
  for (const name of ["disk", "network", "clock", "random"] as const) {
    const port: unknown = options?.[name];
    if (Object(port) !== port || port instanceof Promise) {
      refuse(`${name} must be an object that implements it; in Node.js, startReplica provides one`);
    }
  }
  if (isForWitness(options)) {
    const complete = validateReplicaOptions(replicaOptionsOf(options));
    return openLocked({ ...complete, isWitness: true }, options);
  }
  const { stateMachine: given, clock } = options;
  const stateMachine = isMaker(given) ? machineFrom(given, clock) : given;
  // Here a state machine that is never read may lack `query`. Every function has an `apply`.
  if (typeof stateMachine !== "object" || typeof stateMachine?.apply !== "function") {
    checkStateMachine(stateMachine);
  }
  const complete = validateReplicaOptions(
    hasMachine(options) ? options : { ...options, stateMachine },
  );
  return openLocked(complete, options);
}

/** Whether `options`, which may come from JavaScript, ask for a witness. Throws `invalid_options`. */
export function isForWitness(options: object): options is { readonly witness: boolean } {
  const witness: unknown = Reflect.get(options, "witness");
  if (witness !== undefined) checkFlag("witness", witness);
  return witness === true;
}

function openLocked<Query, Answer>(
  options: LoopOptions<Query, Answer>,
  { lockDisk = options.disk.lockForReplica?.bind(options.disk) }: DiskLockOptions,
): Promise<Replica<Query, Answer>> {
  if (lockDisk === undefined) return open(options);
  return withDiskLock(lockDisk, (unlockDisk) => open({ ...options, unlockDisk }));
}

/** Such options are used as they are, because a copy would lack what they inherit. */
function hasMachine<Query, Answer>(
  options: OpenReplicaOptions<Query, Answer>,
): options is ReplicaOptions<Query, Answer> {
  return !isMaker(options.stateMachine);
}

/**
 * Opens a replica as `openReplica` does, for an instance or a host, which holds the lock on the disk. `inner`
 * has the options that only those two give.
 */
export async function openInnerReplica<Query, Answer>(
  options: ReplicaOptions<Query, Answer>,
  inner: Omit<LoopOptions<Query, Answer>, keyof CompleteReplicaOptions<Query, Answer>>,
): Promise<Replica<Query, Answer>> {
  return open({ ...validateReplicaOptions(options), ...inner });
}

/** The modules only pass queries and answers on, so they do not carry the types of those. */
function open<Query, Answer>(options: LoopOptions<Query, Answer>): Promise<Replica<Query, Answer>>;
async function open(given: LoopOptions): Promise<Replica<unknown, unknown>> {
  const { signal } = given;
  checkWanted(signal);
  const options = { ...given, disk: guardedDisk(given.disk) };
  const disk = new StartDisk(options.disk, signal);
  // Reading an evicted entry may open the segment that is being appended to.
  const complete = disk.opensTwice ? options : { ...options, logTailBytes: Infinity };
  const { wal, network } = await openLog(complete, walOptionsOf(complete), disk);
  let loop: ReplicaLoop | undefined;
  try {
    // A host paces the frames of all its copies together.
    const paced = options.liveness === undefined ? new PacedNetwork(network, options) : undefined;
    const buffers = options.buffers && (paced?.guard(options.buffers) ?? options.buffers);
    const counted = new CountedNetwork(paced ?? network);
    const opened = await begin(complete, wal);
    checkWanted(signal);
    disk.release();
    loop = new ReplicaLoop(
      { ...complete, network: counted, buffers },
      opened,
      entriesOf(wal.storage),
    );
    const replica =
      options.isWitness === true ? new WitnessReplica(loop) : new RunningReplica(loop);
    await counted.open(loop.receiver(), wal.wal.incarnation);
    loop.start(replica);
    return replica;
  } catch (error) {
    if (loop === undefined) {
      await allEnded([wal.wal.abandon(), wal.snapshots.close(), network.close()]);
    } else await loop.close();
    // An abort is reported as such, even if the state machine threw another error when the abort
    // ended its chunks.
    checkWanted(signal);
    throw damageOf(error) ?? error;
  }
}

/**
 * Creates the log that `openReplica` would begin with, unless the disk already has one. No replica
 * is started, so the node has made no promise to anybody.
 */
export async function createLog<Query, Answer>(
  options: Omit<ReplicaOptions<Query, Answer>, "network">,
): Promise<void> {
  const walOptions = { ...walOptionsOf(validateWithoutNetwork(options)), reserveBytes: 0 };
  const { wal, snapshots } = await openWal(options.disk, walOptions);
  await snapshots.close();
  await wal.close();
}

function walOptionsOf<Query, Answer>(
  options: Omit<LoopOptions<Query, Answer>, "network">,
): WalOptions {
  const { id, clusterId, random, segmentBytes, reserveBytes, reserveGrows, isWitness } = options;
  const draw = isWitness === true ? newWitnessIncarnation : newIncarnation;
  return {
    identity: { clusterId, nodeId: id },
    incarnation: draw(random, options.join ? [] : options.voters),
    start: startOf(options),
    reserveBytes,
    reserveGrows,
    coveredBytesMax: isWitness === true ? Infinity : keptWithinMemory(options).snapshotKeepBytesMax,
    tailBytes: options.logTailBytes,
    now: () => options.clock.now(),
    canCompact: options.stateMachine.snapshots !== undefined,
    ...(segmentBytes === undefined ? {} : { segmentBytes }),
  };
}

/**
 * Returns what an empty disk starts with: the first configuration, or no members if this replica
 * joins.
 */
function startOf<Query, Answer>({
  voters,
  join,
  addresses,
}: Omit<CompleteReplicaOptions<Query, Answer>, "network">): WalStart {
  if (join) return { snapshot: joiningSnapshot, members: encodeMembers(emptyMemberTable) };
  const table = newMemberTable(voters.map((id) => [id, addresses.get(id) ?? ""]));
  return { snapshot: snapshotAtStart(confStateOf(voters)), members: encodeMembers(table) };
}

/** Restores the state machine to the start of the log, and creates the node. */
async function begin<Query, Answer>(
  options: LoopOptions<Query, Answer>,
  { wal: log, snapshots: store, reserve, storage, members }: OpenedWal,
): Promise<Opened> {
  const { id, stateMachine, raft, random } = options;
  checkWanted(options.signal);
  checkKind(id, log.incarnation, options.isWitness === true);
  const appliedIndex =
    options.isWitness === true
      ? (store.newest?.snapshot.index ?? none)
      : await restoreAtStart(stateMachine, store, new Scope(options.clock, options.signal));
  checkHolds(storage, appliedIndex);
  const start = { ...raft, storage, appliedIndex, seed: randomUint52(random) };
  const node = newNode(id, start, options.flightRecorderBytes);
  const membership = membershipAt(storage, members, appliedIndex);
  const finder =
    options.disk.saveOutside &&
    new MissingFileFinder(options.disk, () => log.files(store.newestName));
  if (finder !== undefined) await finder.calibrate();
  return { node, log, store, reserve, finder, membership };
}

/** Throws `wrong_identity` unless the log with `incarnation` is of the kind that is being started. */
function checkKind(id: NodeId, incarnation: Uint8Array, isWitness: boolean): void {
  if (isOfWitness(incarnation) === isWitness) return;
  const reason = isWitness
    ? `the log of node ${id} is that of a member with state, which cannot become a witness`
    : `the log of node ${id} is that of a witness, which has no state: start it with witness: true`;
  const remedy = "To change its kind, replace it by a node with a new id and an empty directory";
  throw new RaftError("wrong_identity", `${reason}. ${remedy}`);
}

/**
 * Throws `log_lost` if the state machine is ahead of the log. The state has then outlived its log,
 * so the node has forgotten its promises.
 */
function checkHolds({ base, outline, entries }: Storage, appliedIndex: LogIndex): void {
  const lastIndex = (outline?.lastIndex ?? base.index) + entries.length;
  if (appliedIndex <= lastIndex) return;
  throw new RaftError(
    "log_lost",
    `the state machine has applied entry ${appliedIndex}, but the log ends with ${lastIndex}: the log ` +
      `was lost, or belongs to another node; a node that lost its log must not come back under the ` +
      "same id, and a new node or a restored backup needs an empty database",
  );
}

function membershipAt(storage: Storage, members: Uint8Array, appliedIndex: number) {
  const { snapshot } = storage;
  assert(snapshot !== undefined, "a log that was opened has a snapshot to start from");
  const start = restoredMembership(snapshot.confState, members);
  return foldMembership(start, snapshot.index, entriesOf(storage), appliedIndex);
}
