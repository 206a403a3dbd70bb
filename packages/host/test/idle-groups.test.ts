import { explain } from "@quorate/runtime";
import { LiveQueries } from "@quorate/typed";
import { expect, test } from "vitest";
import { longTest } from "../../../scripts/suite/effort.ts";
import { Linked, tickMs, timeoutMs } from "./linked.ts";

/** Three hosts with an idle group that host 1 leads. */
async function idleGroup(options: Parameters<Linked["found"]>[2] = {}): Promise<Linked> {
  const world = await Linked.of(3);
  await world.found(1, 1, options);
  return world;
}

/** Waits, without a call that would wake the group, until one of `hosts` leads. Returns how long it took. */
async function untilLed(world: Linked, hosts: readonly number[]): Promise<number> {
  const startMs = world.clock.now();
  await world.until(() => world.leaderOf(1, hosts) !== 0, 20);
  return world.clock.now() - startMs;
}

/** Once the group is idle again, it has one leader, and all `hosts` have its whole log. */
async function expectWhole(world: Linked, hosts: readonly number[] = world.ids): Promise<void> {
  await world.untilIdle();
  const all = hosts.map((id) => world.copy(1, id).replica.status());
  const [leader, ...others] = all.filter(({ role }) => role === "leader");
  expect(others).toEqual([]);
  const seen = all.map((status) => [status.leader, status.appliedIndex]);
  expect(seen).toEqual(hosts.map(() => [leader?.id, leader?.last.index]));
}

test("idle groups have no timers, send nothing, and nothing seems wrong with them", async () => {
  const world = await Linked.of(3);
  const without = await world.timerCounts(5000);
  for (const group of [1, 2, 3]) await world.found(group, group);
  await world.run(10_000, tickMs);
  world.sent.length = 0;
  expect(await world.timerCounts(5000)).toEqual(without);
  expect(world.sent.filter(({ bundle }) => bundle.parcels.length > 0 || bundle.cards)).toEqual([]);
  for (const id of world.ids) expect(explain(world.copy(1, id).replica.status())).toEqual([]);
});

test("a live query leaves its group idle, and still notices that its copy is cut off", async () => {
  const world = await idleGroup();
  const { replica } = world.copy(1, 2);
  const encode = (): Uint8Array => new Uint8Array();
  const live = new LiveQueries({ replica, clock: world.clock, probe: undefined, encode });
  const answers = live.follow({ key: "", name: "", query: undefined }, { needsLeader: true });
  let [answerCount, failure]: [number, unknown] = [0, undefined];
  Array.fromAsync(answers, () => answerCount++).catch((error: unknown) => (failure = error));
  await world.until(() => answerCount > 0, tickMs);
  await world.done(replica.propose("news"));
  await world.untilIdle();
  expect(await world.talking(10 * timeoutMs)).toEqual([]);
  world.delaysOf = (from, to) => (from === 2 || to === 2 ? [] : [0]);
  await world.run(10 * timeoutMs, tickMs);
  expect(failure).toMatchObject({ code: "unavailable" });
});

longTest(
  "every kind of call works on an idle group, which then is idle again in the same term",
  async () => {
    const world = await idleGroup({ raft: { leaseReads: true } });
    const { term } = world.copy(1, 1).replica.status();
    const written = ["first"];
    for (const id of [1, 2]) {
      const { replica } = world.copy(1, id);
      for (const options of [
        {},
        { consistency: "lease" },
        { consistency: "local", stalenessMsMax: 500 },
      ] as const) {
        written.push(`${written.length}`);
        await world.done(world.copy(1, 3).replica.propose(`${written.length - 1}`));
        await world.untilIdle();
        expect((await world.done(replica.read("all", options))).answer).toEqual(written);
      }
    }
    await expectWhole(world);
    expect(world.copy(1, 2).replica.status().term).toBe(term);
  },
);

