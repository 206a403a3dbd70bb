// @module-tag long
import { crc32c } from "@quorate/wire";
import { expect, test } from "vitest";
import { longTest } from "../../../scripts/suite/effort.ts";
import type { App } from "../src/whole/apps/app.ts";
import { kvApp } from "../src/whole/apps/kv-app.ts";
import { calmWholePlan, drawFaultRates } from "../src/whole/plan/plan.ts";
import { runWhole } from "../src/whole/run.ts";
import type { Setup } from "../src/whole/shrink.ts";
import { storeApp } from "../src/whole/store/app.ts";
import { StoreService } from "../src/whole/store/service.ts";
import { formed } from "./platforms.ts";

/** Only commands of this length reach the network without a copy. */
const longCommands: App<number, number> = {
  stateMachine: () => ({
    keepsCommands: false,
    apply: (entries) => entries.map(({ data }) => Uint8Array.of(crc32c(data))),
    query: () => 0,
  }),
  workload: (_, number) => {
    const command = new TextEncoder().encode("".padEnd(17_000 + number, `${number},`));
    return { kind: "write", command, label: `command ${number}` };
  },
};

/** Returns how many buffers are freed in a run that evicts each entry at once. */
async function freedCountOf<Query, Answer>(setup: Setup<Query, Answer>): Promise<number> {
  const plan = { ...calmWholePlan, logTailBytes: 0, store: setup.service === undefined ? 0 : 1 };
  let count = 0;
  const { failure } = await runWhole({
    ...setup,
    plan,
    trouble: { kind: "draw", faultRates: drawFaultRates(plan) },
    check: ({ network }) => void (count = network.buffers.freedCount),
  });
  if (failure !== undefined) throw failure;
  return count;
}

test("simulated replicas free buffers", async () => {
  expect(await freedCountOf({ app: kvApp })).toBeGreaterThan(0);
});

longTest("simulated replicas free the buffers of long commands", async () => {
  expect(await freedCountOf({ app: longCommands })).toBeGreaterThan(0);
});

longTest("the simulated store frees buffers", async () => {
  const count = await freedCountOf({ app: storeApp, service: (world) => new StoreService(world) });
  expect(count).toBeGreaterThan(0);
});

longTest("instances on a simulated platform free buffers", async () => {
  const platform = await formed(3, { snapshotEveryCount: 10 });
  await platform.pass(10_000);
  expect(platform.network.buffers.freedCount).toBeGreaterThan(0);
});
