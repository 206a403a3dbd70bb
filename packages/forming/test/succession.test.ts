import { at } from "@quorate/core";
import { describe, expect, test } from "vitest";
import { longTest } from "../../../scripts/suite/effort.ts";
import { Folder } from "../src/folder.ts";
import { group, lossWaitMs } from "./arbitrated.ts";
import { reasonsOf, saved } from "./backed-up.ts";
import { MemoryTarget } from "./memory-target.ts";
import { kindsOf, type Process, replicaOf, World } from "./world.ts";

const arbiterOf = ({ instance }: Process): string | undefined => instance.status().arbiter?.kind;
const warningsOf = (all: readonly Process[]): string => all.flatMap(reasonsOf).join("\n");

/** Copies the files of `target` that match `pattern`, and lets a trial group restore them. */
async function tried(target: MemoryTarget, pattern: RegExp): Promise<MemoryTarget> {
  const backupTarget = new MemoryTarget(
    new Map([...target.files].filter(([name]) => pattern.test(name))),
  );
  const elsewhere = new World();
  await elsewhere.leave(
    await elsewhere.joined(1, { backupTarget, onLoss: "auto", lossWaitMs, expect: 1 }),
  );
  return backupTarget;
}

describe("a target in which a trial has run", () => {
  test.each([/^backup/, /./])(
    "on copies of %s does not replace the group that moves there",
    async (pattern) => {
      const { world, target, add, ready, all, leader } = await group();
      await saved(world, target, leader);
      const backupTarget = await tried(target, pattern);
      const names = [...backupTarget.files.keys()];
      await world.write(leader, "b");
      await world.run(5000);
      const moved = all.map(() => add({ backupTarget, backupSetting: "new" }));
      await ready(moved);
      await world.leave(all);
      await world.run(8000);
      expect([await world.read(moved[0]), [...backupTarget.files.keys()]]).toEqual(["ab", names]);
      expect(warningsOf(moved)).toContain("move all files out of the target");
      backupTarget.files.clear();
      await world.until(() => moved.every((one) => arbiterOf(one) === "target"), 100);
      await saved(world, backupTarget, moved[0]);
    },
  );

  longTest("misleads a member that was down only until it meets its group", async () => {
    const { world, target, add, ready, leader, third } = await group();
    await saved(world, target, leader);
    const disk = world.kill(third.pid).main;
    const backupTarget = await tried(target, /./);
    await world.run(5000);
    world.split([third.address]);
    const back = add({ disk, address: third.address, backupTarget });
    await world.run(4000);
    const { state } = await world.done(Folder.open(disk.afterKill()));
    expect(state).toMatchObject({ isReplaced: true });
    world.split([]);
    await ready([back]);
    await world.write(back, "b");
    expect([await world.read(leader), kindsOf(back)]).toEqual(["ab", ["joined"]]);
  });
});

test("a group and one that was seeded from its backup meet, and both keep their data", async () => {
  const { world, target, add, ready, all, leader } = await group();
  await saved(world, target, leader);
  const { discover } = world;
  world.discover = () => [];
  await world.run(4000);
  const staging = add({ expect: 1, backupTarget: await tried(target, /^backup/) });
  await ready([staging]);
  await world.write(leader, "p");
  await world.write(staging, "s");
  world.discover = discover;
  await world.run(15_000);
  expect([await world.read(leader), await world.read(staging)]).toEqual(["ap", "as"]);
  expect(warningsOf(all)).toContain("both keep their data");
});

longTest("a target for each voter is no arbiter, whoever has led", async () => {
  const world = new World();
  const all = [1, 2, 3].flatMap(() =>
    world.add(1, { backupTarget: new MemoryTarget(), onLoss: "auto", lossWaitMs }),
  );
  await world.until(() => all.every((one) => one.replica), 100);
  for (const replica of all.map(replicaOf)) {
    await world.done(replica.transferLeadership(replica.id));
    await world.run(5000);
    expect(all.map(arbiterOf)).toEqual(["none", "none", "none"]);
  }
  expect(warningsOf(all)).toMatch(
    /different backup targets: the backup target of host-\d:7001 and host-\d/,
  );
  world.split([at(all, 2).address]);
  await world.run(3 * lossWaitMs);
  await world.write(all[0], "a");
  expect(all.flatMap(kindsOf)).not.toContain("continued");
});

