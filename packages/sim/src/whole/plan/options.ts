import type { NodeId, RaftOptions } from "@quorate/core";
import type { GroupLimits } from "@quorate/host";
import type { ReplicaOptions, SnapshotOptions } from "@quorate/runtime";
import { hasDefaults } from "./defaults.ts";
import type { WholePlan } from "./plan.ts";
import { addressOf } from "./wish-text.ts";

/** The options of a replica that its plan determines. The others come from its host. */
type Planned = Omit<
  ReplicaOptions<unknown, unknown>,
  "stateMachine" | "disk" | "network" | "clock" | "random"
>;

/** As in production, but so small that a run fills it many times. */
const flightRecorderBytes = 65_536;

/** The options of replica `id` according to a plan. A node that is not a founder joins. */
export function replicaOptionsOf(
  plan: WholePlan,
  id: NodeId,
  founders: readonly NodeId[],
): Planned {
  const join = !founders.includes(id);
  return {
    id,
    join,
    voters: join ? [] : founders,
    ...(join ? {} : { addresses: new Map(founders.map((each) => [each, addressOf(each)])) }),
    address: addressOf(id),
    clusterId: "simulated",
    ...(!hasDefaults(plan) && { tickMs: plan.tickMs, flightRecorderBytes, ...limitsOf(plan) }),
  };
}

/**
 * Returns the options that are the same for all replicas of `plan`, and that a group on a host may
 * set, too.
 */
export function limitsOf(plan: WholePlan): GroupLimits {
  const { segmentBytes, reserveBytes } = plan;
  return {
    callTimeoutMs: plan.callTimeoutMs,
    memberTimeoutMs: plan.memberTimeoutMs,
    handOverTimeoutMs: plan.handOverTimeoutMs,
    retryMs: plan.retryMs,
    diskFullRetryMs: plan.diskFullRetryMs,
    repairTimeoutMs: plan.repairTimeoutMs,
    ...(segmentBytes === 0 ? {} : { segmentBytes, reserveBytes }),
    proposalCountMax: plan.proposalCountMax,
    readCountMax: plan.readCountMax,
    unpersistedBytesMax: plan.unpersistedBytesMax,
    unappliedBytesMax: plan.unappliedBytesMax,
    logTailBytes: plan.logTailBytes,
    digestEveryCount: plan.digestEveryCount,
    clockDriftMax: plan.clockDriftPerMille / 1000,
    earlyElections: plan.earlyElections * plan.preVote * plan.checkQuorum === 1,
    ...snapshotOptionsOf(plan),
    raft: raftOptionsOf(plan),
  };
}

/** The snapshot options according to a plan. */
function snapshotOptionsOf(plan: WholePlan): SnapshotOptions {
  const { snapshotBytesPerSecond } = plan;
  return {
    snapshotEveryCount: plan.snapshotEveryCount,
    snapshotEveryBytes: plan.snapshotEveryBytes,
    snapshotTailCount: plan.snapshotTailCount,
    snapshotTailBytes: plan.snapshotTailBytes,
    snapshotKeepBytesMax: plan.snapshotKeepBytesMax,
    snapshotChunkBytes: plan.snapshotChunkBytes,
    snapshotWindowBytes: plan.snapshotWindowBytes,
    snapshotBytesPerSecond: snapshotBytesPerSecond === 0 ? Infinity : snapshotBytesPerSecond,
    snapshotStallMs: plan.snapshotStallMs,
    snapshotRetryMs: plan.snapshotRetryMs,
  };
}

/** The options of the core according to a plan. */
function raftOptionsOf(plan: WholePlan): RaftOptions {
  return {
    electionTimeoutTicks: plan.electionTimeoutTicks,
    heartbeatTicks: plan.heartbeatTicks,
    preVote: plan.preVote === 1,
    checkQuorum: plan.checkQuorum === 1,
    leaseReads: plan.leaseReads === 1,
    messageBytesMax: plan.messageBytesMax,
    applyBytesMax: plan.applyBytesMax,
    uncommittedBytesMax: plan.uncommittedBytesMax,
    inflightCountMax: plan.inflightCountMax,
  };
}
