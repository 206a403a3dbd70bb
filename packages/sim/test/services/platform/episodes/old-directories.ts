// Episodes in which directories have older data than other directories, or than the backup target.
import { assert } from "@quorate/core";
import { hasTarget, keepsVotes } from "../plan.ts";
import type { Platform } from "../platform.ts";
import { type TargetFault, writeFaults } from "../ports/backup-target.ts";
import type { AppProcess } from "../process.ts";
import { recover } from "./recovery.ts";
import { addressesOf, restartInPlace, settle } from "./steps.ts";

/** One instance is cut off. The others work on, and leave with a last backup, which must prevail. */
export async function leaveStraggler(platform: Platform): Promise<void> {
  const { draw, plan } = platform;
  if (!hasTarget(plan) || keepsVotes(plan) || plan.options.onLoss === "continue") return;
  const { group } = platform.leader;
  const straggler = await leaveBehind(platform);
  const others = platform.running.filter((process) => process !== straggler);
  const keys = [...group.keys];
  platform.origins.mayBeContinued = true;
  await platform.stop(others, draw.pick([0, 300]));
  platform.split([]);
  await recover(platform);
  straggler.group.inherit(keys);
  platform.start(others.length);
}

/** All are killed. The `first` to start is alone for `aloneMs`, and then the other directories return. */
export async function returnLate(
  platform: Platform,
  first: "stalest" | "empty" | "new-set" = platform.draw.pick(["stalest", "empty", "new-set"]),
  aloneMs: number = platform.draw.pick([8000, 61_000, 100_000]),
): Promise<void> {
  const stalest = await leaveBehind(platform);
  const old = platform.running;
  platform.kill(old);
  platform.split([]);
  await platform.pass(40_000);
  platform.origins.mayBeNew ||= first === "new-set" && !hasTarget(platform.plan);
  if (first === "stalest") restartInPlace(platform, stalest);
  else platform.start(first === "empty" ? 1 : 3);
  await platform.pass(aloneMs);
  for (const process of old) {
    if (first !== "stalest" || process !== stalest) restartInPlace(platform, process);
  }
}

/** All directories are put back from a snapshot of the disks. Only a backup target can show that. */
export async function putDisksBack(platform: Platform): Promise<void> {
  const { draw, plan, origins } = platform;
  if (!hasTarget(plan)) return;
  await settle(platform);
  const { running: old, leader } = platform;
  const keys = [...leader.group.keys];
  const images = old.map(({ setup: { folder } }) => {
    assert(folder !== undefined, "a member has a directory");
    return { folder, memory: folder.memory.afterKill() };
  });
  await platform.pass(draw.pick([25_000, 70_000]));
  platform.kill(old);
  await platform.pass(draw.pick([1000, 40_000]));
  for (const { folder, memory } of images) folder.memory = memory;
  origins.rewind(leader.group).inherit(keys);
  for (const process of old) restartInPlace(platform, process);
}

/** All leave, and restart with their directories but without the target, unseen by a set that restores. */
export async function returnAfterRelease(
  platform: Platform,
  fault: TargetFault = platform.draw.pick(writeFaults),
): Promise<void> {
  const { dns, draw, plan } = platform;
  if (!hasTarget(plan)) return;
  await settle(platform);
  const old = platform.running;
  await platform.stop(old, draw.pick([0, 300]));
  const returned = old.map((process) => restartInPlace(platform, process));
  const addresses = addressesOf(returned);
  platform.split(returned);
  platform.setTargetFault(fault, returned);
  const [thaw, relist] = [dns.freeze(addresses, addresses), dns.hide(addresses)];
  platform.origins.mayBeContinued = true;
  platform.start(3);
  await platform.pass(40_000);
  thaw();
  relist();
  platform.setTargetFault(undefined);
  platform.split([]);
}

/** Cuts a voter off while the others work on, and returns it. */
async function leaveBehind(platform: Platform): Promise<AppProcess> {
  await settle(platform);
  const voter = platform.draw.pick(platform.voters);
  platform.split([voter]);
  await platform.pass(18_000);
  return voter;
}
