import { setTimeout as delay } from "node:timers/promises";
import type { Figure } from "../figure.ts";
import { buildPeers, chosenOf, goProgram, type PeerChoice } from "../peers/peer-builds.ts";
import {
  figureBeside,
  type MissingPeer,
  type PeerFigures,
  reasonOf,
} from "../peers/peer-figures.ts";
import { peerLauncher } from "../peers/spawn-peer.ts";
import { residentBytesOf } from "../process-memory.ts";
import { inSteps, reportShare } from "../progress.ts";
import { Samples } from "../samples.ts";
import { type HostSystem, product, typedProduct, withHosts } from "./hosts.ts";
import { type Idle, killAndStart, type Outage, watchIdle, writeRate } from "./trials.ts";

const dragonboat = { name: "dragonboat 4.0.0-20250723", build: goProgram("whole-dragonboat") };

const manyGroups = 1000;
const fewGroups = 10;
const busyGroups = [16, 64];
const commandBytes = [16, 256];
/** Of all busy groups together. */
const clientCount = 1024;
const electionMs = 1000;

/** A part of the measurement, in which systems take turns. */
interface Run {
  readonly dir: string;
  readonly isQuick: boolean;
  readonly log: (line: string) => void;
  /** The peers that have failed. */
  readonly missing: MissingPeer[];
}

/**
 * Measures three hosts on loopback, each with a copy of every group. dragonboat runs with its default store,
 * which all groups share, and the busy groups also with Tan, which has a log for each.
 */
export async function measureHosts(
  dir: string,
  isQuick: boolean,
  { only, log }: PeerChoice,
): Promise<PeerFigures> {
  const { built, missing } = await buildPeers(chosenOf([dragonboat], only), log);
  const peersWith = (store: string, args: readonly string[]): HostSystem[] =>
    built.map(({ peer, program }) => ({
      name: `${peer.name}, ${store}`,
      launcher: (groups) =>
        peerLauncher({ ...program, args }, electionMs, ["--groups", String(groups)]),
    }));
  const run = { dir, isQuick, log, missing: [...missing] };
  const shared = peersWith("Pebble", ["--pebble"]);
  const figures = await measureMany(run, shared);
  reportShare(0.3);
  figures.push(...(await measureTyped(run)));
  for (const groups of inSteps(busyGroups, 0.5)) {
    figures.push(...(await measureBusy(run, [...shared, ...peersWith("Tan", [])], groups)));
  }
  return { figures, missing: run.missing };
}

async function measureMany(run: Run, peers: readonly HostSystem[]): Promise<Figure[]> {
  const [seconds, outageCount] = run.isQuick ? [3, 1] : [20, 3];
  const idles = new Results<Idle>();
  const outages = new Results<Outage>();
  await inTurns(run, peers, `${manyGroups} groups`, (system) =>
    withHosts(system, manyGroups, run.dir, async (hosts) => {
      idles.add(system, ...(await watchIdle(hosts, seconds)));
      for (let i = 0; i < outageCount; i++) {
        outages.add(system, await killAndStart(hosts, manyGroups));
      }
    }),
  );
  const few = await withHosts(product, fewGroups, run.dir, (hosts) => watchIdle(hosts, seconds));
  const floor = {
    name: `${fewGroups} groups`,
    value: new Samples(few.map(({ framesPerSecond }) => framesPerSecond)).median,
  };
  const idle = (what: string, unit: string, of: (idle: Idle) => number): Figure =>
    idles.figure(
      { group: "growth", name: `1,000 idle groups, a host's ${what}`, unit, better: "less" },
      of,
    );
  const outage = (name: string, of: (outage: Outage) => number): Figure =>
    outages.figure(
      { group: "elections", name: `1,000 groups, ${name}`, unit: "s", better: "less" },
      of,
    );
  return [
    idle("processor time", "% of a core", ({ corePercent }) => corePercent),
    idle("memory", "MB", ({ memoryBytes }) => memoryBytes / 1e6),
    idle("disk", "MiB", ({ diskBytes }) => diskBytes / 2 ** 20),
    { ...idle("frames", "/s", ({ framesPerSecond }) => framesPerSecond), floor, peers: [] },
    outage("start of a host until all serve", ({ startSeconds }) => startSeconds),
    outage("kill -9 of a host until all serve", ({ killSeconds }) => killSeconds),
  ];
}

