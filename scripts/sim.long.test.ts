import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { expect, test } from "vitest";
import { knownCauses } from "../packages/sim/test/swarm/known-causes.ts";
import { testProcesses } from "./processes/of-test.ts";
import { root } from "./tree.ts";

test("npm run sim runs, shrinks and replays a service that the package does not ship", () => {
  const cwd = testProcesses().directory();
  const sim = (...args: readonly string[]) =>
    spawnSync(process.execPath, [join(root, "scripts/sim.ts"), ...args], { cwd, encoding: "utf8" });
  const service = "state-machines";
  const seed = knownCauses.find((known) => known.service === service)?.seeds[0];
  const file = join("sim-failures", `${service}-${seed}.txt`);

  const found = sim("--level=whole", `--service=${service}`, `--seeds=${seed}-${seed}`);
  expect(found.stdout).toContain(`seed ${seed}, smallest scenario: ${file}`);
  expect(found.status).toBe(1);

  const replayed = sim("--replay", file);
  expect(replayed.stdout).toContain("liveness not-serving, expected liveness not-serving");
  expect(replayed.status).toBe(0);
});
