// Episodes in which a person exchanges, copies, confuses or empties backup targets. None may cost a write.
import { expected, quorum, shown } from "@quorate/core";
import { Violation } from "../../../../src/checking/checker.ts";
import { WholeLivenessFailure } from "../../../../src/whole/checks/liveness.ts";
import { hasArbiter, hasTarget, keepsVotes } from "../plan.ts";
import type { CheckedTarget } from "../checkers/backups.ts";
import type { Platform } from "../platform.ts";
import type { AppProcess } from "../process.ts";
import { endAll } from "./backups.ts";
import { partition } from "./confusion.ts";
import { deploy, roll } from "./deploys.ts";
import { turmoil } from "./faults.ts";
import { passUntil, recover } from "./recovery.ts";
import { restartInTurn, settle } from "./steps.ts";

type Processes = readonly AppProcess[];

/** How long a group may take to notice a change of its target, and to act on it, in milliseconds. */
const noticeMs = 25_000;

/** What can happen to a rollout that has stalled half-way, or in its place. */
const troubles = ["none", "partition", "turmoil", "joint-restart"] as const;

/** The group moves to another target, and meets with `trouble`. */
export async function moveTarget(
  platform: Platform,
  to: "empty" | "copied",
  trouble: (typeof troubles)[number] = platform.draw.pick(troubles),
): Promise<void> {
  const { draw, plan, backupTarget: old } = platform;
  if (!hasTarget(plan)) return;
  await settle(platform);
  const target = copyOf(platform, to === "copied" ? old.names : []);
  await platform.pass(draw.pick([0, 15_000]));
  platform.backupTarget = target;
  if (trouble === "turmoil") await turmoil(platform);
  else if (trouble === "joint-restart") {
    const [all, areKilled] = [platform.running, draw.chance(500)];
    if (areKilled) platform.kill(all);
    else await platform.stop(all);
    await restartInTurn(platform, all);
    // A killed voter that returns under a new id cannot waive its right, so the group pauses for the command.
    if (areKilled) await recover(platform, false);
  } else {
    await deploy(platform, draw.some(platform.voters, draw.between(1, 2)));
    await demandDifferenceTold(platform);
    if (trouble === "partition") await cutOffMinority(platform);
  }
  await platform.heal();
  await rollTo(platform, target);
  await demandProtection(platform);
}

/** A restore is tried on a copy of the target. The group moves there, and the person heeds its warning. */
export async function moveAfterTrial(
  platform: Platform,
  copied: "backups" | "all" = platform.draw.pick(["backups", "all"]),
): Promise<void> {
  if (!hasTarget(platform.plan)) return;
  const { trial, reveal } = await startTrial(platform, copied);
  const { target } = trial.setup;
  if (platform.draw.chance(500)) platform.kill([trial]);
  else await platform.stop([trial]);
  await platform.pass(platform.plan.dns.lagMs);
  reveal();
  await rollToStranger(platform, target);
  target.empty();
  await demandProtection(platform);
}

/** The group gets the target of staging, which has begun from its backup. Later the two meet. */
export async function useStrangersTarget(platform: Platform): Promise<void> {
  const { plan, backupTarget: own } = platform;
  if (!hasTarget(plan)) return;
  const { trial, reveal } = await startTrial(platform, "backups");
  await rollToStranger(platform, trial.setup.target);
  await rollTo(platform, own);
  reveal();
  await demandWarning(platform, "both keep their data");
  await platform.pass(10_000);
  if (platform.running.some((one) => one.isOfService && one.group === trial.group)) {
    throw new Violation("I25", "a group has merged with a stranger");
  }
  await platform.heal([trial]);
  platform.kill([trial]);
  await demandProtection(platform);
}

/** Each instance gets its own directory at the same path. The voters lead in turn before a partition. */
export async function forgetMount(platform: Platform): Promise<void> {
  const { draw, plan, backupTarget: mounted } = platform;
  if (!hasTarget(plan)) return;
  await settle(platform);
  for (const process of platform.running) {
    platform.backupTarget = platform.newTarget(mounted.setting);
    await deploy(platform, [process]);
  }
  await platform.heal();
  for (const { replica, id } of draw.some(platform.voters, Infinity)) {
    void replica?.transferLeadership(id).catch(expected);
    await platform.pass(draw.pick([2000, 12_000]));
  }
  await cutOffMinority(platform);
  await demandDifferenceTold(platform);
  await rollTo(platform, mounted);
  await demandProtection(platform);
}

/** All instances are stopped, and one of the next three lacks the mount of the target. */
export async function restoreWithoutMount(
  platform: Platform,
  place: number = platform.draw.below(3),
): Promise<void> {
  const { plan, backupTarget: mounted, checkers } = platform;
  if (!hasTarget(plan)) return;
  await settle(platform);
  const keys = await endAll(platform, "signal");
  const isReleased = mounted.checker.hasReleased(checkers.group);
  for (let count = 0; count < 3; count++) {
    const lacksMount = isReleased && count === place;
    platform.startOne({ target: lacksMount ? platform.newTarget(mounted.setting) : mounted });
  }
  if (!isReleased) await recover(platform);
  await platform.heal();
  platform.leader.group.inherit(keys);
  await demandDifferenceTold(platform);
  await rollTo(platform, mounted);
  await demandProtection(platform);
}

