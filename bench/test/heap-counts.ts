import type { ReplicaGroup } from "../src/replica-group.ts";
import type { Usage } from "../src/replica-protocol.ts";
import { loadOnce } from "../src/whole-figures.ts";
import { Counted } from "../src/counts/counted.ts";

/** A number of bytes per entry, for each role. */
export interface RoleBytes {
  readonly leader: number;
  readonly follower: number;
}

/**
 * The bytes of heap that a lone write of 16 B allocates, including its client. The replicas of `group` need
 * `launchUncollected`: while nothing is collected, the heap grows by just what is allocated. Unlike the
 * profiler, this slows nothing down. It is the least of many rounds, since a busy machine only adds: it
 * optimizes the code later, and has more ticks and heartbeats for each write.
 */
export async function countLoneHeap(group: ReplicaGroup): Promise<RoleBytes> {
  const writes = 200;
  await write(group, 1, 1000);
  await collectGarbage(group);
  // All rounds together allocate far less than would cause a collection.
  const rounds: Counted<Usage>[] = [];
  for (let round = 0; round < 15; round++) {
    const leader = await group.leader();
    const before = await readUsage(group);
    await loadOnce(group, leader, { clients: 1, bytes: 16, writes, seconds: 600 });
    // A follower that lags would count the writes of this round in the next one.
    await group.settled();
    rounds.push(new Counted({ leader, before, after: await readUsage(group), per: writes }));
  }
  const used = ({ heapUsedBytes }: Usage): number => heapUsedBytes;
  return {
    leader: Math.min(...rounds.map((round) => round.leader(used))),
    follower: Math.min(...rounds.map((round) => round.follower(used))),
  };
}

/** Writes, and waits until every replica has applied everything. Returns the leader. */
async function write(group: ReplicaGroup, clients: number, writes: number): Promise<number> {
  const leader = await group.leader();
  await loadOnce(group, leader, { clients, bytes: 16, writes, seconds: 600 });
  await group.settled();
  return leader;
}

async function collectGarbage(group: ReplicaGroup): Promise<void> {
  for (const id of group.running) {
    // The array buffers that one collection frees are subtracted only when the next one starts.
    await group.ask(id, { kind: "collect-garbage" }, "collected");
    await group.ask(id, { kind: "collect-garbage" }, "collected");
  }
}

async function readUsage(group: ReplicaGroup): Promise<Map<number, Usage>> {
  const usages = new Map<number, Usage>();
  for (const id of group.running) {
    usages.set(id, (await group.ask(id, { kind: "usage" }, "usage")).usage);
  }
  return usages;
}
