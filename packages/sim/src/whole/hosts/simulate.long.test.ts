import { expect, test } from "vitest";
import { hostsSimulation } from "./simulate.ts";

test("a seed gives the same run each time", async () => {
  expect((await hostsSimulation().simulate(36)).hash).toBe(
    (await hostsSimulation().simulate(36)).hash,
  );
});
