// In half of the runs with leases, the processes of a group do not agree on the options that leases depend on.
// Election timeouts differ, and change after crashes, and some nodes have no leases at all. Lease reads are
// checked all the same, also on leaders that have been replaced without knowing it.
import type { NodeId } from "@quorate/core";
import { Draw } from "../../engine/draw.ts";
import type { WholePlan } from "./plan.ts";

/** The options in which the processes of one run can differ. */
export type Timing = Pick<WholePlan, "tickMs" | "electionTimeoutTicks" | "leaseReads">;

/** What decides the timing of a process. */
export type TimingPlan = Timing & Pick<WholePlan, "seed" | "unequalTiming" | "clockDriftPerMille">;

/** The fewest ticks in an election timeout that leave time for a lease. */
const timeoutTicksMin = 4;

/**
 * Returns `plan` with unequal timing, if it has leases and its seed draws that. `most` is the highest value
 * of `unequalTiming` that the run's clients can deal with.
 */
export function withUnequalTiming(plan: WholePlan, most: 1 | 2): WholePlan {
  const unequalTiming = Math.min(most, new Draw(plan.seed, 28).pick([0, 0, 0, 1, 1, 2]));
  if (plan.leaseReads === 0 || unequalTiming === 0) return plan;
  // The heartbeats of any leader must be frequent enough for the follower with the shortest timeout.
  return { ...plan, unequalTiming, heartbeatTicks: 1 };
}

/** Whether node `id` has `leaseReads`. That stays so for the whole run, so that its clients can know it. */
export function hasLeases({ seed, leaseReads, unequalTiming }: TimingPlan, id: NodeId): boolean {
  return leaseReads === 1 && (unequalTiming !== 2 || new Draw(seed, 86_000_000 + id).below(3) > 0);
}

/** The timing that the operator wants for process number `run` of node `id`. No timeout exceeds the plan's. */
export function timingOf(plan: TimingPlan, id: NodeId, run: number): Timing {
  const { seed, tickMs, electionTimeoutTicks, unequalTiming = 0 } = plan;
  const planned = { tickMs, electionTimeoutTicks, leaseReads: Number(hasLeases(plan, id)) };
  const choice = unequalTiming === 0 ? 0 : new Draw(seed, 87_000_000 + 1000 * id + run).below(4);
  if (choice < 2) return planned;
  const faster = { ...planned, tickMs: tickMs / 2 };
  if (choice === 2) return leavesLease(plan, faster.tickMs) ? faster : planned;
  const halfTicks = Math.max(timeoutTicksMin, Math.floor(electionTimeoutTicks / 2));
  return { ...planned, electionTimeoutTicks: halfTicks };
}

/** Whether a replica accepts `leaseReads` with `tickMs`. A lease must outlast the tolerance of its clocks. */
function leavesLease(plan: TimingPlan, tickMs: number): boolean {
  const leaseTicks = plan.electionTimeoutTicks - (timeoutTicksMin - 1);
  return (leaseTicks * tickMs) / (1 + plan.clockDriftPerMille / 1000) > tickMs / 2 + 2;
}
