import { execFile } from "node:child_process";
import { promisify } from "node:util";
import type { Figure } from "../figure.ts";
import { buildPeers, goProgram, type Peer, type PeerProgram } from "../peers/peer-builds.ts";
import { figureBeside, type PeerFigures, type Sampled } from "../peers/peer-figures.ts";
import { residentBytesOf } from "../process-memory.ts";
import { reportShare } from "../progress.ts";
import { Samples } from "../samples.ts";
import { etcdBuild, Group, quorateProgram } from "./group.ts";

/** What the client does, and with how many calls at a time. */
interface Setting {
  readonly work: "put" | "range" | "txn" | "watch" | "fill";
  readonly clients: number;
}

/** What it has achieved. */
interface Load {
  readonly count: number;
  readonly seconds: number;
  readonly medianMs: number;
}

/** Runs the client against a group. */
type Loader = (group: Group, setting: Setting, seconds: number) => Promise<Load>;

/** A program that takes etcd's flags. */
interface System {
  readonly name: string;
  readonly program: PeerProgram;
}

const full = { rounds: 5, seconds: 1.5, warmUpSeconds: 2, keyCount: 1_000_000 };
const quick = { rounds: 2, seconds: 0.5, warmUpSeconds: 0.5, keyCount: 20_000 };

const memberCount = 3;
const fillSecondsMax = 600;
/** As many as the client puts in one transaction. */
const keysPerFill = 100;

const settings: readonly (Setting & { readonly title: string })[] = [
  ...[1, 256].map((clients) => ({ work: "put", title: "puts", clients }) as const),
  { work: "range", title: "linearizable ranges", clients: 64 },
  { work: "txn", title: "conditional puts", clients: 64 },
  { work: "watch", title: "from a put to its event at a follower", clients: 1 },
];

/** The programs that the comparison needs. */
export const etcdPeers: readonly Peer[] = [
  { name: "etcd 3.7.5", build: etcdBuild },
  { name: "the Go client", build: goProgram("etcd-load") },
];

/**
 * Compares three members of `quorate etcd` with three of etcd, in turns, under the same client: etcd's own,
 * in Go, with a connection to the leader for every 16 calls. Values have 256 bytes. All flags are defaults.
 */
export async function measureEtcd(
  dir: string,
  isQuick: boolean,
  log: (line: string) => void,
): Promise<PeerFigures> {
  const effort = isQuick ? quick : full;
  const { built, missing } = await buildPeers(etcdPeers, log);
  const [etcd, client] = built;
  if (etcd === undefined || client === undefined) return { figures: [], missing };
  const systems = [
    { name: "Quorate", program: quorateProgram },
    { name: etcd.peer.name, program: etcd.program },
  ];
  const load: Loader = async ({ ports }, { work, clients }, seconds) => {
    const endpoints = ports.map((port) => `127.0.0.1:${port}`).join();
    const flags = { endpoints, work, clients, for: `${seconds}s`, keys: effort.keyCount };
    const args = Object.entries(flags).map(([name, value]) => `-${name}=${value}`);
    // It gives up by itself a minute after its time.
    const said: unknown = JSON.parse(
      (await promisify(execFile)(client.program.command, args)).stdout,
    );
    if (!isLoad(said)) throw new Error(`the client said ${JSON.stringify(said)}`);
    return said;
  };
  const figures = await measureSpeed(systems, dir, effort, load, log);
  log(`memory for ${effort.keyCount} keys`);
  return {
    figures: [...figures, await measureMemory(systems, dir, effort.keyCount, load)],
    missing,
  };
}

async function measureSpeed(
  systems: readonly System[],
  dir: string,
  effort: typeof full,
  load: Loader,
  log: (line: string) => void,
): Promise<Figure[]> {
  const running: { name: string; group: Group; loads: Load[][] }[] = [];
  try {
    for (const { name, program } of systems) {
      const group = await Group.start(program, memberCount, [], dir);
      running.push({ name, group, loads: settings.map(() => []) });
      for (const work of ["put", "range", "txn"] as const) {
        await load(group, { work, clients: 64 }, effort.warmUpSeconds);
      }
    }
    for (let round = 1; round <= effort.rounds; round++) {
      log(`round ${round} of ${effort.rounds}`);
      // The measurement of memory, which follows, counts as one more round.
      reportShare((round - 1) / (effort.rounds + 1));
      for (const [at, setting] of settings.entries()) {
        for (const { group, loads } of running) {
          loads[at]?.push(await load(group, setting, effort.seconds));
        }
      }
    }
    // With a member missing, this would have been another setting.
    for (const { name, group } of running) {
      const words = await group.crash(0);
      if (words !== undefined) throw new Error(`a member of ${name} has ended: ${words}`);
    }
  } finally {
    await Promise.all(running.map(({ group }) => group.stop()));
  }
  return settings.map(({ work, title, clients }, at) => {
    const sampled = running.map(({ name, loads }) => ({ name, samples: loads[at] ?? [] }));
    const name = `${title}, ${clients} at a time`;
    return work === "watch"
      ? figureOf(
          { group: "latency", name, unit: "ms", better: "less" },
          sampled,
          (one) => one.medianMs,
        )
      : figureOf(
          { group: "throughput", name, unit: "calls/s", better: "more" },
          sampled,
          (one) => one.count / one.seconds,
        );
  });
}

/** In new groups, since etcd keeps all history. What etcd has mapped of its file counts. */
async function measureMemory(
  systems: readonly System[],
  dir: string,
  keyCount: number,
  load: Loader,
): Promise<Figure> {
  const sampled: Sampled<number>[] = [];
  for (const { name, program } of systems) {
    const group = await Group.start(program, memberCount, [], dir);
    try {
      const { count } = await load(group, { work: "fill", clients: 8 }, fillSecondsMax);
      if (count * keysPerFill < keyCount) throw new Error(`${name} took too long to fill`);
      sampled.push({ name, samples: [new Samples(group.pids.map(residentBytesOf)).median] });
    } finally {
      await group.stop();
    }
  }
  const name = `resident memory of a member, after ${keyCount.toLocaleString("en")} keys`;
  return figureOf(
    { group: "costs", name, unit: "MiB", better: "less" },
    sampled,
    (bytes) => bytes / 2 ** 20,
  );
}

function figureOf<Sample>(
  what: Parameters<typeof figureBeside>[0],
  [own = { name: "", samples: [] }, ...others]: readonly Sampled<Sample>[],
  valueOf: (sample: Sample) => number,
): Figure {
  return figureBeside(what, valueOf, own, others);
}

function isLoad(said: unknown): said is Load {
  return typeof said === "object" && said !== null && "count" in said && "medianMs" in said;
}
