import { none, type Status } from "@quorate/core";
import type { ReplicaStatus } from "../api/status.ts";
import { figuresOf } from "../observe/figures.ts";
import type { Rooms } from "./rooms.ts";
import { isOver, publishedKindOf } from "./state.ts";

/** Assembles the status of a replica from that of its core, which it changes, and from its rooms. */
export function replicaStatusOf(status: Status, rooms: Rooms): ReplicaStatus {
  const { options, disk, peers, gate, observer, digests } = rooms;
  const { state } = rooms.loop;
  const { contacts } = rooms.network;
  const { sender, receiver } = rooms.snapshots;
  const { proposals, reads, memory } = rooms.calls;
  const leadership = rooms.leadership.own;
  const figures = figuresOf(status, rooms);
  // Spreading objects of this size would take a hundred times as long.
  const whole = Object.assign(status, observer.report(status), figures, {
    clusterId: options.clusterId,
    state: publishedKindOf(state),
    failure: state.kind === "failed" ? state.error.message : undefined,
    leadershipEnd: leadership.lastEnd,
    slowMembers: leadership.history.shownSlow,
    lastHandover: leadership.history.lastHandover,
    connected: contacts.connected,
    pending: { proposals: proposals.count, reads: reads.count, calls: peers.calls.count },
    snapshots: { sending: sender.sending, receiving: receiver.receiving },
    proposalBytes: proposals.bytes,
    unpersistedBytes: disk.queue.unpersistedBytes,
    unappliedBytes: rooms.state.backlog.bytes,
    digest: digests.status,
    diskLacks: disk.guard.lack,
    memory: memory.use,
    format: gate?.format,
    isWitness: options.isWitness,
    witnesses: rooms.members.witnesses(),
    refusesFounding: rooms.members.refusesFounding || undefined,
    witnessTrouble: rooms.witnesses.trouble,
    fileTrouble: rooms.fileWatch?.trouble,
    keyTable: rooms.keys.status,
    failingTasks: rooms.background.failing(),
  });
  return isOver(state) ? withoutLeadership(whole) : whole;
}

/** The status of a replica that has ended. Its core stays as it was, even if it has led. */
export function withoutLeadership(status: ReplicaStatus): ReplicaStatus {
  if (status.role !== "leader") return status;
  return {
    ...status,
    role: "follower",
    leader: none,
    progress: [],
    leadershipEnd: "shutting-down",
  };
}
