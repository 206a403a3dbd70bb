import { join } from "node:path";
import { expect, test } from "vitest";
import { testProcesses } from "../../scripts/processes/of-test.ts";
import { readReport } from "../src/report.ts";

test.each([
  ["--connect", "the store's client", []],
  ["--live", "no watchers", []],
  ["--sqlite", "one SQLite", ["dqlite"]],
])("%s measures beside %s", async (part, peer, missing) => {
  const processes = testProcesses();
  const dir = processes.directory();
  const path = join(dir, "report.json");
  const main = new URL("../src/main.ts", import.meta.url);
  // With this PATH there is no dqlite.
  const bench = processes.node([main, part, "--quick", "--dir", dir, "--json", path], {
    env: { PATH: dir },
  });
  expect((await bench.exited).status).toBe(0);
  const report = readReport(path);
  expect(report.figures[0]?.value).toBeGreaterThan(0);
  expect(report.figures[0]?.peers).toMatchObject([{ name: peer }]);
  expect(report.missing.map(({ name }) => name)).toEqual(missing);
});
