// @module-tag long
import { RaftNode } from "@quorate/core";
import { type ReplicaOptions, validateReplicaOptions } from "@quorate/runtime";
import { completeOptions, historyDefault } from "@quorate/store";
import { expect, test } from "vitest";
import { longTest } from "../../../scripts/suite/effort.ts";
import { drawPlan } from "../src/plan/plan.ts";
import { parseScenario } from "../src/scenarios/parse.ts";
import { printScenario } from "../src/scenarios/scenario.ts";
import { drawHostsPlan } from "./services/hosts/plan.ts";
import { hostsSimulation } from "./services/hosts/simulate.ts";
import { hasDefaults } from "../src/whole/plan/defaults.ts";
import { limitsOf, replicaOptionsOf } from "../src/whole/plan/options.ts";
import { drawPlatformPlan, type PlatformPlan } from "./services/platform/plan.ts";
import { planOf, simulateWhole } from "../src/whole/simulate-whole.ts";
import { drawMachinesPlan, wholePlanOf } from "../src/whole/state-machines/plan.ts";
import { stateMachinesSimulation } from "./services/state-machines/simulate.ts";

function isPlainCore(seed: number): boolean {
  const { options, isSeedless } = drawPlan(seed);
  return isSeedless === true && JSON.stringify(options) === '{"holdMessages":true}';
}

function isPlainPlatform({ tickMs, snapshotEveryCount, options }: PlatformPlan): boolean {
  const { backupIntervalMs = 60_000, ...others } = options;
  const isUsual = tickMs === 100 && snapshotEveryCount === 100_000 && backupIntervalMs === 60_000;
  return isUsual && Object.keys(others).length === 0;
}

test.each<[string, (seed: number) => boolean]>([
  ["the core", isPlainCore],
  ["registers", (seed) => hasDefaults(planOf(seed))],
  ["store", (seed) => hasDefaults(planOf(seed, "store"))],
  ["hosts", (seed) => hasDefaults(drawHostsPlan(seed).whole)],
  ["state-machines", (seed) => hasDefaults(wholePlanOf(drawMachinesPlan(seed, seed % 3 === 0)))],
  ["deploys", (seed) => isPlainPlatform(drawPlatformPlan(seed, "fixed"))],
  ["forming", (seed) => isPlainPlatform(drawPlatformPlan(seed, "forming"))],
])("at least one plan in seven of %s changes no option", (_, isPlain) => {
  for (const first of [101, 2 ** 39]) {
    const { length } = Array.from({ length: 140 }, (__, at) => first + at).filter(isPlain);
    expect(length).toBeGreaterThanOrEqual(20);
    expect(length).toBeLessThan(90);
  }
});

test("such a plan gives a replica no option, and tells the checkers the real defaults", () => {
  const plan = planOf(106, "store");
  const given = replicaOptionsOf(plan, 1, [1]);
  expect(Object.keys(given).join()).toBe("id,join,voters,addresses,address,clusterId");
  const { raft, ...limits } = limitsOf(plan);
  const complete = validateReplicaOptions(given as ReplicaOptions<unknown, unknown>);
  expect(complete).toMatchObject({ ...limits, tickMs: plan.tickMs });
  expect(new RaftNode(1, [], raft).image()).toEqual(new RaftNode(1, [], complete.raft).image());

  const { callTimeoutMs, sliceEffort, watchQueueCountMax, pageCountMax, batchBytesMax } = plan;
  expect(completeOptions({ clock: complete.clock })).toMatchObject({
    callTimeoutMs,
    sliceEffort,
    watchQueueCountMax,
    pageCountMax,
    batchBytesMax,
  });
  expect(historyDefault).toEqual({
    countMax: plan.historyCountMax,
    bytesMax: plan.historyBytesMax,
  });
});

longTest("whole replicas, stores and hosts hold with the default options", async () => {
  await expect(simulateWhole(106)).resolves.toBeDefined();
  await expect(simulateWhole(106, { service: "store" })).resolves.toBeDefined();
  await expect(hostsSimulation().simulate(106)).resolves.toBeDefined();
  await expect(stateMachinesSimulation().simulate(106)).resolves.toBeDefined();
});

test("a scenario keeps that a node starts without a seed", () => {
  const text =
    "level core\nnode n1 simple memory\nexpect holds\nstart n1 seed=5 applied=0 seedless=1\n";
  expect(printScenario(parseScenario(text))).toContain("start n1 seed=5 applied=0 seedless=1");
});
