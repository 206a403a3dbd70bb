import { at } from "@quorate/core";
import { type Clock, explain } from "@quorate/runtime";
import { expect, test, vi } from "vitest";
import { longTest } from "../../../scripts/suite/effort.ts";
import { type Process, replicaOf, countsOf, votersIn, World } from "./world.ts";

/** Five voters and five learners that have long had nothing to do, each with a count of its timers. */
async function idleGroup() {
  const world = new World();
  const timerCounts = new Map<Process, () => number>();
  for (let count = 0; count < 10; count++) {
    const setTimer = vi.fn<Clock["setTimer"]>((ms, callback) => world.clock.setTimer(ms, callback));
    const clock: Clock = {
      now: () => world.clock.now(),
      wall: () => world.clock.wall(),
      defer: (callback) => world.clock.defer(callback),
      setTimer,
    };
    timerCounts.set(at(world.add(1, { clock }), 0), () => setTimer.mock.calls.length);
  }
  const all = [...timerCounts.keys()];
  await world.until(() => all.every(({ replica }) => replica !== undefined), 50);
  await world.until(() => all.every((one) => countsOf(one) === "5+5"), 250);
  await world.run(8000, 100);
  const voters = votersIn(all);
  const leader = at(
    voters.filter((one) => replicaOf(one).status().role === "leader"),
    0,
  );
  const followers = voters.filter((one) => one !== leader);
  const learners = all.filter((one) => !voters.includes(one));
  return { world, all, leader, followers, learners, timerCounts };
}

longTest(
  "an idle group sends and wakes seldom, has no findings, and replaces a voter at once",
  async () => {
    const { world, all, leader, followers, learners, timerCounts } = await idleGroup();
    const counts = (): number[] =>
      [leader, at(followers, 0), at(learners, 0)].flatMap((one) => {
        const { sent, leaderChanges } = replicaOf(one).status().counters;
        return [sent.frames, timerCounts.get(one)?.() ?? 0, leaderChanges];
      });
    const before = counts();
    const codes = new Set<string>();
    for (let step = 0; step < 60; step++) {
      await world.run(500, 100);
      for (const one of [leader, at(learners, 0)]) {
        for (const { code } of explain(replicaOf(one).status())) codes.add(code);
      }
    }
    const rates = counts().map((count, place) => Math.ceil((count - at(before, place)) / 30));
    // Frames, timers and changes of leader in a second: of the leader, another voter, and a learner.
    expect(rates).toEqual([23, 8, 0, 6, 12, 0, 1, 5, 0]);
    expect([...codes]).toEqual([]);

    expect(await world.leave([at(followers, 0)])).toBeLessThan(300);
    expect(countsOf(leader)).toMatch(/^5\+/);
    expect(
      all.flatMap(({ warnings }) => warnings).filter(({ reason }) => !reason.includes("founded")),
    ).toEqual([]);
  },
);

longTest(
  "in an idle group, a learner that is cut off is missed, and misses its leader",
  async () => {
    const { world, leader, learners } = await idleGroup();
    const learner = at(learners, 0);
    const { id } = replicaOf(learner);
    const beganAt = world.clock.now();
    world.split([learner.address]);
    const healthOf = ({ instance }: Process): string | undefined =>
      instance.status().instances.find((one) => one.id === id)?.health;
    await world.until(() => healthOf(leader) === "silent", 100);
    await world.until(() => replicaOf(learner).status().leader === 0, 100);
    expect(world.clock.now() - beganAt).toBeLessThan(5500);
    await world.until(() => healthOf(at(learners, 1)) === "silent", 100);
    await world.until(() => learner.instance.status().phase === "stranded", 100);
    expect(world.clock.now() - beganAt).toBeLessThan(14_000);
  },
);

test("a joiner gets a snapshot in place of a long log, and the next joiner the same one", async () => {
  const world = new World();
  const [first] = await world.joined(1, { expect: 1 });
  const restored = async (): Promise<number> => {
    const [joiner] = await world.joined(1);
    expect(await world.read(joiner)).toBe(await world.read(first));
    return replicaOf(joiner).status().counters.snapshots.restored;
  };
  await world.write(first, "a");
  expect(await restored()).toBe(0);
  await world.done(Promise.all(Array.from({ length: 500 }, () => replicaOf(first).propose("b"))));
  expect([await restored(), await restored()]).toEqual([1, 1]);
  expect(replicaOf(first).status().counters.snapshots.taken).toBe(1);
});
