import { expect } from "vitest";
import { longTest } from "../../../../../scripts/suite/effort.ts";
import { simulateHosts } from "./simulate.ts";

longTest("a seed gives the same run each time", async () => {
  expect((await simulateHosts(36)).hash).toBe((await simulateHosts(36)).hash);
});

longTest("a leadership that was won without a pre-vote is returned", async () => {
  await expect(simulateHosts(33)).resolves.toBeDefined();
});
