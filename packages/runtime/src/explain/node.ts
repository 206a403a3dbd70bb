import { type NodeId, none, punctuated } from "@quorate/core";
import type { ReplicaStatus } from "../api/status.ts";
import { spareVoters } from "../base/majority.ts";
import { notApplied, notCommitted } from "./entry.ts";
import { remedyForDeleted } from "./files.ts";
import { explainStateMachine } from "./state-machine.ts";
import { explainThreadPool } from "./thread-pool.ts";
import { contactOf, counted, nodes, span, votersIn } from "./words.ts";
import type { Finding } from "../api/finding.ts";
import { beginsWithCode, namesOtherHistory } from "../api/peer-texts.ts";

/** Why a replica has ended; undefined if it has not. */
export function explainEnd({
  id,
  state,
  failure,
  fileTrouble,
}: ReplicaStatus): Finding | undefined {
  switch (state) {
    case "failed": {
      const isDiverged = failure?.startsWith("diverged") === true;
      return {
        code: isDiverged ? "state_diverged" : "replica_failed",
        severity: "error",
        message: `Node ${id} stopped by itself: ${punctuated(failure ?? "it does not say why")}`,
        remedy:
          fileTrouble?.isDeleted === true
            ? remedyForDeleted(id, fileTrouble)
            : remedyOf(id, failure),
      };
    }
    case "removed":
      return {
        code: "replica_removed",
        severity: "error",
        message: `Node ${id} was removed from its group for good.`,
        remedy: "To come back, it needs an empty data directory and an id that was never used.",
      };
    case "closed":
      return {
        code: "replica_closed",
        severity: "error",
        message: `Node ${id} is closed.`,
        remedy: `Start node ${id} again.`,
      };
    case "running":
    case "full":
      return undefined;
  }
}

function remedyOf(id: NodeId, failure = ""): string {
  if (namesOtherHistory(failure)) {
    return (
      `A disk was lost and came back under its old id, or two groups were mixed. Keep the directory of ` +
      `node ${id}: what it has may be missing in the group. Compare the two with quorate log inspect, and ` +
      `then replace node ${id}.`
    );
  }
  if (beginsWithCode(failure, "diverged")) {
    return (
      `Its state machine is not deterministic, or its memory or disk is damaged: replace node ${id}, ` +
      `and compare the states before you trust either.`
    );
  }
  if (beginsWithCode(failure, "corrupt")) {
    return `Its files are damaged: check its disk, and do what this message says, or replace node ${id}.`;
  }
  if (beginsWithCode(failure, "log_lost")) {
    return `Its disk lost writes, or was put back to an older state: replace node ${id}.`;
  }
  if (beginsWithCode(failure, "invalid_change")) {
    return (
      `It was first started with other members than its group: replace node ${id} with one that has a new ` +
      `id and an empty data directory, and that joins.`
    );
  }
  return `Fix the cause that this message names, then start node ${id} again. It does not restart by itself.`;
}

/** What keeps this node from working: its disk, its event loop, its state machine. */
export function explainNode(status: ReplicaStatus): readonly Finding[] {
  return [
    ...states(status),
    ...disk(status),
    ...loop(status),
    ...explainStateMachine(status),
    ...log(status),
    ...calls(status),
  ];
}

/** Which members have a different state after the same entry. */
function states({ id, digest, confState }: ReplicaStatus): readonly Finding[] {
  if (digest === undefined || digest.differ.length === 0) return [];
  const { index, differ, agree, unknown } = digest;
  const sameAs = agree.length === 0 ? "" : ` and ${nodes(agree)}`;
  const same = new Set([id, ...agree]);
  const isRight = spareVoters(confState, (voter) => same.has(voter)) >= 0;
  const untold = votersIn(confState).filter((voter) => unknown.includes(voter));
  return [
    {
      code: "states_differ",
      severity: isRight ? "warning" : "error",
      message:
        `The state of ${nodes(differ)} differs from that of node ${id}${sameAs}, as of entry ${index} ` +
        `or the last one at which both were compared.`,
      remedy: isRight
        ? `A majority agrees: replace ${nodes(differ)}, and find out which command made the difference.`
        : undecidedRemedy(untold),
      peers: differ,
      index,
    },
  ];
}

