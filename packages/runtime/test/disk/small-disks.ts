import { expect } from "vitest";
import type { Cluster, ClusterOptions, Member } from "../cluster.ts";

export const segmentBytes = 4096;
/** Options of replicas on small disks. */
export const usual: ClusterOptions = { segmentBytes, reserveBytes: 8192, diskFullRetryMs: 100 };
/** A command of which few fit into a segment. */
export const big = ".".repeat(700);

/** The kinds of all events so far. */
export function kinds({ events }: Member): readonly string[] {
  return events.map(({ kind }) => kind);
}

/** Writes until a proposal is refused for lack of disk space. */
export async function fill(cluster: Cluster, member: Member): Promise<void> {
  for (let number = 0; number < 100; number++) {
    const call = cluster.propose(member, big, 500);
    await cluster.until(() => call.isSettled || member.replica.status().state === "full");
    if (member.replica.status().state === "full") return;
  }
  expect.unreachable("the disk is full by now");
}

/** Leaves no space beyond what is in use. */
export function close({ memory }: Member): void {
  memory.capacityBytes = memory.bytes;
}
