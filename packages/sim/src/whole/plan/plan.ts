import { type NodeId, quorum } from "@quorate/core";
import { Draw } from "../../engine/draw.ts";
import { calmStorePlan, type StorePlan } from "./store-plan.ts";
import { drawDiskSpace } from "./disk-space.ts";

/**
 * Everything about one world that is decided before it starts, except for what goes wrong. All values are
 * numbers, so that they can be written as text; switches are 0 or 1.
 */
export interface WholePlan extends StorePlan {
  /** Determines everything that is not a recorded decision. */
  readonly seed: number;
  readonly nodes: number;
  /** How long the phase with faults lasts. */
  readonly lengthMs: number;
  /** The number of nodes that may join later; their ids start at 11. */
  readonly spares: number;
  /** The nodes that are healed at the end: bit `id - 1` for each. The others then stand still. */
  readonly memberBits: number;
  /** 1 if the others do not stand still, but have full disks. The members must cope with them. */
  readonly othersAreFull: number;

  // Options of the replicas: see `ReplicaOptions` and `RaftOptions`.
  readonly tickMs: number;
  readonly electionTimeoutTicks: number;
  readonly heartbeatTicks: number;
  readonly preVote: number;
  readonly checkQuorum: number;
  /** 1 if reads may rely on leases and clocks; clock errors then stay within the limits. */
  readonly leaseReads: number;
  /**
   * 1 if some processes have shorter election timeouts than the plan's, and 2 if some nodes also run without
   * `leaseReads`.
   *
   * @internal
   */
  readonly unequalTiming?: number | undefined;
  /** 1 if leaders reported as gone are replaced at once, where `preVote` and `checkQuorum` allow it. */
  readonly earlyElections: number;
  readonly clockDriftPerMille: number;
  readonly callTimeoutMs: number;
  readonly memberTimeoutMs: number;
  readonly handOverTimeoutMs: number;
  readonly retryMs: number;
  readonly diskFullRetryMs: number;
  readonly repairTimeoutMs: number;
  /** With 0, segments and the reserve grow with use, and `reserveBytes` is ignored. */
  readonly segmentBytes: number;
  readonly reserveBytes: number;
  readonly proposalCountMax: number;
  readonly readCountMax: number;
  readonly unpersistedBytesMax: number;
  readonly unappliedBytesMax: number;
  /** @internal */
  readonly logTailBytes: number;
  readonly messageBytesMax: number;
  readonly applyBytesMax: number;
  readonly uncommittedBytesMax: number;
  readonly inflightCountMax: number;
  readonly snapshotEveryCount: number;
  readonly snapshotEveryBytes: number;
  readonly snapshotTailCount: number;
  readonly snapshotTailBytes: number;
  readonly snapshotKeepBytesMax: number;
  readonly snapshotChunkBytes: number;
  readonly snapshotWindowBytes: number;
  /** The bandwidth for sending snapshots, or 0 for no limit. */
  readonly snapshotBytesPerSecond: number;
  readonly snapshotStallMs: number;
  readonly snapshotRetryMs: number;
  /** 1 if the state machine is durable, provided that it can be saved at all. */
  readonly durableMachine: number;
  readonly digestEveryCount: number;

  // The world without faults.
  /** The maximum time that a frame travels. */
  readonly frameUsMax: number;
  /** 1 if the frames of a link arrive in their order or not at all, and clients do not wait. @internal */
  readonly keepsOrder: number;
  /** The maximum duration of a write or a sync. */
  readonly diskUsMax: number;
  /** The maximum time that a state machine takes to apply entries or to answer; 0 for no time at all. */
  readonly applyUsMax: number;
  /** How long a state machine in memory takes to yield the first chunk of a snapshot. @internal */
  readonly saveUs: number;
  /** The capacity of each disk until it is healed: enough for a compacted log. 0 for no limit. */
  readonly diskBytes: number;
  /** 1 if overwriting takes as much space on the disks as writing, else 0. */
  readonly copiesOnWrite: number;
  /** How long deferred work waits. */
  readonly deferUs: number;
  readonly connectMs: number;
  /** How long it takes to look up a name: more than an attempt to connect may take, or 0. */
  readonly lookupMs: number;
  /**
   * On how many in a thousand of the paths between nodes large packets get lost, even after the
   * world has healed.
   */
  readonly narrowPerMille: number;
  /** How long it takes to notice that a peer is silent. */
  readonly deadConnectionMs: number;
  /** How many in a thousand reads of evicted entries take up to three election timeouts. @internal */
  readonly slowReadPerMille: number;
  /** How many in a thousand of them fail, or return a flipped bit. @internal */
  readonly badReadPerMille: number;
}

/** The longest that segments and snapshots are on a small disk, in bytes. */
const smallFileBytesMax = 16_384;

