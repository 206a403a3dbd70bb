import { expect, test } from "vitest";
import { Cluster } from "./cluster.ts";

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
