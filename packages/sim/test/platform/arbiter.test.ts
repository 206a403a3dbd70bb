// The numbers are those of the pitfalls F1, F2 and so on in scripts/mutants/rows.ts.
import { at } from "@quorate/core";
import type { FormingOptions } from "@quorate/runtime";
import { expect, test } from "vitest";
import { longTest } from "../../../../scripts/suite/effort.ts";
import { endAll, startAfresh } from "../services/platform/episodes/backups.ts";
import { partition } from "../services/platform/episodes/confusion.ts";
import {
  crashInTurns,
  loseMachines,
  loseVoterAndTarget,
  replaceUnseen,
  shareTarget,
} from "../services/platform/episodes/misleading.ts";
import {
  leaveStraggler,
  putDisksBack,
  returnAfterRelease,
  returnLate,
} from "../services/platform/episodes/old-directories.ts";
import { giveOrder } from "../services/platform/episodes/recovery.ts";
import { settle } from "../services/platform/episodes/steps.ts";
import type { Platform } from "../services/platform/platform.ts";
import { followersOf, formed, poll, warningsOf, writesWithin } from "../platforms.ts";

const target = { backupIntervalMs: 10_000, onLoss: "auto" } as const;
const stopping = { ...target, onLoss: "stop" } as const;
const withAndWithout = [
  ["with a target", target],
  ["without a target", {}],
] as const;

/** Three instances, one of which has the lead. Each scenario counts the groups that follow theirs. */
async function service(options: FormingOptions): Promise<Platform> {
  const platform = await formed(3, { options, taskBlockMs: 0 });
  platform.origins.mayBeContinued = true;
  return platform;
}

/** Heals the service, and returns how many groups have served. */
async function groupCountOf(platform: Platform): Promise<number> {
  await platform.heal();
  return platform.origins.served.length;
}

for (const [what, options, fault] of [
  ["serve on without a target", {}, undefined],
  ["serve on with their target", target, undefined],
  ["stop before the third takes the target", target, "unreachable"],
] as const) {
  longTest(`36: two that are cut off with frozen answers, and deleted, ${what}`, async () => {
    const platform = await service(options);
    const apart = [platform.leader, at(followersOf(platform), 0)];
    const how = { apart, dropped: apart, frozen: apart, blind: [], staleMs: 0, startCount: 2 };
    await partition(platform, { ...how, ...(fault && { target: [fault, apart] }) });
    expect(await groupCountOf(platform)).toBe(fault === undefined ? 1 : 2);
    expect(platform.leader.group).toBe(platform.origins.served.at(-1));
  });
}

for (const [what, options] of withAndWithout) {
  longTest(
    `37: a majority serves beside a listed dead machine while discovery fails, ${what}`,
    async () => {
      const platform = await service(options);
      await settle(platform);
      await loseMachines(platform, [platform.leader], 40_000);
      expect(await groupCountOf(platform)).toBe(1);
      expect(platform.counts.has("ordered")).toBe(false);
    },
  );
}

longTest(
  "38: the last backup of those that worked on prevails over a straggler's log",
  async () => {
    const platform = await service(target);
    await leaveStraggler(platform);
    expect(await groupCountOf(platform)).toBe(2);
    expect(platform.counts.has("ordered")).toBe(false);
  },
);

for (const [what, options] of withAndWithout) {
  longTest(
    `39: the stalest directory returns first, and waits for the others, ${what}`,
    async () => {
      const platform = await service(options);
      await returnLate(platform, "stalest", 100_000);
      expect(await groupCountOf(platform)).toBe(1);
    },
  );
}

for (const [what, options] of [
  ["with auto", target],
  ["with stop", stopping],
] as const) {
  longTest(
    `39: an empty instance just before the directories restores nothing, ${what}`,
    async () => {
      const platform = await service(options);
      await returnLate(platform, "empty", 8000);
      expect(await groupCountOf(platform)).toBe(1);
    },
  );
}

longTest("40: with stop, a group that is cut off from everything is not replaced", async () => {
  const platform = await service(stopping);
  await replaceUnseen(platform, "unreachable");
  expect(await groupCountOf(platform)).toBe(1);
});

longTest(
  "40: with auto it is replaced, gives way, and leaves its state in the target",
  async () => {
    const platform = await service(target);
    const old = platform.running;
    await replaceUnseen(platform, "unreachable");
    expect(await groupCountOf(platform)).toBe(2);
    const kept = platform.backupTarget.names.filter((name) => name.endsWith(".snap.abandoned"));
    expect(kept).not.toEqual([]);
    expect(warningsOf(...old)).toContain(kept[0]);
  },
);

