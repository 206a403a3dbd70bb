// Episodes in which processes, calls or disks are slow.
import type { Platform } from "../platform.ts";
import { deploy } from "./deploys.ts";
import { leadersOf, victimOf } from "./steps.ts";

/** Blocks the event loop of one process after another for a second. */
export async function blockLoops(platform: Platform): Promise<void> {
  for (let count = 0; count < 4; count++) {
    victimOf(platform).block(1000);
    await platform.pass(platform.draw.between(4000, 6000));
  }
}

/** The task blocks each process that gets the lead for longer than its lease lasts. A process must say so. */
export async function blockEachLeader(platform: Platform): Promise<void> {
  const { conditions, plan, running } = platform;
  if (plan.taskBlockMs === undefined) return;
  const fromMs = platform.now();
  const end = conditions.beginOutage();
  const leaders = leadersOf(platform);
  platform.taskBlockMs = 6000;
  await platform.stop(leaders);
  // An instance may be unable to join until the task ends, since that can block the leader of the group.
  for (const process of leaders) platform.restart(process);
  await platform.pass(20_000 * (running.length + 1));
  platform.checkers.reports.demand(undefined, fromMs, "that its task loses the lead each time");
  platform.taskBlockMs = plan.taskBlockMs;
  await platform.pass(6000);
  end(true);
}

/** Makes each call of an application take `answerMs` longer. */
export async function slowDownAnswers(platform: Platform, answerMs: number): Promise<void> {
  platform.answerMs = answerMs;
  await endureSlowness(platform, answerMs);
  platform.answerMs = 0;
}

/** Makes a write and a sync take about 300 ms together. */
export async function slowDownDisks(platform: Platform): Promise<void> {
  platform.slowDownDisks(Math.ceil(200_000 / platform.plan.diskUsMax));
  await endureSlowness(platform, 300);
  platform.slowDownDisks(1);
}

async function endureSlowness(platform: Platform, callMs: number): Promise<void> {
  const end = platform.conditions.beginSlowness(callMs);
  // With a deploy, a process has to start while everything is slow.
  if (platform.draw.chance(400)) await deploy(platform);
  await platform.pass(40_000);
  end();
}
