// Each episode begins in a healed world, and leaves one that can heal.
import { quorum } from "@quorate/core";
import type { FormingEpisodeName } from "./plan.ts";
import type { Platform } from "./platform.ts";
import type { InstanceProcess } from "./process.ts";

type Episode = (platform: Platform) => Promise<void>;

/** Replaces the instances a few at a time, as a Deployment does. */
export async function roll(platform: Platform): Promise<void> {
  const { draw, plan } = platform;
  const old = draw.some(platform.running, Infinity);
  const size = Math.ceil(old.length / 4);
  const stopsFirst = old.length >= 3 && draw.chance(300);
  while (old.length > 0) {
    const batch = old.splice(0, size);
    if (stopsFirst || plan.options.dataDirLasts === true) {
      await platform.stop(batch);
      await platform.ready(batch.map((process) => replace(platform, process)));
    } else {
      await platform.ready(platform.start(batch.length));
      await platform.stop(batch);
    }
  }
}

/** Starts a whole new set, and then stops the old one, as ECS does. */
async function surge(platform: Platform): Promise<void> {
  const old = platform.running;
  await platform.ready(platform.start(old.length));
  await platform.stop(old, platform.draw.pick([0, 20, 300, 3000]));
}

/** Stops all, and then starts all, as Compose does. */
async function recreate(platform: Platform): Promise<void> {
  const { draw, plan, running: old } = platform;
  const keeps = plan.options.dataDirLasts === true || draw.chance(500);
  await platform.stop(old, draw.pick([0, 20, 300]));
  await platform.pass(draw.between(100, 5000));
  platform.origins.mayBeNew ||= !keeps;
  if (keeps) await restartAll(platform, old);
  else platform.start(Math.max(3, old.length));
}

async function scale(platform: Platform): Promise<void> {
  const { draw, plan, running } = platform;
  // Where folders last, leavers keep their seats.
  const count = draw.between(plan.options.dataDirLasts === true ? 3 : 1, 8);
  if (count > running.length) platform.start(count - running.length);
  else await platform.stop(draw.some(running, running.length - count), draw.pick([0, 20, 300]));
}

async function killMinority(platform: Platform): Promise<void> {
  const { draw, running, voters, leader } = platform;
  const spared = draw.some(voters, quorum(leader.status.voters.length));
  const victims = running.filter((process) => !spared.includes(process) && draw.chance(700));
  platform.kill(victims, draw.pick(["kill", "power"]));
  await platform.pass(draw.pick([10, 3000, 15_000]));
  platform.start(victims.length);
}

/** Their folders come back, unless the group is to continue without them. */
async function killMajority(platform: Platform): Promise<void> {
  const { draw, plan, voters, running, leader } = platform;
  const victims = draw.some(voters, quorum(leader.status.voters.length));
  const continues = plan.options.onLoss === "continue" && victims.length < running.length;
  platform.kill(victims, draw.pick(["kill", "power"]));
  await platform.pass(draw.between(100, 30_000));
  if (continues && draw.chance(700)) platform.start(victims.length);
  else await restartAll(platform, victims);
}

async function restartAll(platform: Platform, ended: readonly InstanceProcess[]): Promise<void> {
  const { draw } = platform;
  const gapMs = draw.pick([1, 500, 4000]);
  for (const process of draw.some(ended, Infinity)) {
    platform.restart(process);
    await platform.pass(draw.between(0, gapMs));
  }
}

/** A newcomer dies again and again, at any point of joining. */
async function crashLoop(platform: Platform): Promise<void> {
  const { draw } = platform;
  // The second of two gets a seat, and is needed from then on.
  const keeps = platform.running.length < 3 || draw.chance(500);
  let process = platform.startOne();
  for (let count = draw.between(3, 12); count > 0; count--) {
    await platform.pass(draw.between(1, draw.pick([30, 300, 2500])));
    process.end(draw.pick(["kill", "power"]));
    process = keeps ? platform.restart(process) : platform.startOne();
  }
}

