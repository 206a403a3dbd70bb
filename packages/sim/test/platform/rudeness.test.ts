// The numbers are those of the pitfalls F1, F2 and so on in scripts/mutants/rows.ts.
import { at } from "@quorate/core";
import { expect, test } from "vitest";
import { longTest } from "../../../../scripts/suite/effort.ts";
import {
  crashBesideOne,
  drain,
  killApart,
  rollByKills,
  rollOutOfCrashesInTurns,
  rollOutOfCrashLoop,
  surgeByKills,
} from "../services/platform/episodes/rudeness.ts";
import type { Platform } from "../services/platform/platform.ts";
import { followersOf, formed, warningsOf } from "../platforms.ts";

const options = { backupIntervalMs: 60_000, onLoss: "auto" } as const;

/** Runs `episode`, and returns whether the group has had its majority throughout. */
async function servesThrough(
  platform: Platform,
  episode: (platform: Platform) => Promise<void>,
): Promise<boolean> {
  await platform.pass(1000);
  const beganMs = platform.now();
  await episode(platform);
  await platform.heal();
  return !platform.conditions.hadOutage(beganMs);
}

test("24: a rollout by kills swaps each voter within a second", async () => {
  const platform = await formed(3);
  const beganMs = platform.now();
  expect(await servesThrough(platform, rollByKills)).toBe(true);
  expect(platform.now() - beganMs).toBeLessThan(5000);
});

longTest("24: a rollout by kills waits for each swap if dead addresses are silent", async () => {
  const platform = await formed(3, { hasSilentAddresses: true });
  expect(await servesThrough(platform, rollByKills)).toBe(true);
});

longTest(
  "25: a new set whose old one is killed continues, and tells what may be lost",
  async () => {
    const dns = { lagMs: 5000, answerCountMax: 4, failurePerMille: 200 };
    const platform = await formed(3, { options, dns, hasSilentAddresses: true });
    await platform.pass(10_000);
    const [old, written] = [platform.running, [...platform.leader.group.keys]];
    await platform.ready(platform.start(3));
    platform.kill(old);
    await platform.pass(20_000);
    expect(warningsOf(...platform.running)).toContain("quorate continue");
    await platform.pass(40_000);
    expect(platform.running.some((process) => process.has("continued"))).toBe(false);
    platform.origins.mayBeContinued = true;
    await platform.heal();
    expect(warningsOf(...platform.running)).toMatch(/the writes of about the last \d+ s/);
    const keys = await platform.done(Promise.resolve(platform.leader.application?.keys()));
    expect([...(keys ?? [])]).toEqual(expect.arrayContaining(written));
  },
);

longTest("25: a survivor that has restarted continues too", async () => {
  const platform = await formed(3, { options });
  await platform.pass(5000);
  const { leader, running } = platform;
  platform.kill(running);
  platform.restart(leader, { address: leader.address });
  platform.origins.mayBeContinued = true;
  await platform.heal();
  expect(platform.leader.has("continued")).toBe(true);
});

longTest("25: a group whose members have all just moved continues too", async () => {
  const platform = await formed(4, { options });
  await platform.pass(5000);
  const { running, voters } = platform;
  platform.kill(running);
  await platform.ready(voters.map((process) => platform.restart(process)));
  platform.origins.mayBeContinued = true;
  await surgeByKills(platform);
  await platform.heal();
  expect(platform.running.some((process) => process.has("continued"))).toBe(true);
});

longTest("25: nobody continues by itself if a directory is said to last", async () => {
  const platform = await formed(2, { options: { ...options, expect: 2 } });
  await platform.ready([platform.startOne({ dataDirLasts: true })]);
  await platform.pass(5000);
  platform.kill(platform.running.slice(1));
  await platform.pass(100_000);
  expect(warningsOf(...platform.running)).toContain("quorate continue");
  expect(platform.origins.served).toHaveLength(1);
});

longTest("26: two of three are killed half a minute apart, and nothing is lost", async () => {
  const platform = await formed(3, { hasSilentAddresses: true });
  expect(await servesThrough(platform, killApart)).toBe(true);
});

longTest("27: a new version that crashes does not take down the one old instance", async () => {
  const platform = await formed(3, { hasThread: true });
  await crashBesideOne(platform);
  const newcomer = at(platform.running, 1);
  await platform.pass(30_000);
  expect(newcomer.isVoter).toBe(false);
  await platform.heal();
  expect(newcomer.isVoter).toBe(true);
});

longTest("28: a sound version is rolled out while all instances crash in a loop", async () => {
  const platform = await formed(3, { hasThread: true });
  const old = platform.running;
  platform.origins.mayBeContinued = true;
  await rollOutOfCrashLoop(platform);
  await platform.heal();
  expect(platform.running.filter((process) => old.includes(process))).toEqual([]);
});

for (const seed of [1, 2, 3]) {
  longTest(`28: a rollout ends with a majority after crashes in turns, seed ${seed}`, async () => {
    const platform = await formed(3, { seed, options });
    platform.origins.mayBeContinued = true;
    await rollOutOfCrashesInTurns(platform);
    await platform.heal();
    expect(platform.voters).toHaveLength(3);
  });
}

longTest("28: a learner takes over from a single voter that is killed", async () => {
  const platform = await formed(3, { options });
  await platform.stop(followersOf(platform));
  const { leader } = platform;
  await platform.ready([platform.startOne()]);
  platform.kill([leader]);
  platform.origins.mayBeContinued = true;
  await platform.heal();
  expect(platform.leader.has("continued")).toBe(true);
});

longTest("29: all are evicted together, and wait for replacements that start later", async () => {
  const platform = await formed(3);
  await drain(platform);
  await platform.heal();
  expect(platform.running.some((process) => process.has("founded"))).toBe(false);
});

longTest(
  "29: evicted voters wait for their replacements through a time without a leader",
  async () => {
    const platform = await formed(3);
    const old = platform.running;
    for (const process of old) process.stop();
    await platform.pass(1000);
    for (const process of old.slice(1)) process.pause(10_000);
    await platform.pass(12_000);
    expect(platform.running).toEqual(old);
    await platform.heal(platform.start(3));
  },
);

longTest("29: only the last instances wait, and not for ever", async () => {
  const platform = await formed(3);
  const beganMs = platform.now();
  await platform.stop(followersOf(platform));
  expect(platform.now() - beganMs).toBeLessThan(1000);
  const { leader } = platform;
  await platform.stop([leader]);
  expect(warningsOf(leader)).toContain("has waited 25 s for another instance");
});
