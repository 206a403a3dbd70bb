import { expect, test } from "vitest";
import { longTest } from "../../../scripts/suite/effort.ts";
import { testProcesses } from "../../../scripts/processes/of-test.ts";
import { hastenLooksAtJobs, unscheduledJob } from "../../node/test/unscheduled-job.ts";
import { until } from "../../node/test/until.ts";
import { openStore } from "../src/open-store.ts";

test("a store tells its onError of a job that no process schedules", async () => {
  hastenLooksAtJobs();
  const told: string[] = [];
  const onError = (error: Error): number => told.push(error.message);
  await using store = await openStore({ inMemory: true, callTimeoutMs: 600_000, onError });
  await store.as("text").put(unscheduledJob.key, unscheduledJob.value);
  await until("it is told", () => told.length > 0);
  expect(told).toEqual([expect.stringContaining('no process schedules job "report"')]);
});

longTest("looking at the jobs keeps no program alive", async () => {
  const script = `import { openStore } from "quorate"; await openStore({ inMemory: true });`;
  const program = testProcesses().node(["--input-type=module", "--eval", script]);
  expect([await program.exited, program.output]).toEqual([{ status: 0, signal: null }, ""]);
});
