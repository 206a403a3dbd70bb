// @module-tag long
import { at } from "@quorate/core";
import { describe, expect, test } from "vitest";
import { longTest, sampled } from "../../../scripts/suite/effort.ts";
import { decodeClaim, encodeClaim } from "../src/backup/layout.ts";
import { group, lossWaitMs } from "./arbitrated.ts";
import { backedUp, reasonsOf, saved } from "./backed-up.ts";
import { MemoryTarget } from "./memory-target.ts";
import { kindsOf, type Process, replicaOf } from "./world.ts";

function failingTarget(): MemoryTarget {
  const target = new MemoryTarget();
  target.fail();
  return target;
}

describe("new instances with different targets", () => {
  /** A group has written "a" and "b", and has ended. `stale` has only a backup of "a". */
  async function ended() {
    const { world, target, options } = backedUp();
    const old = await world.joined(1, { expect: 1, ...options });
    await world.write(old[0], "a");
    await saved(world, target, old[0]);
    const stale = new MemoryTarget(
      new Map([...target.files].filter(([name]) => name.endsWith(".snap"))),
    );
    await world.write(old[0], "b");
    await world.leave(old);
    const startThree = (place: number, backupTarget: MemoryTarget | undefined): Process[] =>
      [0, 1, 2].flatMap((each) =>
        world.add(1, each === place ? { ...options, backupTarget } : options),
      );
    return { world, target, stale, startThree };
  }

  // In one of the three places, the odd instance has the lowest token.
  describe.each([0, 1, 2])("in place %i", (place) => {
    test.each(
      sampled(
        [
          ["an empty target", () => new MemoryTarget()],
          ["a target that fails", failingTarget],
          ["no target", () => undefined],
        ],
        1,
      ),
    )("restore the backup if one has %s", async (_, newTarget) => {
      const { world, startThree } = await ended();
      const all = startThree(place, newTarget());
      await world.until(() => all.every((one) => one.replica), 100);
      expect(await world.read(all[place])).toBe("ab");
    });

    longTest("let a person choose between two backups", async () => {
      const { world, target, stale, startThree } = await ended();
      const all = startThree(place, stale);
      const chosen = at(all, (place + 1) % 3);
      // Neither an outage before the first reading nor a long one after it hides the newer backup.
      for (const outageMs of [3000, 8000]) {
        target.fail();
        await world.run(outageMs);
        target.repair();
        await world.run(7000);
      }
      expect(all.flatMap(kindsOf)).toEqual([]);
      expect(reasonsOf(chosen).join()).toContain("in the instance whose backup is to be restored");
      await world.done(chosen.instance.continue());
      expect(await world.read(chosen)).toBe("ab");
    });

    test("found no group while one cannot tell whether there is a backup", async () => {
      const { world, options } = backedUp();
      const all = [0, 1, 2].flatMap((each) =>
        world.add(1, each === place ? { backupTarget: failingTarget() } : options),
      );
      await world.run(8000);
      expect(all.flatMap(kindsOf)).toEqual([]);
      expect(reasonsOf(all[place]).join()).toContain("no route");
    });
  });
});

test("the wait for a claim in one target does not count for a claim of that number in another", async () => {
  const { world, target, add, all } = await group();
  for (const { pid } of all) world.kill(pid);
  const former = new MemoryTarget(new Map(target.files));
  former.change([...former.files.keys()].toSorted().at(-1), (bytes) => {
    const claim = decodeClaim(bytes);
    return encodeClaim({ ...claim, lease: claim.lease && { ...claim.lease, round: 1 } });
  });
  const early = add({ backupTarget: former });
  await world.run(lossWaitMs + 3000);
  const late = add();
  await world.run(4000);
  expect(early.instance.status().waitsFor).toContain("Start more instances");
  expect(late.instance.status().waitsFor).toContain("may still be running");
});

describe("a group that moves to another target", () => {
  test.each([
    ["is empty", () => new MemoryTarget()],
    ["cannot be read", failingTarget],
  ])("is plain Raft before the first instance is ready whose target %s", async (_, newTarget) => {
    const { world, add, leader } = await group();
    const { instance } = add({ backupTarget: newTarget(), backupSetting: "new" });
    const arbiter = await world.done(instance.joined.then(() => leader.instance.status().arbiter));
    expect(arbiter?.kind).toBe("none");
  });

  longTest("keeps a leaver until that has stored its waiver", async () => {
    const { world, wayOf, all, attempt, leader, third } = await group();
    // Like a leader with the new target, this one can no longer drop a name by a claim.
    for (const one of all) wayOf(one).fail();
    const { disk } = third;
    const rename = disk.rename.bind(disk);
    disk.rename = async (from, to) => {
      await new Promise<void>((resolve) => void world.clock.setTimer(1500, resolve));
      return rename(from, to);
    };
    await world.done(third.instance.leave());
    world.kill(third.pid);
    await world.run(lossWaitMs);
    expect([await attempt(leader), replicaOf(leader).status().voters.length]).toEqual(["ok", 2]);
  });
});
