// The numbers are those of the pitfalls F1, F2 and so on in scripts/mutants/rows.ts.
import { at } from "@quorate/core";
import { expect, test } from "vitest";
import { longTest } from "../../../../scripts/suite/effort.ts";
import { followersOf, formed, poll, warningsOf, writesWithin } from "../platforms.ts";
import type { Platform } from "../services/platform/platform.ts";

const continuing = { onLoss: "continue", lossWaitMs: 20_000 } as const;
const coordinating = { takesLocks: true, jobs: [{ ...poll, periodMs: 3000 }] };

/** Waits until the group of the leader has given out a revision, a fence and a slot from now on. */
async function coordinate(platform: Platform): Promise<void> {
  const { checkers, leader, now } = platform;
  const { slots } = at([...checkers.jobs.values()], 0);
  const sinceMs = now();
  const hasGiven = (): boolean =>
    [checkers.revisions, checkers.lock.fences, slots].every(
      (growth) => growth.highest(leader.group, Infinity) > growth.highest(leader.group, sinceMs),
    );
  expect(await platform.pass(30_000, hasGiven)).toBe(true);
}

test("17: after all are gone with their folders, each founder warns of an empty store", async () => {
  const platform = await formed(3);
  await platform.stop(platform.running);
  platform.origins.mayBeNew = true;
  const fresh = platform.start(3);
  await platform.heal();
  for (const process of fresh) {
    expect(process.has("founded")).toBe(true);
    expect(warningsOf(process)).toContain("their data is lost");
  }
});

longTest(
  "3: empty instances beside the survivor of three found nothing, and say what to do",
  async () => {
    const platform = await formed(3, { options: { onLoss: "stop" } });
    const [survivor, dead] = [platform.leader, followersOf(platform)];
    platform.kill(dead);
    const fresh = platform.start(3);
    await platform.pass(100);
    expect(await writesWithin(platform, 70_000)).toBe(false);
    expect(fresh.flatMap(({ events }) => events)).toEqual([]);
    for (const process of [survivor, ...fresh]) {
      expect(warningsOf(process)).toContain("quorate continue");
    }
    platform.restart(at(dead, 0));
    await platform.heal();
  },
);

longTest("17: the survivor with the best log continues, and not before its time", async () => {
  const platform = await formed(4, { options: continuing });
  const { leader: best, running } = platform;
  const { group } = best;
  const behind = running.filter(({ isVoter }) => !isVoter);
  platform.split(behind);
  expect(await writesWithin(platform, 7000)).toBe(true);
  platform.kill(followersOf(platform));
  // Until it steps down, the leader would bring the learner up to date.
  await platform.pass(3000);
  platform.split([]);
  await platform.pass(16_000);
  platform.origins.mayBeNew = true;
  await platform.heal();
  expect(running.filter((process) => process.has("continued"))).toEqual([best]);
  expect(warningsOf(best)).toContain("has lost its majority, and this instance continues");
  const keys = await platform.done(Promise.resolve(at(behind, 0).application?.keys()));
  expect([...(keys ?? [])]).toEqual(expect.arrayContaining(group.keys));
});

longTest(
  "17: a minority that has continued yields to the majority that was only cut off",
  async () => {
    const platform = await formed(3, { options: continuing });
    const { leader } = platform;
    const { origin } = leader;
    platform.origins.mayBeNew = true;
    platform.split([leader]);
    expect(await platform.pass(40_000, () => platform.origins.served.length === 2)).toBe(true);
    platform.split([]);
    await platform.heal();
    expect(leader.origin).toBe(origin);
  },
);

longTest(
  "18: a founded group begins above all revisions, fences and slots of the last",
  async () => {
    const platform = await formed(3, coordinating);
    await coordinate(platform);
    platform.kill(platform.running);
    platform.origins.mayBeNew = true;
    platform.start(3);
    await platform.heal();
    await coordinate(platform);
  },
);

longTest("18: so does one that is continued from a log that was behind", async () => {
  const platform = await formed(3, { ...coordinating, options: continuing });
  const behind = at(followersOf(platform), 0);
  platform.split([behind]);
  await coordinate(platform);
  await platform.pass(6000);
  platform.kill(platform.running.filter((process) => process !== behind));
  platform.origins.mayBeNew = true;
  await platform.heal();
  await coordinate(platform);
});

longTest("18: so does that one if its instance dies as soon as it has continued", async () => {
  const platform = await formed(3, { ...coordinating, options: continuing });
  const behind = at(followersOf(platform), 0);
  platform.split([behind]);
  await coordinate(platform);
  await platform.pass(6000);
  platform.kill(platform.running.filter((process) => process !== behind));
  platform.origins.mayBeNew = true;
  await platform.pass(40_000, () => behind.has("continued"));
  platform.kill([behind]);
  platform.restart(behind);
  await platform.heal();
  await coordinate(platform);
});

longTest("19: stale machines that wake up first do not lead", async () => {
  const platform = await formed(3);
  const stale = followersOf(platform);
  for (const process of stale) {
    platform.kill([process], "power");
    platform.startOne();
    await platform.heal();
  }
  const current = platform.running;
  platform.kill(current, "power");
  const early = stale.map((process) => platform.restart(process));
  await platform.pass(15_000);
  expect(early.flatMap(({ events }) => events)).toEqual([]);
  for (const process of current) platform.restart(process);
  await platform.heal();
});
