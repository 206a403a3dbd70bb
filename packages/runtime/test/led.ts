// Helpers for the tests of leadership, of reads and of members.
import { at, type Entry, type NodeId, type Term } from "@quorate/core";
import type { ChangeOptions, LeadershipEnd, MembersView, MemberWish } from "@quorate/runtime";
import { expect, onTestFinished } from "vitest";
import { Cluster, type ClusterOptions, type Member, Watched } from "./cluster.ts";

/** The defaults of a replica. */
export const tickMs = 100;
export const electionTimeoutTicks = 10;

/** With these options a replica has no state but its members, and a snapshot replaces its whole log. */
export const compacting: ClusterOptions = {
  snapshotTailBytes: 0,
  snapshotKeepBytesMax: 0,
  stateMachine: {
    apply: (entries) => entries.map(({ data }) => data),
    query: () => [],
    snapshots: { kind: "memory", save: () => [], restore: async () => {} },
  },
};

/** Returns a cluster that has yet to start. The test fails if one of its replicas does. */
export function newCluster(size: number, options: ClusterOptions = {}, stepMs = 10): Cluster {
  const addresses = new Map(Array.from({ length: size }, (_, i) => [i + 1, `host-${i + 1}`]));
  const cluster = new Cluster(size, { addresses, ...options }, stepMs);
  onTestFinished(() => {
    expect(cluster.nodes.flatMap(({ replica }) => replica.status().failure ?? [])).toEqual([]);
  });
  return cluster;
}

/** Returns a cluster that node 1 leads, and whose frames take no time. */
export async function led(size: number, options: ClusterOptions = {}): Promise<Cluster> {
  const cluster = newCluster(size, options);
  await cluster.found();
  return cluster;
}

/** Returns a cluster with lease reads whose frames take 5 ms, with its leader and that leader's term. */
export async function ledWithLatency(
  size = 3,
  options: ClusterOptions = {},
): Promise<{ group: Cluster; old: Member; term: Term }> {
  const group = newCluster(
    size,
    { raft: { leaseReads: true }, callTimeoutMs: 60_000, ...options },
    5,
  );
  group.latencyMs = 5;
  await group.found();
  return { group, old: group.leader, term: group.leader.raft.term };
}

/** Starts a node that waits to be added. */
export function join(cluster: Cluster, id: NodeId, address = `host-${id}`): Promise<Member> {
  return cluster.start(id, undefined, { voters: [], join: true, addresses: new Map(), address });
}

/** Starts a node, and adds it as a learner. */
export async function addLearner(cluster: Cluster, id: NodeId): Promise<Member> {
  const learner = await join(cluster, id);
  await cluster.done(
    cluster.leader.replica.members.add({ id, address: `host-${id}`, as: "learner" }),
  );
  await cluster.until(() => learner.raft.confState.learners.includes(id));
  return learner;
}

/** Asks `member` for a change of members, and watches what becomes of it. */
export function change(
  member: Member,
  wish: MemberWish,
  options?: ChangeOptions,
): Watched<MembersView> {
  return new Watched(member.replica.members.change(wish, options));
}

/** Returns the changes of members that `member` has applied, and still has in its log. */
export function changesOf({ raft }: Member): readonly Entry[] {
  return raft
    .entries(raft.firstIndex, raft.appliedIndex)
    .filter(({ kind }) => kind === "conf-change");
}

/** Returns what identifies the log of node `id`. */
export function incarnationOf(cluster: Cluster, id: NodeId): Uint8Array {
  return cluster.node(id).components.log.incarnation;
}

/** Returns the first member that is not `member`. */
export function firstOther(cluster: Cluster, member: Member): Member {
  return at(cluster.others(member), 0);
}

/** Returns the member that leads the newest term, while older leaders may not have stepped down yet. */
export function newestLeader({ nodes }: Cluster): Member | undefined {
  const leaders = nodes.filter(({ raft }) => raft.role === "leader");
  return leaders.toSorted((a, b) => b.raft.term - a.raft.term)[0];
}

/** Whether another member than `old` believes that it leads. */
export function isDeposed(cluster: Cluster, old: Member): boolean {
  return cluster.others(old).some(({ raft }) => raft.role === "leader");
}

/** Returns why each leadership of `member` has ended. */
export function endsOf({ events }: Member): LeadershipEnd[] {
  return events.flatMap((event) => (event.kind === "role-changed" ? (event.reason ?? []) : []));
}
