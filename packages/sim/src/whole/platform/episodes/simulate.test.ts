import { describe, expect, test } from "vitest";
import { longTest } from "../../../../../../scripts/suite/effort.ts";
import { seedsFor } from "../../../../test/seeds.ts";
import { calmPlatformPlan } from "../../plan/platform-plan.ts";
import { platformSimulation, runPlatform } from "./simulate.ts";

describe.each([
  ["deploys", "fixed", [1]],
  ["forming", "forming", [1]],
] as const)("the service %s", (service, membership, varied) => {
  test("runs a plan in the same way each time", async () => {
    const plan = { ...calmPlatformPlan(membership), takesLocks: true, episodes: ["roll"] } as const;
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
