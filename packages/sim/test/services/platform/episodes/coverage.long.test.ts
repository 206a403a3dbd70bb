import { describe, expect, test } from "vitest";
import { seedsFor } from "../../../seeds.ts";
import { platformSimulation } from "./simulate.ts";

describe.each([
  [
    "deploys",
    "fixed",
    [
      23, 31, 48, 49, 50, 57, 60, 97, 99, 103, 104, 110, 112, 124, 205, 209, 222, 247, 253, 341, 1,
      1295, 2637, 6347,
    ],
  ],
  [
    "forming",
    "forming",
    [
      799, 12669, 14199, 21824, 11532, 4481, 29047, 25199, 5212, 7070, 17521, 28372, 27121, 10070,
      9475, 14400, 14046, 18028, 21590, 23762, 536, 17594, 13711, 19239, 17217, 13363, 26745, 9370,
      29448, 16941, 24378, 20138, 11759, 8667, 13408, 42460, 30985, 12435, 182783,
    ],
  ],
] as const)("the service %s", (service, membership, varied) => {
  const simulation = platformSimulation(service, membership);
  const seen = new Map<number, readonly string[]>();

  /** Runs `seed` unless it has run already, and returns the kinds of event that it has met with. */
  async function kindsOf(seed: number): Promise<readonly string[]> {
    const kinds = seen.get(seed) ?? [...(await simulation.simulate(seed)).coverage.keys()];
    seen.set(seed, kinds);
    return kinds;
  }

  // On a busy machine, all seeds together would be taken for a test that hangs.
  for (const seed of varied) {
    test(`holds for the seed ${seed}`, async () => {
      expect(await kindsOf(seed)).not.toEqual([]);
    });
  }

  test("holds for seeds that meet with everything", async () => {
    const unseen = new Set(simulation.coverageKinds);
    for (const seed of seedsFor(unseen, { varied, thoroughCount: 100, seedMax: 200 })) {
      for (const kind of await kindsOf(seed)) unseen.delete(kind);
    }
    expect([...unseen]).toEqual([]);
  });
});
