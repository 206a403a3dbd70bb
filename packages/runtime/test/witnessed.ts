// Helpers for the tests of groups with a witness.
import { joinChunks, type NodeId } from "@quorate/core";
import type { StateMachine } from "@quorate/runtime";
import type { MemoryDisk } from "@quorate/wal/testing";
import { expect } from "vitest";
import type { Cluster, ClusterOptions, Member } from "./cluster.ts";
import { bytesOf, type JournalQuery, textOf } from "./journal.ts";
import { newCluster } from "./led.ts";

/** Keeps the commands as lines, with snapshots. */
export function lines(): StateMachine<JournalQuery, readonly string[]> {
  let all: string[] = [];
  return {
    apply: (entries) => entries.map(({ data }) => bytesOf(`${all.push(textOf(data))}`)),
    query: () => [...all],
    snapshots: {
      kind: "memory",
      save: () => [bytesOf(all.map((line) => `${line}\n`).join(""))],
      async restore(chunks) {
        const read = await Array.fromAsync(chunks);
        all = textOf(joinChunks(read)).split("\n").slice(0, -1);
      },
    },
  };
}

/** Every member drops all that it may, after every ten entries. */
export const eager: ClusterOptions = {
  snapshotEveryCount: 10,
  snapshotTailCount: 0,
  snapshotTailBytes: 0,
  snapshotKeepBytesMax: 0,
  segmentBytes: 2048,
};

/** The options of a node that waits to be added. */
export const joining: ClusterOptions = { voters: [], join: true, addresses: new Map() };

/** Starts a member with state. */
export function startMember(
  cluster: Cluster,
  id: NodeId,
  options: ClusterOptions = {},
  disk?: MemoryDisk,
): Promise<Member> {
  return cluster.start(id, disk, { stateMachine: lines(), ...options });
}

/** Starts a witness with a small reserve. */
export function startWitness(
  cluster: Cluster,
  id: NodeId,
  options: ClusterOptions = {},
  disk?: MemoryDisk,
): Promise<Member> {
  return cluster.start(id, disk, { witness: true, reserveBytes: 4096, ...options });
}

/** Returns a group whose last voter is a witness, and which node 1 leads. Only `disk` reports its free space. */
export async function witnessed(
  size = 3,
  options: ClusterOptions = {},
  disk?: MemoryDisk,
): Promise<{ cluster: Cluster; leader: Member; other: Member; witness: Member }> {
  const cluster = newCluster(size, { ...eager, ...options });
  for (let id = 1; id < size; id++) await startMember(cluster, id, { leadsFirst: id === 1 });
  const witness = await startWitness(cluster, size, disk === undefined ? {} : { disk });
  await cluster.untilLed();
  await cluster.until(() => witness.raft.confIndex > 0);
  expect(cluster.leader.id).toBe(1);
  return { cluster, leader: cluster.node(1), other: cluster.node(2), witness };
}

/** Makes `count` writes, one after the other. */
export async function writeMany(cluster: Cluster, member: Member, count: number): Promise<void> {
  for (let number = 0; number < count; number++) await cluster.write(member, `${number}`);
}
