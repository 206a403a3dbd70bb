// @module-tag long
import type { Message } from "@quorate/core";
import { expect, test } from "vitest";
import { sized } from "../../../scripts/suite/effort.ts";
import { coverageKinds, simulate } from "../src/internal.ts";
import { seedsFor } from "./seeds.ts";

// One seed draws everything. Every step is checked; then the healed cluster must converge.
// Run one again with SEED=<n>, and more of them with `npm run sim -- --seeds FROM-TO`.
const chosen = process.env["SEED"];
const choice = { varied: [21, 28, 63, 70, 82], thoroughCount: 100, seedMax: 3000 };

if (chosen !== undefined) {
  test(`swarm, seed ${chosen}`, () => {
    expect(simulate(Number(chosen)).seed).toBe(Number(chosen));
  });
} else {
  test("the swarm goes on until it has seen every fault and every event", { timeout: 0 }, () => {
    const unseen = new Set<string>(coverageKinds);
    for (const seed of seedsFor(unseen, choice)) {
      const { coverage } = simulate(seed);
      for (const [kind, count] of coverage) if (count > 0) unseen.delete(kind);
    }
    expect([...unseen]).toEqual([]);
  });

  test("some seeds have reads with and without a round, and commit notices", () => {
    const unseen = new Set(["with a round", "without a round", "notice"]);
    const sent = (message: Message): void => {
      if ("isNotice" in message) unseen.delete("notice");
      if (message.kind !== "read-index-response") return;
      unseen.delete(message.indexTerm === undefined ? "with a round" : "without a round");
    };
    // The first of these seeds had all three when it was chosen.
    for (let seed = 146; seed < 400 && unseen.size > 0; seed += 3) {
      simulate(seed, { observe: () => [{ sent }] });
    }
    expect([...unseen]).toEqual([]);
  });

  test("a seed gives the same run each time, and another seed another run", () => {
    const hashes = new Set<string>();
    const seeds = sized([3, 21], [1, 2, 3], [1, 2, 3, 4, 5, 6, 7, 8]);
    for (const seed of seeds) {
      const { hash } = simulate(seed);
      expect(simulate(seed).hash).toBe(hash);
      hashes.add(hash);
    }
    expect(hashes.size).toBe(seeds.length);
  });
}
