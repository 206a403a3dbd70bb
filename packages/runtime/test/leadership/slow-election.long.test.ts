import { SeededRandom } from "@quorate/runtime/testing";
import { expect, test } from "vitest";
import { Cluster } from "../cluster.ts";

test("replicas without pre-vote elect a leader although all their disks count as stuck", async () => {
  const syncMs = 60_000;
  const cluster = await Cluster.ready(3, { raft: { preVote: false } });
  const { leader, clock } = cluster;
  for (const { disk } of cluster.others(leader)) {
    disk.beforeSync = () => new Promise((resolve) => clock.setTimer(syncMs, resolve));
  }
  cluster.kill(leader.id);
  const isLed = (): boolean => cluster.nodes.some(({ raft }) => raft.role === "leader");
  await cluster.within(60 * syncMs, isLed, 100);
  expect(cluster.leader.id).not.toBe(leader.id);
  for (const { disk } of cluster.nodes) disk.beforeSync = undefined;
});

test("a group keeps its leader under load if all its syncs take 6 to 7 s", async () => {
  const cluster = await Cluster.ready(3);
  const random = new SeededRandom(1);
  for (const { disk } of cluster.nodes) {
    disk.beforeSync = () =>
      new Promise((resolve) => cluster.clock.setTimer(6000 + (random.uint32() % 1000), resolve));
  }
  const { term } = cluster.leader.raft;
  const calls = [];
  for (let count = 0; count < 600; count++) {
    calls.push(cluster.propose(cluster.node(1 + (count % 3)), "a", 60_000));
    await cluster.run(500, 100);
  }
  for (const { disk } of cluster.nodes) disk.beforeSync = undefined;
  await cluster.untilSettled(calls);
  // The first slow write of the leader may look like a stall of its disk alone.
  expect(cluster.leader.raft.term - term).toBeLessThanOrEqual(1);
  expect(calls.filter(({ code }) => code !== "resolved")).toEqual([]);
});
