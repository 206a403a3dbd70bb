// Episodes in which discovery or the backup target makes the dead look alive, or the living look dead.
import { at } from "@quorate/core";
import { Violation } from "../../../../src/checking/checker.ts";
import { WholeLivenessFailure } from "../../../../src/whole/checks/liveness.ts";
import { hasArbiter, hasTarget } from "../plan.ts";
import { sameTimeMs } from "../checkers/majority.ts";
import type { Platform } from "../platform.ts";
import { type TargetFault, targetFaults, writeFaults } from "../ports/backup-target.ts";
import type { AppProcess } from "../process.ts";
import { turmoil } from "./faults.ts";
import { recover, untilServing } from "./recovery.ts";
import { addressesOf, majorityOf, restartInPlace, settle } from "./steps.ts";

/** The machines of `victims` die, and stay listed until the others serve. Discovery fails for `blindMs`. */
export async function loseMachines(
  platform: Platform,
  victims: readonly AppProcess[],
  blindMs: number,
): Promise<void> {
  const { dns } = platform;
  const unlist = dns.keep(addressesOf(victims));
  platform.kill(victims, "power");
  dns.blind = addressesOf(platform.running);
  await platform.pass(blindMs);
  dns.blind = [];
  await recover(platform, platform.voters.length > 0);
  unlist();
}

/** One voter or a majority dies and stays listed. Replacements start once the others serve. */
export async function loseMachinesAtRandom(platform: Platform): Promise<void> {
  const { draw } = platform;
  await settle(platform);
  const victims = draw.chance(300) ? [draw.pick(platform.voters)] : majorityOf(platform);
  await loseMachines(platform, victims, draw.pick([0, 40_000]));
  platform.start(victims.length);
}

/** The whole group is cut off, from its target too. The platform stops listing it, and starts another set. */
export async function replaceUnseen(
  platform: Platform,
  fault: TargetFault = platform.draw.pick(writeFaults),
): Promise<void> {
  const { dns, draw, plan, running: old } = platform;
  await settle(platform);
  platform.origins.mayBeNew ||= !hasTarget(plan);
  platform.split(old);
  platform.setTargetFault(fault, old);
  const [thaw, relist] = [dns.freeze(addressesOf(old)), dns.hide(addressesOf(old))];
  platform.start(3);
  await platform.pass(90_000);
  platform.setTargetFault(undefined);
  await platform.pass(draw.pick([0, 35_000]));
  thaw();
  relist();
  platform.split([]);
}

/**
 * Instances of another deployment with the same names wait for the target, which fails for `ms`. They have
 * a network and a name server of their own, and get the target back a little earlier than the group does.
 */
export async function shareTarget(
  platform: Platform,
  fault: TargetFault = platform.draw.pick(writeFaults),
  ms: number = platform.draw.pick([40_000, 100_000]),
  count: number = platform.draw.pick([1, 3]),
): Promise<void> {
  const { dns, plan, running: own } = platform;
  if (!hasTarget(plan) || plan.options.onLoss === "continue") return;
  await settle(platform);
  const others = platform.start(count);
  const addresses = addressesOf(others);
  platform.split(others);
  const [thaw, relist] = [dns.freeze(addresses, addresses), dns.hide(addresses)];
  await platform.pass(5000);
  platform.setTargetFault(fault);
  await platform.pass(ms);
  platform.setTargetFault(fault, own);
  await platform.pass(3000);
  platform.setTargetFault(undefined);
  await platform.pass(20_000);
  if (others.some(({ events }) => events.length > 0)) {
    throw new Violation("I25", "another deployment has taken the target of a group that runs");
  }
  platform.kill(others);
  thaw();
  relist();
  platform.split([]);
}

/** All instances crash and stay listed, and never two run at once. A sound newcomer must get to serve. */
export async function crashInTurns(platform: Platform): Promise<void> {
  const { dns, draw, plan } = platform;
  if (!hasArbiter(plan)) return;
  await settle(platform);
  const crashing = [...platform.running];
  const unlist = dns.keep(addressesOf(crashing));
  platform.kill(crashing);
  const fresh = platform.startOne({ address: `new-${platform.processes.length}:7001` });
  const endMs = platform.now() + 180_000;
  for (let turn = 0; !fresh.isReady; turn = (turn + 1) % crashing.length) {
    if (platform.now() > endMs) {
      throw new WholeLivenessFailure("not-recovered", fresh.forming?.waitsFor ?? fresh.name);
    }
    const process = (crashing[turn] = restartInPlace(platform, at(crashing, turn)));
    await platform.pass(draw.between(8000, 15_000));
    platform.kill([process]);
    await platform.pass(draw.between(100, 3000));
  }
  for (const process of crashing) restartInPlace(platform, process);
  unlist();
}

/** The target fails `gapMs` after a voter has died, or before it if that is negative. Then both return. */
export async function loseVoterAndTarget(
  platform: Platform,
  fault: TargetFault = platform.draw.pick(writeFaults),
  gapMs: number = platform.draw.pick([-31_000, -12_000, -3000, 0, 3000, 31_000]),
): Promise<void> {
  const { draw, conditions } = platform;
  await settle(platform);
  const victim = draw.pick([platform.leader, ...platform.voters]);
  const end = Math.abs(gapMs) < sameTimeMs ? conditions.beginOutage() : undefined;
  if (gapMs < 0) platform.setTargetFault(fault);
  await platform.pass(Math.max(0, -gapMs));
  platform.kill([victim], draw.pick(["kill", "power"]));
  await platform.pass(Math.max(0, gapMs));
  platform.setTargetFault(fault);
  await platform.pass(55_000);
  // Either of the two is enough for a group that has paused.
  const isVoterFirst = draw.chance(500);
  if (isVoterFirst) restartInPlace(platform, victim);
  else platform.setTargetFault(undefined);
  await untilServing(platform, 40_000);
  if (isVoterFirst) platform.setTargetFault(undefined);
  else restartInPlace(platform, victim);
  end?.(true);
}

/** Rounds of turmoil, in each of which the target has another fault, for some instances or for all. */
export async function turmoilBesideFaultyTarget(platform: Platform): Promise<void> {
  const { draw, conditions } = platform;
  const end = conditions.beginOutage();
  for (let count = draw.between(1, 3); count > 0; count--) {
    const affected = draw.pick([undefined, draw.some(platform.running, 2)]);
    platform.setTargetFault(draw.pick(targetFaults), affected);
    await platform.pass(draw.between(0, 15_000));
    await turmoil(platform);
  }
  platform.setTargetFault(undefined);
  await platform.heal();
  end(true);
}
