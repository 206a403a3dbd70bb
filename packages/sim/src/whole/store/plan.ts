import { Draw } from "../../engine/draw.ts";
import {
  calmWholePlan,
  electionMsOf,
  drawFaultRates,
  drawWholePlan,
  type FaultRates,
  type WholePlan,
} from "../plan/plan.ts";
import { hasVisitors } from "../plan/store-plan.ts";

/** About how many times larger the state of the store is than that of the registers. */
const stateFactor = 10;

/** Draws the plan of a seed for a group that runs the store. Seeds 1, 6, 11 and so on have users. */
export function drawStorePlan(seed: number): WholePlan {
  const plan = isEased(seed) ? eased(drawWholePlan(seed)) : drawWholePlan(seed);
  const draw = new Draw(seed, 30);
  const heldBits = draw.chance(250) ? draw.below(2 ** 13) : 0;
  const expiry = new Draw(seed, 61);
  const isHeldAt3 = heldBits === 0 && expiry.chance(250);
  const drawn = {
    ...plan,
    store: seed % 5 === 1 ? 2 : 1,
    heldBits: isHeldAt3 ? expiry.below(2 ** 13) : heldBits,
    heldFormat: isHeldAt3 ? 3 : 1,
    windowBytesMax: expiry.pick([0, 0, 400, 1000]),
    heldMs: draw.below(Math.floor(plan.lengthMs / 3)),
    historyCountMax: draw.pick([1, 5, 20, 40]),
    historyBytesMax: draw.pick([1000, 5000, 1_000_000, 1_000_000]),
    sliceEffort: draw.pick([1, 10, 1000]),
    watchQueueCountMax: draw.pick([1, 3, 1000]),
    pageCountMax: draw.pick([1, 3, 1000]),
    batchBytesMax: draw.pick([40, 1000, 1000]),
    snapshotChunkBytes: plan.snapshotChunkBytes * stateFactor,
    snapshotWindowBytes: plan.snapshotWindowBytes * stateFactor,
    snapshotBytesPerSecond: plan.snapshotBytesPerSecond * stateFactor,
  };
  if (!hasVisitors(drawn)) return drawn;
  // Most windows must last until they are full.
  return { ...eased(drawn), windowBytesMax: expiry.pick([0, 0, 0, 2000]) };
}

/** Draws what goes wrong. Workloads do most of the work, so only one client makes calls of format 1. */
export function drawStoreFaultRates(plan: WholePlan): FaultRates {
  const faultRates = drawFaultRates(plan);
  const faultGapMs = Math.max(faultRates.faultGapMs, isEased(plan.seed) ? faultRates.faultMs : 0);
  if (hasVisitors(plan)) return faultRatesForVisitors(plan, faultRates);
  return {
    ...faultRates,
    faultGapMs,
    clients: 1,
    callGapMs: Math.max(faultRates.callGapMs, 5 * plan.tickMs),
  };
}

/** Stores need calm periods to get their shares of a tolerance, and clocks that leases could rely on. */
function faultRatesForVisitors(plan: WholePlan, faultRates: FaultRates): FaultRates {
  const electionMs = electionMsOf(plan);
  const omitted = ["clock-jump", "set-wall", ...(plan.leaseReads === 1 ? [] : ["clock-rate"])];
  return {
    ...faultRates,
    faults: faultRates.faults.filter((name) => !omitted.includes(name)),
    faultGapMs: faultRates.faultMs + 5 * electionMs,
    lossPerMille: Math.min(faultRates.lossPerMille, 5),
    latePerMille: Math.min(faultRates.latePerMille, 10),
    clients: 1,
    callGapMs: 5 * electionMs,
  };
}

function isEased(seed: number): boolean {
  return new Draw(seed, 33).chance(750);
}

/** Most plans let few writes through. This one has the same faults, but gets work done between them. */
function eased(plan: WholePlan): WholePlan {
  const {
    proposalCountMax,
    readCountMax,
    unpersistedBytesMax,
    unappliedBytesMax,
    uncommittedBytesMax,
  } = calmWholePlan;
  const usMax = 20 * electionMsOf(plan);
  return {
    ...plan,
    lengthMs: 40 * electionMsOf(plan),
    proposalCountMax,
    readCountMax,
    unpersistedBytesMax,
    unappliedBytesMax,
    uncommittedBytesMax,
    frameUsMax: Math.min(plan.frameUsMax, usMax),
    diskUsMax: Math.min(plan.diskUsMax, usMax),
    applyUsMax: Math.min(plan.applyUsMax, usMax),
    lookupMs: 0,
    narrowPerMille: 0,
  };
}
