import { join } from "node:path";
import { testProcesses } from "../../scripts/processes/of-test.ts";
import { readReport } from "../src/report.ts";

/** Runs the built benchmark with `--redis` and `args`. Without `server`, there is no Redis. */
export async function bench(args: readonly string[], server?: string) {
  const processes = testProcesses();
  const dir = processes.directory();
  const json = join(dir, "report.json");
  const main = new URL("../src/main.ts", import.meta.url);
  const env = { REDIS_BIN: server ?? join(dir, "no-redis") };
  const run = processes.node(
    [main, "--redis", "--seconds", "0.1", "--dir", dir, "--json", json, ...args],
    { env },
  );
  const { status } = await run.exited;
  return { status, stdout: run.stdout, stderr: run.stderr, report: () => readReport(json) };
}