/**
 * The capacity of a disk in bytes, without faults. Once healed, it is what a node needs to run for ever: space
 * for three segments, the reserve, and three snapshots, and for three more segments if it copies on write.
 * Before, it is less.
 */
export function capacityOf(
  { diskBytes, reserveBytes, copiesOnWrite }: WholePlan,
  isHealed: boolean,
): number {
  if (diskBytes === 0) return Number.POSITIVE_INFINITY;
  const fileCount = copiesOnWrite === 1 ? 9 : 6;
  return isHealed ? fileCount * smallFileBytesMax + reserveBytes : diskBytes;
}

/** The election timeout, in milliseconds. */
export function electionMsOf({
  tickMs,
  electionTimeoutTicks,
}: Pick<WholePlan, "tickMs" | "electionTimeoutTicks">): number {
  return tickMs * electionTimeoutTicks;
}

/** The ids of nodes that may join start after this number, so they are the same in every plan. */
export const spareIdBase = 10;

/** Whether node `id` is not a founder, but may join. */
export function isSpare(id: NodeId): boolean {
  return id > spareIdBase;
}

/** How a world damages disks, beyond the failures that disks may have. */
export type Profile =
  /** None. */
  | "honest"
  /** Durable bytes change. The damage must be repaired, refused, or harmless. */
  | "bit-rot"
  /** One node returns with an empty disk. Its peers must refuse it. */
  | "wiped-disk"
  /** The state of one node is altered. The node must stop, and stay down. */
  | "stray"
  /** One node has the log of a group that it began alone, under the same name. The two must never mix. */
  | "apart";

/** What goes wrong in a recorded run, and how often. A replayed run needs none of this. */
export interface FaultRates {
  readonly profile: Profile;
  /** The kinds of faults that occur; a kind that is listed more often is more frequent. */
  readonly faults: readonly FaultName[];
  /** The maximum time between two faults, and their maximum duration. */
  readonly faultGapMs: number;
  readonly faultMs: number;
  readonly lossPerMille: number;
  readonly duplicatePerMille: number;
  readonly latePerMille: number;
  readonly lateMs: number;
  readonly clients: number;
  /** The maximum time between two calls of a client. */
  readonly callGapMs: number;
  /** How many calls that failed without any effect are repeated. */
  readonly retryPerMille: number;
  /** What operators do; more frequent operations are listed more often. And the maximum time between two. */
  readonly operations: readonly OperationName[];
  readonly operationGapMs: number;
}

/** The faults from which a recorded run draws. */
export const faultNames = [
  "kill",
  "power-failure",
  "power-failure-of-leader",
  "power-failure-of-some",
  "power-failure-of-all",
  "close",
  "rolling-restart",
  "pause",
  "pause-leader",
  "suspend",
  "event-loop-lag",
  "set-wall",
  "clock-rate",
  "clock-jump",
  "slow-disk",
  "stuck-disk",
  "hanging-disk",
  "full-disk",
  "disk-error",
  "crash-at-disk-call",
  "partition-random",
  "partition-leader",
  "partition-one-way",
  "deaf-leader",
  "outdated-leader",
  "partition-bridge",
  "partition-pair",
  "clog",
  "reset",
] as const;

/** One kind of fault in a recorded run. */
export type FaultName = (typeof faultNames)[number];

/** What operators do in a recorded run. */
export const operationNames = [
  "grow",
  "shrink",
  "replace",
  "set",
  "prefer",
  "transfer",
  "snapshot",
] as const;

/** One kind of operation. */
export type OperationName = (typeof operationNames)[number];

/** The operations that may remove a node. */
const removing: ReadonlySet<OperationName> = new Set(["shrink", "replace", "set"]);

/** What only some kinds of runs change. */
const undrawn = { keepsOrder: 0, saveUs: 0 } as const;

