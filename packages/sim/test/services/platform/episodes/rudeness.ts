// Episodes in which the platform kills where it should signal, or ends instances before their replacements
// run.
import { at } from "@quorate/core";
import { hasArbiter, keepsVotes } from "../plan.ts";
import { WholeLivenessFailure } from "../../../../src/whole/checks/liveness.ts";
import type { Platform } from "../platform.ts";
import type { AppProcess } from "../process.ts";
import { recover, untilServing } from "./recovery.ts";
import { replace, restartInPlace, restartInTurn, settle } from "./steps.ts";

/** Brings the service to at least three instances, since a smaller group can lose no voter. */
export async function fillUp(platform: Platform): Promise<void> {
  if (platform.running.length >= 3) return;
  platform.start(3 - platform.running.length);
  await platform.heal();
}

/** Kills each old instance as soon as a new one is ready, as when no signal reaches the program. */
export async function rollByKills(platform: Platform): Promise<void> {
  for (const process of platform.draw.some(platform.running, Infinity)) {
    await platform.ready([platform.startOne()]);
    platform.kill([process]);
  }
}

/** Starts a whole new set, and kills the old one as soon as that is ready. */
export async function surgeByKills(platform: Platform): Promise<void> {
  const { draw, plan, running: old } = platform;
  await platform.ready(platform.start(old.length));
  platform.kill(old, draw.pick(["kill", "power"]));
  const { onLoss = "stop" } = plan.options;
  if (keepsVotes(plan) || onLoss === "stop") await restartInTurn(platform, old);
  else await recover(platform);
}

/** Kills two voters half a minute apart. Each is replaced by an instance with an empty directory. */
export async function killApart(platform: Platform): Promise<void> {
  const { draw } = platform;
  for (const victim of draw.some(platform.voters, 2)) {
    platform.kill([victim], draw.pick(["kill", "power"]));
    const startMs = draw.between(1, 5000);
    await platform.pass(startMs);
    platform.startOne();
    await platform.pass(30_000 - startMs);
  }
}

/** Scales to one instance, beside which a new version crashes again and again. The old one must serve. */
export async function crashBesideOne(platform: Platform): Promise<void> {
  const { draw, plan, conditions } = platform;
  if (keepsVotes(plan)) return;
  await platform.stop(platform.running.slice(1));
  await platform.heal();
  await platform.demand("not-healed", 30_000, () => conditions.outageEndMs < Infinity);
  const beganMs = platform.now();
  let process = platform.startOne();
  for (let count = draw.between(2, 4); count > 0; count--) {
    await platform.ready([process]);
    await platform.pass(draw.pick([10, 4000, 20_000]));
    crash(platform, process);
    await platform.demand("not-stopped", 40_000, () => !process.life.isAlive);
    process = draw.chance(500) ? platform.restart(process) : platform.startOne();
  }
  if (plan.questionMs === 0 && conditions.hadOutage(beganMs + 1)) {
    throw new WholeLivenessFailure(
      "no-leader",
      "a newcomer has taken down the instance that worked",
    );
  }
}

/** All instances crash soon after each start, until a rollout has replaced them one by one. */
export async function rollOutOfCrashLoop(platform: Platform): Promise<void> {
  const { draw } = platform;
  const crashing = [...platform.running];
  const goOnCrashing = (process: AppProcess): AppProcess => {
    if (process.life.isAlive && process.isReady) crash(platform, process);
    if (process.life.isAlive || !draw.chance(200)) return process;
    return restartInPlace(platform, process);
  };
  while (crashing.length > 0) {
    const fresh = platform.startOne();
    for (const endMs = platform.now() + 180_000; !fresh.isReady;) {
      if (platform.now() > endMs) {
        throw new WholeLivenessFailure(
          "not-joined",
          `${fresh.name}: ${fresh.forming?.waitsFor ?? ""}`,
        );
      }
      for (const [place, process] of crashing.entries()) crashing[place] = goOnCrashing(process);
      await platform.pass(draw.between(100, 2000));
    }
    const deleted = crashing.splice(0, 1);
    await platform.stop(deleted);
    // A directory that is said to last comes back, as that of a StatefulSet does.
    if (keepsVotes(platform.plan)) await restartInTurn(platform, deleted);
  }
}

/**
 * Three instances crash in turns, so that no two meet: each lives for 5 s, and is then down for 20 s. A
 * rollout kills one of them whenever a new instance is ready, and the one that leads last. Its end must leave
 * a group that serves.
 */
export async function rollOutOfCrashesInTurns(platform: Platform): Promise<void> {
  const { dns, draw, plan } = platform;
  if (!hasArbiter(plan)) return;
  await platform.stop(platform.running.slice(3));
  await settle(platform);
  const loops = platform.running.map((process, place) => ({
    process,
    startMs: platform.now() + 8300 * (place + 1),
    unlist: dns.keep([process.address]),
  }));
  const goOnCrashing = (): void => {
    for (const loop of loops.filter(({ startMs }) => platform.now() >= startMs)) {
      if (!loop.process.life.isAlive) loop.process = restartInPlace(platform, loop.process);
      if (platform.now() < loop.startMs + 5000) continue;
      platform.kill([loop.process]);
      loop.startMs += 25_000;
    }
  };
  platform.kill(platform.running);
  const gapMs = draw.pick([0, 500, 2000]);
  while (loops.length > 0) {
    const fresh = platform.startOne({ address: `new-${platform.processes.length}:7001` });
    for (const endMs = platform.now() + 240_000; !fresh.isReady; goOnCrashing()) {
      if (platform.now() > endMs) {
        throw new WholeLivenessFailure("not-recovered", fresh.forming?.waitsFor ?? fresh.name);
      }
      await platform.pass(100, () => fresh.isReady);
    }
    const place = loops.findIndex(({ process }) => process.origin !== fresh.origin);
    const { process, unlist } = at(loops.splice(Math.max(0, place), 1), 0);
    if (process.life.isAlive) platform.kill([process]);
    unlist();
    await platform.pass(gapMs);
  }
  await platform.pass(10_000);
  await untilServing(platform, 10_000);
}

/** Evicts all instances together. Their replacements start some seconds later. */
export async function drain(platform: Platform): Promise<void> {
  const { draw, plan, running: old } = platform;
  for (const process of old) process.stop();
  await platform.pass(draw.between(2000, 15_000));
  if (keepsVotes(plan)) await platform.stop(old);
  for (const process of old) {
    replace(platform, process);
    await platform.pass(draw.between(0, 500));
  }
  await platform.stop(old);
}

/** Ends `process` by a kill, or by an uncaught exception if its member can leave at one. */
function crash(platform: Platform, process: AppProcess): void {
  if (process.isStopping) return;
  if (!process.hasThread || platform.draw.chance(500)) platform.kill([process]);
  else process.throwUncaught();
}
