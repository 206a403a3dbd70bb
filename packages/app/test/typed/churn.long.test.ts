import { readdirSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { freePorts } from "quorate/testing";
import { expect, test } from "vitest";
import type { Subprocess } from "../../../../scripts/processes/group.ts";
import { testProcesses } from "../../../../scripts/processes/of-test.ts";
import { needs } from "../../../../scripts/suite/needs.ts";
import { until } from "../../../node/test/until.ts";

test("no file and no descriptor of a tenant is left after 1,000 creations and removals with kills", async () => {
  needs("Linux");
  const processes = testProcesses();
  const root = processes.directory();
  const cluster = Object.fromEntries(
    (await freePorts(3)).map((port, at) => [at + 1, `127.0.0.1:${port}`]),
  );
  const hosts = new Map<number, Subprocess>();
  async function start(id: number): Promise<void> {
    const options = JSON.stringify({ id, cluster, dataDir: join(root, `${id}`) });
    hosts.set(id, processes.fork([new URL("churn-child.ts", import.meta.url), options]));
    await hosts.get(id)?.nextMessage();
  }
  const ask = async (id: number, names: string[]): Promise<unknown> => {
    hosts.get(id)?.send(names);
    return hosts.get(id)?.nextMessage();
  };
  await Promise.all([1, 2, 3].map(start));
  for (let round = 0; round < 10; round++) {
    const [caller, victim] = [1 + (round % 3), 1 + ((round + 1) % 3)];
    const churning = (async () => {
      for (let wave = 0; wave < 5; wave++) {
        await ask(
          caller,
          Array.from({ length: 20 }, (_, at) => `tenant-${wave}-${at}`),
        );
      }
    })();
    await delay(100 + 70 * round);
    await hosts.get(victim)?.stop("SIGKILL");
    await Promise.all([start(victim), churning]);
  }
  for (const id of hosts.keys()) {
    const logs = join(root, `${id}`, "host-logs");
    await until(`host ${id} has only its catalog`, () => readdirSync(logs).join() === "catalog");
    expect(await ask(id, [])).toEqual([]);
  }
});
