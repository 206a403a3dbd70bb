import type { Figure } from "../figure.ts";
import { inSteps } from "../progress.ts";
import { measureConflicts } from "./conflicts.ts";
import { type Gap, measureGap } from "./entries-behind.ts";
import { measureSnapshotGap, type SnapshotGap } from "./snapshot-behind.ts";

/** How thoroughly to measure catching up. */
export interface CatchUpEffort {
  readonly gaps: readonly Gap[];
  /** The number of terms in a conflicting tail. */
  readonly conflictTerms: number;
  readonly snapshots: readonly SnapshotGap[];
}

const gibi = 2 ** 30;
/** More than any machine can copy in a second. */
const boundless = 2 ** 40;

/** The effort with which documented figures are measured. */
export const fullCatchUp: CatchUpEffort = {
  gaps: [
    { count: 1000, bytes: 16, rounds: 5, prepared: false },
    { count: 100_000, bytes: 16, rounds: 5, prepared: false },
    { count: 50_000, bytes: 4096, rounds: 3, prepared: false },
    { count: 10_000_000, bytes: 16, rounds: 1, prepared: true },
  ],
  conflictTerms: 200,
  snapshots: [
    { bytes: gibi, kind: "memory", bytesPerSecond: boundless },
    { bytes: gibi, kind: "durable", bytesPerSecond: boundless },
    { bytes: gibi, kind: "memory", bytesPerSecond: undefined },
  ],
};

/** The same on a smaller scale: for a first impression, not for real figures. */
export const quickCatchUp: CatchUpEffort = {
  gaps: [
    { count: 1000, bytes: 16, rounds: 2, prepared: false },
    { count: 20_000, bytes: 16, rounds: 2, prepared: false },
    { count: 5000, bytes: 4096, rounds: 1, prepared: false },
    { count: 300_000, bytes: 16, rounds: 1, prepared: true },
  ],
  conflictTerms: 50,
  snapshots: [
    { bytes: gibi / 8, kind: "memory", bytesPerSecond: boundless },
    { bytes: gibi / 8, kind: "durable", bytesPerSecond: boundless },
  ],
};

/** Measures how fast followers of a whole group catch up when they come back, and what that costs. */
export async function measureCatchUp(dir: string, effort: CatchUpEffort): Promise<Figure[]> {
  const figures: Figure[] = [];
  for (const gap of inSteps(effort.gaps, 0, 0.5)) figures.push(...(await measureGap(dir, gap)));
  figures.push(await measureConflicts(dir, effort.conflictTerms));
  for (const gap of inSteps(effort.snapshots, 0.5)) {
    figures.push(...(await measureSnapshotGap(dir, gap)));
  }
  return figures;
}
