import { newBackupTargets } from "./backup-targets.ts";
import { catalogTargets } from "./catalog-targets.ts";
import { coordinationTargets } from "./coordination-targets.ts";
import { newDiskTargets } from "./disk-targets.ts";
import { etcdPortTargets } from "./etcd-port-targets.ts";
import { type Extent, over } from "./extent.ts";
import { flightTargets } from "./flight-targets.ts";
import { instanceDecoders } from "./instance-targets.ts";
import { linkTargets } from "./link-targets.ts";
import { newDraw } from "./mutation.ts";
import { nodeTargets } from "./node-targets.ts";
import { replicaTargets } from "./replica-targets.ts";
import { routeTargets } from "./route-targets.ts";
import { serverTargets } from "./server-targets.ts";
import { simTargets } from "./sim-targets.ts";
import { newOrderedStoreTargets } from "./ordered-store-targets.ts";
import { newStoreTargets } from "./store-targets.ts";
import { type TargetReport, tryTarget } from "./target.ts";
import { wireTargets } from "./wire-targets.ts";

/**
 * Tests everything that reads bytes. The inputs for each target depend only on `seed` and the target's name.
 * Rejects with `Broken` for the first input that a target does not handle.
 */
export async function tryDecoders(
  extent: Extent,
  seed: number,
  onReport: (report: TargetReport) => void = () => {},
): Promise<TargetReport[]> {
  const targets = [
    ...wireTargets,
    ...(await newDiskTargets()),
    ...replicaTargets,
    ...Object.values(instanceDecoders),
    ...linkTargets,
    ...routeTargets,
    ...catalogTargets,
    ...flightTargets,
    ...(await newStoreTargets()),
    ...(await newOrderedStoreTargets()),
    ...(await newBackupTargets()),
    ...etcdPortTargets,
    ...nodeTargets,
    ...serverTargets,
    ...coordinationTargets,
    ...simTargets,
  ];
  let shares = 0;
  for (const target of targets) shares += target.share;
  const reports: TargetReport[] = [];
  const { stackTraceLimit } = Error;
  // Stack traces would take most of the time.
  Error.stackTraceLimit = 0;
  try {
    for (const target of targets) {
      const draw = newDraw(seed ^ hashOf(target.name));
      const report = await tryTarget(target, draw, over(extent, target.share / shares));
      reports.push(report);
      onReport(report);
    }
  } finally {
    Error.stackTraceLimit = stackTraceLimit;
  }
  return reports;
}

/** FNV-1a. */
function hashOf(text: string): number {
  let hash = 0x811c_9dc5;
  for (const character of text) {
    hash = Math.imul(hash ^ (character.codePointAt(0) ?? 0), 0x0100_0193);
  }
  return hash >>> 0;
}
