import { performance } from "node:perf_hooks";
import { setTimeout as delay } from "node:timers/promises";
import { type Launch, ReplicaGroup } from "../replica-group.ts";
import { forkReplica } from "../replica-channel.ts";
import { collectionFlags } from "./buffer-meter.ts";
import { Counted } from "./counted.ts";
import type { ReplicaAllocations, ReplicaCounts } from "./replica-meters.ts";

/** The writes during a count. */
export interface CountedLoad {
  readonly clients: number;
  /** The size of each command. */
  readonly bytes: number;
  readonly writes: number;
}

/** The default of the product; counts include the heartbeats that are sent meanwhile. */
const tickMs = 100;
/** Enough for the compiler to finish, and for the first segment of the log to exist. */
const warmUp = { clients: 64, bytes: 16, writes: 20_000 };
/** A load ends with the leader's answer; after this time, the others have finished their part, too. */
const settleMs = 300;

/** How many heartbeats a leader sends to each follower per second. */
export const heartbeatsPerSecond: number = 1000 / tickMs;

/** Starts a group in which everything that its processes do is counted. */
export function startCounted(size: number, dir: string): Promise<ReplicaGroup> {
  return startWarm(size, dir, (processes, id, cluster, dataDir) =>
    forkReplica(processes, { id, cluster, dataDir, tickMs, isCounted: true }),
  );
}

/** Starts a replica that collects no garbage for a while, so that its allocations can be counted. */
export const launchUncollected: Launch = (processes, id, cluster, dataDir) =>
  forkReplica(processes, { id, cluster, dataDir, tickMs }, collectionFlags);

/** Starts a group whose allocations can be counted. */
export function startForAllocations(size: number, dir: string): Promise<ReplicaGroup> {
  return startWarm(size, dir, launchUncollected);
}

/** Starts a group that never shortens its logs. */
export function startKeepingLog(size: number, dir: string): Promise<ReplicaGroup> {
  return ReplicaGroup.start(size, dir, tickMs, { keepsLog: true });
}

async function startWarm(size: number, dir: string, launch: Launch): Promise<ReplicaGroup> {
  const group = await ReplicaGroup.launch(launch, size, dir);
  await write(group, await group.leader(), warmUp);
  await write(group, await group.leader(), { ...warmUp, clients: 1, writes: 1000 });
  return group;
}

/** What the processes of `group` do per entry of `load`. */
export async function countLoad(
  group: ReplicaGroup,
  load: CountedLoad,
): Promise<Counted<ReplicaCounts>> {
  const leader = await group.leader();
  const before = await readCounts(group);
  await write(group, leader, load);
  return new Counted({ leader, before, after: await readCounts(group), per: load.writes });
}

/** What the processes of `group` do per second without a load, measured for `seconds`. */
export async function countIdle(
  group: ReplicaGroup,
  seconds: number,
): Promise<Counted<ReplicaCounts>> {
  const leader = await group.leader();
  const before = await readCounts(group);
  const start = performance.now();
  await delay(seconds * 1000);
  const after = await readCounts(group);
  return new Counted({ leader, before, after, per: (performance.now() - start) / 1000 });
}

/** What the processes of `group` allocate per entry of `load`, including the clients. */
export async function countAllocations(
  group: ReplicaGroup,
  load: CountedLoad,
): Promise<Counted<ReplicaAllocations>> {
  const leader = await group.leader();
  for (const id of group.running) await group.ask(id, { kind: "watch-allocations" }, "watching");
  await write(group, leader, load);
  const after = new Map<number, ReplicaAllocations>();
  for (const id of group.running) {
    const { allocations } = await group.ask(id, { kind: "allocations" }, "allocations");
    after.set(id, allocations);
  }
  return new Counted({ leader, before: new Map(), after, per: load.writes });
}

/** Writes, and waits until every replica has applied everything and is quiet again. */
async function write(group: ReplicaGroup, leader: number, load: CountedLoad): Promise<void> {
  const { result } = await group.ask(leader, { kind: "load", ...load, seconds: 600 }, "load");
  const { role, commitIndex } = await group.status(leader);
  if (result.writes !== load.writes || role !== "leader") {
    throw new Error("the leader changed while something was counted");
  }
  for (const id of group.running) await group.applied(id, commitIndex);
  await delay(settleMs);
}

async function readCounts(group: ReplicaGroup): Promise<Map<number, ReplicaCounts>> {
  const counts = new Map<number, ReplicaCounts>();
  for (const id of group.running) {
    counts.set(id, (await group.ask(id, { kind: "counts" }, "counts")).counts);
  }
  return counts;
}
