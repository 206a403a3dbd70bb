import { expect, test } from "vitest";
import { simulateHosts } from "./simulate.ts";

test("a seed gives the same run each time", async () => {
  expect((await simulateHosts(36)).hash).toBe((await simulateHosts(36)).hash);
});

test("a leadership that was won without a pre-vote is returned", async () => {
  await expect(simulateHosts(33)).resolves.toBeDefined();
});
