import type { Figure } from "./figure.ts";
import { firstWrites, firstWritesName } from "./first-writes.ts";
import {
  loneWriteFloorOf,
  measureDataSync,
  measureLoneWriteFloor,
  measureRoundTrip,
} from "./floors.ts";
import { ReplicaGroup, withGroup } from "./replica-group.ts";
import { inSteps } from "./progress.ts";
import type { LoadResult } from "./replica-protocol.ts";
import { Samples } from "./samples.ts";

/** How thoroughly to measure. */
export interface Effort {
  readonly rounds: number;
  readonly secondsPerLoad: number;
  readonly loneWrites: number;
  readonly elections: number;
}

const tickMs = 20;
/** More heartbeats than by default would have more of the code compiled before the first write. */
const defaultTickMs = 100;

/** Measures the whole product: a separate process for each replica, real files, data sync on, loopback. */
export async function measureWhole(dir: string, effort: Effort): Promise<Figure[]> {
  const figures = await measureFirstWrites(dir, effort);
  for (const voters of inSteps([3, 5, 7])) {
    const start = (groupDir: string): Promise<ReplicaGroup> =>
      ReplicaGroup.start(voters, groupDir, tickMs);
    await withGroup(dir, start, async (group) => {
      figures.push(...(await measureLoneWrite(group, voters, dir, effort)));
      figures.push(...(await measureSaturated(group, voters, dir, effort)));
    });
  }
  return figures;
}

/**
 * One client, from proposal to commit, compared with one data sync and one round trip at about the same time.
 */
async function measureLoneWrite(
  group: ReplicaGroup,
  voters: number,
  dir: string,
  effort: Effort,
): Promise<Figure[]> {
  const leader = await group.leader();
  const loads: LoadResult[] = [];
  const floors: number[] = [];
  await loadOnce(group, leader, { clients: 1, bytes: 16, writes: 50, seconds: 5 });
  for (let round = 0; round < effort.rounds; round++) {
    const { loneWrites: writes } = effort;
    loads.push(await loadOnce(group, leader, { clients: 1, bytes: 16, writes, seconds: 10 }));
    floors.push(await measureLoneWriteFloor(dir));
  }
  return latencyFigures(`lone write, 16 B, ${voters} voters`, loads, floors);
}

/** The first writes of new processes, in a new group for every round. */
async function measureFirstWrites(dir: string, effort: Effort): Promise<Figure[]> {
  const voters = 3;
  const loads: LoadResult[] = [];
  const floors: number[] = [];
  for (let round = 0; round < effort.rounds; round++) {
    const start = (groupDir: string): Promise<ReplicaGroup> =>
      ReplicaGroup.start(voters, groupDir, defaultTickMs);
    await withGroup(dir, start, async (group) => {
      loads.push(await firstWrites(group));
      floors.push(await measureLoneWriteFloor(dir));
    });
  }
  return latencyFigures(firstWritesName(voters), loads, floors);
}

/** The median and the 99th percentile of the writes in `loads`, with one load and one floor per round. */
function latencyFigures(
  name: string,
  loads: readonly LoadResult[],
  floors: readonly number[],
): Figure[] {
  const figure = (which: string, ms: (load: LoadResult) => number): Figure => {
    const { median, min, max } = new Samples(loads.map(ms));
    return {
      group: "latency",
      name: `${name}, ${which}`,
      value: median,
      unit: "ms",
      spread: [min, max],
      floor: loneWriteFloorOf(floors),
      better: "less",
    };
  };
  return [
    figure("median", ({ medianMs }) => medianMs),
    figure("99th percentile", ({ p99Ms }) => p99Ms),
  ];
}

/** Many clients in the leader's process, each of which waits for its answer before it writes again. */
async function measureSaturated(
  group: ReplicaGroup,
  voters: number,
  dir: string,
  effort: Effort,
): Promise<Figure[]> {
  const leader = await group.leader();
  const figures: Figure[] = [];
  const settings =
    voters === 3
      ? ([
          [64, 16],
          [256, 16],
          [1024, 16],
          [256, 256],
          [1024, 256],
          [256, 4096],
        ] as const)
      : ([[256, 16]] as const);
  for (const [clients, bytes] of settings) {
    const rates: number[] = [];
    const floors: number[] = [];
    for (let round = 0; round < effort.rounds; round++) {
      const writes = Number.MAX_SAFE_INTEGER;
      const seconds = effort.secondsPerLoad;
      const load = await loadOnce(group, leader, { clients, bytes, writes, seconds });
      rates.push(load.writes / load.seconds);
      const sync = await measureDataSync(dir, clients * (bytes + 16), 50);
      const roundTrip = await measureRoundTrip(100);
      floors.push(clients / ((sync.median + roundTrip.median) / 1000));
    }
    const samples = new Samples(rates);
    figures.push({
      group: "throughput",
      name: `whole, ${voters} voters, ${clients} clients, ${bytes} B`,
      value: samples.median,
      unit: "entries/s",
      spread: [samples.min, samples.max],
      floor: { name: "clients / (sync + round trip)", value: new Samples(floors).median },
      better: "more",
    });
  }
  return figures;
}

/** Runs a load on `leader`, a member of `group`. */
export async function loadOnce(
  group: ReplicaGroup,
  id: number,
  load: { clients: number; bytes: number; writes: number; seconds: number },
): Promise<LoadResult> {
  const { result } = await group.ask(id, { kind: "load", ...load }, "load");
  return result;
}