test("when a host is killed, only the groups that it led act, and at once", async () => {
  const world = await idleGroup();
  await world.found(2, 2);
  world.kill(1);
  expect(await world.talking(timeoutMs / 2)).toEqual([1]);
  expect(world.leaderOf(1)).not.toBe(0);
  await expectWhole(world);
  const status = world.copy(2, 2).replica.status();
  expect(explain(status).map(({ code }) => code)).toEqual(["peer_unreachable"]);
  expect(status.progress.map(({ recentlyActive }) => recentlyActive)).toEqual([false, true]);
});

test("an idle leader refuses a change that would depend on a host that died meanwhile", async () => {
  const world = await idleGroup();
  world.kill(3);
  await world.run(timeoutMs, tickMs);
  const { members } = world.copy(1, 1).replica;
  await expect(world.done(members.remove(2, { timeoutMs: 500 }))).rejects.toThrow(/silent: 3/);
  expect(world.copy(1, 1).replica.status().confState.voters).toEqual([1, 2, 3]);
});

longTest("a host that returns catches up, though nobody calls", async () => {
  const world = await idleGroup();
  const disk = world.kill(3).directories.get("1");
  await world.done(world.copy(1, 2).replica.propose("missed"));
  await world.untilIdle();
  await world.launch(3);
  const { journal } = await world.open(1, 3, disk && { disk });
  await expectWhole(world);
  expect(journal.commands).toEqual(["first", "missed"]);
});

test.for([
  ["hears nothing", (_: number, to: number) => to === 1],
  ["is not heard", (from: number) => from === 1],
] as const)("an idle leader that %s is replaced, and steps down", async ([, isLost]) => {
  const world = await idleGroup();
  world.delaysOf = (from, to) => (isLost(from, to) ? [] : [0]);
  expect(await untilLed(world, [2, 3])).toBeLessThan(6 * timeoutMs);
  await world.until(() => world.leaderOf(1, [1]) === 0, tickMs);
  world.delaysOf = () => [0];
  await expectWhole(world);
});

test.for([3000, 8000])(
  "an idle leader that was paused for %i ms serves nothing stale from its lease",
  async (pauseMs) => {
    const world = await idleGroup({ raft: { leaseReads: true } });
    const { replica } = world.copy(1, 1);
    await world.done(replica.read("all", { consistency: "lease" }));
    const resume = world.clockOf(1).pause();
    await world.run(pauseMs, tickMs);
    await world.done(world.copy(1, 2).replica.propose("new"));
    const read = replica.read("all", { consistency: "lease" });
    resume();
    expect((await world.done(read)).answer).toEqual(["first", "new"]);
    await expectWhole(world);
  },
);

test("a leader that is closed on a live host is replaced at once", async () => {
  const world = await idleGroup({ handOverTimeoutMs: 0 });
  await world.done(world.copy(1, 1).replica.close());
  expect(await untilLed(world, [2, 3])).toBeLessThan(timeoutMs / 2);
  await expectWhole(world, [2, 3]);
});

test("a leader that has stopped is replaced, even if its state machine keeps it from closing", async () => {
  const world = await idleGroup({ handOverTimeoutMs: 0 });
  const { replica, journal } = world.copy(1, 1);
  journal.holdsQueries = true;
  await world.done(replica.read("all", { timeoutMs: 50 }).catch(() => {}));
  await world.untilIdle();
  void replica.close();
  await untilLed(world, [2, 3]);
  expect(world.copy(1, 2).replica.status().connected).toEqual([1, 3]);
});

longTest("a follower that forgets its leader gets it back", async () => {
  const world = await idleGroup();
  world.copy(1, 2).replica.forgetLeader();
  await expectWhole(world);
  expect(world.leaderOf(1)).toBe(1);
});

longTest(
  "a follower whose state machine lags keeps the group awake until it has caught up",
  async () => {
    const world = await idleGroup();
    const { journal } = world.copy(1, 3);
    journal.holdsApplies = true;
    await world.done(world.copy(1, 1).replica.propose("slow"));
    await world.run(timeoutMs, tickMs);
    expect(await world.talking(timeoutMs)).toEqual([1]);
    journal.release();
    await expectWhole(world);
  },
);

