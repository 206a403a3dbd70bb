import { existsSync, mkdirSync, mkdtempDisposableSync } from "node:fs";
import { join, resolve } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import type { Figure, Floor } from "../figure.ts";
import { firstWrites } from "../first-writes.ts";
import { loneWriteFloorOf, measureLoneWriteFloor } from "../floors.ts";
import { measured } from "../measured.ts";
import { channelTo } from "../replica-channel.ts";
import { type Launch, type Placement, ReplicaGroup } from "../replica-group.ts";
import { processorSecondsOf } from "../processor-time.ts";
import { reportShare } from "../progress.ts";
import type { LoadResult, ReplicaSettings } from "../replica-protocol.ts";
import type { Effort } from "../whole-figures.ts";
import { Competitors } from "./competitors.ts";
import type { PeerProgram } from "./peer-builds.ts";
import { figureBeside, type MissingPeer, type Sampled } from "./peer-figures.ts";
import { peerLauncher } from "./spawn-peer.ts";

/** The size of every group. */
export const voters = 3;
/** The median of two rounds would simply be the lower one. */
const roundsMin = 3;
/** The same long timeout for all systems, so that no election starts just because the machine is busy. */
const electionMs = 1000;
/** Gives the disk time to finish the work of the previous system before the next one starts. */
const pauseMs = 150;

/** A setting in which every system is measured. */
export interface Setting {
  readonly clients: number;
  readonly bytes: number;
}

/** The result of a *turn*: one measurement of one system, after which the next system is measured. */
interface Turn extends LoadResult {
  /** The share of a core that the router of emulated links took meanwhile, which is 0 on loopback. */
  readonly routerShare: number;
}

/** A system that takes part in a run, with its results: one of each kind for every round. */
export interface System {
  readonly name: string;
  readonly start: (dir: string, placement?: Placement) => Promise<ReplicaGroup>;
  readonly firstWrites: LoadResult[];
  readonly loads: Map<Setting, Turn[]>;
}

/** The systems that take turns. */
export interface Systems {
  readonly product: System;
  readonly peers: readonly System[];
}

/** A load that is not measured. It ends after `writes`, if given, or after `seconds`. */
export interface WarmUp {
  readonly setting: Setting;
  readonly seconds: number;
  readonly writes?: number;
}

/** What every system does in a round. */
export interface Plan {
  /** Enough for the code to be compiled. */
  readonly warmUp: readonly WarmUp[];
  readonly settings: readonly Setting[];
  readonly effort: Effort;
  /** The round trip of emulated links between the replicas. Without it, they talk over loopback. */
  readonly roundTripMs?: number | undefined;
}

/** The product as a library, with its clients in the leader's process. */
export function librarySystem(): System {
  return newSystem("Quorate", (at, placement) =>
    ReplicaGroup.start(voters, at, electionMs / 10, undefined, placement),
  );
}

/** The product as it was built in another checkout. */
export function checkoutSystem(path: string, settings?: ReplicaSettings): System {
  // Up to 0.10.0, the benchmarks were compiled.
  const isCompiled = existsSync(resolve(path, "bench/tsconfig.json"));
  const program = resolve(
    path,
    "bench",
    isCompiled ? "dist/replica-process.js" : "src/replica-process.ts",
  );
  if (!existsSync(program) || !existsSync(resolve(path, "dist"))) {
    throw new Error(`${path} is not built: run npm ci there, and up to 0.10.0 also npm run build`);
  }
  const args = ["--expose-gc", ...measured(program)];
  const tickMs = electionMs / 10;
  const launch: Launch = (processes, id, cluster, dataDir) =>
    channelTo(processes.fork(args), { id, cluster, dataDir, tickMs, settings });
  return newSystem("the other checkout", (at, placement) =>
    ReplicaGroup.launch(launch, voters, at, placement),
  );
}

/** The system whose nodes are run by `program`. */
export function peerSystem(name: string, program: PeerProgram): System {
  const launch = peerLauncher(program, electionMs);
  return newSystem(name, (at, placement) => ReplicaGroup.launch(launch, voters, at, placement));
}

function newSystem(name: string, start: System["start"]): System {
  return { name, start, firstWrites: [], loads: new Map() };
}

