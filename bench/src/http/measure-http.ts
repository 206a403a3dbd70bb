import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { freePorts } from "@quorate/app/testing";
import { ProcessGroup } from "@quorate/scripts/processes";
import type { Figure } from "../figure.ts";
import { reportShare } from "../progress.ts";
import { Samples } from "../samples.ts";
import { type HttpLoad, writeOverHttp } from "./writers.ts";

const command = fileURLToPath(new URL("../../../bin/quorate.js", import.meta.url));
const floorProgram = fileURLToPath(new URL("./floor-process.js", import.meta.url));

const startMsMax = 60_000;
const [clients, bytes] = [64, 256];

/**
 * The processor time that the leader of three `quorate serve` takes for a write, in all its threads, in turns
 * with `node:http` alone. All clients have one address, so the limit of its rate is raised; it is still
 * checked.
 */
export async function measureHttp(dir: string, isQuick: boolean): Promise<Figure[]> {
  const [floorPort = 0, ...ports] = await freePorts(7);
  const httpPorts = ports.slice(3);
  const cluster = ports.slice(0, 3).map((port, at) => `${at + 1}=127.0.0.1:${port}`);
  const members = httpPorts.map((port, at) => [
    ...[command, "serve", `--id=${at + 1}`, `--cluster=${cluster.join()}`],
    ...[`--http=127.0.0.1:${port}`, `--data-dir=${join(dir, String(at + 1))}`],
    ...["--http-rate=1000000", "--log-level=error"],
  ]);
  return ProcessGroup.with(async (processes) => {
    for (const args of [[floorProgram, String(floorPort)], ...members]) {
      processes.node(args).onLine("stderr", (line) => console.error(line));
    }
    return [await compare(await leaderAmong(httpPorts), floorPort, isQuick ? 3 : 7)];
  });
}

async function compare(port: number, floorPort: number, rounds: number): Promise<Figure> {
  const load = { clients, bytes, seconds: 1.5 };
  await writeOverHttp(floorPort, load);
  await writeOverHttp(port, { ...load, seconds: 5 });
  const floors: number[] = [];
  const owns: number[] = [];
  for (let round = 0; round < rounds; round++) {
    reportShare(round / rounds);
    floors.push(await microsPerWrite(floorPort, load));
    owns.push(await microsPerWrite(port, load));
  }
  const { median: value, min, max } = new Samples(owns);
  return {
    group: "counts",
    name: `processor time of the leader for a write over HTTP, ${clients} clients, ${bytes} B`,
    value,
    unit: "µs",
    spread: [min, max],
    floor: { name: "node:http alone", value: new Samples(floors).median },
    better: "less",
  };
}

async function microsPerWrite(port: number, load: HttpLoad): Promise<number> {
  const before = await processorSecondsOf(port);
  const count = await writeOverHttp(port, load);
  return (((await processorSecondsOf(port)) - before) * 1e6) / count;
}

async function processorSecondsOf(port: number): Promise<number> {
  return Number(/^process_cpu_seconds_total (\S+)/m.exec(await get(port, "/metrics"))?.[1]);
}

async function leaderAmong(ports: readonly number[]): Promise<number> {
  for (const endMs = performance.now() + startMsMax; performance.now() < endMs; await sleep(100)) {
    const said = await Promise.all(ports.map((port) => get(port, "/v1/status").catch(() => "")));
    const leader = ports[said.findIndex((status) => status.includes('"role":"leader"'))];
    if (leader !== undefined && !said.includes("")) return leader;
  }
  throw new Error(`the group has no leader after ${startMsMax} ms`);
}

async function get(port: number, path: string): Promise<string> {
  const signal = AbortSignal.timeout(10_000);
  return (await fetch(`http://127.0.0.1:${port}${path}`, { signal })).text();
}
