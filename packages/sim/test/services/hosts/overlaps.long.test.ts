// Situations in which an old copy outlasts its removal. The checkers of the cluster watch them.
import type { NodeId } from "@quorate/core";
import { hostOf, partsOf } from "@quorate/host";
import { expect, test } from "vitest";
import { between } from "../../../src/whole/faults/partition.ts";
import type { WholePlan } from "../../../src/whole/plan/plan.ts";
import { Cluster } from "./cluster.ts";
import { demandRecovery, demandService } from "./demands.ts";
import { HostOperator } from "./operator.ts";
import { calmClusterPlan, type GroupSpec } from "./plan.ts";

/** A cluster with the group "a", which has just served. Its election timeout is 1,000 ms. */
async function withGroup(
  nodes: number,
  given: Partial<WholePlan> = {},
  spec: Partial<GroupSpec> = {},
) {
  const whole = { nodes, tickMs: 100, electionTimeoutTicks: 10, durableMachine: 1, ...given };
  const cluster = new Cluster(
    calmClusterPlan([{ name: "a", count: 0, copies: 3, ...spec }], whole),
    undefined,
  );
  await demandRecovery(cluster);
  const group = cluster.group(1);
  const [leader = 0] = group.leaders;
  await demandService(cluster, group, [leader]);
  const followers = group.copies.map(({ id }) => hostOf(id)).filter((host) => host !== leader);
  const cutOff = (far: readonly NodeId[]): void => {
    const near = cluster.born.filter((host) => !far.includes(host));
    cluster.network.cut(between(far, near));
  };
  const operator = new HostOperator(cluster);
  return { cluster, operator, group, leader, follower: followers[0] ?? 0, cutOff };
}

test("a group works on where its majority is cut off, and its removal waits", async () => {
  const { cluster, operator, group, leader, follower, cutOff } = await withGroup(5);
  cutOff([leader, follower]);
  operator.replace("group-replaced-in-partition", "a", [leader, follower]);
  await cluster.pass(4000);
  await demandService(cluster, group, [follower]);
  expect(group.isRemoved).toBe(false);
  cluster.heal();
  expect(await demandRecovery(cluster, operator)).toEqual([cluster.group(2)]);
  expect(cluster.counts.get("removal-waits-for-working-group")).toBe(1);
});

test("a leader that is cut off has no lease left when its group is removed", async () => {
  const given = { leaseReads: 1, checkQuorum: 1, electionTimeoutTicks: 30 };
  const { cluster, operator, group, leader, cutOff } = await withGroup(3, given);
  group.callAtOnce([leader]);
  await cluster.pass(100);
  cutOff([leader]);
  operator.replace("group-replaced-in-partition", "a", [leader]);
  await cluster.pass(4 * cluster.electionMs);
  expect(cluster.counts.get("call-to-copy-after-removal")).toBe(3);
});

test("a removed group stays silent if its hosts restart with an old catalog", async () => {
  const { cluster, operator, group } = await withGroup(5, {}, { hosts: [3, 4, 5] });
  const far = [4, 5];
  const isRetiredOn = (id: NodeId): boolean | undefined => {
    const { host } = cluster.host(id);
    const record = host && partsOf(host).catalog.state.groups.get(group.id);
    return record && record.declined.length > 0;
  };
  // A host stores how far its catalog is committed only with the next entry, which must not reach these.
  const hearing = new Set(far);
  operator.replace("group-replaced-in-partition", "a", far);
  while (hearing.size > 0) {
    await cluster.pass(5000, () => [...hearing].some(isRetiredOn));
    const [to = 0] = [...hearing].filter(isRetiredOn);
    expect(hearing.delete(to)).toBe(true);
    cluster.network.cut([1, 2, 3].map((from) => ({ from, to })));
  }
  await cluster.pass(50);
  for (const id of far) cluster.host(id).crash("power", 0);
  cluster.network.cut(between(far, [1, 2, 3]));
  await cluster.pass(15_000, () => group.isRemoved);
  for (const id of far) cluster.host(id).start();
  await cluster.pass(6000);
  group.callAtOnce(far);
  await cluster.pass(3000);
  expect([group.isRemoved, far.map(isRetiredOn), group.copies]).toEqual([true, [false, false], []]);
});

test("a successor waits for the slow apply of the removed copy on its host", async () => {
  const { cluster, operator, group, leader, follower } = await withGroup(3);
  cluster.host(follower).machines.stall(8000);
  await demandService(cluster, group, [leader]);
  operator.replace("group-replaced-during-apply", "a", [follower]);
  expect(await demandRecovery(cluster, operator)).toEqual([cluster.group(2)]);
  await demandService(cluster, cluster.group(2), [follower]);
  expect(cluster.counts.get("successor-waits-for-call")).toBe(1);
});

test("a group that no program wants any more does not hold up the removal of a host", async () => {
  const { cluster, operator } = await withGroup(3, { spares: 1 });
  cluster.specs.delete("a");
  operator.begin("host-added");
  await cluster.pass(5000);
  expect(cluster.counts.get("host-added")).toBe(1);
  operator.removeLost(1);
  expect(await demandRecovery(cluster, operator)).toEqual([]);
  expect(cluster.counts.get("host-removed")).toBe(1);
});