/** Draws the plan of a seed. */
export function drawWholePlan(seed: number): WholePlan {
  const draw = new Draw(seed, 11);
  const nodes = draw.pick([3, 3, 3, 3, 3, 3, 3, 5, 5, 5, 5, 1, 2, 4]);
  const tickMs = draw.pick([10, 20, 50, 100]);
  const electionTimeoutTicks = draw.between(4, 10);
  const electionMs = tickMs * electionTimeoutTicks;
  const offsets = Array.from({ length: nodes }, (_, offset) => offset);
  const members = draw.some(offsets, draw.between(quorum(nodes), nodes));
  const leaseReads = draw.pick([0, 1]);
  const snapshotTailBytes = draw.pick([0, 200, 100_000]);
  const snapshotChunkBytes = draw.pick([7, 64, 64, 100_000]);
  return {
    ...calmStorePlan,
    seed,
    unequalTiming: 0,
    nodes,
    spares: draw.pick([0, 1, 2, 3, 3]),
    lengthMs: draw.pick([10, 20, 30]) * electionMs,
    memberBits: members.reduce((bits, offset) => bits + 2 ** offset, 0),
    othersAreFull: draw.pick([0, 0, 1]),
    tickMs,
    electionTimeoutTicks,
    heartbeatTicks: draw.between(1, Math.floor(electionTimeoutTicks / 3)),
    preVote: draw.pick([0, 1, 1]),
    checkQuorum: Math.max(leaseReads, draw.pick([0, 1, 1])),
    leaseReads,
    earlyElections: new Draw(seed, 22).pick([0, 1]),
    clockDriftPerMille: draw.pick([0, 100, 300]),
    callTimeoutMs: draw.pick([1, 3, 10]) * electionMs,
    memberTimeoutMs: draw.pick([1, 2, 10]) * electionMs,
    handOverTimeoutMs: draw.pick([0, 1, 3]) * electionMs,
    retryMs: draw.pick([5, 20, 100]),
    diskFullRetryMs: draw.pick([20, 200]),
    repairTimeoutMs: 500 + drawRepairTimeouts(seed) * electionMs,
    segmentBytes: draw.pick([2048, 4096, 4096, 16_384]),
    proposalCountMax: draw.pick([1, 4, 1000, 1000, 1000]),
    readCountMax: draw.pick([1, 4, 1000, 1000, 1000]),
    unpersistedBytesMax: draw.pick([1, 200, 1_000_000, 1_000_000]),
    unappliedBytesMax: new Draw(seed, 21).pick([1, 300, 1_000_000]),
    messageBytesMax: draw.pick([1, 200, 100_000]),
    applyBytesMax: draw.pick([1, 100, 100_000]),
    uncommittedBytesMax: draw.pick([60, 300, 100_000, 100_000]),
    inflightCountMax: draw.pick([1, 3, 256]),
    snapshotEveryCount: draw.pick([1, 3, 10, 10, 40, 100_000]),
    snapshotEveryBytes: draw.pick([100, 1000, 1_000_000]),
    snapshotTailCount: draw.pick([0, 0, 2, 10]),
    snapshotTailBytes,
    snapshotKeepBytesMax: snapshotTailBytes + draw.pick([0, 500, 1_000_000]),
    snapshotChunkBytes,
    snapshotWindowBytes: snapshotChunkBytes * draw.pick([1, 2, 10]),
    snapshotBytesPerSecond: draw.pick([300, 10_000, 0, 0]),
    snapshotStallMs: draw.pick([1, 3, 10]) * electionMs,
    snapshotRetryMs: draw.pick([20, 200]),
    durableMachine: draw.pick([0, 0, 1]),
    frameUsMax: draw.pick([200, 2000, 2000, Math.floor(electionMs * 100)]),
    diskUsMax: draw.pick([200, 2000, 10_000, Math.floor(electionMs * 100)]),
    applyUsMax: draw.pick([0, 0, 0, 500, Math.floor(electionMs * 300)]),
    ...undrawn,
    copiesOnWrite: new Draw(seed, 24).pick([0, 0, 0, 1]),
    deferUs: draw.pick([1, 20, 500]),
    connectMs: draw.pick([1, 10, 50]),
    lookupMs: drawLookup(seed) * electionMs,
    narrowPerMille: drawNarrow(seed),
    deadConnectionMs: draw.pick([1, 3]) * electionMs,
    digestEveryCount: draw.pick([1, 2, 8, 8, neverDigest]),
    ...drawDiskSpace(seed),
    ...drawTail(seed),
  };
}

/** Draws how much of the log stays in memory, and what becomes of reads of the rest. */
function drawTail(
  seed: number,
): Pick<WholePlan, "logTailBytes" | "slowReadPerMille" | "badReadPerMille"> {
  const draw = new Draw(seed, 26);
  return {
    logTailBytes: draw.pick([0, 0, 1000, 4000, calmWholePlan.logTailBytes]),
    slowReadPerMille: draw.pick([0, 100, 500]),
    badReadPerMille: draw.pick([0, 0, 30, 200]),
  };
}

const drawLookup = (seed: number): number => new Draw(seed, 22).pick([0, 0, 0, 2]);
const drawNarrow = (seed: number): number => new Draw(seed, 23).pick([0, 0, 0, 300, 1000]);

/**
 * Draws for how many election timeouts a node asks others to repair its log. Where large packets get lost,
 * every connection must first be made anew to find that out. Each side looks up a name each time.
 */
function drawRepairTimeouts(seed: number): number {
  const connecting = 4 * drawLookup(seed) + (drawNarrow(seed) > 0 ? 12 : 0);
  return new Draw(seed, 20).pick([1, 2, 10]) + connecting;
}

/** With rarer digests, a run may end before an altered state is found. */
const digestEveryCountMax = 8;

/** No log has that many entries, so no digest is ever computed. */
const neverDigest = 2 ** 30;

