import type { NodeId } from "@quorate/core";
import { Draw } from "../../engine/draw.ts";
import type { WorldEvent } from "../decisions/decision.ts";
import type { FaultName } from "../plan/plan.ts";

/** The stream of `seed` for the transient errors of disks; undefined for the seeds that have none. */
export function diskErrorDrawOf(seed: number): Draw | undefined {
  const draw = new Draw(seed, 224);
  return draw.chance(250) ? draw : undefined;
}

/** Whether a run with these `faults` has troubled disks at all. */
export function troublesDisks(faults: readonly FaultName[]): boolean {
  return faults.some((name) => name.includes("disk"));
}

/** Lets calls of a disk fail for up to `forMsMax`. Visitors may use up the descriptors of all `nodes`. */
export function drawDiskErrors(
  draw: Draw,
  nodes: readonly NodeId[],
  forMsMax: number,
): readonly Extract<WorldEvent, { readonly kind: "trap" }>[] {
  if (nodes.length === 0) return [];
  const descriptors = draw.below(2);
  const perMille = draw.pick(descriptors === 1 ? [300, 1000, 1000] : [30, 100, 300]);
  const forMs = draw.between(1, forMsMax);
  const trap = { kind: "trap", call: "any", skip: 0, trap: "fail", downMs: 0 } as const;
  const struck = draw.chance(300) ? nodes : [draw.pick(nodes)];
  return struck.map((node) => ({ ...trap, node, forMs, perMille, descriptors }));
}
