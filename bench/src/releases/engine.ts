import { mkdtempDisposableSync } from "node:fs";
import { join } from "node:path";
import { releaseOf, unpackRelease } from "@quorate/scripts/released";
import type { Figure } from "../figure.ts";
import type { LibraryConfig } from "../library-process.ts";
import { measured } from "../measured.ts";
import type { Sampled } from "../peers/peer-figures.ts";
import { loadFor, type Setting, voters } from "../peers/turns.ts";
import { inSteps } from "../progress.ts";
import type { Build } from "../redis/systems.ts";
import { channelTo } from "../replica-channel.ts";
import { type Launch, ReplicaGroup } from "../replica-group.ts";
import { tickMs } from "../whole-figures.ts";
import { pairedFigure, rotated } from "./pairs.ts";

const program = new URL("../library-process.ts", import.meta.url);
const settings: readonly Setting[] = [256, 1].map((clients) => ({ clients, bytes: 64 }));
const full = { rounds: 3, turns: 5, warmUpSeconds: 3, seconds: 0.7 };
const quick = { rounds: 1, turns: 3, warmUpSeconds: 0.3, seconds: 0.2 };

interface Turn {
  readonly build: Build;
  readonly setting: Setting;
  readonly perSecond: number;
}

/** A baseline never moves: beside the last release alone, each release could lose what noise hides. */
const baseline = "0.3.0";

/** Measures the writes of three replicas, in turns with the baseline, the last release, `against` and itself. */
export async function measureEngine(
  dir: string,
  against: Build | undefined,
  isQuick: boolean,
): Promise<Figure[]> {
  const own: Build = { name: "this checkout" };
  const others: readonly Build[] = [
    ...[releaseOf(baseline), releaseOf("last")].map((release) => ({
      name: release.version,
      library: unpackRelease(release, dir),
    })),
    ...(against === undefined ? [] : [against]),
    { name: "itself (noise)" },
  ];
  const effort = isQuick ? quick : full;
  const turns: Turn[] = [];
  for (const round of inSteps([...Array(effort.rounds).keys()])) {
    turns.push(...(await measureRound(dir, rotated([own, ...others], round), effort)));
  }
  return settings.map((setting) => {
    const ratesOf = (build: Build): Sampled<number> => ({
      name: build.name,
      samples: turns
        .filter((turn) => turn.build === build && turn.setting === setting)
        .map(({ perSecond }) => perSecond),
    });
    const name = `${setting.clients} at a time, ${setting.bytes} B`;
    const what = { name, unit: "entries/s", better: "more" } as const;
    return pairedFigure(what, ratesOf(own), others.map(ratesOf));
  });
}

/** Each round has new groups, since two groups of one build can differ for as long as they run. */
async function measureRound(
  parent: string,
  builds: readonly Build[],
  effort: typeof full,
): Promise<readonly Turn[]> {
  using dir = mkdtempDisposableSync(join(parent, "round-"));
  const groups = new Map<Build, ReplicaGroup>();
  const turns: Turn[] = [];
  try {
    for (const build of builds) {
      groups.set(build, await start(build, join(dir.path, `${groups.size}`)));
    }
    for (const setting of settings) {
      for (const group of groups.values()) await loadFor(effort.warmUpSeconds, group, setting);
      for (let turn = 0; turn < effort.turns; turn++) {
        for (const [build, group] of rotated([...groups], turn)) {
          const { writes, seconds } = await loadFor(effort.seconds, group, setting);
          turns.push({ build, setting, perSecond: writes / seconds });
          await group.settled();
        }
      }
    }
    return turns;
  } finally {
    await Promise.all([...groups.values()].map((group) => group.close()));
  }
}

function start({ library = "quorate" }: Build, dir: string): Promise<ReplicaGroup> {
  // 0.3.0 does not know `keepsCommands: false`.
  const common = { library, tickMs, keepsCommands: true, liveBytes: 0 };
  const launch: Launch = (processes, id, cluster, dataDir) => {
    const config: LibraryConfig = { id, cluster, dataDir, ...common };
    return channelTo(processes.fork(measured(program)), config);
  };
  return ReplicaGroup.launch(launch, voters, dir);
}
