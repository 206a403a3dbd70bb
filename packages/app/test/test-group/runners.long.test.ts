import { fileURLToPath } from "node:url";
import { test } from "vitest";
import { testProcesses } from "../../../../scripts/processes/of-test.ts";

// Jest is no dependency of the repository: scripts/platforms installs it.

const pathOf = (path: string): string => fileURLToPath(new URL(path, import.meta.url));
const vitest = pathOf("../../../../node_modules/vitest/vitest.mjs");
const cwd = pathOf("../../../../examples/testing");
/** The only variables of a child. With those of this runner, it would take itself for a worker. */
const env = { PATH: process.env["PATH"], NO_COLOR: "1" };
const flags = ["--testTimeout=500000", "--hookTimeout=500000", "--no-cache", "--pool=threads"];

test.concurrent.for([
  ["the example for node:test", ["--test-reporter=tap", "node.test.mjs"], /^# pass 2$/m],
  ["the example for Vitest", [vitest, "run", ...flags], /Tests +2 passed/],
  ["mock timers before the import", [pathOf("mocked.mjs"), "before"], /^done$/m],
  ["mock timers after the import", [pathOf("mocked.mjs"), "after"], /^done$/m],
  ["endless work", [pathOf("endless.mjs")], /job "stuck" still runs after 2000 ms.*workWaitMs/],
] as const)("%s, and the process ends", async ([, args, said], context) => {
  const { expect } = context;
  const started = testProcesses(context).node(args, { cwd, env, inherits: () => false });
  const { status } = await started.exited;
  expect(started.output).toMatch(said);
  expect(status).toBe(0);
});
