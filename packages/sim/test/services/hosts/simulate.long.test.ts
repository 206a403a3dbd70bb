import { expect, test } from "vitest";
import { drawHostsPlan, drawPlanWithoutBackups } from "./plan.ts";
import { hostsSimulation, runHosts } from "./simulate.ts";

/** Saves and restores would shift the course in which a seed has met its bug. */
const runWithoutBackups = (seed: number) => runHosts(drawPlanWithoutBackups(seed));

test("a seed gives the same run each time", async () => {
  expect((await hostsSimulation().simulate(36)).hash).toBe(
    (await hostsSimulation().simulate(36)).hash,
  );
});

test("a leader that has made way because its state machine hung need not lead again soon", async () => {
  await expect(runWithoutBackups(83_317_955_998)).resolves.toBeDefined();
});

test.for([411_647_241_141, 411_647_241_246])(
  "a leadership that was won without a pre-vote is not taken for a transfer, in seed %d",
  async (seed) => {
    await expect(runWithoutBackups(seed)).resolves.toBeDefined();
  },
);

test.for([411_647_241_198, 411_647_241_232])(
  "a host may warn of a snapshot that waits for a stuck disk, in seed %d",
  async (seed) => {
    await expect(runWithoutBackups(seed)).resolves.toBeDefined();
  },
);

test("a host does not blame its disk for a pause of its process", async () => {
  await expect(runWithoutBackups(280_966_394_658)).resolves.toBeDefined();
});

test("a host may warn of snapshots that fail on a full disk", async () => {
  await expect(runWithoutBackups(557_710_046_085)).resolves.toBeDefined();
});

test("a host that closes just after it has refused a write leaves no timer", async () => {
  await expect(runWithoutBackups(802_571_398_755)).resolves.toBeDefined();
});

test("a founder whose request for a chunk was lost does not hold up the next restore", async () => {
  await expect(runHosts(drawHostsPlan(941_063_855_342))).resolves.toBeDefined();
});