/** What to do if no majority agrees; `untold` are the voters whose state is not known. */
function undecidedRemedy(untold: readonly NodeId[]): string {
  const problem = "It is not known which state is right";
  return untold.length === 0
    ? `${problem}: compare them, keep one, and replace the others.`
    : `${problem}, and ${nodes(untold)} may decide it: replace no node before that. Start what is down.`;
}

function disk(status: ReplicaStatus): readonly Finding[] {
  const { id, state, strain, role, electionTimeoutMs } = status;
  const { writingMs, diskIsStuck } = strain;
  if (state === "full") return [diskFull(status)];
  const pool = explainThreadPool(status);
  if (pool !== undefined) return [pool];
  if (!diskIsStuck && writingMs <= electionTimeoutMs) return [];
  const lasts = `A write to the disk of node ${id} has lasted ${span(writingMs)}`;
  if (!diskIsStuck) {
    const remedy = `Check what else uses the disk of node ${id}, and whether it is failing.`;
    return [{ code: "disk_slow", severity: "warning", message: `${lasts}.`, remedy }];
  }
  const isCommitting = strain.commitStalledMs <= electionTimeoutMs && othersSuffice(status);
  const others = isCommitting ? "The others commit without it." : "Nothing can be committed.";
  const part = role === "leader" ? others : "It does not try to become the leader.";
  return [
    {
      code: "disk_stuck",
      severity: "error",
      message: `${lasts}, far too long for a healthy disk. ${part}`,
      remedy: `Check the disk of node ${id}. If the write never ends, restart the node, or replace it.`,
    },
  ];
}

/** Whether the other nodes that this one is connected to form a majority without it. */
function othersSuffice(status: ReplicaStatus): boolean {
  const isThere = (voter: NodeId): boolean => contactOf(status, voter)?.connected === true;
  return spareVoters(status.confState, isThere) >= 0;
}

/** What does not fit on a full disk, and what to do about it. */
const lacks = {
  files: { what: "another file, whatever its size: no inodes are left", remedy: "Remove files" },
  snapshot: { what: "a snapshot", remedy: "Free as much space as the state takes" },
  entries: { what: "entries that it already accepted", remedy: "Free some space" },
  segment: { what: "more of the log", remedy: "Free some space" },
  reserve: {
    what: "the reserve, which is kept for the next snapshot",
    remedy: "Restart with a smaller reserve, or free space for it",
  },
} as const;

function diskFull({ id, strain, confState, diskLacks = "segment" }: ReplicaStatus): Finding {
  const { what, remedy } = lacks[diskLacks];
  const others = votersIn(confState).length > 1 ? ", and lets others lead if they can" : "";
  const part = diskLacks === "entries" ? ", and can neither vote nor be elected" : others;
  return {
    code: "disk_full",
    severity: "error",
    message:
      `The disk of node ${id} has been full for ${span(strain.diskFullMs)}, without room for ${what}: it ` +
      `refuses writes${part}.`,
    remedy: `${remedy} on the disk of node ${id}, or enlarge it. The node then continues by itself.`,
  };
}

function loop({ id, strain, electionTimeoutMs }: ReplicaStatus): readonly Finding[] {
  const { loopLateMs } = strain;
  if (loopLateMs < electionTimeoutMs) return [];
  return [
    {
      code: "loop_late",
      severity: "warning",
      message:
        `The event loop of node ${id} was late by up to ${span(loopLateMs)} a moment ago: longer than ` +
        `others wait for it, ${span(electionTimeoutMs)}.`,
      remedy:
        "Find out what blocks it: a pause of the process or the machine, a long computation, or too little " +
        "CPU time.",
    },
  ];
}