longTest("a voter with a higher priority takes over an idle group", async () => {
  const world = await idleGroup();
  await world.done(world.copy(1, 2).replica.members.update({ id: 3, priority: 5 }));
  await world.until(() => world.leaderOf(1) === 3, tickMs);
  await expectWhole(world);
});

longTest("a learner that is opened late joins an idle group, and is idle with it", async () => {
  const world = await idleGroup();
  await world.launch(4);
  const { members } = world.copy(1, 1).replica;
  await world.done(members.add({ id: 4, address: "host 4:1", as: "learner" }));
  await world.untilIdle();
  const { journal } = await world.open(1, 4, { join: true });
  await expectWhole(world);
  expect(journal.commands).toEqual(["first"]);
});

test("the last copy of a group steps down, rests, and is there when the others return", async () => {
  const world = await Linked.of(3);
  const [without] = await world.timerCounts(2000);
  await world.found(1, 1);
  const disk = world.kill(2).directories.get("1");
  world.kill(3);
  await world.run(6 * timeoutMs, tickMs);
  expect(world.leaderOf(1)).toBe(0);
  expect(await world.timerCounts(2000)).toEqual([without]);
  await world.launch(2);
  await world.open(1, 2, disk && { disk });
  await expectWhole(world);
});

longTest(
  "a group becomes idle, wakes and elects while frames are lost, repeated and reordered",
  async () => {
    const world = await idleGroup();
    const { random } = world;
    world.delaysOf = () => [0, 1].map(() => random.uint32() % 150).filter((ms) => ms < 80);
    for (let round = 0; round < 4; round++) {
      await world.done(
        world
          .copy(1, 2)
          .replica.propose("more")
          .catch(() => {}),
      );
      await world.run(timeoutMs, 50);
    }
    world.kill(world.leaderOf(1));
    await untilLed(world, world.ids);
    await expectWhole(world);
  },
);

test("a host whose event loop lags adds no transfers to its work", async () => {
  const world = await Linked.of(2);
  await world.found(1, 1);
  const { replica } = world.copy(1, 1);
  const { term } = replica.status();
  for (let count = 0; count < 4; count++) {
    await world.done(replica.propose("busy"));
    const resume = world.clockOf(1).pause();
    await world.run(1.2 * timeoutMs, tickMs);
    resume();
  }
  await world.run(timeoutMs, tickMs);
  expect(replica.status()).toMatchObject({ role: "leader", term });
});

test("an idle leader can hand over to a follower whose link was gone for a moment", async () => {
  const world = await idleGroup();
  for (const id of [2, 3]) {
    world.hub.cut(1, id);
    world.hub.join(1, id);
    await world.untilIdle();
  }
  const { replica } = world.copy(1, 1);
  expect(replica.status().progress.map(({ kind }) => kind)).toEqual(["replicate", "replicate"]);
  await world.done(replica.close());
  expect(replica.status().leadershipEnd).toBe("shutting-down");
});

test("a group that was idle while the memory ran out refuses its next command", async () => {
  let isFull = false;
  const world = await idleGroup({ isMemoryFull: () => isFull });
  isFull = true;
  const proposed = world.copy(1, 1).replica.propose("more");
  await expect(world.done(proposed)).rejects.toMatchObject({ code: "busy" });
});

longTest(
  "a follower that is put back from an older backup stops, though nobody calls",
  async () => {
    const world = await idleGroup();
    const disk = world.kill(3).directories.get("1");
    const backup = disk?.afterKill();
    await world.launch(3);
    await world.open(1, 3, disk && { disk });
    await world.done(world.copy(1, 1).replica.propose("later"));
    await world.untilIdle();
    world.kill(3);
    await world.launch(3);
    const { replica } = await world.open(1, 3, backup && { disk: backup });
    await world.until(() => replica.status().state === "failed", tickMs);
    expect(replica.status().failure).toContain("log_lost");
    await expectWhole(world, [1, 2]);
  },
);
