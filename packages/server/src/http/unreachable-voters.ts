import type { StepAnswer } from "@quorate/client/internal";
import type { NodeId } from "@quorate/core";
import { nodes, overdueMs, type ReplicaStatus, spareVoters } from "@quorate/runtime";

/** Adds a warning to a step of a dry run that counts on voters which the node with `status` cannot reach. */
export function withUnreachableVoters(step: StepAnswer, status: ReplicaStatus): StepAnswer {
  const works = (id: NodeId): boolean => !isUnreachable(id, status);
  const ids = step.confState.voters.filter((id) => !works(id));
  if (ids.length === 0) return step;
  const spareCount = spareVoters(step.confState, works);
  // Without a majority now, the group cannot remove anybody.
  const mayRemove = spareVoters(status.confState, works) >= 0;
  const removal = mayRemove ? `, or remove ${ids.length === 1 ? "it" : "them"} first` : "";
  const consequence =
    spareCount < 0
      ? `have no majority, and the change would wait. Bring ${nodes(ids)} back${removal}`
      : `in fact tolerate ${failures(spareCount)}`;
  const message = `node ${status.id} cannot reach ${nodes(ids)}, so these voters ${consequence}`;
  return { ...step, warnings: [{ kind: "voters-unreachable", message }, ...step.warnings] };
}

/** Followers do not talk to one another, so only a leader can judge by silence. */
function isUnreachable(id: NodeId, status: ReplicaStatus): boolean {
  const contact = status.peers.find((peer) => peer.id === id);
  if (contact === undefined) return false;
  const lateMs = overdueMs(status, id, contact.heardAgoMs ?? contact.forMs);
  return !contact.connected || (status.role === "leader" && lateMs > 2 * status.electionTimeoutMs);
}

function failures(count: number): string {
  if (count === 0) return "no further failure";
  return `only ${count} more ${count === 1 ? "failure" : "failures"}`;
}