/** Draws what goes wrong in the run of a seed. */
export function drawFaultRates(plan: WholePlan): FaultRates {
  const draw = new Draw(plan.seed, 12);
  const electionMs = plan.tickMs * plan.electionTimeoutTicks;
  const profile: Profile =
    plan.nodes < 3
      ? "honest"
      : draw.pick(["honest", "honest", "honest", "honest", "bit-rot", "bit-rot", "wiped-disk"]);
  const isCompared = plan.nodes >= 3 && plan.digestEveryCount <= digestEveryCountMax;
  const isStray = isCompared && new Draw(plan.seed, 17).chance(250);
  const isApart = plan.nodes >= 3 && new Draw(plan.seed, 24).chance(250);
  const isRough = draw.chance(600);
  const faults = faultNames.filter((name) => {
    if (name === "outdated-leader") return false;
    // Leases rely on clocks that never jump.
    if (plan.leaseReads === 1 && name === "clock-jump") return false;
    return draw.chance(name === "power-failure-of-all" ? 200 : 400);
  });
  // Nothing else keeps a removed node that does not know it yet from deposing every leader (thesis §4.2.3).
  const mayRemove = plan.preVote === 1 || plan.checkQuorum === 1;
  // Few other faults show whether a lease ends in time.
  const leaseFaults = Array.from({ length: 5 }, (): FaultName => "outdated-leader");
  return {
    profile: profile !== "honest" ? profile : isStray ? "stray" : isApart ? "apart" : "honest",
    faults: plan.leaseReads === 1 ? [...faults, ...leaseFaults] : faults,
    faultGapMs: draw.pick([1, 2, 5]) * electionMs,
    faultMs: draw.pick([1, 2, 6]) * electionMs,
    lossPerMille: isRough ? draw.pick([0, 5, 50, 150]) : 0,
    duplicatePerMille: isRough ? draw.pick([0, 20, 100]) : 0,
    latePerMille: isRough ? draw.pick([0, 10, 100]) : 0,
    lateMs: draw.pick([1, 5]) * electionMs,
    clients: draw.pick(plan.segmentBytes === 0 ? [10, 10, 10] : [2, 5, 10]),
    // Files grow only under load.
    callGapMs: draw.pick(plan.segmentBytes === 0 ? [1, 1, 1] : [1, 5, 20]) * plan.tickMs,
    retryPerMille: draw.pick([0, 500]),
    operations: draw.chance(700)
      ? operationNames.filter((name) => draw.chance(600) && (mayRemove || !removing.has(name)))
      : [],
    operationGapMs: draw.pick([1, 3, 8]) * electionMs,
  };
}

/** A plan without faults or unusual options. It provides everything that a scenario does not mention. */
export const calmWholePlan: WholePlan = {
  ...calmStorePlan,
  seed: 1,
  nodes: 3,
  spares: 0,
  lengthMs: 1000,
  memberBits: 511,
  othersAreFull: 0,
  tickMs: 10,
  electionTimeoutTicks: 10,
  heartbeatTicks: 1,
  preVote: 1,
  checkQuorum: 1,
  leaseReads: 0,
  unequalTiming: 0,
  earlyElections: 0,
  clockDriftPerMille: 100,
  callTimeoutMs: 500,
  memberTimeoutMs: 1000,
  handOverTimeoutMs: 100,
  retryMs: 20,
  diskFullRetryMs: 50,
  repairTimeoutMs: 2000,
  segmentBytes: 16_384,
  reserveBytes: 0,
  proposalCountMax: 1000,
  readCountMax: 1000,
  unpersistedBytesMax: 1_000_000,
  unappliedBytesMax: 1_000_000,
  logTailBytes: 4 * 1024 * 1024,
  messageBytesMax: 100_000,
  applyBytesMax: 100_000,
  uncommittedBytesMax: 100_000,
  inflightCountMax: 256,
  snapshotEveryCount: 100_000,
  snapshotEveryBytes: 1_000_000,
  snapshotTailCount: 10,
  snapshotTailBytes: 100_000,
  snapshotKeepBytesMax: 1_000_000,
  snapshotChunkBytes: 100_000,
  snapshotWindowBytes: 1_000_000,
  snapshotBytesPerSecond: 0,
  snapshotStallMs: 1000,
  snapshotRetryMs: 50,
  durableMachine: 0,
  digestEveryCount: neverDigest,
  frameUsMax: 200,
  keepsOrder: 0,
  diskUsMax: 500,
  applyUsMax: 0,
  saveUs: 0,
  diskBytes: 0,
  copiesOnWrite: 0,
  deferUs: 1,
  connectMs: 1,
  lookupMs: 0,
  narrowPerMille: 0,
  deadConnectionMs: 100,
  slowReadPerMille: 0,
  badReadPerMille: 0,
};
