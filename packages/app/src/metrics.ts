import { hooksOf, invalid, type Store } from "@quorate/coordinate";
import { shown } from "@quorate/core";
import type { Host } from "@quorate/host";
import { innerOf, type Replica, type ReplicaObserver } from "@quorate/runtime";
import { measure, type MetricsOptions, type Subject } from "@quorate/server/internal";
import { memberOf, storeOver } from "./measured-member.ts";

/** The metrics of a store, a replica or a host. */
export interface StoreMetrics {
  /**
   * Resolves with the metrics in the text format of Prometheus, whose content type is
   * `text/plain; version=0.0.4; charset=utf-8`. All their names begin with `quorate_`. To serve them with
   * other metrics, use the option `registry`, since a text in OpenMetrics cannot be joined with this one. The
   * call does not need the group to answer.
   */
  text(): Promise<string>;
}

/**
 * Begins to measure a store, a replica of `startReplica`, or a host. Of a store, it measures what this process asks:
 * the count, time and errors of calls, the waits for locks, the decisions of rate limits, and the runs of
 * jobs. A member also reports on its replica and its keys. No label has a key, a value or the name of a lock.
 *
 * Of a host, counters, histograms, queues and sizes are sums over its copies. Role, term, indexes and peers are
 * those of the host in the catalog's group. Only groups that have trouble get series of their own, up to 100.
 *
 * Counting begins with the first call for a store. Later calls, also for its views, share its counts, and may
 * name the same registry or meter again. Once the store is closed, those keep its last counts, and drop its
 * gauges. In a `testGroup`, an instance that restarts is a new store.
 *
 * Throws `invalid_argument` or `invalid_options`.
 *
 * @example
 * ```ts
 * import { metricsOf, openStore } from "quorate";
 *
 * const store = await openStore({ inMemory: true });
 * const metrics = metricsOf(store);
 * await store.put("greeting", "hello");
 * console.log(await metrics.text());
 * await store.close();
 * ```
 */
export function metricsOf(
  measured: Store | Replica<never, unknown> | Host,
  options: MetricsOptions = {},
): StoreMetrics {
  return measure(subjectOf(measured), options);
}

function subjectOf(given: Store | Replica<never, unknown> | Host): Subject {
  if (isHost(given)) {
    const observe = (observer: ReplicaObserver): void =>
      given.inspector.followCopies(({ replica }) => {
        innerOf(replica).observe?.(observer);
        return () => {};
      });
    return { identity: given, member: { replica: given, observe } };
  }
  if (isStore(given)) {
    const [hooks, member] = [hooksOf(given), memberOf(given)];
    return { identity: hooks, hooks, member };
  }
  // Otherwise a registry that has both would count the member twice.
  const store = storeOver(given);
  if (store !== undefined) return subjectOf(store);
  const observe = innerOf(given).observe;
  if (observe !== undefined) return { identity: observe, member: { replica: given, observe } };
  const remedy =
    given instanceof Promise ? "await the promise first" : "for a group of a host, pass the host";
  throw invalid(
    `metricsOf takes an open store, a replica of startReplica, or a host: ${remedy}. It got ${shown(given)}`,
  );
}

function isHost(given: unknown): given is Host {
  return "inspector" in Object(given);
}

function isStore(given: unknown): given is Store {
  return typeof Reflect.get(Object(given), "get") === "function";
}
