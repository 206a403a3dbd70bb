import { expect, test } from "vitest";
import { longTest } from "../../../../../scripts/suite/effort.ts";
import { kvApp, type KvQuery } from "../apps/kv-app.ts";
import { checkApart } from "./apart.ts";
import { usPerMs } from "../ports/timeline.ts";
import { demandWholeLiveness } from "./liveness.ts";
import { calmWholePlan } from "../plan/plan.ts";
import { WholeWorld } from "../world/world.ts";

async function pass(world: WholeWorld<KvQuery, number>, ms: number): Promise<void> {
  const end = world.timeline.now + ms * usPerMs;
  world.timeline.add(ms * usPerMs, "world", () => {});
  while (world.timeline.now < end) await world.advance();
}

longTest(
  "a node that begins a group of its own keeps it, whatever becomes of the others",
  async () => {
    const world = new WholeWorld(calmWholePlan, kvApp);
    await pass(world, 1000);
    world.perform({ kind: "begin-alone", node: 2 });
    await pass(world, 1000);
    const { length } = world.otherLog.commands;
    expect(length).toBeGreaterThan(0);
    expect(world.coverage.counts.get("groups-kept-apart")).toBeGreaterThan(0);
    await demandWholeLiveness(world);
    checkApart(world);
    expect(world.host(2).replica?.status().leader).toBe(2);
    expect(world.leaders).not.toContain(2);
  },
);

test("a node that is said to be apart may not be one of the others", async () => {
  const world = new WholeWorld(calmWholePlan, kvApp);
  await pass(world, 1000);
  checkApart(world);
  world.host(2).damage = "apart";
  expect(() => checkApart(world)).toThrow("node 2 had a group of its own, and lost it to another");
});
