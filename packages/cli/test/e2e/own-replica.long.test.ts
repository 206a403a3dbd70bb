// The command beside programs that call `startReplica` with typed state, and beside `quorate witness`.
import { join } from "node:path";
import { expect, test } from "vitest";
import type { Subprocess } from "../../../../scripts/processes/group.ts";
import { testProcesses } from "../../../../scripts/processes/of-test.ts";
import { until } from "../../../node/test/until.ts";
import { run } from "../command-process.ts";
import { programsWith } from "../releases.ts";
import { unpack } from "../upgrading-group.ts";
import { Writers } from "./witness-writers.ts";
import { WitnessedGroup } from "./witnessed-group.ts";

test("members and a witness answer the command, and refuse the writes of every release's command", async () => {
  const group = await WitnessedGroup.prepare();
  await group.startAll();
  const writers = new Writers(group);
  const at = (id: number): string => `--endpoints=dir:${group.dataDirOf(id)}`;
  const file = join(testProcesses().directory(), "names.snap");
  expect((await run(["status", at(3)])).stdout).toContain("(witness)");
  expect((await run(["member", "list", at(3)])).stdout).toContain("voter (witness)");
  expect((await run(["snapshot", "save", file, at(3)])).stderr).toMatch(/directory of node [12]/);
  expect((await run(["snapshot", "save", file, at(1)])).stdout).toContain("verified");
  const earlier = programsWith("no running instance has a socket");
  expect(earlier.length).toBeGreaterThan(3);
  for (const [, packed] of earlier) {
    const { stderr } = await run(["put", "a", "b", at(1)], { program: await unpack(packed) });
    expect(stderr).toContain("has no keys");
  }
  await writers.check();
});

const instance = `
  import { replicated, startReplica } from "quorate";
  const counter = replicated({ initial: () => ({ count: 0 }), commands: { add: (state) => ++state.count } });
  const [dataDir, clusterId] = process.argv.slice(1);
  const replica = await startReplica({ discover: "local", dataDir, clusterId, stateMachine: counter });
  console.log(\`node \${replica.id} counts \${await counter.on(replica, { timeoutMs: 60_000 }).add()}\`);
`;

test("a group that forms itself is shown, takes a removed instance back, and is restored", async () => {
  const processes = testProcesses();
  const [dataDir, restored] = [processes.directory(), join(processes.directory(), "restored")];
  const start = async (...args: string[]): Promise<Subprocess> => {
    const child = processes.node(["--input-type=module", "--eval", instance, ...args]);
    await child.printed(/counts/);
    return child;
  };
  const at = `--endpoints=dir:${dataDir}`;
  const first = await start(dataDir, "counter");
  expect(first.stderr).toContain(`an empty state. Its data is in ${dataDir}. To look at the group`);
  const id = await (await start(dataDir, "counter")).printed(/node (\d+)/);
  expect((await run(["status", at])).stdout).not.toMatch(/QUORATE_|\bstore\b/);
  expect((await run(["member", "remove", id, at])).stdout).toContain("This group forms itself");
  await until("the instance has joined again", async () => {
    const { stdout } = await run(["member", "list", "--json", at]);
    return stdout !== "" && (JSON.parse(stdout) as { members: unknown[] }).members.length === 2;
  });

  const file = join(processes.directory(), "counter.snap");
  expect((await run(["snapshot", "save", file, at])).stdout).toContain("verified");
  // Local processes have a numbered folder each.
  const { stdout } = await run(["snapshot", "restore", file, "--data-dir", join(restored, "1")]);
  const [, clusterId = ""] = /clusterId: "(.*)"/.exec(stdout) ?? [];
  expect((await start(restored, clusterId)).stdout).toContain("counts 3");
});
