// Episodes of a service with a backup target. They do nothing to one without.
import { WholeLivenessFailure } from "../../../../src/whole/checks/liveness.ts";
import type { Platform } from "../platform.ts";
import { targetFaults } from "../ports/backup-target.ts";
import { recover } from "./recovery.ts";

/** How long a backup may take beyond its interval, from the leader's poll to the answer of the target. */
const savingMs = 5000;
/** After how long a group must have said that its backups fail, besides the interval. */
const silenceMsMax = 60_000;

/**
 * All instances are stopped or killed, and their directories are gone. Returns the keys that must outlast
 * that: all that were acknowledged before the first signal, or an interval before the kill.
 */
export async function endAll(platform: Platform, how: "signal" | "kill"): Promise<string[]> {
  const { draw, plan, conditions } = platform;
  const keys = [...platform.leader.group.keys];
  const fromMs = platform.now();
  if (how === "signal") await platform.stop(platform.running, draw.pick([0, 20, 300]));
  else {
    await platform.pass((plan.options.backupIntervalMs ?? 0) + savingMs);
    if (conditions.hadOutage(fromMs)) keys.length = 0;
    platform.kill(platform.running, draw.pick(["kill", "power"]));
  }
  platform.origins.mayBeNew = true;
  return keys;
}

/** Starts `count` instances with empty directories, and demands that their group has `keys`. */
export async function startAfresh(
  platform: Platform,
  count: number,
  keys: readonly string[],
): Promise<void> {
  const isReleased = platform.backupTarget.checker.hasReleased(platform.checkers.group);
  platform.start(count);
  if (!isReleased) await recover(platform, count >= 3);
  await platform.heal();
  platform.leader.group.inherit(keys);
  await platform.heal();
}

/** The service is scaled to zero or loses all its machines, and comes back with any number of instances. */
export async function loseAll(platform: Platform): Promise<void> {
  const { draw, plan } = platform;
  if (plan.options.backupIntervalMs === undefined) return;
  const count = platform.running.length;
  const keys = await endAll(platform, draw.pick(["signal", "kill"]));
  await platform.pass(draw.pick([100, 5000, 60_000]));
  const firstCount = plan.options.dataDirLasts === true ? 3 : draw.between(1, 3);
  await startAfresh(platform, firstCount, keys);
  platform.start(Math.max(0, count - firstCount));
}

/** The target is out of order for a while. The group must say if it cannot save. */
export async function breakTarget(platform: Platform): Promise<void> {
  const { draw, plan, checkers } = platform;
  const { backupIntervalMs } = plan.options;
  if (backupIntervalMs === undefined) return;
  const fromMs = platform.now();
  const fault = draw.pick(targetFaults);
  platform.setTargetFault(fault);
  await platform.pass(backupIntervalMs + silenceMsMax);
  if (fault !== "slow" && plan.questionMs === 0) {
    checkers.reports.demand(undefined, fromMs, "that backups fail");
  }
  platform.setTargetFault(undefined);
  const isSaving = (): boolean =>
    platform.running.every(({ forming }) => forming?.backup?.failure === undefined);
  await platform.demand("not-healed", silenceMsMax, isSaving);
}

/** All instances are lost, and the next ones find the target out of order, or its newest backup damaged. */
export async function loseAllBesideFaultyTarget(platform: Platform): Promise<void> {
  const { draw, plan, backupTarget } = platform;
  if (plan.options.backupIntervalMs === undefined) return;
  const count = Math.max(3, platform.running.length);
  await endAll(platform, draw.pick(["signal", "kill"]));
  const [newest, older] = backupTarget.backupNames;
  if (newest !== undefined && older !== undefined && draw.chance(600)) {
    backupTarget.tear(newest, draw.pick(["cut", "changed"]));
  }
  const fault = draw.pick(targetFaults);
  platform.setTargetFault(fault);
  const fresh = platform.start(count);
  await platform.pass(draw.pick([3000, 45_000]));
  if (fault !== "slow" && fresh.some((process) => process.has("founded"))) {
    throw new WholeLivenessFailure("not-reported", "a group is founded without its backup target");
  }
  platform.setTargetFault(undefined);
  await recover(platform);
}
