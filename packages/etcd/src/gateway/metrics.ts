import type { EtcdNode } from "../api/node.ts";
import { clusterVersion, etcdVersion } from "../api/version.ts";

/** The metrics of etcd that alerts and dashboards commonly use, in the format of Prometheus. */
export function metricsOf(node: EtcdNode, quotaBytes: number): string {
  const { store, replica, cachedStatus } = node;
  const { commitIndex, appliedIndex, pending } = replica.status();
  const { revision, compactedRevision, keyCount, watchCount } = store.status();
  const id = node.header().memberId.toString(16);
  const cluster = clusterVersion.replace(/\.\d+$/, "");
  const gauges: readonly (readonly [name: string, value: number | boolean, help: string])[] = [
    [`server_id{server_id="${id}"}`, 1, "The id of this member."],
    [
      `server_version{server_version="${etcdVersion}"}`,
      1,
      "The version of etcd that it behaves as.",
    ],
    [`cluster_version{cluster_version="${cluster}"}`, 1, "The same, for the group."],
    ["server_has_leader", cachedStatus.leader !== 0, "1 if it knows a leader."],
    ["server_is_leader", cachedStatus.leader === replica.id, "1 if it leads."],
    ["server_is_learner", cachedStatus.isLearner, "1 if it is a learner."],
    ["server_leader_changes_seen_total", cachedStatus.leaderCount, "How many leaders it has seen."],
    ["server_proposals_committed_total", commitIndex, "The last entry that is committed."],
    ["server_proposals_applied_total", appliedIndex, "The last entry that it has applied."],
    ["server_proposals_pending", pending.proposals, "How many of its entries await their outcome."],
    ["server_quota_backend_bytes", quotaBytes, "The size at which the alarm NOSPACE is raised."],
    ["mvcc_db_total_size_in_bytes", store.sizeBytes, "The size of keys, leases and history."],
    ["mvcc_db_total_size_in_use_in_bytes", store.sizeBytes, "The same: nothing is left unused."],
    ["debugging_mvcc_current_revision", revision, "The revision of the store."],
    ["debugging_mvcc_compact_revision", compactedRevision, "The oldest revision that can be read."],
    ["debugging_mvcc_keys_total", keyCount, "How many keys there are."],
    ["debugging_mvcc_watcher_total", watchCount, "How many watches it serves."],
  ];
  return gauges
    .map(([series, value, help]) => {
      const name = `etcd_${series.replace(/\{.*/, "")}`;
      const type = name.endsWith("_seen_total") ? "counter" : "gauge";
      return `# HELP ${name} ${help}\n# TYPE ${name} ${type}\netcd_${series} ${Number(value)}\n`;
    })
    .join("");
}
