import { join } from "node:path";
import { expect, test } from "vitest";
import { testProcesses } from "../../scripts/processes/of-test.ts";
import { releaseOf } from "../../scripts/processes/released.ts";
import { readReport } from "../src/report.ts";

test("--releases measures the engine beside 0.3.0, the last release and itself", async () => {
  const processes = testProcesses();
  const dir = processes.directory();
  const path = join(dir, "report.json");
  const run = processes.node([
    new URL("../dist/main.js", import.meta.url),
    ...["--own-runtime", "--releases", "--quick", "--dir", dir, "--json", path],
  ]);
  expect((await run.exited).status).toBe(0);
  const peers = ["0.3.0", releaseOf("last").version, "itself (noise)"].map((name) => ({
    name,
    ratios: [expect.any(Number), expect.any(Number), expect.any(Number)],
  }));
  expect(readReport(path).figures).toMatchObject([{ peers }, { peers }]);
});
