import { join } from "node:path";
import type { Figure } from "./figure.ts";
import {
  loneWriteFloorOf,
  measureDataSync,
  measureLoneWriteFloor,
  measureRoundTrip,
} from "./floors.ts";
import { ReplicaGroup } from "./replica-group.ts";
import { inSteps } from "./progress.ts";
import type { LoadResult } from "./replica-protocol.ts";
import { Samples } from "./samples.ts";

/** Clients that write until they have made `writes` together, or `seconds` are over. */
interface Load {
  readonly clients: number;
  readonly bytes: number;
  readonly writes: number;
  readonly seconds: number;
}

/** How thoroughly to measure. */
export interface Effort {
  readonly rounds: number;
  readonly secondsPerLoad: number;
  /** The longest time of each load of the warm-up. */
  readonly warmUpSecondsMax: number;
  readonly loneWrites: number;
  /** The size of the snapshot with which a follower catches up. */
  readonly snapshotBytes: number;
}

/** The default tick. With a shorter one, busy processes on few cores could lose their leader. */
export const tickMs = 100;

/**
 * V8 compiles what has run often, so writes count, not seconds: the path of a single client needs some
 * thousands. It comes again at the end, since the first batches and snapshots discard compiled code.
 */
export const warmUp = [
  { setting: { clients: 1, bytes: 16 }, writes: 3000, seconds: 15 },
  { setting: { clients: 256, bytes: 256 }, writes: 300_000, seconds: 6 },
  { setting: { clients: 1, bytes: 16 }, writes: 3000, seconds: 15 },
] as const;

/** V8's last compiler keeps a core busy, and so raises the 99th percentile, for about 30,000 lone writes. */
const compilingWrites = 40_000;

/** The load under which groups of all sizes are compared. */
const commonLoad = [256, 16] as const;

/**
 * Measures the whole product: a separate process for each replica, real files, data sync on, loopback. Groups
 * of three, five and seven voters take turns, and those that wait only send heartbeats.
 */
export async function measureWhole(dir: string, effort: Effort): Promise<Figure[]> {
  const figures: Figure[] = [];
  const groups: ReplicaGroup[] = [];
  try {
    for (const voters of inSteps([3, 5, 7], 0, 0.5)) {
      const group = await ReplicaGroup.start(voters, join(dir, `voters-${voters}`), tickMs);
      groups.push(group);
      for (const { setting, writes, seconds } of warmUp) {
        const length = { writes, seconds: Math.min(seconds, effort.warmUpSecondsMax) };
        await loadOnce(group, await group.leader(), { ...setting, ...length });
      }
    }
    figures.push(...(await measureLoneWrites(groups, dir, effort)));
    figures.push(...(await measureSaturated(groups, commonLoad, dir, effort)));
    figures.push(...(await measureLaterLoneWrites(groups.slice(0, 1), dir, effort)));
  } finally {
    await Promise.all(groups.map((group) => group.close()));
  }
  return figures;
}

/**
 * One client, from proposal to commit, compared with one data sync and one round trip at about the same time.
 */
async function measureLoneWrites(
  groups: readonly ReplicaGroup[],
  dir: string,
  effort: Effort,
  suffix = "",
): Promise<Figure[]> {
  const load = { clients: 1, bytes: 16, writes: effort.loneWrites, seconds: 10 };
  const { results, floors } = await inTurns(groups, load, effort, () => measureLoneWriteFloor(dir));
  return results.flatMap(([group, loads]) =>
    latencyFigures(`lone write, 16 B, ${group.ids.length} voters${suffix}`, loads, floors),
  );
}

/** The same figures once V8 has finished compiling the path of a lone write. */
async function measureLaterLoneWrites(
  groups: readonly ReplicaGroup[],
  dir: string,
  effort: Effort,
): Promise<Figure[]> {
  const seconds = 3 * effort.warmUpSecondsMax;
  const load = { clients: 1, bytes: 16, writes: compilingWrites, seconds };
  for (const group of groups) await loadOnce(group, await group.leader(), load);
  return measureLoneWrites(groups, dir, effort, ", fully compiled");
}

/** In each round, runs `load` on one group after the other, and then measures a floor. */
async function inTurns(
  groups: readonly ReplicaGroup[],
  load: Load,
  { rounds }: Effort,
  measureFloor: () => Promise<number>,
): Promise<{ results: [ReplicaGroup, LoadResult[]][]; floors: number[] }> {
  const results = groups.map((group): [ReplicaGroup, LoadResult[]] => [group, []]);
  const floors: number[] = [];
  for (let round = 0; round < rounds; round++) {
    for (const [group, loads] of results) {
      loads.push(await loadOnce(group, await group.leader(), load));
      // Followers that lag would take processor time from the next group.
      await group.settled();
    }
    floors.push(await measureFloor());
  }
  return { results, floors };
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
  groups: readonly ReplicaGroup[],
  [clients, bytes]: readonly [number, number],
  dir: string,
  effort: Effort,
): Promise<Figure[]> {
  const load = { clients, bytes, writes: Number.MAX_SAFE_INTEGER, seconds: effort.secondsPerLoad };
  const { results, floors } = await inTurns(groups, load, effort, async () => {
    const sync = await measureDataSync(dir, clients * (bytes + 16), 50);
    const roundTrip = await measureRoundTrip(100);
    return clients / ((sync.median + roundTrip.median) / 1000);
  });
  return results.map(([group, loads]) => {
    const samples = new Samples(loads.map(({ writes, seconds }) => writes / seconds));
    return {
      group: "throughput",
      name: `whole, ${group.ids.length} voters, ${clients} clients, ${bytes} B`,
      value: samples.median,
      unit: "entries/s",
      spread: [samples.min, samples.max],
      floor: { name: "clients / (sync + round trip)", value: new Samples(floors).median },
      better: "more",
    };
  });
}

/** Runs a load on `leader`, a member of `group`. */
export async function loadOnce(group: ReplicaGroup, id: number, load: Load): Promise<LoadResult> {
  const { result } = await group.ask(id, { kind: "load", ...load }, "load");
  return result;
}
