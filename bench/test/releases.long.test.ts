import { join } from "node:path";
import { expect, test } from "vitest";
import { testProcesses } from "../../scripts/processes/of-test.ts";
import { releaseOf } from "../../scripts/processes/released.ts";
import { readReport } from "../src/report.ts";

test("--releases measures the engine beside 0.3.0, the last release and itself", async () => {
  const processes = testProcesses();
  const dir = processes.directory();
  const path = join(dir, "report.json");
  const main = new URL("../src/main.ts", import.meta.url);
  const bench = processes.node([main, "--releases", "--quick", "--dir", dir, "--json", path]);
  expect((await bench.exited).status).toBe(0);
  const ratios = Array.from({ length: 3 }, (): unknown => expect.any(Number));
  const names = ["0.3.0", releaseOf("last").version, "itself (noise)"];
  const peers = names.map((name) => ({ name, ratios }));
  expect(readReport(path).figures).toMatchObject([{ peers }, { peers }]);
});
