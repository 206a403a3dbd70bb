import { mkdtempSync, rmSync } from "node:fs";
import { join } from "node:path";
import { Worker } from "node:worker_threads";
import type { Figure } from "./figure.ts";
import { ReplicaGroup } from "./replica-group.ts";
import { inSteps } from "./progress.ts";
import type { RecorderLoad } from "./recorder-worker.ts";
import type { ReplicaSettings } from "./replica-protocol.ts";
import { Samples } from "./samples.ts";
import { type Effort, loadOnce, tickMs } from "./whole-figures.ts";

/** The default size of a replica's flight recorder, in bytes. */
const recorderBytes = 4 * 1024 * 1024;
const coreRoundCount = 7;

/** Measures the cost of recording the core's inputs, by taking turns with and without it. */
export async function measureCoreRecorder(entryCount: number): Promise<Figure[]> {
  const figures: Figure[] = [];
  for (const perReady of [1, 64]) {
    const count = perReady === 1 ? entryCount / 8 : entryCount;
    const [recorded, plain]: [number[], number[]] = [[], []];
    for (let round = 0; round < coreRoundCount; round++) {
      recorded.push(await rateInWorker({ recorderBytes, count, perReady }));
      plain.push(await rateInWorker({ recorderBytes: 0, count, perReady }));
    }
    figures.push(
      figureOf(
        `flight recorder on, core only, 3 voters, 16 B, ${perReady} per Ready`,
        recorded,
        plain,
      ),
    );
  }
  return figures;
}

async function rateInWorker(load: RecorderLoad): Promise<number> {
  const worker = new Worker(new URL("./recorder-worker.js", import.meta.url), { workerData: load });
  try {
    return await new Promise<number>((resolve, reject) => {
      worker.once("message", resolve);
      worker.once("error", reject);
    });
  } finally {
    await worker.terminate();
  }
}

/** An optional feature of whole replicas, whose cost is measured. */
interface Overhead {
  readonly name: string;
  readonly on: ReplicaSettings;
  readonly off: ReplicaSettings;
}

const overheads: readonly Overhead[] = [
  { name: "flight recorder", on: {}, off: { flightRecorderBytes: 0 } },
  { name: "metrics", on: { hasMetrics: true }, off: {} },
];

/** Measures the cost of optional features of replicas: two groups take turns under a load of many clients. */
export async function measureWholeOverheads(dir: string, effort: Effort): Promise<Figure[]> {
  const figures: Figure[] = [];
  for (const overhead of inSteps(overheads)) {
    figures.push(...(await measureWhole(overhead, dir, effort)));
  }
  return figures;
}

async function measureWhole(overhead: Overhead, dir: string, effort: Effort): Promise<Figure[]> {
  const groupDir = mkdtempSync(join(dir, "overhead-"));
  const groups: ReplicaGroup[] = [];
  try {
    for (const kind of ["on", "off"] as const) {
      groups.push(await ReplicaGroup.start(3, join(groupDir, kind), tickMs, overhead[kind]));
    }
    const figures: Figure[] = [];
    for (const [clients, bytes] of [
      [1024, 16],
      [64, 16],
    ] as const) {
      const [on = [], off = []] = await ratesInTurns(groups, { clients, bytes, effort });
      const load = `whole, 3 voters, ${clients} clients, ${bytes} B`;
      figures.push(figureOf(`${overhead.name} on, ${load}`, on, off));
    }
    return figures;
  } finally {
    await Promise.all(groups.map((group) => group.close()));
    rmSync(groupDir, { recursive: true, force: true });
  }
}

/** Entries per second of each group, in each of several rounds; the order changes every time. */
async function ratesInTurns(
  groups: readonly ReplicaGroup[],
  load: { readonly clients: number; readonly bytes: number; readonly effort: Effort },
): Promise<number[][]> {
  const { clients, bytes, effort } = load;
  const writes = Number.MAX_SAFE_INTEGER;
  const rates: number[][] = groups.map(() => []);
  for (let round = 0; round <= 2 * effort.rounds; round++) {
    const order = [...groups.entries()];
    for (const [place, group] of round % 2 === 0 ? order : order.toReversed()) {
      const leader = await group.leader();
      const seconds = effort.secondsPerLoad;
      const result = await loadOnce(group, leader, { clients, bytes, writes, seconds });
      if (round > 0) rates[place]?.push(result.writes / result.seconds);
    }
  }
  return rates;
}

function figureOf(name: string, on: readonly number[], off: readonly number[]): Figure {
  const samples = new Samples(on);
  return {
    group: "throughput",
    name,
    value: samples.median,
    unit: "entries/s",
    spread: [samples.min, samples.max],
    floor: { name: "the same without it", value: new Samples(off).median },
    better: "more",
  };
}
