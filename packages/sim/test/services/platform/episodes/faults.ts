// Episodes in which the network, the clocks or the computers fail.
import { quorum } from "@quorate/core";
import { type Fault, performFault } from "../../../../src/whole/world/perform-fault.ts";
import type { Platform } from "../platform.ts";
import type { AppProcess } from "../process.ts";
import { deploy } from "./deploys.ts";
import { replace } from "./steps.ts";

/** One member lives on, but is cut off or paused, perhaps for longer than its leases last. */
export async function cutOff(platform: Platform): Promise<void> {
  const { draw, members } = platform;
  const ms = draw.pick([3000, 15_000]);
  const victim = draw.pick(members);
  if (draw.chance(400)) victim.pause(ms);
  else platform.split([victim]);
  await platform.pass(ms);
  platform.split([]);
}

/** Pauses any number of processes. */
export async function pause(platform: Platform): Promise<void> {
  const { draw, running } = platform;
  const ms = draw.pick([1500, 1500, 14_000, 14_000, 75_000]);
  const paused = draw.some(running, draw.between(1, running.length));
  for (const process of paused) process.pause(draw.between(ms / 2, ms));
  await platform.pass(ms);
}

/** Cuts off up to half of the members. */
export async function split(platform: Platform): Promise<void> {
  const { draw, members } = platform;
  platform.split(draw.some(members, draw.between(1, Math.ceil(members.length / 2))));
  await platform.pass(draw.pick([2000, 9000, 14_000, 30_000, 75_000]));
  platform.split([]);
}

/** The group is cut off, and the platform drops it from discovery and starts another set of instances. */
export async function startSecondSet(platform: Platform): Promise<void> {
  platform.origins.mayBeNew = true;
  platform.split(platform.running);
  const relist = platform.dns.hide(platform.running.map(({ address }) => address));
  await platform.ready(platform.start(3));
  relist();
  await platform.pass(platform.draw.between(100, 5000));
  platform.split([]);
}

/**
 * One fault follows another without waiting for the group. A directory is lost only if its
 * instance has left.
 */
export async function turmoil(platform: Platform): Promise<void> {
  const { draw, plan } = platform;
  const touched: AppProcess[] = [];
  const acts: readonly ((process: AppProcess) => void)[] = [
    (process) => process.end(draw.pick(["kill", "power"])),
    (process) => process.stop(),
    (process) => process.stop(),
    (process) => process.isFrozen || process.pause(draw.between(100, 12_000)),
    (process) => platform.split(draw.chance(500) ? [process] : []),
    () => plan.membership === "forming" && platform.running.length < 7 && platform.startOne(),
  ];
  const replaceEnded = (): void => {
    for (const process of new Set(touched.splice(0))) {
      if (process.life.isAlive) touched.push(process);
      else if (process.has("left") && process.isReady && !process.isVoter) {
        replace(platform, process);
      } else platform.restart(process);
    }
  };
  // Empty instances that reach no member may found a group of their own.
  platform.origins.mayBeNew = true;
  const end = platform.conditions.beginOutage();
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
  end(true);
}

/** The disks and clocks of the members' computers fail, in the ways that those of single replicas do. */
export async function breakComputers(platform: Platform): Promise<void> {
  const { draw, conditions } = platform;
  const computers = platform.members.map(({ computer }) => computer);
  const forMs = 10_000;
  const end = conditions.beginOutage();
  conditions.hasFaultyDisks = true;
  for (let count = draw.between(2, 6); count > 0; count--) {
    const node = draw.pick(computers).id;
    const trap = draw.pick(["kill-before", "kill-after", "power-before", "power-after"] as const);
    const fault = draw.pick<Fault>([
      { kind: "trap", node, trap, call: "any", skip: draw.below(20), downMs: draw.below(5000) },
      { kind: "stuck-disk", node, forMs },
      { kind: "clock-rate", node, perMille: 990, forMs },
    ]);
    if (fault.kind === "clock-rate") conditions.drifted(forMs / 100);
    platform.tell(() => JSON.stringify(fault));
    performFault(platform, fault);
    await platform.pass(draw.between(1, forMs));
  }
  await platform.pass(forMs);
  for (const computer of computers) computer.calm();
  conditions.hasFaultyDisks = false;
  await platform.demand("not-started", forMs, () => computers.every(({ isUp }) => isUp));
  end(true);
}

/** Sets the time of day on the machines of `chosen` wrong by `aheadMs`, and calls `restart` meanwhile. */
export async function setTimeOfDay(
  platform: Platform,
  chosen: readonly AppProcess[],
  aheadMs: number,
  restart: () => Promise<void>,
): Promise<void> {
  const { draw, conditions } = platform;
  // The leases of the new process are then too young to have been renewed.
  await deploy(platform, platform.running.slice(-1));
  const { members } = platform;
  const machines = new Set(chosen.map(({ setup }) => setup.machine));
  const rightCount = members.filter(({ setup }) => !machines.has(setup.machine)).length;
  // A holder whose time of day leaps ahead must fear that its machine was suspended.
  const endOutage = conditions.beginOutage();
  const endWrongTime =
    rightCount < quorum(members.length) ? conditions.beginWrongTime() : undefined;
  conditions.wasTimeSet = true;
  for (const machine of machines) machine.shiftTime(aheadMs);
  await platform.pass(draw.between(1, 5000));
  await restart();
  await platform.pass(10_000);
  for (const machine of machines) machine.shiftTime(-aheadMs);
  endWrongTime?.();
  endOutage(true);
}