/** All files are removed from the target. The group must say so, and must not wait for its next backup. */
export async function emptyTarget(platform: Platform): Promise<void> {
  if (!hasTarget(platform.plan)) return;
  await settle(platform);
  await platform.pass(platform.draw.below(10_000));
  platform.checkers.reports.hadFaultyTarget = true;
  platform.backupTarget.empty();
  await demandProtection(platform, noticeMs);
  await demandWarning(platform, "has been emptied");
}

function copyOf(platform: Platform, names: readonly string[]): CheckedTarget {
  const copy = platform.newTarget();
  copy.copy(platform.backupTarget, names);
  return copy;
}

function serviceOf({ running }: Platform): Processes {
  return running.filter(({ isOfService }) => isOfService);
}

/** Restores a copy of the target in one instance, which discovery hides until `reveal` is called. */
async function startTrial(
  platform: Platform,
  copied: "backups" | "all",
): Promise<{ readonly trial: AppProcess; readonly reveal: () => void }> {
  const { dns, plan, origins, backupTarget } = platform;
  await settle(platform);
  // Without an arbiter, a copied claim may keep the trial waiting.
  const hasClaims = copied === "all" && hasArbiter(plan);
  const target = copyOf(platform, hasClaims ? backupTarget.names : backupTarget.backupNames);
  const address = `trial-${platform.processes.length}:7001`;
  const [thaw, relist] = [dns.freeze([address], [address]), dns.hide([address])];
  const trial = platform.startOne({ address, target, isTrial: true, expect: 1 });
  origins.mayBeNew = true;
  await platform.ready([trial]);
  await platform.pass(12_000);
  origins.mayBeNew = false;
  const reveal = (): void => {
    thaw();
    relist();
  };
  return { trial, reveal };
}

/** Gives `target` to all instances that lack it, with their directories or with empty ones. */
export async function rollTo(platform: Platform, target: CheckedTarget): Promise<void> {
  const old = serviceOf(platform).filter(({ setup }) => setup.target !== target);
  platform.backupTarget = target;
  await (keepsVotes(platform.plan) || platform.draw.chance(500) ? deploy : roll)(platform, old);
  await platform.heal(serviceOf(platform));
}

/** The group must serve on, leave the `target` of another group alone, and say how to free it. */
export async function rollToStranger(platform: Platform, target: CheckedTarget): Promise<void> {
  const { group } = platform.checkers;
  const saved = target.backupNames;
  await rollTo(platform, target);
  await platform.pass(platform.draw.pick([5000, 80_000]));
  await demandWarning(platform, "move all files out of the target");
  const added = target.names.find((name) => name.includes(group.origin) && !saved.includes(name));
  if (added !== undefined) throw new Violation("I27", `${added} is in the target of a stranger`);
}

/** Cuts off a minority of the voters for long. With `onLoss: "continue"`, that would rightly make two groups. */
async function cutOffMinority(platform: Platform): Promise<void> {
  if (platform.plan.options.onLoss === "continue") return;
  await platform.heal();
  const { draw, voters } = platform;
  const apart = draw.some(voters, voters.length - quorum(voters.length));
  const dropped = draw.pick([[], apart]);
  await partition(platform, { apart, dropped, blind: [], staleMs: 0, startCount: 0 });
}

/** If the voters have different targets, the group must warn, and must not say that it has an arbiter. */
async function demandDifferenceTold(platform: Platform): Promise<void> {
  await settle(platform);
  if (new Set(platform.voters.map(({ setup }) => setup.target)).size === 1) return;
  await demandWarning(platform, "different backup targets");
  if (await passUntil(platform, noticeMs, () => !platform.running.some(reportsArbiter))) return;
  throw new WholeLivenessFailure(
    "not-reported",
    "a target that is not shared counts as the arbiter",
  );
}

/** Some instance of the service must soon have warned with the words `text`. */
export async function demandWarning(platform: Platform, text: string): Promise<void> {
  const isTold = ({ warnings }: AppProcess): boolean =>
    warnings.some(({ reason }) => reason.includes(text));
  if (await passUntil(platform, noticeMs, () => serviceOf(platform).some(isTold))) return;
  throw new WholeLivenessFailure("not-reported", `no instance warns with the words ${shown(text)}`);
}

/** Within `ms`, the target must have all writes so far, and be the arbiter if the options allow one. */
export async function demandProtection(
  platform: Platform,
  ms: number = noticeMs + (platform.plan.options.backupIntervalMs ?? 0),
): Promise<void> {
  const { plan, backupTarget, checkers } = platform;
  const keys = [...checkers.group.keys];
  const isSaved = (): boolean => {
    const saved = backupTarget.checker.keysOf(checkers.group);
    return saved !== undefined && keys.every((key) => saved.includes(key));
  };
  if (!(await passUntil(platform, ms, isSaved))) {
    throw new WholeLivenessFailure("not-healed", `the target lacks a new backup after ${ms} ms`);
  }
  const isArbiter = (): boolean => platform.running.every(reportsArbiter);
  if (hasArbiter(plan) && !(await passUntil(platform, noticeMs, isArbiter))) {
    throw new WholeLivenessFailure("not-healed", "the target does not become the arbiter");
  }
}

function reportsArbiter({ forming }: AppProcess): boolean {
  return forming?.arbiter?.kind === "target";
}
