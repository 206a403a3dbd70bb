import { Draw } from "../../engine/draw.ts";

/** The size of a disk and of its reserve, as in a `WholePlan`, and what else they decide of it. */
export interface DiskSpace extends Partial<typeof growth> {
  readonly reserveBytes: number;
  readonly diskBytes: number;
}

/** The part of a plan in which files grow with use, and the log stays for long enough to make them. */
const growth = {
  segmentBytes: 0,
  snapshotTailCount: 1000,
  snapshotTailBytes: 100_000,
  snapshotKeepBytesMax: 100_000,
} as const;

/** A disk that files which grow must share. Here `reserveBytes` only adds to its size once it is healed. */
const crampedGrowth = { diskBytes: 200_000, reserveBytes: 200_000 } as const;

/** Draws the sizes of the disks and of their reserves for a seed. */
export function drawDiskSpace(seed: number): DiskSpace {
  const draw = new Draw(seed, 19);
  const reserveBytes = draw.pick([0, 2048, 16_384, 32_768]);
  const isSmall = draw.chance(667);
  // A state with its sessions must fit into the reserve, or a full disk would rightly remain full.
  const diskBytes = isSmall && reserveBytes >= 16_384 ? 40_000 + reserveBytes : 0;
  const grows = diskBytes === 0 && draw.chance(80);
  if (grows && draw.chance(500)) return { ...growth, ...crampedGrowth };
  return { reserveBytes, diskBytes, ...(grows ? growth : {}) };
}
