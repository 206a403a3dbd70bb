import { join } from "node:path";
import { expect, test } from "vitest";
import type { ProcessOptions } from "../../scripts/processes/group.ts";
import { testProcesses } from "../../scripts/processes/of-test.ts";
import { releaseOf } from "../../scripts/processes/released.ts";
import { needs } from "../../scripts/suite/needs.ts";
import { type Report, readReport } from "../src/report.ts";

async function measure(only: string, options?: ProcessOptions): Promise<Report> {
  const processes = testProcesses();
  const dir = processes.directory();
  const path = join(dir, "report.json");
  const args = ["--releases", "--quick", "--only", only, "--dir", dir];
  const main = new URL("../src/main.ts", import.meta.url);
  expect((await processes.node([main, ...args, "--json", path], options).exited).status).toBe(0);
  return readReport(path);
}

/** The peers of a figure, each of which has had `turnCount` turns. */
function peersOf(baseline: string, turnCount: number) {
  const ratios = Array.from({ length: turnCount }, (): unknown => expect.any(Number));
  return [baseline, releaseOf("last").version, "itself (noise)"].map((name) => ({ name, ratios }));
}

test("--releases measures the engine beside 0.3.0, the last release and itself", async () => {
  const peers = peersOf("0.3.0", 3);
  expect((await measure("engine")).figures).toMatchObject([{ peers }, { peers }]);
});

test("--releases measures stores on slow syncs beside 0.7.0, the last release and itself", async () => {
  needs("gcc, iproute2 and TUN devices");
  const { figures, missing } = await measure("catch-up,snapshot");
  expect(missing).toEqual([]);
  const peers = peersOf("0.7.0", 1);
  expect(figures).toMatchObject(Array.from({ length: 5 }, () => ({ peers })));
  // All times but the first include a sync, however fast the machine is.
  const all = figures.slice(1).flatMap((figure) => [figure, ...(figure.peers ?? [])]);
  expect(all.filter(({ value }) => value < 200)).toEqual([]);
});

test("--releases names the loads that it leaves out where no disk can be slowed", async () => {
  const { figures, missing } = await measure("snapshot", { env: { PATH: "/nowhere" } });
  expect(figures).toEqual([]);
  expect(missing).toMatchObject([
    { name: "snapshot", reason: expect.stringContaining("need Linux") as string },
  ]);
});