/** Why the log makes no progress: nothing is committed, or nothing is applied. */
function log(status: ReplicaStatus): readonly Finding[] {
  const { strain, electionTimeoutMs, commitIndex, appliedIndex } = status;
  const findings: Finding[] = [];
  if (strain.commitStalledMs > electionTimeoutMs) {
    const finding = notCommitted(status, commitIndex + 1);
    const since = `Nothing has been committed for ${span(strain.commitStalledMs)}.`;
    const message = `${since} ${finding.message}`;
    findings.push({ ...finding, code: "commit_stalled", severity: "error", message });
  }
  if (strain.applyStalledMs > electionTimeoutMs) {
    findings.push({ ...notApplied(status, appliedIndex + 1), code: "apply_stalled" });
  }
  return findings;
}

/** Why calls are refused, or wait. */
function calls(status: ReplicaStatus): readonly Finding[] {
  const { id, strain, electionTimeoutMs, pending } = status;
  const findings: Finding[] = [];
  const full = reachedLimits(status);
  if (full.length > 0) {
    findings.push({
      code: "writes_busy",
      severity: "warning",
      message: `Node ${id} refuses writes as busy: ${full.join("; ")}.`,
      remedy:
        "Write less at a time, or find out what holds up the pending work: uncommitted entries, a slow " +
        "disk, or a slow state machine.",
    });
  }
  if (strain.readStalledMs > electionTimeoutMs) {
    findings.push({
      code: "reads_stalled",
      severity: "warning",
      message:
        `A read has been waiting on node ${id} for ${span(strain.readStalledMs)}, one of ` +
        `${counted(pending.reads, "pending read")}: ${readReason(status)}.`,
      remedy:
        "Fix the cause that this message names. A local read is answered without waiting for others.",
    });
  }
  return findings;
}

/**
 * The share of its limit at which what is pending or uncommitted counts as having reached that limit. A command
 * that would go beyond the limit is refused, so the limit itself is hardly ever reached. With the default
 * options, the longest command needs the rest.
 */
const reachedShare = 15 / 16;

function reachedLimits({
  role,
  pending,
  proposalBytes,
  unpersistedBytes,
  unappliedBytes,
  uncommittedBytes,
  limits,
}: ReplicaStatus): readonly string[] {
  const { proposalCountMax, proposalBytesMax, uncommittedBytesMax } = limits;
  const { unpersistedBytesMax, unappliedBytesMax } = limits;
  const reached: string[] = [];
  if (pending.proposals >= proposalCountMax) {
    reached.push(
      `${counted(pending.proposals, "proposal is", "proposals are")} pending, which is the limit`,
    );
  }
  if (proposalBytes >= proposalBytesMax * reachedShare) {
    reached.push(
      `${proposalBytes} bytes of proposals are pending, and the limit is ${proposalBytesMax}`,
    );
  }
  if (unpersistedBytes > unpersistedBytesMax) {
    reached.push(
      `${unpersistedBytes} bytes are waiting for the disk, more than ${unpersistedBytesMax}`,
    );
  }
  if (role === "leader" && unappliedBytes > unappliedBytesMax) {
    const most = unappliedBytesMax;
    reached.push(`${unappliedBytes} bytes are waiting for the state machine, more than ${most}`);
  }
  if (uncommittedBytes >= uncommittedBytesMax * reachedShare) {
    reached.push(
      `${uncommittedBytes} bytes are not committed, and the limit is ${uncommittedBytesMax}`,
    );
  }
  return reached;
}

function readReason(status: ReplicaStatus): string {
  const { leader, role, pendingReadCount, appliedIndex, commitIndex, id } = status;
  if (leader === none) return "there is no leader";
  if (role === "leader" && pendingReadCount > 0) {
    return "a majority has not yet confirmed that this node still leads";
  }
  if (pendingReadCount > 0) return `node ${leader}, which leads, has not answered`;
  if (appliedIndex < commitIndex) {
    return `node ${id} has applied entries up to ${appliedIndex}, but ${commitIndex} is committed`;
  }
  return "what it must see is not applied yet, or its query has not finished";
}
