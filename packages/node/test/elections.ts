import { RaftNode } from "@quorate/core";
import type { ReplicaStatus } from "@quorate/runtime";
import { vi } from "vitest";
import { smallBuffers } from "./small-buffers.ts";
import { until } from "./until.ts";

/**
 * Options for replicas in this process whose leader stays, however busy the machine is: an election timeout
 * takes five seconds. A test that needs one to pass calls `elect` or `fastForward`.
 */
export const steady = {
  tickMs: 20,
  raft: { electionTimeoutTicks: 250 },
  handOverTimeoutMs: 1000,
  callTimeoutMs: 60_000,
  ...smallBuffers,
} as const;

/** Lets each tick count 25 times, in all cores of this process, until `condition` holds. */
export async function fastForward(what: string, condition: () => boolean): Promise<void> {
  const { tick } = RaftNode.prototype;
  using _hasty = vi.spyOn(RaftNode.prototype, "tick").mockImplementation(function (this: RaftNode) {
    for (let count = 0; count < 25; count++) tick.call(this);
  });
  await until(what, condition);
}

/** The one of `replicas` that leads, once all that are connected to it follow it. */
export async function elect<Replica extends { status(): ReplicaStatus }>(
  replicas: readonly Replica[],
): Promise<Replica> {
  for (;;) {
    const leader = leaderOf(replicas);
    if (leader !== undefined) return leader;
    await fastForward("there is a leader", () => leaderOf(replicas) !== undefined);
  }
}

function leaderOf<Replica extends { status(): ReplicaStatus }>(
  replicas: readonly Replica[],
): Replica | undefined {
  const running = replicas.filter((replica) => replica.status().state === "running");
  const statuses = running.map((replica) => replica.status());
  return running.find((replica) => {
    const { id, role, term, connected } = replica.status();
    const others = statuses.filter((other) => connected.includes(other.id));
    const follows = (other: ReplicaStatus): boolean =>
      other.leader === id && other.term === term && other.connected.includes(id);
    return role === "leader" && others.every(follows);
  });
}
