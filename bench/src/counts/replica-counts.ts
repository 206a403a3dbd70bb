import { setTimeout as delay } from "node:timers/promises";
import { type Launch, ReplicaGroup } from "../replica-group.ts";
import { forkReplica } from "../replica-channel.ts";
import { Counted } from "./counted.ts";
import type { ReplicaCounts } from "./replica-meters.ts";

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

/** Starts a group in which everything that its processes do is counted. */
export function startCounted(size: number, dir: string): Promise<ReplicaGroup> {
  return startWarm(size, dir, (processes, id, cluster, dataDir) =>
    forkReplica(processes, { id, cluster, dataDir, tickMs, isCounted: true }),
  );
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
