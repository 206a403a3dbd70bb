import type { Figure } from "../figure.ts";
import type { Outcome } from "./overload.ts";

/** The names of the two figures that the chart shows. */
export const chartedNames = { offered: "offered", succeeded: "succeed" } as const;

/**
 * The figures of `outcome`, each with its target if it has one. Calls count as "as fast as before" if their
 * median is at most a half and `noiseMs` longer.
 */
export function figuresOf(outcome: Outcome, noiseMs = 10): readonly Figure[] {
  const { overload, capacity, writes, reads, before, after, isLockKept } = outcome;
  const offered = (writes.okCount + writes.failedCount) / (overload.ms / 1000) / capacity;
  const isProcessor = overload.bottleneck.kind === "processor";
  // Callers fall behind their rate when they lack a processor, which voids a row about links or disks.
  const offeredMin = isProcessor ? undefined : 0.9 * overload.factor;
  const shareMin = Math.min(isProcessor ? 0.4 : 0.75, 0.9 * overload.factor);
  const failedReads = reads.reduce((sum, { failedCount }) => sum + failedCount, 0);
  const beforeMs = before.medianMs ?? Number.NaN;
  const afterMs = after.failedCount > 0 ? Infinity : (after.medianMs ?? Infinity);
  return [
    figure("capacity", capacity, "/s", "more"),
    figure(chartedNames.offered, offered, "×", "more", offeredMin),
    figure(chartedNames.succeeded, writes.steadyPerSecond / capacity, "×", "more", shareMin),
    figure("unknown", writes.unknownCount, "", "less", writes.okCount / 50),
    figure("elections", outcome.electionCount, "", "less", 0),
    ...(isLockKept === undefined ? [] : [figure("lost locks", isLockKept ? 0 : 1, "", "less", 0)]),
    figure("failed reads", failedReads, "", "less", 0),
    figure("memory", outcome.peakBytes / 2 ** 20, "MiB", "less", 1024),
    figure("before", beforeMs, "ms", "less"),
    figure("meanwhile", writes.medianMs ?? Infinity, "ms", "less"),
    figure("5 s after", afterMs, "ms", "less", 1.5 * beforeMs + noiseMs),
  ];
}

/** Whether a figure of `--network` has a target, and misses it. */
export function isMissed({ value, better, target }: Figure): boolean {
  if (target === undefined) return false;
  return !(better === "less" ? value <= target.limit : value >= target.limit);
}

/** A figure of `--network`, whose target is `limit`. */
export function figure(
  name: string,
  value: number,
  unit: string,
  better: Figure["better"],
  limit?: number,
): Figure {
  const plain = { group: "network", name, value, unit, better } as const;
  return limit === undefined ? plain : { target: { limit }, ...plain };
}
