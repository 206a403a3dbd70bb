// @module-tag long
import { assert, at } from "@quorate/core";
import type { Companion } from "@quorate/runtime";
import { MemoryDisk } from "@quorate/wal/testing";
import { expect, test } from "vitest";
import { longTest, sized } from "../../../scripts/suite/effort.ts";
import { kindsOf, newText, type Process, replicaOf, World } from "./world.ts";

/** The instance of a younger group, in the moment in which it has given that up. */
async function yielding(world: World): Promise<Process> {
  const [older] = await world.joined(1, { expect: 1 });
  world.split([older?.address ?? ""]);
  world.discover = () => [];
  const [younger] = await world.joined(1, { expect: 1 });
  assert(older !== undefined && younger !== undefined, "there are two");
  await world.write(younger, "a");
  world.split([]);
  world.discover = () => [older.address];
  await world.until(() => kindsOf(younger).includes("yielded"));
  world.kill(older.pid);
  await world.run(100);
  return younger;
}

test("a close or an abort at any operation of the disk ends a start, and leaves no timer", async () => {
  for (let number = 1, isHit = true; isHit; number += sized(20, 1)) {
    for (const code of ["closed", "aborted"]) {
      const [world, disk, controller] = [new World(), new MemoryDisk(), new AbortController()];
      const [one] = world.add(1, { expect: 1, disk, signal: controller.signal });
      assert(one !== undefined, "there is one");
      isHit = false;
      disk.intercept = (operation) => {
        if (operation.number !== number) return undefined;
        isHit = true;
        queueMicrotask(() => (code === "closed" ? void one.instance.close() : controller.abort()));
        return undefined;
      };
      const end = await world.done(one.instance.joined).then(() => "joined", String);
      expect(end).toMatch(new RegExp(`joined|${code}`));
      await world.leave([one]);
      await world.run(100);
      expect(world.clock.timerCount).toBe(0);
      await world.joined(1, { expect: 1, disk: disk.afterKill() });
    }
  }
});

longTest(
  "a founder that dies at any operation of its disk, and returns, ends up in the one group",
  async () => {
    for (let number = 1, isHit = true; isHit; number++) {
      const [world, disk] = [new World(), new MemoryDisk()];
      disk.intercept = (operation) => (operation.number === number ? "kill-after" : undefined);
      const [first, ...all] = [...world.add(1, { disk }), ...world.add(2)];
      assert(first !== undefined, "there are three");
      await world.until(() => disk.isDead || first.replica !== undefined, 50);
      isHit = disk.isDead;
      all.push(...world.add(1, { disk: world.kill(first.pid).main }));
      await world.until(() => all.every(({ replica }) => replica !== undefined), 50);
      await world.write(all[2], "a");
      expect([await world.read(all[0]), await world.read(all[1])]).toEqual(["a", "a"]);
    }
  },
);

test("a close does not wait for the answer of a leader that has fallen silent", async () => {
  const world = new World();
  const [leader] = await world.joined(1, { expect: 1 });
  const [joiner] = world.add(1);
  world.onAsking = ({ kind }) => {
    if (kind === "join") world.split([leader?.address ?? ""]);
  };
  await world.run(1000);
  expect(await world.leave(joiner ? [joiner] : [])).toBeLessThan(100);
});

test("the last of those that will return does not wait for a leader", async () => {
  const world = new World();
  for (const one of await world.joined(3, { dataDirLasts: true })) {
    expect(await world.leave([one])).toBeLessThan(1000);
    await world.run(3000);
  }
});

test("at a close, no read sees a replica that has not caught up", async () => {
  const world = new World();
  const one = await yielding(world);
  const outcomes: Promise<string>[] = [];
  void one.instance.close();
  for (let turn = 0; turn < 50; turn++) {
    const read = replicaOf(one).read(undefined, { consistency: "local" });
    outcomes.push(read.then(({ answer }) => `read "${answer}"`, String));
    await Promise.resolve();
  }
  const all = await world.done(Promise.all(outcomes));
  expect(all.filter((outcome) => !outcome.includes("closed"))).toEqual([]);
});