longTest(
  "a majority that restarts with a fresh copy of its target gets no lease there",
  async () => {
    const { world, target, add, leader, second, third } = await group();
    await world.run(3000);
    world.split([third.address]);
    const backupTarget = new MemoryTarget(new Map(target.files));
    const back = [leader, second].map(({ pid, address }) =>
      add({ disk: world.kill(pid).main, address, backupTarget, backupSetting: "copy" }),
    );
    await world.until(() => kindsOf(third).includes("continued"), 100);
    expect(back.flatMap(kindsOf)).toEqual([]);
  },
);

longTest(
  "a voter that restarts with a fresh copy of its target does not take that over",
  async () => {
    const { world, target, add, third } = await group();
    await world.run(3000);
    world.split([third.address]);
    const backupTarget = new MemoryTarget(new Map(target.files));
    const back = add({
      disk: world.kill(third.pid).main,
      address: third.address,
      backupTarget,
      backupSetting: "copy",
    });
    await world.run(3 * lossWaitMs);
    expect(kindsOf(back)).toEqual([]);
  },
);

longTest(
  "an emptied target causes one warning and a backup at once, and is an arbiter again",
  async () => {
    const { world, target, all, leader, second, third } = await group({
      backupIntervalMs: 3_600_000,
    });
    await world.run(3000);
    target.files.clear();
    await world.run(8000);
    expect([target.backups.length, warningsOf(all).match(/has been emptied/g)?.length]).toEqual([
      1, 1,
    ]);
    for (const { pid } of [leader, second]) world.kill(pid);
    await world.until(() => kindsOf(third).includes("continued"), 100);
  },
);

test("a target that has lost only its backups gets a new one at once", async () => {
  const { world, target, all } = await group({ backupIntervalMs: 3_600_000 });
  await world.run(3000);
  for (const { name } of target.backups) target.files.delete(name);
  await world.run(3000);
  expect(target.backups).toHaveLength(1);
  expect(warningsOf(all)).toContain("has been emptied");
});

describe("a group that was continued by an order while its target was down", () => {
  async function continued() {
    const { world, wayOf, leader, second, third, ...rest } = await group();
    const disks = [leader, second].map(({ pid, address }) => ({
      disk: world.kill(pid).main,
      address,
    }));
    wayOf(third).fail();
    await world.run(10_000);
    await world.done(third.instance.continue());
    await world.write(third, "o");
    /** The old voters elect a leader, without the target, before they meet the new group. */
    const wake = async (): Promise<Process[]> => {
      world.split([third.address]);
      const back = disks.map((given) => rest.add(given));
      for (const one of back) wayOf(one).fail();
      await world.run(8000);
      world.split([]);
      await world.run(8000);
      return back;
    };
    return { world, third, wake, way: wayOf(third), ...rest };
  }

  test("keeps its state in the target if it ends before it has won the claim", async () => {
    const { world, target, third, way } = await continued();
    way.repair();
    await world.leave([third]);
    expect(warningsOf([third])).toContain(
      [...target.files.keys()].find((name) => name.endsWith(".abandoned")),
    );
  });

  for (const when of ["before", "after"]) {
    longTest(`keeps its writes if the old voters wake ${when} it has won the claim`, async () => {
      const { world, target, ready, third, wake, way } = await continued();
      const early = when === "before" ? await wake() : undefined;
      way.repair();
      await saved(world, target, third);
      const back = early ?? (await wake());
      await ready(back);
      expect(await world.read(back[0])).toBe("ao");
      expect(kindsOf(third)).not.toContain("yielded");
    });
  }
});

longTest(
  "machines that wake from a suspension acknowledge nothing beside their successor",
  async () => {
    const { world, wayOf, attempt, leader, second, third } = await group();
    await world.run(3000);
    world.split([third.address]);
    const wakes = [leader, second].map(({ pid }) => world.clockOf(pid).suspend());
    await world.until(() => kindsOf(third).includes("continued"), 100);
    for (const one of [leader, second]) wayOf(one).fail();
    for (const wake of wakes) wake();
    expect([await attempt(leader), await attempt(second)]).toEqual(["unavailable", "unavailable"]);
  },
);