for (const [fault, ms, count] of [
  ["refusing", 40_000, 1],
  ["read-only", 100_000, 3],
] as const) {
  longTest(`41: another deployment does not take a target that was ${fault}`, async () => {
    const platform = await service(target);
    await shareTarget(platform, fault, ms, count);
    await startAfresh(platform, 1, await endAll(platform, "signal"));
    expect(await groupCountOf(platform)).toBe(2);
  });
}

test("42: the survivor of two dead machines that stay listed serves within lossWaitMs and 15 s", async () => {
  const platform = await service(target);
  await settle(platform);
  const beganMs = platform.now();
  await loseMachines(platform, [platform.leader, at(followersOf(platform), 0)], 0);
  expect(platform.now() - beganMs).toBeGreaterThan(60_000);
  expect(platform.now() - beganMs).toBeLessThan(75_000);
  expect(await groupCountOf(platform)).toBe(2);
});

longTest("42: without a target, that survivor waits for the command", async () => {
  const platform = await formed(3);
  await loseMachines(platform, followersOf(platform), 60_000);
  expect([await groupCountOf(platform), platform.counts.get("ordered")]).toEqual([2, 1]);
});

longTest("42: a newcomer gets to serve beside three that crash in turns", async () => {
  const platform = await service(target);
  await crashInTurns(platform);
  expect(await groupCountOf(platform)).toBeGreaterThan(1);
});

longTest("43: after all disks are put back, fences grow, and later backups are kept", async () => {
  const platform = await formed(3, { options: target, takesLocks: true, jobs: [poll] });
  await putDisksBack(platform);
  const newest = at(platform.backupTarget.backupNames, 0);
  await platform.heal();
  await platform.pass(110_000);
  expect(platform.backupTarget.backupNames).toContain(newest);
  platform.checkers.finish();
});

for (const [when, gapMs] of [
  ["before", -31_000],
  ["after", 31_000],
] as const) {
  longTest(`44: a majority serves on if it loses its target well ${when} a voter`, async () => {
    const platform = await service(target);
    await loseVoterAndTarget(platform, "late", gapMs);
    expect(await groupCountOf(platform)).toBe(1);
  });
}

longTest("44: a voter that has waived its right leaves the target to the majority", async () => {
  const platform = await service(target);
  await settle(platform);
  platform.setTargetFault("refusing");
  await platform.pass(31_000);
  const apart = [platform.leader, at(followersOf(platform), 0)];
  const how = { apart, dropped: apart, blind: [], staleMs: 0, startCount: 2 };
  await partition(platform, { ...how, target: ["refusing", apart] });
  expect(await groupCountOf(platform)).toBe(1);
});

longTest("44: a majority that loses both at once pauses, and the command resumes it", async () => {
  const platform = await service(target);
  await settle(platform);
  platform.conditions.beginOutage();
  platform.kill([platform.leader], "power");
  platform.setTargetFault("unreachable");
  await platform.pass(31_000);
  expect(await writesWithin(platform, 15_000)).toBe(false);
  await giveOrder(platform, at(followersOf(platform), 0));
  expect(await writesWithin(platform, 7000)).toBe(true);
});

longTest(
  "45: a group that has released its claim does not serve again without the target",
  async () => {
    const platform = await service(target);
    await returnAfterRelease(platform, "unreachable");
    expect(await groupCountOf(platform)).toBe(2);
  },
);

longTest("45: the claim is released only by the last of the voters that leave", async () => {
  const platform = await service(target);
  const { running, leader, backupTarget } = platform;
  const last = at(followersOf(platform), 0);
  for (const process of running) process.stop();
  await platform.pass(24_000);
  last.pause(4000);
  await platform.stop(running.filter((process) => process !== last));
  expect([last.life.isAlive, backupTarget.checker.hasReleased(leader.group)]).toEqual([
    true,
    false,
  ]);
  await platform.stop([last]);
  expect(backupTarget.checker.hasReleased(leader.group)).toBe(true);
});

longTest("a call that is carried out does not wait for a permit beyond its timeout", async () => {
  const platform = await formed(3, { options: { ...target, lossWaitMs: 12_000 }, delayUs: 40_000 });
  await settle(platform);
  platform.conditions.beginOutage();
  platform.kill(followersOf(platform).slice(1), "power");
  platform.setTargetFault("unreachable");
  const { server } = platform.leader;
  const errors: unknown[] = [];
  // Writes overlap until the lease has run out, so one of them is committed just after that.
  for (let count = 0; count < 160; count++) {
    server?.raw
      .write({ kind: "put", key: "key", value: "1" }, { timeoutMs: 400 })
      .catch((error: unknown) => errors.push(error));
    await platform.pass(50);
  }
  expect(errors).toContainEqual(expect.objectContaining({ outcome: "unknown" }));
});
