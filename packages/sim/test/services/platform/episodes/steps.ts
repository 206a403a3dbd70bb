// The steps that several episodes share.
import { quorum } from "@quorate/core";
import { keepsVotes } from "../plan.ts";
import type { Platform } from "../platform.ts";
import type { AppProcess } from "../process.ts";

type Processes = readonly AppProcess[];

/** Chooses a process, and prefers those that lead the group or the application. */
export function victimOf({ running, draw }: Platform): AppProcess {
  const leaders = running.filter(
    ({ application, status }) => application?.isLeading === true || status?.role === "leader",
  );
  return draw.pick([...running, ...leaders, ...leaders]);
}

/** The processes whose application has the lead, of which there is at most one. */
export function leadersOf({ running }: Platform): Processes {
  return running.filter(({ application }) => application?.isLeading === true);
}

/** Chooses a bare majority of the voters. */
export function majorityOf({ draw, voters, leader }: Platform): Processes {
  return draw.some(voters, quorum(leader.status.voters.length));
}

/** The addresses at which `processes` run, or have run. */
export function addressesOf(processes: Processes): string[] {
  return processes.map(({ address }) => address);
}

/** Restarts a process that has ended at its old address, unless another has taken that. */
export function restartInPlace(platform: Platform, ended: AppProcess): AppProcess {
  const { address, computer } = ended;
  return platform.restart(ended, computer.isUp ? {} : { address });
}

/** Restarts processes that have ended, with their directories, and waits until they are ready. */
export async function revive(platform: Platform, ended: Processes): Promise<void> {
  await platform.ready(ended.map((process) => platform.restart(process)));
}

/** Restarts processes that have ended in any order, and does not wait for them. */
export async function restartInTurn(platform: Platform, ended: Processes): Promise<void> {
  const { draw } = platform;
  const gapMs = draw.pick([1, 500, 4000]);
  for (const process of draw.some(ended, Infinity)) {
    platform.restart(process);
    await platform.pass(draw.between(0, gapMs));
  }
}

/** Starts the successor of a process that has left, with an empty directory unless directories last. */
export function replace(platform: Platform, ended: AppProcess): AppProcess {
  return keepsVotes(platform.plan) ? platform.restart(ended) : platform.startOne();
}

/** Gives discovery time to list all instances, and the group time to name its voters in a claim. */
export async function settle(platform: Platform): Promise<void> {
  await platform.pass(12_000);
  await platform.heal();
}
