import { expect, test } from "vitest";
import { longTest } from "../../../../../scripts/suite/effort.ts";
import { seedsFor } from "../../../test/seeds.ts";
import { formingCoverageKinds } from "./context.ts";
import { simulateForming } from "./simulate.ts";

test("a seed gives the same run each time", async () => {
  expect((await simulateForming(62)).hash).toBe((await simulateForming(62)).hash);
});

longTest(
  "a founder that is withdrawing does not refuse the next proposal, again and again",
  async () => {
    await expect(simulateForming(1326)).resolves.toBeDefined();
  },
);

longTest("seeds of groups that form themselves hold, and meet with everything", async () => {
  const unseen = new Set(formingCoverageKinds);
  const varied = [39, 41, 44, 60, 62, 86, 109, 115, 118, 123, 128];
  for (const seed of seedsFor(unseen, { varied, thoroughCount: 100, seedMax: 200 })) {
    for (const kind of (await simulateForming(seed)).coverage.keys()) unseen.delete(kind);
  }
  expect([...unseen]).toEqual([]);
});
