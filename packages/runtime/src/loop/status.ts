import type { Status } from "@quorate/core";
import type { ReplicaFigures } from "../api/figures.ts";
import type { ReplicaStatus } from "../api/status.ts";
import type { ReplicaParts } from "./parts.ts";
import type { ReplicaState } from "./state.ts";

/** The parts that contribute to a status. */
type StatusParts = Pick<
  ReplicaParts<never, never>,
  | "applyBacklog"
  | "background"
  | "diskQueue"
  | "diskGuard"
  | "digests"
  | "gate"
  | "idleGroup"
  | "leadership"
  | "memory"
  | "observer"
  | "pending"
  | "proposals"
  | "receiver"
  | "sender"
>;

/** Assembles the status of a replica from its core, its state, its parts and its figures. */
export function replicaStatusOf(
  clusterId: string,
  core: Status,
  state: ReplicaState,
  parts: StatusParts,
  figures: ReplicaFigures,
): ReplicaStatus {
  const { applyBacklog, diskQueue, diskGuard, digests, leadership, memory, observer, pending } =
    parts;
  const { gate, proposals, receiver, sender } = parts;
  const status = parts.idleGroup?.amend(core) ?? core;
  // Spreading objects of this size would take a hundred times as long.
  return Object.assign(status, observer.report(status), figures, {
    clusterId,
    state: state.kind,
    failure: state.kind === "failed" ? state.error.message : undefined,
    leadershipEnd: leadership.lastEnd,
    slowMembers: leadership.history.shownSlow,
    lastHandover: leadership.history.lastHandover,
    connected: observer.contacts.connected,
    pending,
    snapshots: { sending: sender.sending, receiving: receiver.receiving },
    proposalBytes: proposals.bytes,
    unpersistedBytes: diskQueue.unpersistedBytes,
    unappliedBytes: applyBacklog.bytes,
    digest: digests.status,
    diskLacks: diskGuard.lack,
    memory: memory.use,
    format: gate?.format,
    failingTasks: parts.background.failing(),
  });
}
