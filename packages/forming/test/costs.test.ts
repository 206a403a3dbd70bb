import { at, confStateOf } from "@quorate/core";
import type { Network, Replica, StateMachine } from "@quorate/runtime";
import { expect, test } from "vitest";
import { longTest } from "../../../scripts/suite/effort.ts";
import { InstanceNetwork } from "../src/network.ts";
import { Instances } from "./instances.ts";

type Member = Replica<undefined, undefined>;

const stateMachine: StateMachine<undefined, undefined> = {
  apply: (entries) => entries.map(() => new Uint8Array(0)),
  query: () => undefined,
  snapshots: { kind: "memory", save: () => [], restore: async () => {} },
};

function joined(world: Instances, count: number): Promise<Member[]> {
  const all = Array.from({ length: count }, () => world.spawn({ stateMachine }).instance.joined);
  return world.done(Promise.all(all));
}

async function msOf(world: Instances, call: Promise<unknown>): Promise<number> {
  const beganAt = world.clock.now();
  await world.done(call);
  return world.clock.now() - beganAt;
}

test("a new group waits for no election timeout", async () => {
  const world = new Instances();
  await joined(world, 3);
  expect(world.clock.now()).toBeLessThan(1800);
});

longTest("a joiner asks only a few of many instances", async () => {
  const world = new Instances();
  await joined(world, 10);
  world.questionCount = 0;
  await joined(world, 1);
  expect(world.questionCount).toBeLessThan(10);
});

test("an idle learner answers two heartbeats a second, and a voter ten", async () => {
  const world = new Instances();
  const all = await joined(world, 4);
  await world.run(1000);
  const sent = (): number[] => all.map((member) => member.status().counters.sent.messages);
  const before = sent();
  await world.run(3000);
  const rates = sent().map((count, place) => (count - at(before, place)) / 3);
  expect(rates.toSorted((a, b) => a - b)).toEqual([2, 10, 10, 22]);
  expect(all.map((member) => member.status().counters.leaderChanges)).toEqual([1, 1, 1, 1]);
});

longTest(
  "whenever the leader leaves, a learner has its vote at once, and no write waits long",
  async () => {
    const world = new Instances();
    let all = await joined(world, 3);
    const [leaves, writes]: [number[], number[]] = [[], []];
    for (const idleMs of [100, 300, 500, 700, 900, 1100]) {
      const newcomer = at(await joined(world, 1), 0);
      await world.run(idleMs);
      const leader = at(
        all.filter((member) => member.status().role === "leader"),
        0,
      );
      all = [...all.filter((member) => member !== leader), newcomer];
      const beganAt = world.clock.now();
      const leaving = leader.close().then(() => leaves.push(world.clock.now() - beganAt));
      for (const count = leaves.length; leaves.length === count; await world.until(() => true)) {
        writes.push(await msOf(world, newcomer.propose("x")));
        world.clock.advance(5);
      }
      await leaving;
    }
    expect(Math.max(...leaves)).toBeLessThan(150);
    expect(Math.max(...writes)).toBeLessThan(50);
  },
);

test("a joiner connects to none of the past members that its log takes it through", () => {
  const told: number[][] = [];
  const below: Network = {
    open: async () => {},
    send: () => true,
    setPeers: (peers) => told.push(peers.map(({ id }) => id)),
    setRemoved: () => {},
    close: async () => {},
  };
  const network = new InstanceNetwork(below, 9);
  let confState = confStateOf([]);
  const apply = (voters: number[], learners: number[] = []): number[] | undefined => {
    confState = { ...confStateOf(voters), learners };
    const others = [...voters, ...learners].filter((id) => id !== 9);
    network.setPeers(others.map((id) => ({ id, address: `host-${id}:1`, incarnation: undefined })));
    return told.at(-1);
  };
  network.follow(() => confState);
  network.seenAt(7, "host-7:1");
  expect([apply([1, 2, 3]), apply([4, 5, 6]), apply([5, 6, 7], [8, 9])]).toEqual([
    [7],
    [7],
    [5, 6, 7],
  ]);
});
