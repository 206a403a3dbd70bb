import fc from "fast-check";
import { expect, test } from "vitest";
import { sorted, TimeSlicer } from "./work.ts";

const byRank = (one: { rank: number }, other: { rank: number }): number => one.rank - other.rank;

test("sorted is stable, however many share a TimeSlicer and wherever they rest", async () => {
  const ranks = fc.array(fc.nat(50), { maxLength: 2000, size: "max" });
  const efforts = fc.integer({ min: 1, max: 500 });
  const holds = fc.asyncProperty(
    fc.array(ranks, { maxLength: 4 }),
    efforts,
    async (all, effort) => {
      const slicer = new TimeSlicer(effort, { defer: (work) => void setImmediate(work) });
      const lists = all.map((some) => some.map((rank, place) => ({ rank, place })));
      const found = await Promise.all(
        lists.map(async (list) => slicer.run(sorted(list, byRank, slicer))),
      );
      expect(JSON.stringify(found)).toBe(
        JSON.stringify(lists.map((list) => list.toSorted(byRank))),
      );
    },
  );
  await fc.assert(holds, { numRuns: 20 });
});
