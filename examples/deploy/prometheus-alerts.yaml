# Alerts for Prometheus: add this file to `rule_files`, and delete the sections that do not apply to you.
# docs/guides/monitor.md shows how to expose the metrics.
#
# If one Prometheus scrapes several groups, add a label selector to each expression, so that a healthy group
# does not hide a broken one. Keep your usual alert for a service that is down.
#
# A gauge that comes through OpenTelemetry is -1 once it has no value, so some expressions leave that out.
groups:
  # For every group.
  - name: quorate
    rules:
      - alert: QuorateHasNoLeader # calls fail, and no jobs start
        expr: max(quorate_leader) == 0
        for: 30s
      - alert: QuorateJobInTrouble # a job fails, hangs or does not run
        expr: max by (code) (quorate_job_findings{code!="job_paused"}) > 0
        for: 5m
      - alert: QuorateJobHasNotSucceeded # a success is an hour overdue, however rarely the job runs
        expr: time() - max by (job_name) (quorate_job_last_success_timestamp_seconds != -1) > 3600 + max by (job_name) (quorate_job_success_interval_seconds != -1)
        for: 1m
      - alert: QuorateMemoryLow # at the limit, writes are refused
        expr: sum by (instance) (quorate_memory_bytes) > on (instance) 0.75 * quorate_memory_limit_bytes
        for: 1m
      - alert: QuorateDiskFull
        expr: quorate_state{state="full"} == 1

  # For a group that forms itself. Fixed members lack these metrics.
  - name: quorate-instances
    rules:
      - alert: QuorateHasNoSpareVoter # one more failure stops the group
        expr: max(quorate_spare_voters) < 1
        for: 5m
      - alert: QuorateBackupsFail
        expr: max(quorate_backup_failing) == 1
      - alert: QuorateHasTwoGroups # jobs may run twice. One group may yield to the other between two scrapes
        expr: max(quorate_other_group_seen) == 1 or sum(increase(quorate_instance_events_total{event="met"}[10m])) > 0
      - alert: QuorateWasFoundedAgain # a group that is new in the last hour has replaced one of the last two weeks
        expr: group by (origin) (last_over_time(quorate_origin_info[1h])) unless group by (origin) (last_over_time(quorate_origin_info[2w] offset 1h)) and on () count(group by (origin) (last_over_time(quorate_origin_info[2w]))) > 1
      - alert: QuorateInstanceStranded # it has lost contact with its group
        expr: quorate_instance_phase{phase="stranded"} == 1
        for: 30s
      - alert: QuorateInstanceNotReady # it waits for its group, or still copies the data
        expr: quorate_instance_phase{phase="joined"} == 0 or quorate_state{state="running"} == 0
        for: 5m
      - alert: QuorateDependsOnOneZone # losing that zone stops the group
        expr: min(quorate_fatal_places{kind="zone"}) > 0
        for: 15m

  # For fixed members, which do not come and go.
  - name: quorate-fixed-members
    rules:
      - alert: QuorateMemberNotServing # put in the name of your scrape job
        expr: up{job="quorate"} == 0 or quorate_state{state="running"} == 0
        for: 1m
      - alert: QuorateHasNoSpareMember # one more failure stops a group of three
        expr: quorate_role{role="leader"} == 1 and on (instance) quorate_connected_peers < 2
        for: 1m
      - alert: QuorateMemberAcceptsNoData
        expr: quorate_peer_connected == 0 or quorate_peer_queue_bytes > 8e6
        for: 1m

  # For hosts with many groups.
  - name: quorate-hosts
    rules:
      - alert: QuorateGroupHasNoLeader
        expr: sum(quorate_host_leaders) < max(quorate_groups)
        for: 1m
      - alert: QuorateGroupInTrouble # the label `group` names the tenant or the shard
        expr: max by (group) (quorate_group_findings) > 0
        for: 5m
      - alert: QuorateHostError # something does not work
        expr: quorate_host_findings{severity="error"} > 0
        for: 1m
      - alert: QuorateHostWarning # a host is down, or copies do not run
        expr: quorate_host_findings{severity="warning"} > 0
        for: 10m

  # Lesser troubles of any group. Keep those that you need.
  - name: quorate-more
    rules:
      - alert: QuorateLeaderKeepsChanging # a handover counts twice, and a deploy may make one for each instance
        expr: increase(quorate_leader_changes_total[10m]) > 10
      - alert: QuorateWritesFail
        expr: sum(rate(quorate_proposals_total{outcome!="applied"}[5m])) > 0
        for: 5m
      - alert: QuorateVoterSlow # much slower than the others
        expr: quorate_slow_member_seconds > 0
        for: 10m
      - alert: QuorateMemberFallsBehind
        expr: quorate_peer_lag_entries > 10000
        for: 5m
      - alert: QuorateMemberAppliesSlowly
        expr: quorate_apply_lag_entries > 10000
        for: 1m
      - alert: QuorateDiskSlow
        expr: histogram_quantile(0.99, rate(quorate_disk_sync_seconds_bucket[5m])) > 0.1
      - alert: QuorateSnapshotsFail
        expr: increase(quorate_snapshots_total{what="failed"}[1h]) > 0
      - alert: QuorateClientsTurnedAway
        expr: increase(quorate_http_refused_connections_total[10m]) > 0
      - alert: QuorateCertificateExpires # within a week
        expr: (quorate_certificate_expiry_seconds != -1) - time() < 7 * 86400
      - alert: QuorateUpgradeUnfinished
        expr: quorate_store_format < quorate_store_format_max
        for: 1d
      - alert: QuorateJobPaused # and perhaps forgotten
        expr: max(quorate_job_findings{code="job_paused"}) > 0
        for: 1d
