import { expect, test } from "vitest";
import { drawPlatformPlan } from "../plan.ts";
import { runPlatform } from "./simulate.ts";

test.for(["fixed", "forming"] as const)(
  "a plan with %s members runs in the same way each time",
  async (membership) => {
    const plan = { ...drawPlatformPlan(5, membership), episodes: ["roll"] } as const;
    expect((await runPlatform(plan)).hash).toBe((await runPlatform(plan)).hash);
  },
);

test("a group whose disks were put back is not restored again by its next leader", async () => {
  const episodes = ["disks-put-back", "all-restarted", "new-version", "slower-answers"] as const;
  const run = runPlatform({ ...drawPlatformPlan(5109, "forming"), episodes });
  await expect(run).resolves.toHaveProperty("coverage");
});

test("a leaver needs no last backup once a member that has just restarted leads", async () => {
  const episodes = ["turmoil-beside-faulty-target"] as const;
  const run = runPlatform({ ...drawPlatformPlan(141, "forming"), episodes });
  await expect(run).resolves.toHaveProperty("coverage");
});

test("instances that crash in turns have the time to open a long log", async () => {
  const run = runPlatform(drawPlatformPlan(981_862_925_541, "forming"));
  await expect(run).resolves.toHaveProperty("coverage");
});

test("a process ends if its claim is confirmed after the signal, and the group then goes away", async () => {
  const run = runPlatform(drawPlatformPlan(649_212_380_540, "fixed"));
  await expect(run).resolves.toHaveProperty("coverage");
});

test("a member whose disk was put back may still replay changes of members when another leads", async () => {
  const episodes = ["order-without-target", "one-sided-partition", "disks-put-back"] as const;
  const run = runPlatform({ ...drawPlatformPlan(198_118_172_964, "forming"), episodes });
  await expect(run).resolves.toHaveProperty("coverage");
});
