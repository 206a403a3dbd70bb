import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { expect, test } from "vitest";
import { knownCauses } from "../packages/sim/test/swarm/known-causes.ts";
import { root } from "./tree.ts";

const seed = knownCauses.find(({ service }) => service === "witness")?.seeds[0];

test.for([
  [["witness", `--seeds=${seed}-${seed}`], 0, `A known cause in 1 of 1 seeds (${seed})`],
  [["core", "--seeds=1-2"], 0, "The swarm passes: 2 seeds, 0 failed."],
  [["core", "--seeds=2-1"], 2, "The campaign has crashed"],
  [["no-such-service"], 2, "Usage: npm run swarm"],
] as const)("the swarm %j exits with %d", ([args, expected, text]) => {
  const script = join(root, "scripts/dist/swarm.js");
  const { status, stdout, stderr } = spawnSync(process.execPath, [script, ...args], {
    encoding: "utf8",
  });
  expect(stdout + stderr).toContain(text);
  expect(status).toBe(expected);
});