/**
 * The memory of hosts whose groups have typed state, and have each taken a command. V8 may keep the garbage
 * of that work for 100 s, so this looks twice.
 */
async function measureTyped({ dir, isQuick, log }: Run): Promise<Figure[]> {
  log(`${manyGroups} groups: ${typedProduct.name}`);
  return withHosts(typedProduct, manyGroups, dir, async (hosts) => {
    const figures: Figure[] = [];
    let idleSeconds = 0;
    for (const seconds of isQuick ? [6] : [20, 120]) {
      await delay((seconds - idleSeconds) * 1000);
      idleSeconds = seconds;
      const results = new Results<number>();
      results.add(product, ...hosts.ids.map((id) => residentBytesOf(hosts.pidOf(id)) / 1e6));
      const name = `1,000 groups of typed state, idle for ${seconds} s, a host's memory`;
      figures.push(results.figure({ group: "growth", name, unit: "MB", better: "less" }, Number));
    }
    return figures;
  });
}

async function measureBusy(
  run: Run,
  peers: readonly HostSystem[],
  groups: number,
): Promise<Figure[]> {
  const [rounds, seconds, warmUpSeconds] = run.isQuick ? [1, 2, 10] : [3, 4, 30];
  const clients = clientCount / groups;
  const settings = commandBytes.map((bytes) => ({ bytes, rates: new Results<number>() }));
  for (let round = 1; round <= rounds; round++) {
    await inTurns(run, peers, `${groups} busy groups, round ${round} of ${rounds}`, (system) =>
      withHosts(system, groups, run.dir, async (hosts) => {
        // Three processes compile their code, and the files reach their size.
        await writeRate(hosts, { clients, bytes: 256, seconds: warmUpSeconds });
        for (const { bytes, rates } of settings) {
          rates.add(system, await writeRate(hosts, { clients, bytes, seconds }));
        }
      }),
    );
  }
  return settings.map(({ bytes, rates }) => {
    const name = `${groups} busy groups, ${clientCount} clients, ${bytes} B`;
    return rates.figure({ group: "throughput", name, unit: "writes/s", better: "more" }, Number);
  });
}

/** Does `work` for one system after the other. A peer may fail; the product must not. */
async function inTurns(
  { log, missing }: Run,
  peers: readonly HostSystem[],
  what: string,
  work: (system: HostSystem) => Promise<void>,
): Promise<void> {
  for (const system of [product, ...peers]) {
    log(`${what}: ${system.name}`);
    await work(system).catch((error: unknown) => {
      if (system === product) throw error;
      missing.push({ name: system.name, reason: `${what}: ${reasonOf(error)}`.slice(0, 200) });
    });
  }
}

/** The samples of each system. */
class Results<Sample> {
  readonly #samples = new Map<HostSystem, Sample[]>();

  add(system: HostSystem, ...samples: Sample[]): void {
    this.#samples.set(system, [...(this.#samples.get(system) ?? []), ...samples]);
  }

  figure(
    what: Pick<Figure, "group" | "name" | "unit" | "better">,
    valueOf: (sample: Sample) => number,
  ): Figure {
    const sampled = (system: HostSystem) => ({
      ...system,
      samples: this.#samples.get(system) ?? [],
    });
    const peers = [...this.#samples.keys()].filter((system) => system !== product);
    return figureBeside(what, valueOf, sampled(product), peers.map(sampled));
  }
}
