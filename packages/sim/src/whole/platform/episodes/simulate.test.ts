import { describe, expect, test } from "vitest";
import { longTest, sized } from "../../../../../../scripts/suite/effort.ts";
import { seedsFor } from "../../../../test/seeds.ts";
import { calmPlatformPlan, drawPlatformPlan } from "../../plan/platform-plan.ts";
import { platformSimulation, runPlatform } from "./simulate.ts";

describe.each([
  [
    "deploys",
    "fixed",
    [23, 31, 48, 49, 50, 57, 60, 97, 99, 103, 104, 110, 112, 124, 205, 209, 222, 247, 253, 341, 1],
  ],
  [
    "forming",
    "forming",
    [
      12, 51, 57, 58, 64, 84, 118, 127, 130, 135, 146, 147, 160, 175, 219, 220, 225, 229, 276, 284,
      292, 297, 309, 323, 966, 119, 466, 473, 527, 2824, 16,
    ],
  ],
] as const)("the service %s", (service, membership, varied) => {
  test("runs a plan in the same way each time", async () => {
    const small = { ...calmPlatformPlan(membership), writesKeys: true, tickMs: 200 } as const;
    const plan = { ...sized(small, drawPlatformPlan(5, membership)), episodes: ["roll"] } as const;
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
