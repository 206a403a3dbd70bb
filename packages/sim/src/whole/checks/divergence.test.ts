import { expect, test } from "vitest";
import { longTest } from "../../../../../scripts/suite/effort.ts";
import { callOf } from "../apps/app.ts";
import { uncaughtStray } from "./divergence.ts";
import { parseDecision } from "../decisions/decision.ts";
import { kvApp, type KvQuery } from "../apps/kv-app.ts";
import { demandWholeLiveness } from "./liveness.ts";
import { calmWholePlan } from "../plan/plan.ts";
import { WholeWorld } from "../world/world.ts";

/**
 * A calm world of three nodes in which the state of node 2 is altered. Digests are compared at this interval.
 */
async function strayWorld(
  digestEveryCount: number,
  seed = calmWholePlan.seed,
): Promise<WholeWorld<KvQuery, number>> {
  const plan = { ...calmWholePlan, digestEveryCount, seed };
  const calls = Array.from({ length: 60 }, (_, offset) => offset + 1)
    .filter((number) => callOf(kvApp, plan.seed, number).kind === "write")
    .map((number) => `@${400 + number * 10}ms call client=1 node=1 number=${number} timeoutMs=0`);
  const lines = ["@500ms stray node=2", ...calls];
  const world = new WholeWorld(plan, kvApp, { script: lines.map(parseDecision) });
  world.timeline.add(1_200_000, "world", () => {});
  while (world.timeline.now < 1_200_000) await world.advance();
  return world;
}

longTest(
  "a replica whose state becomes another stops and stays down, and the others go on",
  async () => {
    const world = await strayWorld(8);
    expect(world.host(2).isRefused).toBe(true);
    expect(world.coverage.counts.get("diverged-stopped")).toBe(1);
    expect(world.coverage.counts.get("diverged-refused")).toBe(1);
    await demandWholeLiveness(world);
    for (const id of [1, 3]) expect(world.statuses.get(id)?.digest?.agree).toContain(4 - id);
  },
);

test("a replica that starts again although its state differs is found", async () => {
  // With this seed, the replica that stopped is closed, and not killed.
  const world = await strayWorld(8, 3);
  const host = world.host(2);
  expect(host.isRefused).toBe(true);
  await host.memory.remove("diverged");
  host.isRefused = false;
  host.start();
  await expect(demandWholeLiveness(world)).rejects.toThrow("node 2 starts again");
});

longTest("a replica that goes on with a state of its own is found", async () => {
  const world = await strayWorld(2 ** 30);
  expect(world.log.isStray(2)).toBe(true);
  const found = await uncaughtStray(world, [1, 2, 3], 200_000);
  expect(found).toBe("node 2 serves on with a state of its own");
});

test("a replica that finds states to differ where none does is found", async () => {
  const world = new WholeWorld(calmWholePlan, kvApp);
  world.replicaEvent(1, { kind: "diverged", index: 8, term: 1, digests: [], wrong: [] });
  await expect(world.advance()).rejects.toThrow("node 1 finds digests that differ after index 8");
});
