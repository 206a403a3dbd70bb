import { at } from "@quorate/core";
import { expect, test } from "vitest";
import { Machines } from "../../../scripts/machines/machines.ts";
import { testProcesses } from "../../../scripts/processes/of-test.ts";

const script = new URL("restarted-host-child.mjs", import.meta.url);
const count = 32;
/** The restart takes about three minutes. This limit only ends a test that hangs. */
const waitMsMax = 480_000;

interface Report {
  readonly warnings: readonly string[];
  /** The sum of the terms of all shards. */
  readonly termSum: number;
}

test(
  "hosts that restart on slow disks elect about once in each group, and do not blame the application",
  { timeout: 3 * waitMsMax },
  async (context) => {
    const processes = testProcesses(context);
    const machines = await Machines.create(processes, 3);
    const { ids } = machines;
    const cluster = Object.fromEntries(ids.map((id) => [id, `${machines.addressOf(id)}:7001`]));
    const options = ids.map((id) => ({
      id,
      cluster,
      insecure: true,
      count,
      dataDir: processes.directory(),
    }));
    const serveAndKill = async (): Promise<Report[]> => {
      const hosts = options.map((own) =>
        machines.node(own.id, [script, JSON.stringify(own)], { ipc: true }),
      );
      const reports = await Promise.all(
        hosts.map((host): Promise<Report> => host.nextMessage(undefined, waitMsMax)),
      );
      await Promise.all(hosts.map((host) => host.kill()));
      return reports;
    };

    const before = await serveAndKill();
    for (const id of ids) machines.setDisk(id, { syncMs: 600 });
    const after = await serveAndKill();

    const warnings = after.flatMap((report) => report.warnings);
    expect.soft(warnings.filter((text) => text.includes("thread pool"))).toEqual([]);
    expect(at(after, 0).termSum - at(before, 0).termSum).toBeLessThan(2 * count);
  },
);
