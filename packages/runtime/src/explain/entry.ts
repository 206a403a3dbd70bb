import { committedIndex, type LogIndex, type NodeId, none, quorum, votersOf } from "@quorate/core";
import type { ReplicaStatus } from "../api/status.ts";
import { explainLeader } from "./leader.ts";
import { poolRemedy } from "./thread-pool.ts";
import {
  contactOf,
  counted,
  isSentSnapshot,
  lastHeard,
  lost,
  majoritiesOf,
  nodes,
  received,
  span,
  stallRemedy,
} from "./words.ts";
import type { Finding } from "../api/finding.ts";

/** What to do about an entry that nothing holds up. */
const onItsWay = "Nothing: it is on its way.";

/**
 * Explains what became of the entry at `index`, as far as this replica knows: why it is not committed and
 * who is holding it up, or why it is not applied. Only the leader knows who has the entry; other replicas
 * name the leader. Related findings follow, such as why there is no leader.
 */
export function explainIndex(status: ReplicaStatus, index: LogIndex): readonly Finding[] {
  const { id, last, commitIndex, appliedIndex } = status;
  if (index <= appliedIndex) {
    const message = `Entry ${index} is committed and applied on node ${id}.`;
    return [{ code: "index_applied", severity: "info", message, remedy: "", index }];
  }
  if (index <= commitIndex) return [notApplied(status, index)];
  if (index > last.index) return [notInLog(status, index), ...explainLeader(status)];
  if (status.role === "leader") return [notCommitted(status, index)];
  return [notKnownCommitted(status, index), ...explainLeader(status)];
}

/** Why the entry at `index` is not committed, according to its leader. */
export function notCommitted(status: ReplicaStatus, index: LogIndex): Finding {
  const { id, term, last, confState } = status;
  const matchOf = matchIndexIn(status);
  const agreed = Math.min(committedIndex(votersOf(confState), matchOf), last.index);
  // A majority has it and it is still not committed, so it must be from an earlier term (§5.4.2).
  const isOfOldTerm = agreed >= index;
  const target = isOfOldTerm ? agreed + 1 : index;
  const lacking = new Set<NodeId>();
  const counts = majoritiesOf(confState).map(({ name, voters }) => {
    const having = voters.filter((voter) => matchOf(voter) >= target);
    const needed = quorum(voters.length);
    if (having.length < needed) {
      for (const voter of voters) if (!having.includes(voter)) lacking.add(voter);
    }
    return `${having.length} of ${voters.length} ${name} have it, and ${needed} are needed`;
  });
  const ids = [...lacking].sort((a, b) => a - b);
  const what = isOfOldTerm
    ? `Entry ${index} is not committed: it is of an earlier term, and will be committed with the first ` +
      `entry of term ${term} (§5.4.2). For entry ${target}: ${counts.join("; ")}.`
    : `Entry ${index} is not committed: ${counts.join("; ")}.`;
  const whys = ids.map((voter) => `node ${voter}, ${holdUp(status, voter, target)}`);
  const remedy = remedyFor(status, ids, id);
  return {
    code: "index_not_committed",
    severity: remedy === onItsWay ? "info" : "warning",
    message: `${what} Held up by: ${whys.join("; ")}.`,
    remedy,
    peers: ids,
    index,
  };
}

/** The index up to which each node is known to have the log durably. */
function matchIndexIn({ id, persistedIndex, progress }: ReplicaStatus): (node: NodeId) => LogIndex {
  return (node) => {
    if (node === id) return persistedIndex;
    return progress.find((peer) => peer.id === node)?.matchIndex ?? none;
  };
}

/** Why `voter` is not known to have the entry at `target`. */
function holdUp(status: ReplicaStatus, voter: NodeId, target: LogIndex): string {
  const behind = target - matchIndexIn(status)(voter);
  const lag = `${counted(behind, "entry", "entries")} behind`;
  if (voter === status.id) return `${lag}, ${ownDisk(status)}`;
  const progress = status.progress.find((peer) => peer.id === voter);
  const contact = contactOf(status, voter);
  if (contact !== undefined && !contact.connected) return `${lag}, ${lost(contact)}`;
  if (contact === undefined) return `${lag}, new to the leader`;
  const { heardAgoMs = Number.POSITIVE_INFINITY } = contact;
  if (heardAgoMs > status.electionTimeoutMs) return `${lag}, ${lastHeard(contact)}`;
  const sending = status.snapshots.sending.find(({ peer }) => peer === voter);
  if (sending !== undefined) {
    return `${lag}, being sent a snapshot: ${received(sending)}`;
  }
  if (progress?.kind === "snapshot") return `${lag}, waiting for a snapshot`;
  // The time before its connection counts only if a large frame may have ended the last one.
  const sinceMs = contact.unacknowledgedBytes === undefined ? contact.forMs : Infinity;
  const stalledMs = Math.min(contact.stalledMs, sinceMs);
  if (stalledMs > status.electionTimeoutMs) {
    const since = span(stalledMs);
    const orLost = contact.unacknowledgedBytes === undefined ? "" : "large frames get lost, or ";
    const cause = `${orLost}its disk or its state machine is behind`;
    return `${lag}, answering but without progress for ${since}: ${cause}`;
  }
  return `${lag}, being sent what it lacks, ${lastHeard(contact)}`;
}

