import { storeStatusOf } from "@quorate/coordinate";
import { membersOf, type NodeId, none } from "@quorate/core";
import type { Host } from "@quorate/host";
import {
  innerOf,
  passive,
  type Replica,
  type ReplicaObserver,
  type ReplicaStatus,
} from "@quorate/runtime";
import type { StoreStatus } from "@quorate/store";
import { type ScannedStore, scanJobs } from "../jobs/scan.ts";
import { EventCounters } from "./event-counters.ts";
import { figureMetrics } from "./figures.ts";
import { formingMetrics } from "./forming.ts";
import { replicaGauges } from "./gauges.ts";
import { hostMetrics, MeasuredHost } from "./host.ts";
import { scanMetrics } from "./jobs.ts";
import { memoryMetrics } from "./memory.ts";
import { familiesOf, type Family, type Metric, type MetricSource, type Series } from "./metric.ts";
import { measuringObserver } from "./observer.ts";
import { storeMetrics } from "./store.ts";

/** The part of a replica that metrics use. */
export type MeasuredReplica = Pick<Replica<never, unknown>, "status" | "subscribe">;

/** The part of a member's store that metrics need. */
export interface MeasuredStore {
  status(): StoreStatus;
}

const statusMetrics = [...replicaGauges, ...figureMetrics, ...formingMetrics];

/** The gauges that have a value before there is a replica, so that alerts notice a process which waits. */
const beforeReplica: Readonly<Record<string, readonly Series[]>> = {
  quorate_leader: [{ labels: {}, value: none }],
  quorate_state: [{ labels: { state: "running" }, value: 0 }],
};

/**
 * The metrics of a replica, its store and its host: gauges, which are read on request, and counters of what
 * has happened since `watch`. `NodeMetrics` says how to use them.
 */
export class ReplicaMetrics implements MetricSource {
  readonly #events = new EventCounters();
  readonly #observed = measuringObserver();
  readonly #instruments = [...this.#events.instruments, ...this.#observed.instruments];
  readonly observer: ReplicaObserver = this.#observed.observer;
  readonly #groups: readonly string[];
  #replica: MeasuredReplica | undefined;
  #store: MeasuredStore | undefined;
  #host: MeasuredHost | undefined;

  constructor(groups: readonly string[] = []) {
    this.#groups = groups;
  }

  get metrics(): readonly Metric[] {
    const ofHost = this.#host === undefined ? [] : hostMetrics;
    const tables = [statusMetrics, memoryMetrics, storeMetrics, ofHost, scanMetrics];
    return [...this.#instruments, ...tables.flat()];
  }

  watch(replica: MeasuredReplica | Host, store?: MeasuredStore): void {
    if (!("subscribe" in replica)) {
      const onEvent = this.#events.countOfCopy.bind(this.#events);
      return this.watch((this.#host = new MeasuredHost(replica, this.#groups, onEvent)));
    }
    this.#store = store;
    this.#replica = replica;
    const isMember = (id: NodeId): boolean => membersOf(replica.status().confState).includes(id);
    replica.subscribe(passive((event) => this.#events.count(event, isMember)));
  }

  isClosed(): boolean {
    if (this.#replica === undefined) return false;
    const { state } = this.#replica.status();
    const hasStopped = state === "failed" || state === "removed";
    return hasStopped ? innerOf(this.#replica).closeWasCalled?.() === true : state === "closed";
  }

  read(status: ReplicaStatus | undefined = this.#replica?.status()): readonly Family[] {
    if (status !== undefined) this.#events.showPeers(status.id, status.confState);
    const store = this.#store && storeStatusOf(this.#store);
    return [
      ...this.#instruments.map((one) => one.read()),
      ...(status === undefined
        ? statusMetrics.map((metric) => ({ metric, series: beforeReplica[metric.name] ?? [] }))
        : familiesOf(statusMetrics, status)),
      ...familiesOf(memoryMetrics, status && { memory: status.memory, heap: store?.heap }),
      ...familiesOf(storeMetrics, store),
      ...(this.#host === undefined ? [] : familiesOf(hostMetrics, this.#host.figures())),
    ];
  }

  async survey(
    status: ReplicaStatus | undefined = this.#replica?.status(),
  ): Promise<readonly Family[]> {
    // That of `openStore` has its member as `raw`.
    const store: unknown = this.#store && "raw" in this.#store ? this.#store.raw : this.#store;
    const scan = status && isWhole(store) ? await scanJobs(status, store) : undefined;
    return familiesOf(scanMetrics, scan);
  }
}

/** Whether `store` has keys to read besides its status, as that of a member does. */
function isWhole(store: unknown): store is ScannedStore {
  return typeof store === "object" && store !== null && "scan" in store;
}