async function pause(platform: Platform): Promise<void> {
  const { draw, running } = platform;
  const ms = draw.pick([1500, 1500, 14_000, 14_000, 75_000]);
  const paused = draw.some(running, draw.between(1, running.length));
  for (const process of paused) process.pause(draw.between(ms / 2, ms));
  await platform.pass(ms);
}

async function split(platform: Platform): Promise<void> {
  const { draw, running } = platform;
  platform.split(draw.some(running, draw.between(1, Math.ceil(running.length / 2))));
  await platform.pass(draw.pick([2000, 9000, 14_000, 30_000, 75_000]));
  platform.split([]);
}

/** The group is cut off, and the platform starts another set. */
async function secondSet(platform: Platform): Promise<void> {
  const { draw, running: old } = platform;
  platform.origins.mayBeNew = true;
  platform.split(old);
  await platform.ready(platform.start(3));
  await platform.pass(draw.between(100, 5000));
  platform.split([]);
}

/** One thing after another, without waiting for the group. A folder is lost only if its instance has left. */
async function turmoil(platform: Platform): Promise<void> {
  const { draw } = platform;
  const touched: InstanceProcess[] = [];
  const acts: readonly ((process: InstanceProcess) => void)[] = [
    (process) => process.end(draw.pick(["kill", "power"])),
    (process) => process.stop(),
    (process) => process.stop(),
    (process) => process.pause(draw.between(100, 12_000)),
    (process) => platform.split(draw.chance(500) ? [process] : []),
    () => platform.running.length < 7 && platform.startOne(),
  ];
  const replaceEnded = (): void => {
    for (const process of new Set(touched.splice(0))) {
      if (process.life.isAlive) touched.push(process);
      else if (process.has("left") && !process.isVoter) replace(platform, process);
      else platform.restart(process);
    }
  };
  // Empty instances that reach no member may found a group of their own.
  platform.origins.mayBeNew = true;
  for (let count = draw.between(5, 20); count > 0; count--) {
    const process = draw.pick(platform.running);
    touched.push(process);
    draw.pick(acts)(process);
    await platform.pass(draw.between(1, draw.pick([50, 500, 5000])));
    if (platform.running.length === 0 || draw.chance(600)) replaceEnded();
  }
  platform.split([]);
  await platform.stop(platform.running.filter(({ isStopping }) => isStopping));
  replaceEnded();
}

/** The successor of a process that has left. */
function replace(platform: Platform, ended: InstanceProcess): InstanceProcess {
  return platform.plan.options.dataDirLasts === true
    ? platform.restart(ended)
    : platform.startOne();
}

/** What each name stands for. */
export const formingEpisodes: Readonly<Record<FormingEpisodeName, Episode>> = {
  roll,
  surge,
  recreate,
  scale,
  "kill-minority": killMinority,
  "kill-majority": killMajority,
  "restart-all": async (platform) => {
    const { running, draw } = platform;
    platform.kill(running, draw.pick(["kill", "power"]));
    await restartAll(platform, running);
  },
  "crash-loop": crashLoop,
  pause,
  split,
  "second-set": secondSet,
  turmoil,
};

/** The episodes that can leave instances without a leader for longer than they wait before they continue. */
export const outages: ReadonlySet<FormingEpisodeName> = new Set([
  "recreate",
  "kill-majority",
  "restart-all",
  "pause",
  "split",
]);

/** Starts the first `count` instances, of which some may crash while they found their group. */
export async function firstStart(platform: Platform, count: number): Promise<void> {
  const { draw } = platform;
  const gapMs = draw.pick([1, 300, 2000]);
  for (let started = 0; started < count; started++) {
    platform.startOne();
    await platform.pass(draw.between(0, gapMs));
  }
  if (draw.chance(600)) return;
  await platform.pass(60_000, () => platform.counts.has("founded"));
  for (const process of draw.some(platform.running, draw.between(1, 3))) {
    await platform.pass(draw.between(0, 10 * platform.plan.diskUs) / 1000);
    process.end(draw.pick(["kill", "power"]));
    platform.restart(process);
  }
}
