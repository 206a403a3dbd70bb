import { none, type Status } from "@quorate/core";
import type { ReplicaStatus } from "../api/status.ts";
import { figuresOf } from "../observe/figures.ts";
import type { Components } from "./components.ts";
import { isOver, publishedKindOf } from "./state.ts";

/** Assembles the status of a replica from that of its core, which it changes, and from its modules. */
export function replicaStatusOf(status: Status, components: Components): ReplicaStatus {
  const { options, disk, peers, gate, observer, digests } = components;
  const { state } = components.loop;
  const { contacts } = components.network;
  const { sender, receiver } = components.snapshots;
  const { proposals, reads, memory } = components.calls;
  const leadership = components.leadership.own;
  const figures = figuresOf(status, components);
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
    unappliedBytes: components.state.backlog.bytes,
    digest: digests.status,
    diskLacks: disk.guard.lack,
    memory: memory.use,
    format: gate?.format,
    database: gate?.database,
    failedStep: gate?.failedStep,
    isWitness: options.isWitness,
    witnesses: components.members.witnesses(),
    refusesFounding: components.members.refusesFounding || undefined,
    witnessTrouble: components.witnesses.trouble,
    fileTrouble: components.fileWatch?.trouble,
    keyTable: components.keys.status,
    failingTasks: components.background.failing(),
  });
  return isOver(state) ? withoutLeadership(whole) : whole;
}

/** The status of a replica that has ended. Its core stays as it was, even if it has led, and so knows no present leader. */
export function withoutLeadership(status: ReplicaStatus): ReplicaStatus {
  if (status.role !== "leader") return { ...status, leader: none };
  return {
    ...status,
    role: "follower",
    leader: none,
    progress: [],
    leadershipEnd: "shutting-down",
  };
}
