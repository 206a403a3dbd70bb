import { storeStatusOf } from "@quorate/coordinate";
import { membersOf, type NodeId, none } from "@quorate/core";
import type { Host } from "@quorate/host";
import {
  bottlenecks,
  passive,
  type Replica,
  type ReplicaObserver,
  type ReplicaStatus,
} from "@quorate/runtime";
import type { StoreStatus } from "@quorate/store";
import { Counter, Gauge, type Registry } from "prom-client";
import { type SurveyedStore, surveyJobs } from "../jobs/survey.ts";
import { version } from "../version.ts";
import { EventCounters } from "./event-counters.ts";
import { type FigureMetric, figureMetrics } from "./figures.ts";
import { formingMetrics } from "./forming.ts";
import { hostMetrics, MeasuredHost } from "./host.ts";
import { addJobMetrics } from "./jobs.ts";
import { observerOf } from "./observer.ts";
import { addStoreMetrics } from "./store.ts";

/** The part of a replica that metrics use. */
export type MeasuredReplica = Pick<Replica<never, unknown>, "status" | "subscribe">;

const roles = ["follower", "pre-candidate", "candidate", "leader"] as const;
const states = ["running", "full", "removed", "failed", "closed"] as const;
const peerKinds = ["probe", "replicate", "snapshot"] as const;

/** The gauges that have a value before there is a replica, so that alerts notice a process which waits. */
const beforeReplica: Readonly<Record<string, (gauge: Gauge) => void>> = {
  quorate_leader: (gauge) => gauge.set(none),
  quorate_state: (gauge) => gauge.set({ state: "running" }, 0),
};

/**
 * The metrics of a replica, its store and its host in `registry`: gauges, which are read on request, and
 * counters of what has happened since `watch`. `NodeMetrics` says how to use them.
 */
export class ReplicaMetrics {
  readonly #registry: Registry;
  readonly observer: ReplicaObserver;
  readonly #events: EventCounters;
  #replica: MeasuredReplica | undefined;
  #store: { status(): StoreStatus } | undefined;
  /** The status from which all metrics of one answer are read. */
  #status: ReplicaStatus | undefined;
  readonly #groups: readonly string[];
  #host: MeasuredHost | undefined;

