import type { Section } from "@quorate/core";
import type { FindingCode } from "../api/finding.ts";

const findings: readonly (readonly [Section, ...FindingCode[]])[] = [
  ["replicas-hold-different-data", "state_diverged", "states_differ"],
  ["a-member-has-stopped", "replica_failed", "replica_closed", "replica_removed"],
  ["there-are-two-groups", "different_groups", "two_leaders"],
  ["the-disk-is-full", "disk_full"],
  ["the-disk-is-slow", "disk_stuck", "disk_slow"],
  ["the-store-refuses-writes-because-memory-is-full", "memory_low"],
  [
    "calls-are-slow-time-out-or-are-refused-as-busy",
    "loop_late",
    "commit_stalled",
    "apply_stalled",
    "apply_slow",
    "apply_blocks",
    "index_not_committed",
    "index_not_applied",
    "index_not_in_log",
    "index_applied",
    "writes_busy",
    "reads_stalled",
  ],
  ["a-certificate-is-about-to-expire", "certificate_expires"],
  ["large-packets-get-lost", "packets_lost"],
  [
    "a-host-is-down-or-its-groups-do-not-run",
    "host_down",
    "catalog_unavailable",
    "copy_unclaimed",
    "copies_not_spread",
    "move_under_way",
  ],
  [
    "calls-fail-because-there-is-no-leader",
    "no_majority",
    "instance_stranded",
    "partitioned",
    "log_behind",
    "votes_withheld",
    "lease_promised",
    "change_not_applied",
    "not_a_voter",
    "election_under_way",
    "deposed_leader",
    "leader_silent",
  ],
  ["an-instance-never-becomes-ready", "not_a_member", "instance_joining"],
  [
    "a-member-is-unreachable-or-falls-behind",
    "node_unreachable",
    "peer_one_way",
    "peer_unreachable",
    "peer_silent",
    "peer_stalled",
    "instance_silent",
    "snapshot_under_way",
  ],
  ["one-more-failure-would-stop-the-group", "no_spare_voter", "voters_not_spread"],
  ["a-job-did-not-run", "job_damaged", "job_unscheduled", "job_overdue", "job_paused"],
  ["a-job-fails-or-hangs", "job_stuck", "job_failing", "job_lost"],
  ["snapshots-or-background-tasks-keep-failing", "snapshot_failing", "task_failing"],
  ["backups-fail", "backup_failing", "no_arbiter"],
  ["an-instance-does-not-shut-down-gracefully", "instance_leaving"],
  [
    "a-change-of-members-does-not-finish",
    "change_under_way",
    "joint_configuration",
    "transfer_under_way",
    "configurations_differ",
  ],
  ["a-feature-is-refused-during-an-upgrade", "versions_differ"],
];

/** The section on troubleshooting for a finding. Undefined for a code that only a later version knows. */
export function sectionOfFinding(code: FindingCode): Section | undefined {
  return findings.find((row) => row.includes(code))?.[0];
}
