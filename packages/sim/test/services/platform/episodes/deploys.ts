// Episodes in which the platform stops processes with SIGTERM.
import { keepsVotes } from "../plan.ts";
import { recoveryMs } from "../checkers/conditions.ts";
import type { Platform } from "../platform.ts";
import type { AppProcess } from "../process.ts";
import { replace, restartInTurn, revive, victimOf } from "./steps.ts";

/** Restarts one process after the other with its directory, as a StatefulSet does. */
export async function deploy(
  platform: Platform,
  old: readonly AppProcess[] = platform.running,
): Promise<void> {
  const { draw } = platform;
  for (const process of draw.some(old, Infinity)) {
    await platform.stop([process]);
    await platform.pass(draw.between(1, 2000));
    await revive(platform, [process]);
    await platform.pass(draw.between(500, 3000) + 10 * platform.conditions.callMs);
  }
}

/** Deploys the other version of the application, whose jobs have other schedules. */
export async function deployNewVersion(platform: Platform): Promise<void> {
  platform.conditions.versions = [1, 2];
  platform.version = 3 - platform.version;
  await (keepsVotes(platform.plan) ? deploy : roll)(platform);
  await platform.pass(2 * recoveryMs);
  platform.conditions.versions = [platform.version];
}

/** Replaces the processes a few at a time, as a Deployment does. */
export async function roll(
  platform: Platform,
  processes: readonly AppProcess[] = platform.running,
): Promise<void> {
  const { draw, plan } = platform;
  const old = draw.some(processes, Infinity);
  // Three voters that keep their votes would be a majority of five.
  const size = Math.min(Math.ceil(old.length / 4), keepsVotes(plan) ? 2 : Infinity);
  const stopsFirst = keepsVotes(plan) || (old.length >= 3 && draw.chance(300));
  while (old.length > 0) {
    const batch = old.splice(0, size);
    if (stopsFirst) await platform.stop(batch);
    await platform.ready(batch.map((process) => replace(platform, process)));
    if (!stopsFirst) await platform.stop(batch);
  }
}

/** Starts a whole new set, and then stops the old one, as ECS does. */
export async function surge(platform: Platform): Promise<void> {
  const old = platform.running;
  await platform.ready(platform.start(old.length));
  await platform.stop(old, platform.draw.pick([0, 20, 300, 3000]));
}

/** Stops all processes, and then starts all, as Compose does. */
export async function recreate(platform: Platform): Promise<void> {
  const { draw, plan, running: old } = platform;
  const keepsFolders = keepsVotes(plan) || draw.chance(500);
  await platform.stop(old, draw.pick([0, 20, 300]));
  await platform.pass(draw.between(100, 5000));
  platform.origins.mayBeNew ||= !keepsFolders;
  if (keepsFolders) await restartInTurn(platform, old);
  else platform.start(Math.max(3, old.length));
}

/** Changes the number of instances. */
export async function scale(platform: Platform): Promise<void> {
  const { draw, plan, running } = platform;
  const count = draw.between(keepsVotes(plan) ? 3 : 1, 8);
  if (count > running.length) platform.start(count - running.length);
  else await platform.stop(draw.some(running, running.length - count), draw.pick([0, 20, 300]));
}

/**
 * Stops all processes during a long run of a job. If a member has that run, the others must let
 * it finish.
 */
export async function stopTogether(platform: Platform): Promise<void> {
  const { conditions, draw, plan, running } = platform;
  const longRunsIn = (processes: readonly AppProcess[]) =>
    processes
      .flatMap(({ application }) => [...(application?.runs ?? [])])
      .filter(({ job, startMs }) => startMs + job.runMs > conditions.now() + 10_000);
  await platform.pass(100_000, () => longRunsIn(running).length > 0);
  await platform.pass(draw.between(1, 4000));
  const allDrain = plan.drains && !running.some(({ exitsAtOnce }) => exitsAtOnce);
  for (const run of allDrain ? longRunsIn(platform.members) : []) {
    run.isProtected = !conditions.hadOutage(run.startMs - run.job.ttlMs);
    if (run.isProtected) platform.count("stopped-during-run");
  }
  await platform.stop(draw.some(running, Infinity), draw.pick([0, 1500]));
  await platform.pass(draw.between(1, 3000));
  await revive(platform, running);
}

/** Restarts the members so often that none runs, or leads the group, for as long as the longest lease. */
export async function restartOften(platform: Platform): Promise<void> {
  const victim = victimOf(platform);
  platform.kill([victim]);
  await revive(platform, [victim]);
  for (const endMs = platform.now() + 150_000; platform.now() < endMs;) {
    const { draw, members } = platform;
    for (const member of members) {
      await platform.pass(draw.between(15_000, 25_000) / members.length);
      await platform.stop([member]);
      await revive(platform, [member]);
    }
  }
}
