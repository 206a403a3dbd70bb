import type { NodeId } from "@quorate/core";
import { hostOf } from "@quorate/host";
import { expect, test } from "vitest";
import { longTest } from "../../../../../scripts/suite/effort.ts";
import { Draw } from "../../../src/engine/draw.ts";
import { callOf } from "../../../src/whole/apps/app.ts";
import { between } from "../../../src/whole/faults/partition.ts";
import type { WholePlan } from "../../../src/whole/plan/plan.ts";
import { Cluster } from "./cluster.ts";
import { demandRecovery, demandService } from "./demands.ts";
import type { Group, GroupCall } from "./group.ts";
import { calmClusterPlan, type TroubleName } from "./plan.ts";

/** A cluster whose `count` shards are in their places, and idle. Its election timeout is 500 ms. */
async function idleCluster(nodes: number, count: number, given: Partial<WholePlan> = {}) {
  const whole = { nodes, tickMs: 100, electionTimeoutTicks: 5, callTimeoutMs: 5000, ...given };
  const cluster = new Cluster(calmClusterPlan([{ name: "a", count, copies: 3 }], whole), undefined);
  const groups = await demandRecovery(cluster);
  const group = cluster.group(1);
  const [leader = 0] = group.leaders;
  const afflictLeader = (name: TroubleName): void => {
    cluster.troubles.begin({ name, group: group.id, node: leader }, new Draw(1, 1));
  };
  const stranger = cluster.born.find((host) => group.copies.every(({ id }) => hostOf(id) !== host));
  return { cluster, groups, group, leader, afflictLeader, stranger: stranger ?? 0 };
}

/** Proposes a command outside any session. */
function write(group: Group, node: NodeId): GroupCall {
  for (let number = 1; ; number++) {
    const call = callOf(group.app, group.plan.seed, number);
    if (call.kind !== "write" || call.repeats !== undefined) continue;
    return group.call({ client: 1, node, number, timeoutMs: 0, abortMs: 0 });
  }
}

test("groups that share their links apply their own commands only", async () => {
  const { cluster, groups } = await idleCluster(3, 2);
  const calls = groups.map((group) => write(group, 3));
  await demandRecovery(cluster);
  await cluster.pass(100);
  expect(calls.map(({ ending }) => ending.kind)).toEqual(["applied", "applied"]);
  expect(groups.map(({ log }) => log.commands.length)).toEqual([1, 1]);
  for (const group of groups) await group.checkHistory();
});

longTest(
  "an idle group whose leader loses its directory on a live host elects, and is made whole",
  async () => {
    const { cluster, group, leader, afflictLeader } = await idleCluster(3, 0, {
      deadConnectionMs: 5000,
    });
    afflictLeader("directory-lost");
    const isReplaced = (): boolean =>
      group.copies.some(({ id }) => id !== leader && hostOf(id) === leader);
    expect(await cluster.pass(10 * cluster.electionMs, isReplaced)).toBe(true);
    cluster.troubles.end();
    await demandRecovery(cluster);
    await demandService(cluster, group, [leader]);
  },
);

longTest("an idle group whose leader's host stands still elects within four timeouts", async () => {
  const { cluster, group, leader, afflictLeader } = await idleCluster(3, 0);
  afflictLeader("host-paused");
  await cluster.pass(4 * cluster.electionMs);
  expect(group.leaders.filter((host) => host !== leader)).toHaveLength(1);
  expect(await demandRecovery(cluster)).toEqual([group]);
});

longTest(
  "a routed command whose answer is lost is applied once, and its outcome is unknown",
  async () => {
    const { cluster, group, stranger } = await idleCluster(4, 0);
    const call = write(group, stranger);
    await cluster.pass(1000, () => group.log.commands.length > 0);
    const others = cluster.born.filter((host) => host !== stranger);
    for (const link of between([stranger], others)) cluster.network.reset(link);
    await cluster.pass(1000);
    expect([call.ending.kind, group.log.commands.length]).toEqual(["unknown", 1]);
  },
);

longTest("a routed command is applied once although every frame arrives twice", async () => {
  const { cluster, group, stranger } = await idleCluster(4, 0);
  cluster.drawFate = () => ({ kind: "twice", late: 5000 });
  const call = write(group, stranger);
  await cluster.pass(200);
  expect([call.ending.kind, group.log.commands.length]).toEqual(["applied", 1]);
});

longTest("removing a group ends in time although its state machine hangs", async () => {
  const { cluster, group, leader, afflictLeader } = await idleCluster(3, 0);
  afflictLeader("machine-hangs");
  write(group, leader);
  await cluster.pass(100);
  cluster.specs.clear();
  let isRemoved = false;
  const { host } = cluster.host(leader);
  void host?.remove("a", { timeoutMs: 1000 }).then(() => (isRemoved = true));
  expect(await cluster.pass(1010, () => isRemoved)).toBe(true);
});
