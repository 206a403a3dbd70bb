import { setTimeout as delay } from "node:timers/promises";
import type { Figure } from "../figure.ts";
import type { NetworkGroup } from "./group.ts";
import { zoneLink } from "./layouts.ts";
import type { EvenScene } from "./rows.ts";
import { figure } from "./targets.ts";
import { callDuring, failedCountOf, writeTimesOf } from "./traffic.ts";

/** Calls all members for `ms` while they fare alike, and counts the handovers, none of which has a gain. */
export async function measureEven(
  group: NetworkGroup,
  scene: EvenScene,
  ms: number,
): Promise<readonly Figure[]> {
  const { machines } = group;
  // Hosts spread their leaders during this time.
  await callDuring(group, group.running, () => delay(10_000));
  const term = await group.term();
  const hasSlowDisks = scene === "all-slow-disks";
  machines.setAllLinks(scene === "all-far" ? { roundTripMs: 150 } : zoneLink);
  if (hasSlowDisks) for (const id of machines.ids) machines.setDisk(id, { syncMs: 300 });
  const calls = await callDuring(group, group.running, () => delay(ms));
  const handoversMax = hasSlowDisks ? 2 * Math.ceil(ms / 600_000) : 0;
  return [
    figure("watched", ms / 60_000, "min", "more"),
    figure("handovers", (await group.term()) - term, "", "less", handoversMax),
    figure("failed", failedCountOf(calls), "", "less", 0),
    figure("write", writeTimesOf(calls).median, "ms", "less"),
  ];
}
