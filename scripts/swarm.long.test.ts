import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { text as textOf } from "node:stream/consumers";
import { expect, test } from "vitest";
import { knownCauses } from "../packages/sim/test/swarm/known-causes.ts";
import { testProcesses } from "./processes/of-test.ts";
import { needs } from "./suite/needs.ts";
import { root, scratchFolder } from "./tree.ts";

const script = join(root, "scripts/swarm.ts");
const seed = knownCauses.find(({ service }) => service === "witness")?.seeds[0];

test.for([
  [["witness", `--seeds=${seed}-${seed}`], 0, `A known cause in 1 of 1 seeds (${seed})`],
  [["core", "--seeds=1-2"], 0, "The swarm passes: 2 seeds, 0 failed."],
  [["core", "--seeds=2-1"], 2, "The campaign has crashed"],
  [["no-such-service"], 2, "Usage: node scripts/swarm.ts"],
] as const)("the swarm %j exits with %d", ([args, expected, text]) => {
  const { status, stdout, stderr } = spawnSync(process.execPath, [script, ...args], {
    encoding: "utf8",
  });
  expect(stdout + stderr).toContain(text);
  expect(status).toBe(expected);
});

test("after Ctrl-C, a swarm judges the seeds that have run, and leaves no files", async () => {
  needs("signals");
  const folder = testProcesses().directory();
  const env = { ...process.env, TMPDIR: folder };
  const child = spawn(process.execPath, [script, "core"], { detached: true, env });
  const [output, closed] = [textOf(child.stdout), once(child, "close")];
  for await (const line of createInterface(child.stderr)) {
    if (line.startsWith("the campaign begins")) process.kill(-Number(child.pid), "SIGINT");
  }
  await closed;
  expect(readdirSync(scratchFolder())).not.toContain(`swarm-${child.pid}.js`);
  expect(readdirSync(folder).filter((name) => name.startsWith("quorate-swarm-"))).toEqual([]);
  expect(await output).toMatch(/^The swarm (passes|fails): \d+ seeds/m);
});
