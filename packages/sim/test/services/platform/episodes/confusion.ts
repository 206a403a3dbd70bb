// Episodes in which instances could take one group for another, or a running group for a lost one.
import { Violation } from "../../../../src/checking/checker.ts";
import { keepsVotes } from "../plan.ts";
import { performFault } from "../../../../src/whole/world/perform-fault.ts";
import type { Folder } from "../context.ts";
import type { Platform } from "../platform.ts";
import { type TargetFault, writeFaults } from "../ports/backup-target.ts";
import type { AppProcess } from "../process.ts";
import { addressesOf } from "./steps.ts";

type Processes = readonly AppProcess[];

/** What discovery and the backup target do while the instances are apart. */
export interface Partition {
  /** The instances that are cut off from the others. */
  readonly apart: Processes;
  /** The instances whose name server fails. */
  readonly blind: Processes;
  /** The instances that the platform stops listing, although they run. */
  readonly dropped: Processes;
  /** For how long answers go on naming those, in milliseconds. */
  readonly staleMs: number;
  /** The instances whose name server keeps its last view. */
  readonly frozen?: Processes;
  /** The fault of the backup target, and the instances that meet with it. */
  readonly target?: readonly [TargetFault, Processes];
  /** How many instances start meanwhile, among those that are not apart. */
  readonly startCount: number;
}

/** The new instances of a deploy cannot reach the old ones for a long time. None may become ready. */
export async function deployOutOfReach(platform: Platform): Promise<void> {
  const { draw, running: old } = platform;
  // An instance that discovery has yet to name cannot be waited for.
  await platform.pass(platform.plan.dns.lagMs);
  platform.split(old);
  const fresh = platform.start(3);
  await platform.pass(draw.pick([40_000, 100_000]));
  platform.split([]);
  await platform.ready(fresh);
  await platform.stop(old);
}

/** A partition outlasts every wait. Discovery works on one side, both or neither, and may drop a side. */
export function partitionAtRandom(platform: Platform): Promise<void> {
  const { draw, running } = platform;
  const apart = draw.some(running, draw.between(1, Math.max(1, running.length - 1)));
  const rest = running.filter((process) => !apart.includes(process));
  return partition(platform, {
    apart,
    blind: draw.pick([[], [], apart, apart, rest, running]),
    dropped: draw.pick([[], apart, apart, apart]),
    staleMs: draw.pick([0, 10_000, 25_000]),
    startCount: draw.pick([0, 0, 1, 2]),
  });
}

/** A partition outlasts every wait. Each side may have a view of its own, and at most one has the target. */
export async function partitionOneSided(platform: Platform): Promise<void> {
  const { draw, running } = platform;
  // The voters may be at any point of giving up their rights when the partition begins.
  if (draw.chance(400)) platform.setTargetFault(draw.pick(writeFaults));
  await platform.pass(draw.between(0, 15_000));
  const apart = draw.some(running, draw.between(1, running.length - 1));
  return partition(platform, {
    apart,
    blind: [],
    dropped: draw.pick([[], apart, apart]),
    staleMs: 0,
    frozen: draw.pick([apart, apart, running]),
    target: [draw.pick(writeFaults), draw.pick([apart, apart, apart, running])],
    startCount: draw.pick([0, 0, 1, 2]),
  });
}

/** Lets `how` last for two and a half minutes, in which the clocks of the two sides drift apart. */
export async function partition(platform: Platform, how: Partition): Promise<void> {
  const { dns, conditions } = platform;
  const forMs = 150_000;
  await platform.pass(platform.plan.dns.lagMs + 5000);
  // The side that must stop before the other continues has the slower clocks.
  for (const { computer } of how.apart) {
    performFault(platform, { kind: "clock-rate", node: computer.id, perMille: 980, forMs });
  }
  conditions.drifted(forMs / 50);
  platform.split(how.apart);
  if (how.target !== undefined) platform.setTargetFault(...how.target);
  const thaw = dns.freeze(addressesOf(how.frozen ?? []));
  dns.blind = addressesOf(how.blind);
  // Only those that are dropped get stale answers, which is the worst case.
  const relist = dns.hide(addressesOf(how.dropped), how.staleMs);
  await platform.pass(5000);
  platform.start(how.startCount);
  await platform.pass(forMs - 5000);
  dns.blind = [];
  relist();
  thaw();
  platform.setTargetFault(undefined);
  platform.split([]);
}

/** The address of an instance that has ended passes to another service, while discovery still names it. */
export async function passAddress(platform: Platform): Promise<void> {
  const { dns, origins, conditions, running: own } = platform;
  const leaver = platform.startOne();
  await platform.ready([leaver]);
  await platform.stop([leaver]);
  const { address } = leaver;
  const originsBefore = own.map(({ origin }) => origin);
  origins.mayBeNew = conditions.hadStrangers = true;
  dns.override = (asker) => (asker === address ? [address] : dns.listed);
  const stranger = platform.startOne({ address, names: ["other"], expect: 1 });
  await platform.pass(platform.draw.pick([5000, 30_000]));
  const isApart =
    stranger.has("founded") &&
    own.every((process, place) => process.origin === originsBefore[place]) &&
    !originsBefore.includes(stranger.origin);
  if (!isApart) throw new Violation("I25", "two services have taken each other for one");
  platform.kill([stranger]);
  dns.override = undefined;
}

/**
 * Every new instance of a rollout starts with a copy of one directory: by default, any that there has been.
 */
export async function rollWithCopies(platform: Platform, original?: Folder): Promise<void> {
  const { draw, plan, processes, running: old } = platform;
  const ofService = processes.filter(({ isOfService }) => isOfService);
  // A directory that is said to last is believed unless its member still answers.
  const lasts = keepsVotes(plan);
  if (lasts && original === undefined && plan.questionMs > 0) return;
  const source = original ?? draw.pick(lasts ? old : ofService).setup.folder;
  const image = source?.memory.afterKill();
  if (image === undefined) return;
  const size = lasts ? old.length : draw.pick([1, old.length]);
  for (let from = 0; from < old.length; from += size) {
    const batch = old.slice(from, from + size);
    const copies = batch.map(() => platform.startOne({ folder: { memory: image.afterKill() } }));
    await platform.ready(copies);
    await platform.stop(batch);
  }
}
