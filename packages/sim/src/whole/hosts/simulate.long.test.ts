import { expect, test } from "vitest";
import { hostsSimulation } from "./simulate.ts";

test("a seed gives the same run each time", async () => {
  expect((await hostsSimulation().simulate(36)).hash).toBe(
    (await hostsSimulation().simulate(36)).hash,
  );
});

test("a leader that has made way because its state machine hung need not lead again soon", async () => {
  await expect(hostsSimulation().simulate(83_317_955_998)).resolves.toBeDefined();
});