/** Runs all rounds, and adds the results to `systems`. Returns the floor of a lone write, and who failed. */
export async function measureTurns(
  systems: Systems,
  plan: Plan,
  dir: string,
  log: (line: string) => void,
): Promise<{ readonly floor: Floor; readonly failed: readonly MissingPeer[] }> {
  const rounds = Math.max(roundsMin, plan.effort.rounds);
  const floors: number[] = [];
  const failed: MissingPeer[] = [];
  for (let round = 1; round <= rounds; round++) {
    using roundDir = mkdtempDisposableSync(join(dir, "round-"));
    log(`round ${round} of ${rounds}`);
    reportShare((round - 1) / rounds);
    for (const { name, reason } of await measureRound(systems, plan, roundDir.path)) {
      failed.push({ name, reason: `in round ${round}: ${reason}` });
    }
    floors.push((await measureLoneWriteFloor(roundDir.path)) + (plan.roundTripMs ?? 0));
  }
  return { floor: loneWriteFloorOf(floors), failed };
}

/**
 * Runs one round: new groups of all systems, and then every setting, one system after the other. All groups
 * keep running, so that a setting is measured in all systems within seconds; those that are waiting only send
 * heartbeats, ten per second. Groups are new in every round, so that no figure depends on a lucky group, and
 * the disk holds the logs of only one round. A peer that fails is left out of the round; the product must not
 * fail.
 */
async function measureRound(
  { product, peers }: Systems,
  { settings, warmUp, effort, roundTripMs }: Plan,
  dir: string,
): Promise<readonly MissingPeer[]> {
  const field = new Competitors(product);
  try {
    for (const [offset, system] of [product, ...peers].entries()) {
      const own = join(dir, String(offset));
      mkdirSync(own);
      await field.attempt(system, async () => {
        const group = await system.start(own, roundTripMs === undefined ? "loopback" : "machines");
        field.groups.set(system, group);
        if (roundTripMs === undefined) system.firstWrites.push(await firstWrites(group));
        for (const { setting, seconds, writes } of warmUp) {
          await loadFor(Math.min(seconds, effort.warmUpSecondsMax), group, setting, writes);
        }
        // The delay begins only now, since it would prolong the warm-up.
        if (roundTripMs !== undefined) group.machines?.setAllLinks({ roundTripMs });
      });
    }
    for (const setting of settings) {
      for (const [system, group] of field.groups) {
        await field.attempt(system, async () => {
          const load = await turnOf(effort.secondsPerLoad, group, setting);
          system.loads.set(setting, [...(system.loads.get(setting) ?? []), load]);
        });
        await delay(pauseMs);
      }
    }
  } finally {
    await field.close();
  }
  return field.failed;
}

async function turnOf(seconds: number, group: ReplicaGroup, setting: Setting): Promise<Turn> {
  const pid = group.machines?.routerPid;
  const routerSeconds = (): number => (pid === undefined ? 0 : processorSecondsOf(pid));
  const before = routerSeconds();
  const load = await loadFor(seconds, group, setting);
  return { routerShare: (routerSeconds() - before) / load.seconds, ...load };
}

/** Has the clients of `setting` write at the leader, for `seconds` or until they have made `writes`. */
export async function loadFor(
  seconds: number,
  group: ReplicaGroup,
  { clients, bytes }: Setting,
  writes: number = Number.MAX_SAFE_INTEGER,
): Promise<LoadResult> {
  const leader = await group.leader();
  const command = { kind: "load", clients, bytes, writes, seconds } as const;
  const { result } = await group.ask(leader, command, "load");
  // With one process missing, this would be a different setting, and nothing else might notice.
  await Promise.all(group.running.map((id) => group.status(id)));
  return result;
}

/** The results of `system` in `setting`. */
export function sampledIn(setting: Setting, { name, loads }: System): Sampled<Turn> {
  return { name, samples: loads.get(setting) ?? [] };
}

/** How busy the router was with each system in `setting`. Near a whole core, the router limits the rate. */
export function routerFigure(setting: Setting, { product, peers }: Systems): Figure {
  const name = `the links' router, ${setting.clients} at a time, ${setting.bytes} B`;
  const what = { group: "costs", name, unit: "% of a core", better: "less" } as const;
  const others = peers.map((peer) => sampledIn(setting, peer));
  return figureBeside(what, (turn) => 100 * turn.routerShare, sampledIn(setting, product), others);
}

/** The writes per second of all systems in `setting`. */
export function rateFigure(name: string, setting: Setting, { product, peers }: Systems): Figure {
  const what = { group: "throughput", name, unit: "entries/s", better: "more" } as const;
  const others = peers.map((peer) => sampledIn(setting, peer));
  const rate = ({ writes, seconds }: LoadResult): number => writes / seconds;
  return figureBeside(what, rate, sampledIn(setting, product), others);
}
