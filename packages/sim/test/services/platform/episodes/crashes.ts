// Episodes in which processes are killed, or their machines lose power.
import { periodOf } from "../plan.ts";
import type { Platform } from "../platform.ts";
import type { AppProcess } from "../process.ts";
import { recover } from "./recovery.ts";
import { majorityOf, restartInTurn, revive, victimOf } from "./steps.ts";

/** After how long without a majority a process must have said so, in milliseconds. */
const silenceMsMax = 40_000;

/** Kills `victims`, and restarts them after `ms`. */
export async function crash(
  platform: Platform,
  victims: readonly AppProcess[],
  ms: number,
): Promise<void> {
  platform.kill(victims);
  await platform.pass(ms);
  await revive(platform, victims);
}

/** Kills `victims` or switches their machines off, and restarts them after `ms`. */
export async function takeDown(
  platform: Platform,
  victims: readonly AppProcess[],
  ms: number,
): Promise<void> {
  const machines = new Set(victims.map(({ setup }) => setup.machine));
  const hasBystanders = platform.running.some(
    (one) => machines.has(one.setup.machine) && !victims.includes(one),
  );
  const how = hasBystanders || platform.draw.chance(500) ? "kill" : "power";
  platform.kill(victims, how);
  await platform.pass(ms);
  for (const machine of how === "power" ? machines : []) {
    platform.count("machine-rebooted");
    machine.reboot();
  }
  await revive(platform, victims);
}

/** One process dies again and again, each time soon after its application has started with `version`. */
export async function crashLoop(platform: Platform, version: number): Promise<void> {
  const { draw } = platform;
  let victim = victimOf(platform);
  const lifeMs = draw.pick([300, 1500, 4000]);
  for (const endMs = platform.now() + 20_000; platform.now() < endMs;) {
    platform.kill([victim]);
    await platform.pass(draw.between(1, 500));
    victim = platform.restart(victim, { version });
    await platform.ready([victim]);
    await platform.pass(draw.between(lifeMs / 2, lifeMs));
  }
  await crash(platform, [victim], 0);
}

/** A new instance dies again and again, at any point of joining. */
export async function crashNewcomer(platform: Platform): Promise<void> {
  const { draw } = platform;
  // The second of two instances becomes a voter, and its log is needed from then on.
  const keepsFolder = platform.running.length < 3 || draw.chance(500);
  let process = platform.startOne();
  for (let count = draw.between(3, 12); count > 0; count--) {
    await platform.pass(draw.between(1, draw.pick([30, 300, 2500])));
    process.end(draw.pick(["kill", "power"]));
    process = keepsFolder ? platform.restart(process) : platform.startOne();
  }
}

/** Leaves more dead processes than there are living ones just before a slot, all with long leases. */
export async function restartBeforeSlot(platform: Platform): Promise<void> {
  const periodMs = Math.max(1, ...platform.plan.jobs.map((job) => periodOf(job, platform.version)));
  const restartCount = platform.running.length + 1;
  await platform.pass(periodMs - ((platform.now() + 2000 * restartCount + 1000) % periodMs));
  let victim = victimOf(platform);
  for (let count = 0; count < restartCount; count++) {
    platform.kill([victim]);
    victim = platform.restart(victim);
    await platform.ready([victim]);
    await platform.pass(2000);
  }
}

/** Replaces instances that the group can do without by ones with empty directories. */
export async function killMinority(platform: Platform): Promise<void> {
  const { draw, running } = platform;
  const spared = majorityOf(platform);
  const victims = running.filter((process) => !spared.includes(process) && draw.chance(700));
  platform.kill(victims, draw.pick(["kill", "power"]));
  await platform.pass(draw.pick([10, 3000, 15_000]));
  platform.start(victims.length);
}

/** Kills a majority, whose directories come back unless the group is to continue without them. */
export async function killMajority(platform: Platform): Promise<void> {
  const { draw, plan, running } = platform;
  const victims = majorityOf(platform);
  const continues = plan.membership === "forming" && victims.length < running.length;
  platform.kill(victims, draw.pick(["kill", "power"]));
  await platform.pass(draw.between(100, 30_000));
  if (!continues || !draw.chance(700)) return restartInTurn(platform, victims);
  platform.start(victims.length);
  await recover(platform);
}

/** Kills all processes, which then come back one by one. */
export async function killAll(platform: Platform): Promise<void> {
  const { running, draw } = platform;
  platform.kill(running, draw.pick(["kill", "power"]));
  await restartInTurn(platform, running);
}

/**
 * Takes a majority down. Processes that are left, and wait for a slot or the lead, must say that
 * they are stuck.
 */
export async function loseMajority(platform: Platform): Promise<void> {
  const { plan, checkers } = platform;
  const fromMs = platform.now();
  const down = majorityOf(platform);
  const left = platform.running.filter((process) => !down.includes(process));
  await takeDown(platform, down, silenceMsMax);
  const isDue = plan.jobs.some((job) => periodOf(job, platform.version) < silenceMsMax / 2);
  if (!isDue && plan.taskBlockMs === undefined) return;
  for (const { name } of left) checkers.reports.demand(name, fromMs, "that there is no majority");
}

/** Starts the first members at different times, and may crash some while they found their group. */
export async function startRoughly(platform: Platform): Promise<void> {
  const { draw, plan } = platform;
  const gapMs = draw.pick([1, 300, 2000]);
  for (let started = 0; started < plan.instanceCount; started++) {
    platform.startOne();
    await platform.pass(draw.between(0, gapMs));
  }
  if (draw.chance(600)) return;
  await platform.pass(60_000, () => plan.membership === "fixed" || platform.counts.has("founded"));
  for (const process of draw.some(platform.running, draw.between(1, 3))) {
    await platform.pass(draw.between(0, 10 * plan.diskUsMax) / 1000);
    process.end(draw.pick(["kill", "power"]));
    platform.restart(process);
  }
}
