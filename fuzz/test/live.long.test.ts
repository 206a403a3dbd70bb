import { expect, test } from "vitest";
import { sized } from "../../scripts/suite/effort.ts";
import { attackLivePorts, memoryGrowthMax } from "../src/live.ts";

test("nodes live through hostile peers and clients, serve on, and keep no memory for it", async () => {
  const total = sized(1000, 1000, 2500);
  const reports = await attackLivePorts({ inputCount: total }, 1);
  expect(reports.length).toBe(9);
  for (const { name, inputCount, memoryBytes } of reports) {
    expect(inputCount, name).toBeGreaterThanOrEqual(total / 100);
    const [before, after] = memoryBytes;
    expect(after - before, name).toBeLessThan(memoryGrowthMax);
  }
});
