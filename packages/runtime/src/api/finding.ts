import type { LogIndex, NodeId } from "@quorate/core";

/**
 * How serious a finding is:
 *
 * - `error`: something does not work.
 * - `warning`: everything works, but less well or less safely than it should.
 * - `info`: the condition will pass by itself, or somebody may have wanted it.
 */
export type Severity = "error" | "warning" | "info";

/**
 * All finding codes, most likely root cause first, so that a cause is listed above its
 * consequences. The codes are stable, since programs and alerts rely on them.
 * `docs/internals/findings.md` explains each.
 */
export const findingCodes = [
  // What stops a replica, or must never happen.
  "state_diverged",
  "states_differ",
  "replica_failed",
  "replica_closed",
  "replica_removed",
  "different_groups",
  "two_leaders",
  // What keeps the disk, the process or its connections from working, or will.
  "log_files_missing",
  "disk_full",
  "thread_pool_full",
  "disk_stuck",
  "disk_slow",
  "memory_low",
  "apply_blocks",
  "loop_late",
  "certificate_expires",
  // What keeps nodes from reaching one another.
  "packets_lost",
  // What keeps the copies of many groups on hosts from working.
  "host_down",
  "catalog_unavailable",
  "host_starting",
  "copy_unclaimed",
  // Why there is no leader, or no stable one.
  "too_many_witnesses",
  "no_majority",
  "instance_stranded",
  "partitioned",
  "log_behind",
  "votes_withheld",
  "lease_promised",
  "change_not_applied",
  "not_a_member",
  "not_a_voter",
  "election_under_way",
  "deposed_leader",
  "leader_silent",
  // Why an entry is not committed, or not applied.
  "witness_cannot_skip",
  "commit_stalled",
  "apply_stalled",
  "apply_slow",
  "overloaded",
  "index_not_committed",
  "index_not_applied",
  "index_not_in_log",
  "index_applied",
  // Which nodes are not as they should be.
  "node_unreachable",
  "peer_one_way",
  "peer_unreachable",
  "peer_silent",
  "peer_stalled",
  "witness_refused",
  "instance_silent",
  "member_slow",
  "timing_differs",
  // What the next loss would cost a group with a witness, one that forms itself, or the groups on hosts.
  "witness_log_grows",
  "witness_behind",
  "no_spare_voter",
  "state_on_one_voter",
  "voters_not_spread",
  "copies_missing",
  "copies_not_spread",
  // Why calls are refused, or wait.
  "step_failed",
  "writes_busy",
  "reads_stalled",
  "idempotency_keys_short_lived",
  // Which work in the background keeps failing, or hangs.
  "snapshot_failing",
  "task_failing",
  // What is wrong with the jobs of applications.
  "job_damaged",
  "job_unscheduled",
  "job_stuck",
  "backup_failing",
  "no_arbiter",
  "job_overdue",
  "job_failing",
  "job_lost",
  // What is in progress.
  "instance_joining",
  "instance_leaving",
  "move_under_way",
  "change_under_way",
  "joint_configuration",
  "transfer_under_way",
  "snapshot_under_way",
  "configurations_differ",
  "versions_differ",
  "job_paused",
] as const;

/** Identifies a kind of finding, for programs. */
export type FindingCode = (typeof findingCodes)[number];

/** One observation about a replica or a group: what is the case, why, and what to do about it. */
export interface Finding {
  readonly code: FindingCode;
  readonly severity: Severity;
  /** What is the case and why, in whole sentences that name the reporting node. */
  readonly message: string;
  /** What to do about the finding. Empty if there is nothing to do. */
  readonly remedy: string;
  /**
   * The nodes that the finding is about, or the hosts if a host reports it. Absent if it is only about the
   * reporting node.
   */
  readonly peers?: readonly NodeId[];
  /**
   * In a finding of a host, the names of the groups that it concerns: all of them, up to 1,000. A shard has a
   * name such as `carts/7`. Absent if the finding concerns no particular group.
   */
  readonly groups?: readonly string[];
  /** The index of the entry that the finding is about. */
  readonly index?: LogIndex;
  /**
   * Distinguishes the finding from others with the same code, if it is about neither nodes nor an
   * entry.
   */
  readonly subject?: string;
}

const severities: readonly Severity[] = ["error", "warning", "info"];

/** The findings in reading order: most serious first, then root causes. */
export function ranked<F extends Finding>(findings: readonly F[]): F[] {
  const rank = ({ code, severity }: Finding): number =>
    severities.indexOf(severity) * findingCodes.length + findingCodes.indexOf(code);
  return findings.toSorted((a, b) => rank(a) - rank(b));
}

/** Returns a key that identifies a finding even when the numbers in its message have changed. */
export function findingKey({ code, peers = [], subject = "" }: Finding): string {
  return [code, ...peers, subject].join(" ").trimEnd();
}

/** Whether people should be told of a finding unasked. That does not mean that the group is unhealthy. */
export function deservesNotice({ code, severity }: Pick<Finding, "code" | "severity">): boolean {
  return severity !== "info" || code === "member_slow";
}
