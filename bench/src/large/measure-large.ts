import { join } from "node:path";
import { collectionFlags } from "../counts/buffer-meter.ts";
import { type Figure, formatTable, rangeOf, short } from "../figure.ts";
import { figureBeside, type Sampled } from "../peers/peer-figures.ts";
import { forgetPeak, peakBytesOf } from "../process-memory.ts";
import { processorSecondsOf } from "../processor-time.ts";
import { inSteps } from "../progress.ts";
import type { Build } from "../redis/systems.ts";
import { channelTo } from "../replica-channel.ts";
import { type Launch, ReplicaGroup, withGroup } from "../replica-group.ts";
import type { LibraryConfig } from "../library-process.ts";

const program = new URL("../library-process.js", import.meta.url);
const load = { kind: "load", clients: 256, bytes: 4096, writes: 1e9, seconds: 60 } as const;
const heaps = [
  { name: "empty heap", liveBytes: 0 },
  { name: "120 MB of live objects", liveBytes: 120e6 },
];

interface System extends Pick<LibraryConfig, "library" | "keepsCommands"> {
  readonly name: string;
}

/** What a turn or a count has shown, by unit. Everything is a sum over the three replicas. */
type Sample = Readonly<Record<string, number>>;

/** Measures commands of 4 KiB with and without `keepsCommands: false`, in turns with the build `against`. */
export async function measureLarge(
  dir: string,
  isQuick: boolean,
  against: Build | undefined,
): Promise<Figure[]> {
  const systems: System[] = [
    { name: "keepsCommands: false", library: "@quorate/app", keepsCommands: false },
    { name: "without the option", library: "@quorate/app", keepsCommands: true },
  ];
  if (against?.library !== undefined) {
    systems.push({ name: against.name, library: against.library, keepsCommands: false });
  }
  const figures: Figure[] = [];
  for (const { name, liveBytes } of inSteps(heaps, 0, 0.9)) {
    figures.push(...figuresOf(name, await takeTurns(dir, systems, liveBytes, isQuick)));
  }
  const counts: Sampled<Sample>[] = [];
  for (const system of systems) {
    const samples = await withGroup(dir, (at) => start(at, system, 0, true), countBuffers);
    counts.push({ name: system.name, samples });
  }
  return [...figures, ...figuresOf("new buffers", counts)];
}

/** A table with a column for each system. */
export function formatLarge(figures: readonly Figure[]): string {
  const others = figures[0]?.peers?.map(({ name }) => name) ?? [];
  const rows = figures.map((figure) => [
    figure.name,
    figure.unit,
    ...[figure, ...(figure.peers ?? [])].map(
      (one) => `${short(one.value)} (${rangeOf(one.spread)})`,
    ),
  ]);
  return formatTable(
    ["256 callers, 4 KiB", "all three replicas", "keepsCommands: false", ...others],
    rows,
  );
}

function start(
  dir: string,
  { library, keepsCommands }: System,
  liveBytes: number,
  isCounted: boolean,
): Promise<ReplicaGroup> {
  const flags = isCounted ? [...collectionFlags, "--initial-old-space-size=1024"] : ["--expose-gc"];
  const launch: Launch = (processes, id, cluster, dataDir) => {
    const own = { library, keepsCommands, liveBytes, isCounted };
    const config: LibraryConfig = { id, cluster, dataDir, tickMs: 100, ...own };
    return channelTo(processes.fork([...flags, program]), config);
  };
  return ReplicaGroup.launch(launch, 3, dir);
}

async function takeTurns(
  dir: string,
  systems: readonly System[],
  liveBytes: number,
  isQuick: boolean,
): Promise<Sampled<Sample>[]> {
  const [rounds, seconds] = isQuick ? [2, 0.5] : [9, 2];
  const running: { name: string; group: ReplicaGroup; samples: Sample[] }[] = [];
  try {
    for (const [place, system] of systems.entries()) {
      const group = await start(join(dir, `${liveBytes}-${place}`), system, liveBytes, false);
      running.push({ name: system.name, group, samples: [] });
      // This turn only warms up.
      await turn(group, seconds);
    }
    for (let round = 0; round < rounds; round++) {
      const first = round % running.length;
      for (const { group, samples } of [...running.slice(first), ...running.slice(0, first)]) {
        samples.push(await turn(group, seconds));
      }
    }
    return running;
  } finally {
    await Promise.all(running.map(({ group }) => group.close()));
  }
}

async function turn(group: ReplicaGroup, seconds: number): Promise<Sample> {
  const collections = async (): Promise<number> => {
    const asked = group.ids.map((id) => group.ask(id, { kind: "collections" }, "collections"));
    return sum((await Promise.all(asked)).map(({ fullCount }) => fullCount));
  };
  const pids = group.ids.map((id) => group.pidOf(id));
  for (const pid of pids) forgetPeak(pid);
  const before = await collections();
  const secondsBefore = sum(pids.map(processorSecondsOf));
  const { result } = await group.ask(await group.leader(), { ...load, seconds }, "load");
  await group.settled();
  return {
    "commands/s": result.writes / result.seconds,
    "µs of processor/command":
      (1e6 * (sum(pids.map(processorSecondsOf)) - secondsBefore)) / result.writes,
    "full collections/turn": (await collections()) - before,
    "MiB at the peak": sum(pids.map(peakBytesOf)) / 2 ** 20,
  };
}

/** Each count is so short that no garbage is collected during it. */
async function countBuffers(group: ReplicaGroup): Promise<Sample[]> {
  const writes = 2048;
  const leader = await group.leader();
  await group.ask(leader, { ...load, writes: 10 * writes }, "load");
  await group.settled();
  const samples: Sample[] = [];
  while (samples.length < 5) {
    for (const id of group.ids) await group.ask(id, { kind: "watch-allocations" }, "watching");
    await group.ask(leader, { ...load, writes }, "load");
    await group.settled();
    const counts = await Promise.all(
      group.ids.map((id) => group.ask(id, { kind: "buffers" }, "buffers")),
    );
    samples.push({
      "B/command allocated": sum(counts.map((one) => one.allocatedBytes)) / writes,
      // A replica may also free buffers from before the count.
      "B/command left to the collector":
        sum(counts.map((one) => Math.max(0, one.leftBytes))) / writes,
    });
  }
  return samples;
}

function figuresOf(name: string, [own, ...others]: readonly Sampled<Sample>[]): Figure[] {
  if (own === undefined) return [];
  return Object.keys(own.samples[0] ?? {}).map((unit) => {
    const better = unit === "commands/s" ? "more" : "less";
    const valueOf = (sample: Sample): number => sample[unit] ?? Number.NaN;
    return figureBeside({ group: "large", name, unit, better }, valueOf, own, others);
  });
}

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}