test("a listener that throws keeps no event from the others", async () => {
  const world = new World();
  const [one] = await world.joined(1, { expect: 1 });
  assert(one !== undefined, "there is one");
  const kinds: string[] = [];
  replicaOf(one).subscribe(({ kind }) => assert(kind !== "failed", "the listener is sound"));
  replicaOf(one).subscribe(({ kind }) => kinds.push(kind));
  one.disk.intercept = () => "fail";
  await expect(world.write(one, "a")).rejects.toThrow("the listener is sound");
  await world.leave([one]);
  expect(kinds).toContain("failed");
});

longTest("an instance that does not catch up says so", async () => {
  const world = new World();
  const [first] = await world.joined(1, { expect: 1 });
  const stateMachine = { ...newText(), apply: () => new Promise<never>(() => {}) };
  await world.write(first, "a");
  const [slow] = world.add(1, { stateMachine });
  await world.until(() => slow?.warnings.length === 1, 500);
  expect(slow?.warnings[0]?.reason).toContain("has not caught up");
});

longTest(
  "if one of two founders dies before the other knows of a commit, they start over",
  async () => {
    for (const place of [0, 1]) {
      for (let number = 1; ; number++) {
        const world = new World();
        let commitIndex = (): number => 0;
        const companion: Companion<undefined, string> = {
          start: ({ replica }) => (commitIndex = () => replica.status().commitIndex),
          answer: async () => new Uint8Array(0),
          stop: () => {},
        };
        const disk = new MemoryDisk();
        const chosen = place === 0 ? [{ disk }, { companion }] : [{ companion }, { disk }];
        const all = chosen.flatMap((own) => world.add(1, { ...own, expect: 2 }));
        disk.intercept = (operation) => (operation.number === number ? "kill-before" : undefined);
        await world.until(() => disk.isDead || commitIndex() > 0, 100);
        if (commitIndex() > 0) break;
        world.kill(at(all, place).pid);
        const rest = [at(all, 1 - place), ...world.add(1, { expect: 2 })];
        await world.until(() => rest.every(({ replica }) => replica !== undefined), 250);
      }
    }
  },
);

test("one that was free to go with its vote hands that to a newcomer before it closes", async () => {
  const world = new World();
  const [old] = await world.joined(1, { expect: 1 });
  assert(old !== undefined, "there is one");
  await world.write(old, "a");
  await world.done(old.instance.leave());
  const [next] = await world.joined(1);
  await world.leave([old]);
  await world.write(next, "b");
  expect(await world.read(next)).toBe("ab");
});

test("a local leaver that reaches no majority holds up its process for less than a second", async () => {
  const world = new World();
  const pool = { hasFreeLog: async () => false, exchange: async () => undefined };
  const two = await world.joined(2, { expect: 2, pool });
  world.kill(at(two, 1).pid);
  const beganAt = world.clock.now();
  await world.done(at(two, 0).instance.leave());
  expect(world.clock.now() - beganAt).toBeLessThan(1000);
});

test("a voter that leaves without a leader or a majority says that it keeps its vote", async () => {
  const world = new World();
  const leaver = at(await world.joined(3), 0);
  world.split([leaver.address]);
  await world.until(() => leaver.instance.status().phase === "stranded", 100);
  await world.leave([leaver]);
  expect(leaver.warnings.at(-1)?.reason).toContain("without having handed over its vote");
});

test("a voter that leaves before a late election waits for it, and hands over its vote", async () => {
  const world = new World();
  const leaver = at(await world.joined(3), 0);
  const repair = world.loseFrames();
  await world.until(() => leaver.instance.status().phase === "stranded", 100);
  const leaving = leaver.instance.close();
  await world.run(1000);
  repair();
  await world.done(leaving);
  expect(kindsOf(leaver)).toContain("left");
});
