// Among many kinds of fault, one repairs what another has left behind: an election resets all that a leader
// knows of its followers, and a crash ends the calls that wait. So some runs have only partitions.
import { Draw } from "../../engine/draw.ts";
import {
  calmWholePlan,
  drawFaultRates,
  drawWholePlan,
  electionMsOf,
  type FaultRates,
  type WholePlan,
} from "./plan.ts";

/** Whether partitions are the only faults when `seed` runs the registers. */
export function hasOnlyPartitions(seed: number): boolean {
  return seed % 10 === 9;
}

/** Whether the partitions cut off whoever leads. Otherwise they cut single links, and the leader stays. */
function deposesLeaders(seed: number): boolean {
  return seed % 20 === 9;
}

/** Draws a plan in which calls outlast a partition, and transfers of snapshots do not. */
export function drawPartitionPlan(seed: number): WholePlan {
  const draw = new Draw(seed, 27);
  const { tickMs, electionTimeoutTicks, heartbeatTicks, durableMachine } = drawWholePlan(seed);
  const electionMs = electionMsOf({ tickMs, electionTimeoutTicks });
  const plan = {
    ...calmWholePlan,
    seed,
    tickMs,
    electionTimeoutTicks,
    heartbeatTicks,
    nodes: draw.pick([3, 3, 5]),
    lengthMs: 40 * electionMs,
    callTimeoutMs: 10 * electionMs,
    deadConnectionMs: draw.pick([1, 3, 10]) * electionMs,
    snapshotStallMs: electionMs,
  };
  if (deposesLeaders(seed)) {
    return {
      ...plan,
      checkQuorum: draw.pick([0, 1]),
      snapshotEveryCount: draw.pick([3, 10]),
      saveUs: draw.pick([500, 1000]) * electionMs,
      // A deposed leader learns what has replaced its entries only if it catches up from the log.
      snapshotTailCount: 1000,
    };
  }
  return {
    ...plan,
    snapshotEveryCount: draw.pick([3, 10]),
    durableMachine,
    snapshotTailCount: 0,
    snapshotTailBytes: 0,
    snapshotKeepBytesMax: draw.pick([0, 500]),
    snapshotChunkBytes: 64,
    snapshotWindowBytes: 128,
    snapshotBytesPerSecond: Math.ceil((draw.pick([200, 500]) * 1000) / electionMs),
  };
}

/** Draws the partitions of such a plan. Most of them last for longer than an election. */
export function drawPartitionRates(plan: WholePlan): FaultRates {
  const electionMs = electionMsOf(plan);
  return {
    ...drawFaultRates(plan),
    profile: "honest",
    faults: [deposesLeaders(plan.seed) ? "partition-leader" : "partition-pair"],
    faultGapMs: 8 * electionMs,
    faultMs: 5 * electionMs,
    lossPerMille: 0,
    duplicatePerMille: 0,
    latePerMille: 0,
    clients: 10,
    callGapMs: 2 * electionMs,
    operations: [],
  };
}
