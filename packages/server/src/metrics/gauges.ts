import { membersOf } from "@quorate/core";
import { version } from "@quorate/node";
import { bottlenecks, type ReplicaStatus } from "@quorate/runtime";
import { type FigureMetric, gauge, lowest, type Sample } from "./metric.ts";

const roles = ["follower", "pre-candidate", "candidate", "leader"] as const;
const states = ["running", "full", "removed", "failed", "closed"] as const;
const peerKinds = ["probe", "replicate", "snapshot"] as const;

/** The gauges of a replica's role, its log, its queues and its peers. */
export const replicaGauges: readonly FigureMetric<ReplicaStatus>[] = [
  gauge(
    "quorate_info",
    "Always 1; the labels identify the node. An instance that rejoins its group gets a new id, and its " +
      "replica's counters start again from 0.",
    ["node", "cluster", "version"],
    ({ id, clusterId }) => [[1, String(id), clusterId, version]],
  ),
  oneOf(
    "quorate_role",
    "The role of the node: 1 for the current one.",
    "role",
    roles,
    ({ role }) => role,
  ),
  {
    ...oneOf(
      "quorate_state",
      "The state of the replica: 1 for the current one. The state full means that the disk is full.",
      "state",
      states,
      ({ state }) => state,
    ),
    sound: { state: "running" },
  },
  number("quorate_term", "The current term.", ({ term }) => term),
  number(
    "quorate_leader",
    "The id of the leader that the node follows, or its own if it leads; 0 if there is none.",
    ({ leader }) => leader,
  ),
  number(
    "quorate_voters",
    "Number of voters, in either majority of a joint configuration.",
    ({ voters }) => voters.length,
  ),
  number("quorate_learners", "Number of learners.", ({ confState }) => confState.learners.length),
  number(
    "quorate_first_index",
    "Index of the first entry in the log.",
    ({ firstIndex }) => firstIndex,
  ),
  number(
    "quorate_last_index",
    "Index of the last entry in the log, durable or not.",
    ({ last }) => last.index,
  ),
  number(
    "quorate_persisted_index",
    "Index of the last entry that is durable on this node.",
    ({ persistedIndex }) => persistedIndex,
  ),
  number(
    "quorate_commit_index",
    "Index of the last entry known to be committed.",
    ({ commitIndex }) => commitIndex,
  ),
  number(
    "quorate_applied_index",
    "Index of the last entry applied to the state machine.",
    ({ appliedIndex }) => appliedIndex,
  ),
  number(
    "quorate_snapshot_index",
    "Index of the last entry covered by the newest snapshot.",
    ({ snapshotIndex }) => snapshotIndex,
  ),
  number(
    "quorate_apply_lag_entries",
    "Committed entries that are not yet applied.",
    ({ commitIndex, appliedIndex }) => commitIndex - appliedIndex,
  ),
  gauge(
    "quorate_slow_member_seconds",
    "Delay of each voter that is much slower than the others, by cause.",
    ["member", "cause"],
    ({ slowMembers = [] }) => {
      const samples = new Map<string, Sample>();
      // The groups of a host each have a figure, of which the largest is set last.
      for (const { id, peer = id, cause, ms } of slowMembers.toSorted((a, b) => a.ms - b.ms)) {
        for (const member of [id, peer]) {
          samples.set(`${member} ${cause}`, [ms / 1000, String(member), cause]);
        }
      }
      return [...samples.values()];
    },
  ),
  gauge(
    "quorate_overloaded",
    "1 for the bottleneck while commands arrive faster than the group completes them.",
    ["bottleneck"],
    ({ overload }) => bottlenecks.map((one) => [Number(one === overload?.bottleneck), one]),
  ),
  number(
    "quorate_unpersisted_bytes",
    "Bytes of entries waiting for the disk.",
    ({ unpersistedBytes }) => unpersistedBytes,
  ),
  number(
    "quorate_unapplied_bytes",
    "Bytes of committed entries waiting for the state machine.",
    ({ unappliedBytes }) => unappliedBytes,
  ),
  number(
    "quorate_uncommitted_bytes",
    "Bytes of entries that this leader has not yet committed.",
    ({ uncommittedBytes }) => uncommittedBytes,
  ),
  gauge("quorate_pending_calls", "Calls waiting for an answer, by kind.", ["kind"], ({ pending }) =>
    Object.entries(pending).map(([kind, count]) => [count, kind]),
  ),
  gauge(
    "quorate_snapshots_under_way",
    "Snapshots being transferred, by direction.",
    ["direction"],
    ({ snapshots }) => [
      [snapshots.sending.length, "out"],
      [Number(snapshots.receiving !== undefined), "in"],
    ],
  ),
  lowest(
    number(
      "quorate_connected_peers",
      "Number of other members that the node is connected to.",
      (status) => {
        const members = membersOf(status.confState);
        return status.connected.filter((id) => members.includes(id)).length;
      },
    ),
  ),
  gauge(
    "quorate_peer_lag_entries",
    "Entries that this leader has and the peer is not known to have.",
    ["peer"],
    ({ progress, last }) =>
      progress.map(({ id, matchIndex }) => [last.index - matchIndex, String(id)]),
  ),
  gauge(
    "quorate_peer_inflight_bytes",
    "Bytes of entries sent to the peer and not yet acknowledged.",
    ["peer"],
    ({ progress }) => progress.map(({ id, inflightBytes }) => [inflightBytes, String(id)]),
  ),
  gauge(
    "quorate_peer_state",
    "How this leader replicates to the peer: 1 for the current mode. It looks for the peer's last " +
      "entry (probe), streams entries (replicate), or sends a snapshot.",
    ["peer", "state"],
    ({ progress }) =>
      progress.flatMap(({ id, kind }) =>
        peerKinds.map((state): Sample => [Number(kind === state), String(id), state]),
      ),
  ),
  gauge(
    "quorate_peer_active",
    "Whether this leader heard from the peer recently.",
    ["peer"],
    ({ progress, forming }) =>
      progress.map(({ id, recentlyActive }) => {
        // An idle learner of a large group answers less often than the core counts.
        const isHealthy = forming?.instances.some(
          (one) => one.id === id && one.health === "healthy",
        );
        return [Number(recentlyActive || isHealthy === true), String(id)];
      }),
  ),
];

function number(
  name: string,
  help: string,
  value: (status: ReplicaStatus) => number,
): FigureMetric<ReplicaStatus> {
  return gauge(name, help, [], (status) => [[value(status)]]);
}

function oneOf<Value extends string>(
  name: string,
  help: string,
  label: string,
  values: readonly Value[],
  present: (status: ReplicaStatus) => Value,
): FigureMetric<ReplicaStatus> {
  return gauge(name, help, [label], (status) =>
    values.map((value) => [Number(present(status) === value), value]),
  );
}