function ownDisk({ state, strain }: ReplicaStatus): string {
  if (state === "full") return "its disk is full";
  if (strain.poolWaitMs !== undefined) return "waiting for the thread pool, which is full";
  if (strain.diskIsStuck) return `its disk is stuck: a write has lasted ${span(strain.writingMs)}`;
  return "still being written to its disk";
}

function ownRemedy({ id, state, strain }: ReplicaStatus): string {
  const isPool = state !== "full" && strain.poolWaitMs !== undefined;
  return isPool ? poolRemedy : `Check the disk of node ${id}.`;
}

function remedyFor(status: ReplicaStatus, ids: readonly NodeId[], self: NodeId): string {
  const gone = ids.filter((id) => contactOf(status, id)?.connected === false);
  const silent = ids.filter((id) => {
    const contact = contactOf(status, id);
    if (contact?.connected !== true) return false;
    return (contact.heardAgoMs ?? Number.POSITIVE_INFINITY) > status.electionTimeoutMs;
  });
  const steps: string[] = [];
  if (gone.length > 0) steps.push(`Start ${nodes(gone)}, or fix the connection.`);
  if (silent.length > 0) {
    steps.push(`Check ${nodes(silent)} for a pause, an overload or a slow disk.`);
  }
  const { diskIsStuck, poolWaitMs } = status.strain;
  const isHeldUp = status.state === "full" || diskIsStuck || poolWaitMs !== undefined;
  if (ids.includes(self) && isHeldUp) steps.push(ownRemedy(status));
  const rest = ids.filter(
    (id) => id !== self && (contactOf(status, id)?.stalledMs ?? 0) > status.electionTimeoutMs,
  );
  // A network may end the connection at each large frame.
  const isAway = (id: NodeId): boolean =>
    gone.includes(id) && contactOf(status, id)?.unacknowledgedBytes === undefined;
  const slow = rest.filter(
    (id) => !isAway(id) && !silent.includes(id) && !isSentSnapshot(status, id),
  );
  if (slow.length > 0) steps.push(stallRemedy(status, slow));
  if (steps.length === 0) return onItsWay;
  return steps.length > 1
    ? `${steps.join(" Or: ")} Whatever completes a majority is enough.`
    : steps.join("");
}

/** Why nothing more is applied, with the next entry to apply. */
export function notApplied(status: ReplicaStatus, index: LogIndex): Finding {
  const { id, appliedIndex, persistedIndex, strain, snapshots, electionTimeoutMs } = status;
  const waits =
    `Entry ${index} is committed but not applied on node ${id}, which has applied entries up to ` +
    `${appliedIndex}`;
  const finding = { code: "index_not_applied", severity: "warning", index } as const;
  if (snapshots.receiving !== undefined) {
    const message = `${waits}: it is receiving a snapshot.`;
    return { ...finding, message, remedy: "Nothing: it continues by itself." };
  }
  if (persistedIndex <= appliedIndex) {
    const message = `${waits}: the entries after that are not durable there, since ${ownDiskReason(status)}.`;
    return { ...finding, message, remedy: ownRemedy(status) };
  }
  if (strain.applyStalledMs <= electionTimeoutMs) {
    const message = `${waits}: its state machine is at work.`;
    return { ...finding, severity: "info", message, remedy: onItsWay };
  }
  const since = span(strain.applyStalledMs);
  const call =
    strain.runningCall === undefined ? "" : ` A call of ${strain.runningCall} has not finished.`;
  return {
    ...finding,
    message: `${waits}: its state machine is behind, and has not moved for ${since}.${call}`,
    remedy:
      "Check the state machine: an apply, a restore or a query that does not finish holds it up.",
  };
}

function ownDiskReason({ state, strain }: ReplicaStatus): string {
  if (state === "full") return "the disk is full";
  if (strain.poolWaitMs !== undefined) return "the thread pool is full";
  return strain.diskIsStuck
    ? `the disk is stuck: a write has lasted ${span(strain.writingMs)}`
    : "they are being written";
}

function notInLog({ id, role, leader, last }: ReplicaStatus, index: LogIndex): Finding {
  const end = `Node ${id} has no entry ${index}: its log ends with entry ${last.index}`;
  const finding = { code: "index_not_in_log", severity: "info", index } as const;
  if (role === "leader") {
    return {
      ...finding,
      message: `${end}, and it is the leader: no entry has that index yet.`,
      remedy: "",
    };
  }
  if (leader === none) {
    return { ...finding, message: `${end}, and it knows no leader.`, remedy: "" };
  }
  const remedy = `Ask node ${leader}, the leader.`;
  return {
    ...finding,
    message: `${end}, and node ${leader} is the leader.`,
    remedy,
    peers: [leader],
  };
}

function notKnownCommitted(
  { id, leader, commitIndex, persistedIndex }: ReplicaStatus,
  index: LogIndex,
): Finding {
  const how = index <= persistedIndex ? "" : " (not yet durable)";
  const message =
    `Node ${id} has entry ${index}${how} but does not know it to be committed: it knows that only of ` +
    `entries up to ${commitIndex}.`;
  const finding = { code: "index_not_committed", severity: "warning", message, index } as const;
  if (leader === none) {
    return {
      ...finding,
      remedy: "The next leader will commit or replace it: find out why there is none.",
    };
  }
  const remedy = `Ask node ${leader}, the leader, which knows who has it.`;
  return { ...finding, remedy, peers: [leader] };
}