  constructor(registry: Registry, groups: readonly string[] = []) {
    this.#registry = registry;
    this.#groups = groups;
    this.#events = new EventCounters(registry);
    this.observer = observerOf(registry);
    this.#addNode();
    this.#addLog();
    this.#addQueues();
    this.#addPeers();
    this.#addSlowMembers();
    for (const metric of [...figureMetrics, ...formingMetrics]) {
      this.#addFigure(metric, () => this.#status ?? this.#replica?.status());
    }
    addStoreMetrics(registry, () => this.#store && storeStatusOf(this.#store));
    addJobMetrics(registry, () => {
      const status = this.#status ?? this.#replica?.status();
      // That of `openStore` has its member as `raw`.
      const store: unknown = this.#store && "raw" in this.#store ? this.#store.raw : this.#store;
      return status && isWhole(store) ? surveyJobs(status, store) : undefined;
    });
  }

  watch(replica: MeasuredReplica | Host, store?: { status(): StoreStatus }): void {
    if (!("subscribe" in replica)) return this.#watchHost(replica);
    this.#store = store;
    this.#replica = replica;
    const isMember = (id: NodeId): boolean => membersOf(replica.status().confState).includes(id);
    replica.subscribe(passive((event) => this.#events.count(event, isMember)));
  }

  /** Returns the text of the whole registry, in which all gauges of the replica come from `status`. */
  async text(status: ReplicaStatus | undefined = this.#replica?.status()): Promise<string> {
    this.#status = status;
    try {
      return await this.#registry.metrics();
    } finally {
      this.#status = undefined;
    }
  }

  #watchHost(host: Host): void {
    for (const metric of this.#host === undefined ? hostMetrics : []) {
      this.#addFigure(metric, () => this.#host?.figures());
    }
    this.#host = new MeasuredHost(host, this.#groups, (event) => this.#events.countOfCopy(event));
    this.watch(this.#host);
  }

  #addNode(): void {
    this.#gauge(
      "quorate_info",
      "Always 1; the labels identify the node. An instance that rejoins its group gets a new id, and its " +
        "replica's counters start again from 0.",
      ["node", "cluster", "version"],
      (gauge, { id, clusterId }) => {
        gauge.set({ node: String(id), cluster: clusterId, version }, 1);
      },
    );
    this.#oneOf(
      "quorate_role",
      "The role of the node: 1 for the current one.",
      "role",
      roles,
      ({ role }) => role,
    );
    this.#oneOf(
      "quorate_state",
      "The state of the replica: 1 for the current one. The state full means that the disk is full.",
      "state",
      states,
      ({ state }) => state,
    );
    this.#number("quorate_term", "The current term.", ({ term }) => term);
    this.#number(
      "quorate_leader",
      "The id of the leader that the node follows, or its own if it leads; 0 if there is none.",
      ({ leader }) => leader,
    );
    this.#number(
      "quorate_voters",
      "Number of voters, in either majority of a joint configuration.",
      ({ voters }) => voters.length,
    );
    this.#number(
      "quorate_learners",
      "Number of learners.",
      ({ confState }) => confState.learners.length,
    );
  }

  #addLog(): void {
    this.#number(
      "quorate_first_index",
      "Index of the first entry in the log.",
      ({ firstIndex }) => firstIndex,
    );
    this.#number(
      "quorate_last_index",
      "Index of the last entry in the log, durable or not.",
      ({ last }) => last.index,
    );
    this.#number(
      "quorate_persisted_index",
      "Index of the last entry that is durable on this node.",
      ({ persistedIndex }) => persistedIndex,
    );
    this.#number(
      "quorate_commit_index",
      "Index of the last entry known to be committed.",
      ({ commitIndex }) => commitIndex,
    );
    this.#number(
      "quorate_applied_index",
      "Index of the last entry applied to the state machine.",
      ({ appliedIndex }) => appliedIndex,
    );
    this.#number(
      "quorate_snapshot_index",
      "Index of the last entry covered by the newest snapshot.",
      ({ snapshotIndex }) => snapshotIndex,
    );
    this.#number(
      "quorate_apply_lag_entries",
      "Committed entries that are not yet applied.",
      ({ commitIndex, appliedIndex }) => commitIndex - appliedIndex,
    );
  }

  #addSlowMembers(): void {
    this.#gauge(
      "quorate_slow_member_seconds",
      "Delay of each voter that is much slower than the others, by cause.",
      ["member", "cause"],
      (gauge, { slowMembers = [] }) => {
        // The groups of a host each have a figure, of which the largest is set last.
        for (const { id, peer = id, cause, ms } of slowMembers.toSorted((a, b) => a.ms - b.ms)) {
          for (const member of [id, peer]) gauge.set({ member, cause }, ms / 1000);
        }
      },
    );
  }

  #addQueues(): void {
    this.#gauge(
      "quorate_overloaded",
      "1 for the bottleneck while commands arrive faster than the group completes them.",
      ["bottleneck"],
      (gauge, { overload }) => {
        for (const bottleneck of bottlenecks) {
          gauge.set({ bottleneck }, Number(bottleneck === overload?.bottleneck));
        }
      },
    );
    this.#number(
      "quorate_unpersisted_bytes",
      "Bytes of entries waiting for the disk.",
      ({ unpersistedBytes }) => unpersistedBytes,
    );
    this.#number(
      "quorate_unapplied_bytes",
      "Bytes of committed entries waiting for the state machine.",
      ({ unappliedBytes }) => unappliedBytes,
    );
    this.#number(
      "quorate_uncommitted_bytes",
      "Bytes of entries that this leader has not yet committed.",
      ({ uncommittedBytes }) => uncommittedBytes,
    );
    this.#gauge(
      "quorate_pending_calls",
      "Calls waiting for an answer, by kind.",
      ["kind"],
      (gauge, { pending }) => {
        for (const [kind, count] of Object.entries(pending)) gauge.set({ kind }, count);
      },
    );
    this.#gauge(
      "quorate_snapshots_under_way",
      "Snapshots being transferred, by direction.",
      ["direction"],
      (gauge, { snapshots }) => {
        gauge.set({ direction: "out" }, snapshots.sending.length);
        gauge.set({ direction: "in" }, snapshots.receiving === undefined ? 0 : 1);
      },
    );
  }

  #addPeers(): void {
    this.#number(
      "quorate_connected_peers",
      "Number of other members that the node is connected to.",
      (status) => {
        const members = membersOf(status.confState);
        return status.connected.filter((id) => members.includes(id)).length;
      },
    );
    this.#gauge(
      "quorate_peer_lag_entries",
      "Entries that this leader has and the peer is not known to have.",
      ["peer"],
      (gauge, { progress, last }) => {
        for (const { id, matchIndex } of progress) {
          gauge.set({ peer: String(id) }, last.index - matchIndex);
        }
      },
    );
    this.#gauge(
      "quorate_peer_inflight_bytes",
      "Bytes of entries sent to the peer and not yet acknowledged.",
      ["peer"],
      (gauge, { progress }) => {
        for (const { id, inflightBytes } of progress) {
          gauge.set({ peer: String(id) }, inflightBytes);
        }
      },
    );
    this.#gauge(
      "quorate_peer_state",
      "How this leader replicates to the peer: 1 for the current mode. It looks for the peer's last " +
        "entry (probe), streams entries (replicate), or sends a snapshot.",
      ["peer", "state"],
      (gauge, { progress }) => {
        for (const { id, kind } of progress) {
          for (const state of peerKinds) {
            gauge.set({ peer: String(id), state }, kind === state ? 1 : 0);
          }
        }
      },
    );
    this.#gauge(
      "quorate_peer_active",
      "Whether this leader heard from the peer recently.",
      ["peer"],
      (gauge, { progress, forming }) => {
        for (const { id, recentlyActive } of progress) {
          // An idle learner of a large group answers less often than the core counts.
          const isHealthy = forming?.instances.some(
            (one) => one.id === id && one.health === "healthy",
          );
          gauge.set({ peer: String(id) }, recentlyActive || isHealthy === true ? 1 : 0);
        }
      },
    );
  }

  #addFigure<Figures>(
    { name, help, type, labels, read }: FigureMetric<Figures>,
    now: () => Figures | undefined,
  ): void {
    const collect = (): void => {
      target.reset();
      // A reset leaves a 0 where there are no labels.
      if (labels.length === 0) target.remove({});
      const figures = now();
      for (const [value, ...values] of figures === undefined ? [] : read(figures)) {
        const named = labels.map((label, at): [string, string] => [label, values[at] ?? ""]);
        target.inc(Object.fromEntries(named), value);
      }
    };
    const options = { name, help, labelNames: labels, registers: [this.#registry], collect };
    const target: Gauge | Counter = type === "gauge" ? new Gauge(options) : new Counter(options);
  }

  #number(name: string, help: string, value: (status: ReplicaStatus) => number): void {
    this.#gauge(name, help, [], (gauge, status) => gauge.set(value(status)));
  }

  #oneOf<Value extends string>(
    name: string,
    help: string,
    label: string,
    values: readonly Value[],
    present: (status: ReplicaStatus) => Value,
  ): void {
    this.#gauge(name, help, [label], (gauge, status) => {
      for (const value of values) gauge.set({ [label]: value }, present(status) === value ? 1 : 0);
    });
  }

  /** A gauge that reads from the replica whenever it is requested. See `beforeReplica` for the time until then. */
  #gauge(
    name: string,
    help: string,
    labelNames: readonly string[],
    look: (gauge: Gauge, status: ReplicaStatus) => void,
  ): void {
    const now = (): ReplicaStatus | undefined => this.#status ?? this.#replica?.status();
    const gauge: Gauge = new Gauge({
      name,
      help,
      labelNames,
      registers: [this.#registry],
      collect: () => {
        gauge.reset();
        const status = now();
        if (status !== undefined) return look(gauge, status);
        // A reset leaves a 0 where there are no labels.
        if (labelNames.length === 0) gauge.remove({});
        beforeReplica[name]?.(gauge);
      },
    });
  }
}

/** Whether `store` has keys to read besides its status, as that of a member does. */
function isWhole(store: unknown): store is SurveyedStore {
  return typeof store === "object" && store !== null && "scan" in store;
}
