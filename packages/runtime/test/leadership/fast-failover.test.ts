import type { NodeId } from "@quorate/core";
import type { Network, Receiver } from "@quorate/runtime";
import { expect, test } from "vitest";
import { longTest } from "../../../../scripts/suite/effort.ts";
import { Cluster, type ClusterOptions } from "../cluster.ts";

/** With default options, followers wait for at least this long before they miss their leader. */
const electionMs = 1000;

/** A cluster that can be told lies: who is gone, and whose machine answers. */
class MisinformedCluster {
  readonly cluster: Cluster;
  machinesAnswer = true;
  readonly #receivers = new Map<NodeId, Receiver>();

  private constructor(cluster: Cluster) {
    this.cluster = cluster;
  }

  static async ready(size: number): Promise<MisinformedCluster> {
    const misinformed = new MisinformedCluster(new Cluster(size));
    const { cluster } = misinformed;
    for (const id of cluster.voters) await cluster.start(id, undefined, misinformed.#overheard(id));
    await cluster.untilLed();
    await cluster.run(1500);
    return misinformed;
  }

  /** Tells `to` that `peer` is gone. */
  spread(to: NodeId, peer: NodeId): void {
    this.#receivers.get(to)?.onPeerGone?.(peer);
  }

  #overheard(id: NodeId): ClusterOptions {
    const inner = this.cluster.hub.network(id);
    const network: Network = {
      ...inner,
      answers: async () => this.machinesAnswer,
      open: (receiver, incarnation) => {
        this.#receivers.set(id, receiver);
        return inner.open(receiver, incarnation);
      },
    };
    return { network };
  }
}

function termOf({ leader }: Cluster): number {
  return leader.replica.status().term;
}

test("a leader whose process has ended is replaced at once, in one election", async () => {
  for (const size of [3, 5]) {
    const cluster = await Cluster.ready(size);
    const term = termOf(cluster);
    const { id } = cluster.leader;
    const left = await cluster.crash(id);
    const start = cluster.clock.now();
    await cluster.untilLed();
    expect(cluster.clock.now() - start).toBeLessThan(electionMs / 10);
    // The old leader comes back into a group that has a new one.
    await cluster.start(id, left);
    await cluster.run(2 * electionMs);
    expect(termOf(cluster)).toBe(term + 1);
    await cluster.close();
  }
});

test("a leader that is back within moments costs one election", async () => {
  // Three voters would have elected the next leader before any time has passed.
  const cluster = await Cluster.ready(5);
  const term = termOf(cluster);
  const { id } = cluster.leader;
  const crashing = cluster.crash(id);
  await cluster.settle();
  await cluster.start(id, await crashing);
  const start = cluster.clock.now();
  await cluster.untilLed();
  expect(cluster.clock.now() - start).toBeLessThan(electionMs / 10);
  await cluster.run(2 * electionMs);
  expect(termOf(cluster)).toBe(term + 1);
  await cluster.close();
});

test("without early elections, followers wait for the election timeout", async () => {
  const cluster = await Cluster.ready(3, { earlyElections: false });
  await cluster.crash(cluster.leader.id);
  await cluster.run(electionMs - 200);
  expect(cluster.nodes.map(({ replica }) => replica.status().role)).not.toContain("leader");
  await cluster.untilLed();
  await cluster.close();
});

test("leases run out first, and then nobody waits any longer", async () => {
  const cluster = await Cluster.ready(3, { raft: { leaseReads: true } });
  await cluster.crash(cluster.leader.id);
  await cluster.run(electionMs - 200);
  expect(cluster.nodes.map(({ replica }) => replica.status().role)).not.toContain("leader");
  await cluster.run(400);
  expect(cluster.nodes.map(({ replica }) => replica.status().role)).toContain("leader");
  await cluster.close();
});

longTest("whoever wrongly takes the leader for gone disturbs nobody, however often", async () => {
  const misinformed = await MisinformedCluster.ready(5);
  const { cluster } = misinformed;
  const { id } = cluster.leader;
  const term = termOf(cluster);
  const misled = cluster.followers.slice(0, 2);
  for (let round = 0; round < 50; round++) {
    for (const follower of misled) misinformed.spread(follower.id, id);
    expect(misled.map(({ replica }) => replica.status().leader)).toEqual([0, 0]);
    await cluster.run(30);
    const call = cluster.propose(cluster.leader, `${round}`, 50);
    await cluster.until(() => call.isSettled);
    expect(call.code).toBe("resolved");
  }
  await cluster.run(200);
  expect(termOf(cluster)).toBe(term);
  expect(cluster.nodes.map(({ replica }) => replica.status().leader)).toEqual(Array(5).fill(id));
  await cluster.close();
});

test("a follower that hears from its leader again stops campaigning", async () => {
  const misinformed = await MisinformedCluster.ready(3);
  const { cluster } = misinformed;
  const { id } = cluster.leader;
  const [misled] = cluster.followers;
  if (misled === undefined) throw new Error("there are two followers");
  misinformed.spread(misled.id, id);
  await cluster.until(() => misled.replica.status().leader === id);
  const events: string[] = [];
  misled.replica.subscribe(({ kind }) => void events.push(kind));
  await cluster.run(2 * electionMs);
  expect(events).toEqual([]);
  await cluster.close();
});

test("news of others than the leader changes nothing", async () => {
  const misinformed = await MisinformedCluster.ready(3);
  const { cluster } = misinformed;
  const { id } = cluster.leader;
  const [one, two] = cluster.followers.map((follower) => follower.id);
  if (one === undefined || two === undefined) throw new Error("there are two followers");
  misinformed.spread(one, two);
  misinformed.spread(id, one);
  misinformed.spread(id, two);
  expect(cluster.node(one).replica.status().leader).toBe(id);
  await cluster.run(200);
  expect(cluster.leader.id).toBe(id);
  await cluster.close();
});

test("a leader that falls silent is replaced early only if its machine does not answer", async () => {
  for (const machinesAnswer of [true, false]) {
    const misinformed = await MisinformedCluster.ready(3);
    const { cluster } = misinformed;
    misinformed.machinesAnswer = machinesAnswer;
    const { id } = cluster.leader;
    const term = termOf(cluster);
    cluster.hub.meddle(({ from, to }) => (from === id || to === id ? 0 : 1));
    await cluster.run(0.8 * electionMs);
    const terms = cluster.followers.map(({ replica }) => replica.status().term);
    expect(Math.max(...terms)).toBe(machinesAnswer ? term : term + 1);
    cluster.hub.meddle(() => 1);
    await cluster.untilLed();
    expect(cluster.leader.id === id).toBe(machinesAnswer);
    await cluster.close();
  }
});
