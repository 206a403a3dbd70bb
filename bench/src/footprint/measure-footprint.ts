// What an application pays for merely having a store: one of three instances with a secret and backups.
import { randomBytes } from "node:crypto";
import { mkdirSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { pathToFileURL } from "node:url";
import { builtRelease } from "@quorate/scripts/installed";
import { ProcessGroup, type Subprocess } from "@quorate/scripts/processes";
import { releaseOf } from "@quorate/scripts/released";
import { freePorts } from "quorate/testing";
import type { Figure } from "../figure.ts";
import { measured } from "../measured.ts";
import type { PeerFigures } from "../peers/peer-figures.ts";
import { privateBytesOf } from "../process-memory.ts";
import { pairedFigure, rotated } from "../releases/pairs.ts";
import { Samples } from "../samples.ts";

/** The release with which every later one is compared too, so that small rises cannot add up. */
export const footprintBaseline = "0.9.0";

/** The names of the figures. */
export const footprintNames = {
  start: "processor time of a start and 60 writes",
  idle: "private memory, idle",
  idleLeader: "private memory, idle, largest instance",
  busy: "private memory, ten calls a second",
  busyLeader: "private memory, ten calls a second, largest instance",
  threads: "threads, idle",
} as const;

type Kind = keyof typeof footprintNames;

/** Long enough for V8 to shrink an idle heap, and for idle threads to end, in milliseconds. */
const settleMs = 40_000;

const application = new URL("application.ts", import.meta.url);

/** A build of the package, and its values turn by turn. */
interface Build {
  readonly name: string;
  readonly library: string;
  readonly samples: Partial<Record<Kind, number[]>>;
}

/** Measures this checkout beside the packages of the baseline and the last release. Needs Linux and git. */
export async function measureFootprint(dir: string, isQuick: boolean): Promise<PeerFigures> {
  if (process.platform !== "linux") {
    return { figures: [], missing: [{ name: "footprint", reason: "it reads /proc of Linux" }] };
  }
  const own: Build = { name: "this checkout", library: "quorate", samples: {} };
  const others: Build[] = [];
  for (const name of new Set([footprintBaseline, releaseOf("last").version])) {
    const entry = join(await builtRelease(releaseOf(name).commit), "dist/index.mjs");
    others.push({ name, library: pathToFileURL(entry).href, samples: {} });
  }
  const builds = [own, ...others];
  for (let turn = 0; turn < (isQuick ? 3 : 9); turn++) {
    for (const build of rotated(builds, turn)) {
      await ProcessGroup.with(async (processes) => {
        const { startMs } = await startGroup(build, processes, dir);
        note(build, "start", new Samples(startMs).median);
      });
    }
  }
  for (let turn = 0; turn < (isQuick ? 1 : 2); turn++) {
    await measureMemory(rotated(builds, turn), dir);
  }
  const figureOf = (kind: Kind, unit: string): Figure => {
    const resultsOf = ({ name, samples }: Build) => ({ name, samples: samples[kind] ?? [] });
    const what = { name: footprintNames[kind], unit, better: "less" } as const;
    return pairedFigure(what, resultsOf(own), others.map(resultsOf));
  };
  const memory = (["idle", "idleLeader", "busy", "busyLeader"] as const).map((kind) =>
    figureOf(kind, "MiB"),
  );
  return {
    figures: [figureOf("start", "ms"), ...memory, figureOf("threads", "threads")],
    missing: [],
  };
}

/** The groups of all builds run at the same time, since they hardly use the processor. */
function measureMemory(builds: readonly Build[], dir: string): Promise<void> {
  return ProcessGroup.with(async (processes) => {
    const groups = new Map<Build, readonly Subprocess[]>();
    for (const build of builds) {
      groups.set(build, (await startGroup(build, processes, dir)).instances);
    }
    const noteMemory = (median: Kind, largest: Kind): void => {
      for (const [build, instances] of groups) {
        const mebibytes = new Samples(instances.map(({ pid }) => privateBytesOf(pid) / 2 ** 20));
        note(build, median, mebibytes.median);
        note(build, largest, mebibytes.max);
      }
    };
    await delay(settleMs);
    noteMemory("idle", "idleLeader");
    for (const [build, instances] of groups) {
      const counts = instances.map(({ pid }) => readdirSync(`/proc/${pid}/task`).length);
      note(build, "threads", new Samples(counts).median);
      for (const instance of instances) instance.signal("SIGUSR2");
    }
    await delay(settleMs);
    noteMemory("busy", "busyLeader");
  });
}

async function startGroup({ library }: Build, processes: ProcessGroup, parent: string) {
  const dir = processes.directory(parent);
  const addresses = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
  const shared = {
    QUORATE_DISCOVER: addresses.join(),
    QUORATE_SECRET: randomBytes(32).toString("hex"),
    QUORATE_BACKUP: join(dir, "backups"),
  };
  mkdirSync(shared.QUORATE_BACKUP);
  const instances = addresses.map((address, at) => {
    const env = { ...shared, QUORATE_LISTEN: address, QUORATE_DATA_DIR: join(dir, String(at)) };
    return processes.node([...measured(application), library], { env });
  });
  const said = await Promise.all(instances.map((one) => one.printed(/started in (\S+) ms/)));
  return { instances, startMs: said.map(Number) };
}

function note({ samples }: Build, kind: Kind, value: number): void {
  (samples[kind] ??= []).push(value);
}
