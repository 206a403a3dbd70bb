import type { FormingOptions } from "@quorate/runtime";
import { keepsDefaults } from "../../plan/defaults.ts";
import { electionMsOf, type WholePlan } from "./plan.ts";

const mebi = 1024 * 1024;

/** The defaults of replicas and stores, as a plan writes them. The checkers need to know them. */
export function defaultOptions(): Partial<WholePlan> {
  return {
    tickMs: 100,
    electionTimeoutTicks: 10,
    heartbeatTicks: 1,
    preVote: 1,
    checkQuorum: 1,
    leaseReads: 0,
    unequalTiming: 0,
    earlyElections: 1,
    clockDriftPerMille: 100,
    callTimeoutMs: 5000,
    memberTimeoutMs: 60_000,
    handOverTimeoutMs: 1000,
    retryMs: 20,
    diskFullRetryMs: 1000,
    repairTimeoutMs: 60_000,
    segmentBytes: 0,
    proposalCountMax: 65_536,
    readCountMax: 65_536,
    unpersistedBytesMax: 64 * mebi,
    unappliedBytesMax: 64 * mebi,
    logTailBytes: 4 * mebi,
    messageBytesMax: mebi / 4,
    applyBytesMax: 4 * mebi,
    uncommittedBytesMax: 64 * mebi,
    inflightCountMax: 256,
    snapshotEveryCount: 100_000,
    snapshotEveryBytes: 64 * mebi,
    snapshotTailCount: 10_000,
    snapshotTailBytes: 16 * mebi,
    snapshotKeepBytesMax: 256 * mebi,
    snapshotChunkBytes: mebi / 4,
    snapshotWindowBytes: 2 * mebi,
    snapshotBytesPerSecond: 64 * mebi,
    snapshotStallMs: 30_000,
    snapshotRetryMs: 1000,
    digestEveryCount: 4096,
    heldBits: 0,
    historyCountMax: 100_000,
    historyBytesMax: 16 * mebi,
    sliceEffort: 2000,
    watchQueueCountMax: 4096,
    pageCountMax: 1000,
    batchBytesMax: 32 * 1024,
    windowBytesMax: 0,
  };
}

/** Whether `plan` changes no option. Its replicas, hosts and stores are then given none. */
export function hasDefaults(plan: WholePlan): boolean {
  return Object.entries(defaultOptions()).every(
    ([name, value]) => Reflect.get(plan, name) === value,
  );
}

/** Returns `plan`, but with the default options if its seed is one of those that keep them. */
export function withShareOfDefaults(plan: WholePlan): WholePlan {
  if (!keepsDefaults(plan.seed)) return plan;
  const changed = { ...plan, ...defaultOptions() };
  const scaled = (ms: number): number => (ms * electionMsOf(changed)) / electionMsOf(plan);
  return {
    ...changed,
    lengthMs: scaled(plan.lengthMs),
    lookupMs: scaled(plan.lookupMs),
    deadConnectionMs: scaled(plan.deadConnectionMs),
    // A log fits on the small disks only if it is compacted all the time.
    diskBytes: 0,
  };
}

/** What replaces the drawn options of a platform's plan, if its seed keeps the defaults. */
export function platformDefaultsFor(plan: {
  readonly seed: number;
  readonly options: FormingOptions;
}): { tickMs: 100; snapshotEveryCount: number; options: FormingOptions } | undefined {
  if (!keepsDefaults(plan.seed)) return undefined;
  // A plan says by its interval that it has a backup target. A minute is the default.
  const options = plan.options.backupIntervalMs === undefined ? {} : { backupIntervalMs: 60_000 };
  return { tickMs: 100, snapshotEveryCount: 100_000, options };
}
