import { describe, expect, test } from "vitest";
import { longTest } from "../../../../../../scripts/suite/effort.ts";
import { seedsFor } from "../../../../test/seeds.ts";
import { drawPlatformPlan } from "../../plan/platform-plan.ts";
import { platformSimulation, runPlatform } from "./simulate.ts";

describe.each([
  ["deploys", "fixed", [3, 10, 23, 31, 33, 37, 40, 42, 49, 52, 55, 60, 97, 99, 103, 104, 105]],
  [
    "forming",
    "forming",
    [116, 118, 121, 130, 132, 135, 137, 141, 146, 147, 149, 153, 156, 160, 162, 163, 164],
  ],
] as const)("the service %s", (service, membership, varied) => {
  test("runs a plan in the same way each time", async () => {
    const plan = { ...drawPlatformPlan(5, membership), episodes: ["roll"] } as const;
    expect((await runPlatform(plan)).hash).toBe((await runPlatform(plan)).hash);
  });

  longTest("holds for seeds that meet with everything", async () => {
    const simulation = platformSimulation(service, membership);
    const unseen = new Set(simulation.coverageKinds);
    for (const seed of seedsFor(unseen, { varied, thoroughCount: 100, seedMax: 200 })) {
      for (const kind of (await simulation.simulate(seed)).coverage.keys()) unseen.delete(kind);
    }
    expect([...unseen]).toEqual([]);
  });
});
