import { confStateOf } from "@quorate/core";
import type { ReplicaStatus } from "@quorate/runtime";
import { expect, test } from "vitest";
import { comparable, checkStatuses } from "./explanations.ts";
import { kvApp } from "../apps/kv-app.ts";
import { calmWholePlan } from "../plan/plan.ts";
import { WholeWorld } from "../world/world.ts";

/** The statuses of a calm group with a leader, with `differing` in that of the first node that follows. */
async function statusesWith(differing: Partial<ReplicaStatus>): Promise<readonly ReplicaStatus[]> {
  const world = new WholeWorld(calmWholePlan, kvApp);
  while (world.leaders.length === 0) await world.advance();
  const [leader = 0] = world.leaders;
  const statuses = world.hosts.flatMap(({ replica }) => replica?.status() ?? []);
  const follower = statuses.find(({ id }) => id !== leader);
  return statuses.map((status) => (status === follower ? { ...status, ...differing } : status));
}

test("replicas may report what is the case", async () => {
  checkStatuses(await statusesWith({}), false);
  checkStatuses(await statusesWith({ state: "failed", failure: "disk gone" }), false);
});

test.each<readonly [string, Partial<ReplicaStatus>]>([
  ["different_groups", { clusterId: "another" }],
  ["two_leaders", { role: "leader", term: 1 }],
  ["configurations_differ", { confState: confStateOf([1, 2, 9]) }],
  [
    "states_differ",
    { digest: { index: 1, term: 1, digest: "00", agree: [], differ: [3], unknown: [] } },
  ],
  ["replica_failed: Node 1 stopped by itself: -1", { state: "failed", failure: "-1" }],
])("replicas may not report %s", async (what, differing) => {
  const statuses = await statusesWith(differing);
  expect(() => checkStatuses(statuses, false)).toThrow(`contract: replicas report ${what}`);
});

test("a node that began alone is compared with the others once all know their origins", async () => {
  const young = await statusesWith({ origin: undefined });
  const old = young.map((status) => ({ ...status, origin: { id: "00", founders: [] } }));
  const ids = (statuses: readonly ReplicaStatus[], alone: number[]): number[][] =>
    comparable(statuses, alone).map((some) => some.map(({ id }) => id));
  expect(ids(young, [2])).toEqual([[1, 3], [2]]);
  expect(ids(young, [])).toEqual([[1, 2, 3]]);
  expect(ids(old, [2])).toEqual([[1, 2, 3]]);
});
