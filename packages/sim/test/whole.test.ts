// @module-tag long
import { expect, test } from "vitest";
import { simulateWhole, wholeCoverageKinds } from "@quorate/sim";
import { longTest, sampled, sized } from "../../../scripts/suite/effort.ts";
import { seedsFor } from "./seeds.ts";

// Production code over simulated disks, network, clocks and randomness; one seed draws everything.
// Run one again with SEED=<n>.
const chosen = process.env["SEED"];
const varied = [
  38, 48, 53, 54, 74, 78, 87, 92, 112, 116, 118, 129, 140, 171, 178, 182, 186, 192, 214, 235, 257,
  12, 31, 46, 2, 13, 42, 81, 83, 96,
];
const choice = { varied: sampled(varied, 1), thoroughCount: 100, seedMax: 500 };
/** What takes hundreds of seeds now and then. A campaign tells what it has not seen. */
const rare = [
  "log-read-across-truncation",
  "connection-refused",
  "ended-disk-full",
  "rot-of-majority",
  "wipe",
];

if (chosen !== undefined) {
  test(`whole swarm, seed ${chosen}`, async () => {
    expect((await simulateWhole(Number(chosen))).seed).toBe(Number(chosen));
  });
} else {
  test(
    "the whole swarm holds, and at its long size sees every fault and every event but rare ones",
    { timeout: 0 },
    async () => {
      const unseen = new Set<string>(sized([], wholeCoverageKinds));
      for (const kind of rare) unseen.delete(kind);
      for (const seed of seedsFor(unseen, choice)) {
        const { coverage } = await simulateWhole(seed);
        for (const kind of coverage.keys()) unseen.delete(kind);
      }
      expect([...unseen]).toEqual([]);
    },
  );

  longTest("a seed gives the same whole run each time, and another seed another", async () => {
    const hashes = new Set<string>();
    for (const seed of [1, 11, 12]) {
      const { hash } = await simulateWhole(seed);
      expect((await simulateWhole(seed)).hash).toBe(hash);
      hashes.add(hash);
    }
    expect(hashes.size).toBe(3);
  });

  longTest("runs that take turns do not change one another", async () => {
    const [one, other] = sized<[number, number]>([11, 20], [1, 12]);
    const alone = [(await simulateWhole(one)).hash, (await simulateWhole(other)).hash];
    const together = await Promise.all([simulateWhole(one), simulateWhole(other)]);
    expect(together.map(({ hash }) => hash)).toEqual(alone);
  });
}
