import { collectDefaultMetrics, Registry } from "@prometheus-io/client";
import { RaftError, shown } from "@quorate/core";
import type { Host } from "@quorate/host";
import { isBun } from "@quorate/node";
import type { ReplicaObserver, ReplicaStatus } from "@quorate/runtime";
import type { StoreStatus } from "@quorate/store";
import type { RefusedClient } from "../http/admission/connections.ts";
import { Collection } from "./collection.ts";
import { Counter } from "./instruments.ts";
import { type MeasuredReplica, ReplicaMetrics } from "./replica.ts";
import { register } from "./to-registry.ts";

/**
 * What a node reports to Prometheus about its replica: gauges, which are read on request, and counters of
 * what has happened since the process started. Pass `observer` to the replica when starting it, and then
 * call `watch` with the replica. Uses a registry of its own, so that an application can have others.
 *
 * The registry also has the default metrics of Node.js. To add a store or a replica to an endpoint that has
 * those already, use `metricsOf` of `quorate`.
 *
 * For a host, pass `observer` among its `limits`, and watch the host. Counters, histograms, queues and sizes
 * are then sums over its copies, so the series do not grow with the groups, and no counter falls when a copy
 * moves away. Role, term, indexes, lags and peers are those of the host in the catalog's group. A slow
 * `member` is a host, with the largest delay among its groups.
 *
 * @example
 * ```ts
 * import { openStore } from "quorate";
 * import { NodeMetrics } from "quorate/server";
 *
 * const metrics = new NodeMetrics();
 * const store = await openStore({ dataDir: "data", observer: metrics.observer });
 * metrics.watch(store.replica, store);
 *
 * const { text, contentType } = await metrics.text(); // answer a scrape with these
 * console.log(contentType, text);
 * ```
 */
export class NodeMetrics {
  readonly registry: Registry = new Registry();
  readonly observer: ReplicaObserver;
  readonly #replica: ReplicaMetrics;
  readonly #refusedClients = new Counter(
    "quorate_http_refused_connections_total",
    "Connections of clients closed because of a limit: of their address, or in total.",
    ["limit"],
  );
  readonly #collection = new Collection();
  /** The status that `text` was given, until the registry has begun to read. */
  #status: ReplicaStatus | undefined;

  /**
   * `groups` are the names of a host's groups, or sets of shards, that get series of their own, named
   * `quorate_group_…`. These cover the copies on this host, and sum up the shards of a set.
   */
  constructor({ groups = [] }: { readonly groups?: readonly string[] | undefined } = {}) {
    if (
      !Array.isArray(groups) ||
      !groups.every((name) => typeof name === "string" && name !== "")
    ) {
      throw new RaftError(
        "invalid_options",
        `groups must be a list of names: got ${shown(groups)}`,
      );
    }
    const { registry } = this;
    collectDefaultMetrics({ register: registry });
    // Bun has no such spaces, and visits every object in order to make them up.
    for (const size of isBun() ? ["total", "used", "available"] : []) {
      registry.removeSingleMetric(`nodejs_heap_space_size_${size}_bytes`);
    }
    for (const limit of ["client", "total"]) this.#refusedClients.of(limit);
    const replica = (this.#replica = new ReplicaMetrics(groups.map(String)));
    this.observer = replica.observer;
    const metrics = [this.#refusedClients, ...replica.metrics];
    this.#collection.add(
      {
        metrics,
        // A node may be given another replica, and until then says that this one is closed.
        isClosed: () => false,
        read: () => [this.#refusedClients.read(), ...replica.read(this.#status)],
        survey: () => replica.survey(this.#status),
      },
      {},
    );
    register(registry, metrics, this.#collection);
  }

  /**
   * Makes the metrics report on `replica` from now on, and on its `store` if it has one. `replica`
   * may also be a host.
   */
  watch(replica: MeasuredReplica | Host, store?: { status(): StoreStatus }): void {
    this.#replica.watch(replica, store);
    register(this.registry, this.#replica.metrics, this.#collection);
  }

  /** Counts a connection that `createHttpServer` closed: call this from its `onRefusedClient`. */
  countRefusedClient({ limit }: RefusedClient): void {
    this.#refusedClients.of(limit).count++;
  }

  /**
   * Returns all metrics in the format of Prometheus. By default, `status` is the status of the
   * watched replica, without what a server adds to it.
   */
  async text(
    status?: ReplicaStatus,
  ): Promise<{ readonly contentType: string; readonly text: string }> {
    this.#status = status;
    const text = this.registry.metrics();
    this.#status = undefined;
    return { contentType: this.registry.contentType, text: await text };
  }
}
