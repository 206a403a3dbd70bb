// Episodes in which a person's order or a setting of the platform gets in the way of a takeover.
import { WholeLivenessFailure } from "../../../../src/whole/checks/liveness.ts";
import { hasArbiter, hasTarget } from "../plan.ts";
import type { Platform } from "../platform.ts";
import { type TargetFault, writeFaults } from "../ports/backup-target.ts";
import { giveOrder, isServing, passUntil, untilServing } from "./recovery.ts";
import { majorityOf, restartInPlace, settle } from "./steps.ts";

/** After how long the liveness probe restarts an instance that does not serve, in milliseconds. */
const probeMs = 30_000;
/** How many such restarts a takeover may need. */
const restartCountMax = 5;

/**
 * A majority dies while the target is down, and a person continues the group. The old voters wake without the
 * target, before or after the new group has it back. No write of the new group may be lost.
 */
export async function orderWithoutTarget(
  platform: Platform,
  wakes: "before" | "after" = platform.draw.pick(["before", "after"]),
  fault: TargetFault = platform.draw.pick(["unreachable", "refusing"]),
): Promise<void> {
  const { draw, plan, backupTarget } = platform;
  if (!hasTarget(plan)) return;
  await settle(platform);
  const dead = majorityOf(platform);
  platform.kill(dead, "power");
  platform.setTargetFault(fault);
  await platform.pass(45_000);
  const survivor = draw.pick(platform.running);
  if (plan.options.onLoss !== "continue") await giveOrder(platform, survivor);
  await untilServing(platform, 60_000);
  await platform.pass(10_000);
  const { group } = survivor;
  const isSaved = (): boolean => backupTarget.checker.keysOf(group) !== undefined;
  // Old voters that need no arbiter serve at once, and would rightly prevail over a group without a claim.
  if (wakes === "after" || !hasArbiter(plan)) {
    platform.setTargetFault(undefined);
    if (!(await passUntil(platform, 90_000, isSaved))) {
      throw new WholeLivenessFailure("not-healed", "the continued group does not take its target");
    }
  }
  const woken = dead.map((process) => restartInPlace(platform, process));
  platform.split(woken);
  if (isSaved()) platform.setTargetFault(fault, woken);
  await platform.pass(draw.pick([3000, 15_000]));
  platform.split([]);
  await platform.pass(draw.pick([1000, 20_000]));
  platform.setTargetFault(fault, woken);
  await untilServing(platform, 120_000);
  platform.setTargetFault(undefined);
  survivor.group.inherit(group.keys);
}

/** The machines of a majority are suspended for `ms`. On waking, they reach only one another at first. */
export async function suspendMajority(
  platform: Platform,
  ms: number = platform.draw.pick([20_000, 65_000, 100_000, 100_000]),
): Promise<void> {
  const { draw, plan } = platform;
  if (!hasTarget(plan)) return;
  await settle(platform);
  const asleep = majorityOf(platform);
  const names = asleep.map(({ name }) => name);
  platform.leader.group.expiry.suspended(names, ms);
  for (const process of asleep) {
    process.pause(ms);
    // The end of the pause starts these clocks again. Only the time of day has gone on by then.
    for (const { clock } of [process.loops.member, process.loops.application]) clock.suspend();
  }
  platform.split(asleep);
  platform.setTargetFault(draw.pick(writeFaults), asleep);
  await platform.pass(ms + 20_000);
  platform.setTargetFault(undefined);
  platform.split([]);
}

/** After a loss, a liveness probe restarts all instances together, before any has seen the claim lapse. */
export async function probeImpatiently(
  platform: Platform,
  lost: "majority" | "all" = platform.draw.pick(["majority", "all"]),
  how: "signal" | "kill" = platform.draw.pick(["signal", "kill"]),
): Promise<void> {
  const { draw, plan } = platform;
  if (!hasArbiter(plan)) return;
  await settle(platform);
  const dead = lost === "all" ? platform.running : majorityOf(platform);
  platform.kill(dead);
  platform.start(dead.length);
  await platform.pass(probeMs);
  for (let count = 0; !platform.running.some(isServing); count++) {
    const waiting = platform.running;
    if (count === restartCountMax) return untilServing(platform, 0);
    if (how === "signal") for (const process of waiting) process.stop();
    await platform.pass(2000);
    platform.kill(waiting);
    await platform.pass(draw.pick([100, 10_000]));
    for (const process of waiting) restartInPlace(platform, process);
    await platform.pass(probeMs);
  }
}
