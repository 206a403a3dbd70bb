// @module-tag long
// The numbers are those of the pitfalls F1, F2 and so on in scripts/mutants/rows.ts.
import { at, expected } from "@quorate/core";
import { expect, test } from "vitest";
import { longTest, sized } from "../../../../scripts/suite/effort.ts";
import type { PlatformPlan } from "../services/platform/plan.ts";
import { keyPrefix } from "../services/platform/checkers/origins.ts";
import { endAll, startAfresh } from "../services/platform/episodes/backups.ts";
import type { Platform } from "../services/platform/platform.ts";
import { targetFaults } from "../services/platform/ports/backup-target.ts";
import { findingsOf, formed, poll, warningsOf, writesWithin } from "../platforms.ts";

/** Three instances that write, and have saved some of that. */
async function backedUp(
  backupIntervalMs: number,
  plan: Partial<PlatformPlan> = {},
): Promise<Platform> {
  const platform = await formed(3, {
    ...plan,
    options: { backupIntervalMs, onLoss: "auto", lossWaitMs: 20_000, ...plan.options },
  });
  await platform.pass(6000);
  return platform;
}

longTest(
  "34: after all are killed, at most an interval is lost, and no slot runs twice",
  async () => {
    const platform = await backedUp(2000, { takesLocks: true, jobs: [poll] });
    const keys = await endAll(platform, "kill");
    expect(keys.length).toBeGreaterThan(0);
    await startAfresh(platform, 3, keys);
    await platform.pass(15_000);
    expect(warningsOf(...platform.running)).toMatch(/from a backup that is \d+ s old/);
    platform.checkers.finish();
  },
);

longTest.each(
  sized(
    [{ drains: false, hasThread: false, exitPerMille: 0 }],
    [true, false].flatMap((drains) => [
      { drains, hasThread: false, exitPerMille: 0 },
      { drains, hasThread: true, exitPerMille: drains ? 1000 : 0 },
    ]),
  ),
)("34: scaling to zero and back to one loses nothing: %j", async (plan) => {
  const platform = await backedUp(3_600_000, plan);
  const keys = await endAll(platform, "signal");
  const beganMs = platform.now();
  await startAfresh(platform, 1, keys);
  expect(at(platform.running, 0).readyMs - beganMs).toBeLessThan(10_000);
});

/** Stops all instances, which write until they end. Returns the keys that were acknowledged. */
async function stopWhileWriting(
  platform: Platform,
  onTime: (ms: number) => void,
): Promise<string[]> {
  const [all, keys]: [Platform["running"], string[]] = [platform.running, []];
  for (const process of all) process.stop();
  for (let ms = 0; all.some(({ life }) => life.isAlive); ms += 100) {
    onTime(ms);
    for (const { name, life, application, isExiting } of all) {
      if (!life.isAlive || isExiting) continue;
      const key = `${keyPrefix}${name}/last-${ms}`;
      application?.store.put(key, ms).then(() => keys.push(key), expected);
    }
    await platform.pass(100);
  }
  platform.origins.mayBeNew = true;
  return keys;
}

longTest.each(
  sized([false], [false, true]).flatMap((hasThread) =>
    sized([2000], [2000, 10_000]).map((leaveWaitMs) => ({ hasThread, leaveWaitMs })),
  ),
)(
  "34: the last backup has every write after an outage of 8 s: %j",
  async ({ hasThread, leaveWaitMs }) => {
    const platform = await backedUp(3_600_000, { hasThread, options: { leaveWaitMs } });
    platform.setTargetFault("refusing");
    const keys = await stopWhileWriting(platform, (ms) => {
      if (ms === 8000) platform.setTargetFault(undefined);
    });
    platform.setTargetFault(undefined);
    expect(keys.length).toBeGreaterThan(10);
    await startAfresh(platform, 3, keys);
  },
);

test("34: with a short leaveWaitMs, the claim is released within a grace period of 5 s", async () => {
  const platform = await backedUp(3_600_000, { options: { leaveWaitMs: 2000 } });
  const { group } = platform.leader;
  const keys = await stopWhileWriting(platform, (ms) => expect(ms).toBeLessThan(5000));
  expect(platform.backupTarget.checker.hasReleased(group)).toBe(true);
  await startAfresh(platform, 1, keys);
});

longTest(
  "34: instances that are killed a second after their signal have saved all that came before",
  async () => {
    const platform = await backedUp(3_600_000, { drains: true });
    const keys = [...platform.leader.group.keys];
    for (const process of platform.running) process.stop();
    await platform.pass(1000);
    platform.kill(platform.running);
    platform.origins.mayBeNew = true;
    await startAfresh(platform, 3, keys);
  },
);

longTest(
  "34: instances that cannot see a running group do not found another from its backup",
  async () => {
    const platform = await backedUp(60_000);
    const old = platform.running;
    platform.split(old);
    const fresh = platform.start(3);
    await platform.pass(90_000);
    expect(fresh.flatMap(({ events }) => events)).toEqual([]);
    platform.split([]);
    await platform.heal();
  },
);

longTest.each(targetFaults.filter((fault) => sized(fault === "unreachable", true)))(
  "35: a group serves on beside a target that is %s, and nobody founds without it",
  async (fault) => {
    const platform = await backedUp(2000);
    platform.setTargetFault(fault);
    await platform.pass(40_000);
    expect(await writesWithin(platform, 5000)).toBe(true);
    const findings = fault === "slow" ? [] : ["backup_failing"];
    expect(platform.running.map(findingsOf)).toEqual([findings, findings, findings]);
    await endAll(platform, "kill");
    const fresh = platform.start(3);
    await platform.pass(45_000);
    expect(fresh.some((process) => process.has("founded"))).toBe(fault === "slow");
    platform.setTargetFault(undefined);
    await platform.heal();
  },
);

longTest.each(sized(["changed"] as const, ["cut", "changed"] as const))(
  "35: a founding passes over a newest backup that is %s",
  async (how) => {
    const platform = await backedUp(2000);
    await endAll(platform, "signal");
    platform.backupTarget.tear(at(platform.backupTarget.backupNames, 0), how);
    await startAfresh(platform, 3, []);
    expect(warningsOf(...platform.running)).toContain("the newest backup is damaged");
  },
);
