import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { testProcesses } from "../../scripts/processes/of-test.ts";
import { needs } from "../../scripts/suite/needs.ts";
import { root } from "../../scripts/tree.ts";
import { checkoutSystem, librarySystem, measureTurns, sampledIn } from "../src/peers/turns.ts";

test("--network measures a group whose followers are of another checkout", async () => {
  needs("gcc, iproute2 and TUN devices");
  const processes = testProcesses();
  const dir = processes.directory();
  mkdirSync(join(dir, "dist"));
  writeFileSync(
    join(dir, "dist/index.mjs"),
    `import { appendFileSync } from "node:fs";
    export * from "${new URL("../../dist/index.mjs", import.meta.url)}";
    appendFileSync(new URL("../loads", import.meta.url), "loaded ");`,
  );
  const row = "link,replica,follower,0.5x,new-leader";
  const run = processes.node([
    new URL("../src/main.ts", import.meta.url),
    ...["--network", "--quick", "--only", row, "--against", dir],
    ...["--dir", dir, "--json", join(dir, "report.json")],
  ]);
  expect((await run.exited).status).toBe(0);
  expect(run.stdout).toContain(`| ${row} | 153 /s`);
  expect(readFileSync(join(dir, "loads"), "utf8")).toBe("loaded loaded ");
});

test("--round-trip delays the writes of every system, and reports the router's work", async () => {
  needs("gcc, iproute2 and TUN devices");
  const processes = testProcesses();
  const systems = { product: librarySystem(), peers: [checkoutSystem(root)] };
  const setting = { clients: 1, bytes: 16 };
  const effort = {
    rounds: 1,
    secondsPerLoad: 0.3,
    warmUpSecondsMax: 0,
    loneWrites: 0,
    snapshotBytes: 0,
  };
  const plan = { settings: [setting], warmUp: [], effort, roundTripMs: 50 };
  const { failed } = await measureTurns(systems, plan, processes.directory(), () => {});
  expect(failed).toEqual([]);
  for (const system of [systems.product, ...systems.peers]) {
    const { samples } = sampledIn(setting, system);
    expect(samples).toHaveLength(3);
    for (const { medianMs, routerShare } of samples) {
      expect(medianMs).toBeGreaterThan(50);
      expect(routerShare).toBeGreaterThan(0);
    }
  }
});
