import { join } from "node:path";
import { releaseOf, unpackRelease } from "@quorate/scripts/released";
import type { Figure } from "../figure.ts";
import { measured } from "../measured.ts";
import { figureBeside, type Sampled } from "../peers/peer-figures.ts";
import { forgetPeak, peakBytesOf } from "../process-memory.ts";
import { processorSecondsOf } from "../processor-time.ts";
import { inSteps } from "../progress.ts";
import type { Build } from "../redis/systems.ts";
import { channelTo } from "../replica-channel.ts";
import { type Launch, ReplicaGroup } from "../replica-group.ts";
import type { LibraryConfig } from "../library-process.ts";

const program = new URL("../library-process.ts", import.meta.url);
const load = { kind: "load", clients: 256, bytes: 4096, writes: 1e9, seconds: 60 } as const;
const heaps = [
  { name: "empty heap", liveBytes: 0 },
  { name: "120 MB of live objects", liveBytes: 120e6 },
];

interface System extends Pick<LibraryConfig, "library" | "keepsCommands"> {
  readonly name: string;
}

/** What a turn has shown, by unit. Everything is a sum over the three replicas. */
type Sample = Readonly<Record<string, number>>;

/** Measures large commands with and without `keepsCommands: false`, beside `against` or the last release. */
export async function measureLarge(
  dir: string,
  isQuick: boolean,
  against: Build | undefined,
): Promise<Figure[]> {
  const last = releaseOf("last");
  const systems: readonly System[] = [
    { name: "keepsCommands: false", library: "quorate", keepsCommands: false },
    { name: "the default", library: "quorate", keepsCommands: true },
    {
      name: `${against?.name ?? last.version}, with the option`,
      library: against?.library ?? unpackRelease(last, dir),
      keepsCommands: false,
    },
  ];
  const figures: Figure[] = [];
  for (const { name, liveBytes } of inSteps(heaps)) {
    figures.push(...figuresOf(name, await takeTurns(dir, systems, liveBytes, isQuick)));
  }
  return figures;
}

function start(
  dir: string,
  { library, keepsCommands }: System,
  liveBytes: number,
): Promise<ReplicaGroup> {
  const launch: Launch = (processes, id, cluster, dataDir) => {
    const own = { library, keepsCommands, liveBytes };
    const config: LibraryConfig = { id, cluster, dataDir, tickMs: 100, ...own };
    return channelTo(processes.fork(["--expose-gc", ...measured(program)]), config);
  };
  return ReplicaGroup.launch(launch, 3, dir);
}

async function takeTurns(
  dir: string,
  systems: readonly System[],
  liveBytes: number,
  isQuick: boolean,
): Promise<Sampled<Sample>[]> {
  const [rounds, seconds] = isQuick ? [2, 0.5] : [5, 1.5];
  const running: { name: string; group: ReplicaGroup; samples: Sample[] }[] = [];
  try {
    for (const [place, system] of systems.entries()) {
      const group = await start(join(dir, `${liveBytes}-${place}`), system, liveBytes);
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

function figuresOf(name: string, [own, ...others]: readonly Sampled<Sample>[]): Figure[] {
  if (own === undefined) return [];
  return Object.keys(own.samples[0] ?? {}).map((unit) => {
    const better = unit === "commands/s" ? "more" : "less";
    const valueOf = (sample: Sample): number => sample[unit] ?? Number.NaN;
    return figureBeside(
      { group: "large", name: `${name}: ${unit}`, unit, better },
      valueOf,
      own,
      others,
    );
  });
}

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}
