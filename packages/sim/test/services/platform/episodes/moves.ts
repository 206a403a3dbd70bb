// Episodes in which a move to another backup target is not orderly. The group must serve without an order.
import { expected } from "@quorate/core";
import { Violation } from "../../../../src/checking/checker.ts";
import { hasArbiter } from "../plan.ts";
import type { Platform } from "../platform.ts";
import type { TargetFault } from "../ports/backup-target.ts";
import { roll } from "./deploys.ts";
import { untilServing } from "./recovery.ts";
import { rollByKills } from "./rudeness.ts";
import { settle } from "./steps.ts";
import { demandProtection, rollTo } from "./wrong-targets.ts";

/** After this many milliseconds, no lease from before can hide that a group has to pause. */
const leaseMs = 40_000;

/** How the old instances can end in a move. */
export const endings = ["slow-disk", "one-crashes", "killed-in-turn"] as const;

/**
 * The group moves to an empty target. Either the old instances are killed in turn, or they leave together
 * once all new ones are ready, and one of them has a slow disk or crashes.
 */
export async function moveWhileLeaving(
  platform: Platform,
  ending: (typeof endings)[number] = platform.draw.pick(endings),
): Promise<void> {
  const { draw, plan, conditions } = platform;
  if (!hasArbiter(plan)) return;
  await settle(platform);
  const { running: old, voters, leader } = platform;
  const victim = draw.pick(voters.filter((voter) => voter !== leader));
  platform.backupTarget = platform.newTarget();
  if (ending === "killed-in-turn") await rollByKills(platform);
  else {
    await platform.ready(platform.start(old.length));
    const endOutage = conditions.beginOutage();
    if (ending === "slow-disk") victim.computer.diskFactor = 800_000 / plan.diskUsMax;
    else platform.kill([victim], "power");
    for (const process of old) if (process !== victim) process.stop();
    // From then on, nobody can write a claim to the former target.
    await platform.pass(5000, () =>
      platform.running.some((one) => !old.includes(one) && one.status?.role === "leader"),
    );
    await platform.stop(old.filter(({ life }) => life.isAlive));
    victim.computer.diskFactor = 1;
    endOutage(false);
  }
  await platform.pass(leaseMs);
  await untilServing(platform, 5000);
  await demandProtection(platform);
}

/** All instances but the leader get a target that they cannot read. Then the leader crashes. */
export async function moveToUnreadableTarget(
  platform: Platform,
  fault: TargetFault = platform.draw.pick(["refusing", "unreachable"]),
): Promise<void> {
  if (!hasArbiter(platform.plan)) return;
  await settle(platform);
  const { running, leader, backupTarget, draw } = platform;
  // The setting stays the same if only the rights or the mount of the new instances are wrong.
  platform.backupTarget = platform.newTarget(draw.pick([undefined, backupTarget.setting]));
  platform.setTargetFault(fault);
  await roll(
    platform,
    running.filter((process) => process !== leader),
  );
  await settle(platform);
  platform.kill([leader]);
  await platform.pass(leaseMs);
  await untilServing(platform, 5000);
  platform.setTargetFault(undefined);
  await platform.ready([platform.startOne()]);
  await demandProtection(platform);
}

/**
 * The group moves, and returns after so many elections that it has forgotten the terms of the former target.
 */
export async function returnToFormerTarget(platform: Platform): Promise<void> {
  const { draw, plan, backupTarget: former } = platform;
  if (!hasArbiter(plan)) return;
  await settle(platform);
  await rollTo(platform, platform.newTarget());
  for (let count = 0; count < 20; count++) {
    const { replica, id } = draw.pick(
      platform.voters.filter(({ status }) => status?.role !== "leader"),
    );
    void replica?.transferLeadership(id).catch(expected);
    await platform.pass(2000);
  }
  await rollTo(platform, former);
  await demandProtection(platform);
  const warnings = platform.running.flatMap((process) => process.warnings);
  const loss = warnings.find(({ reason }) => reason.includes("older than"));
  if (loss !== undefined) throw new Violation("contract", `nothing is lost, but ${loss.reason}`);
}
