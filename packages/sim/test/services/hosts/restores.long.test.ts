// Restores that meet a fault at each of their steps. The checkers of the cluster watch them.
import { expect, test } from "vitest";
import { between } from "../../../src/whole/faults/partition.ts";
import type { WholePlan } from "../../../src/whole/plan/plan.ts";
import { Cluster } from "./cluster.ts";
import { checkLogs, closeAll, demandRecovery, demandService } from "./demands.ts";
import { HostOperator } from "./operator.ts";
import { calmClusterPlan, type GroupSpec } from "./plan.ts";
import { type Disturbance, disturbanceSteps, Restorer } from "./restorer.ts";

/** A cluster whose groups called "a" have had some calls. Its election timeout is 500 ms. */
async function withGroups(count: number, given: Partial<WholePlan> = {}) {
  const whole = { nodes: 4, tickMs: 100, electionTimeoutTicks: 5, ...given };
  const spec: GroupSpec = { name: "a", count, copies: 3 };
  const cluster = new Cluster(calmClusterPlan([spec], whole), undefined);
  for (const group of await demandRecovery(cluster)) {
    for (let number = 1; number <= 20; number++) {
      group.call({ client: number, node: 1, number, timeoutMs: 0, abortMs: 0 });
      await cluster.pass(10);
    }
  }
  const operator = new HostOperator(cluster);
  return { cluster, operator, restorer: new Restorer(cluster, operator), spec };
}

/** Ends the run as a seed does, and returns how many restored groups have served. */
async function conclude(cluster: Cluster, operator: HostOperator): Promise<number> {
  cluster.heal();
  const groups = await demandRecovery(cluster, operator);
  for (const group of groups) await demandService(cluster, group, cluster.born);
  await checkLogs(cluster);
  await closeAll(cluster);
  for (const group of cluster.groups.values()) await group.checkHistory();
  return groups.filter(({ inheritance }) => inheritance !== undefined).length;
}

const faults: readonly Omit<Disturbance, "step">[] = [
  { kind: "power", hitsRestorer: true },
  { kind: "kill", hitsRestorer: false },
  { kind: "close", hitsRestorer: true },
  { kind: "cut", hitsRestorer: true },
  { kind: "removal", hitsRestorer: false },
];

test.for(disturbanceSteps.flatMap((step) => faults.map((fault) => ({ step, ...fault }))))(
  "two durable shards are restored whole, although $kind hits the step $step",
  async (disturbance) => {
    const { cluster, operator, restorer } = await withGroups(2, { durableMachine: 1 });
    // Faults occur only while the cluster is not healed.
    cluster.drawFate = () => undefined;
    restorer.begin("group-restored", "a", disturbance);
    await cluster.pass(20 * cluster.electionMs);
    expect(await conclude(cluster, operator)).toBe(2);
    expect([...cluster.counts.keys()].join()).toContain("restore-meets-");
  },
);

test("a look-up gets a group only once its restore is finished", async () => {
  const { cluster, operator, restorer, spec } = await withGroups(0);
  restorer.begin("group-restored", "a");
  await cluster.pass(10_000, () => cluster.groups.get(2)?.inheritance !== undefined);
  for (const { program } of cluster.computers) program?.lookUp(spec);
  expect(await conclude(cluster, operator)).toBe(1);
  expect(cluster.counts.get("groups-looked-up")).toBeGreaterThan(0);
});

test("a host that has missed the creation of a group does not deny it", async () => {
  const { cluster, operator } = await withGroups(0, { nodes: 5 });
  const spec = { name: "b", count: 0, copies: 3 };
  cluster.network.cut(between([5], [1, 2, 3, 4]));
  cluster.want(spec);
  await cluster.pass(10_000, () => cluster.group(2).host(1).replica !== undefined);
  cluster.host(5).program?.lookUp(spec);
  await conclude(cluster, operator);
  expect(cluster.counts.get("groups-looked-up")).toBe(1);
});

test.for([0, 1])(
  "a copy that replaces a founder gets the restored state, with durableMachine %d",
  async (durableMachine) => {
    const { cluster, operator, restorer } = await withGroups(0, {
      durableMachine,
      nodes: 3,
      spares: 1,
    });
    restorer.begin("group-restored", "a");
    await demandRecovery(cluster, operator);
    operator.begin("host-drained");
    expect(await conclude(cluster, operator)).toBe(1);
    expect(cluster.counts.get("copy-joins-restored-group")).toBeGreaterThan(0);
  },
);
