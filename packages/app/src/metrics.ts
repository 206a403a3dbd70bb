import {
  decisionOf,
  type Hooks,
  hooksOf,
  invalid,
  type Observed,
  type Store,
} from "@quorate/coordinate";
import { ignoreError, processWide, shown } from "@quorate/core";
import type { ApplicationMetrics, Ending } from "@quorate/server/internal";
import { memberOf } from "./measured-member.ts";

/** The metrics of a store, for an application's own endpoint. */
export interface StoreMetrics {
  /**
   * Resolves with the metrics in the text format of Prometheus. All their names begin with `quorate_`, and
   * the text ends with a line break, so it can be joined with that of another registry. The call does not
   * need the group to answer.
   */
  text(): Promise<string>;
}

/**
 * Begins to measure what this process asks of `store`: the count, time and errors of calls, the waits for
 * locks, the decisions of rate limits, and the runs of jobs. A member also reports on its replica and its
 * keys. No label has a key, a value or the name of a lock.
 *
 * Counting begins with the first call for a store. Later calls, also for its views, return the same object.
 * In a `testGroup`, an instance that restarts is a new store.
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
export function metricsOf(store: Store): StoreMetrics {
  if (typeof store?.get !== "function") {
    const remedy = "await the promise of one first";
    throw invalid(`metricsOf takes an open store: ${remedy}. It got ${shown(store)}`);
  }
  const known = processWide("storeMetrics", () => new WeakMap<Hooks, StoreMetrics>());
  const hooks = hooksOf(store);
  const metrics = known.get(hooks) ?? measure(store, hooks);
  known.set(hooks, metrics);
  return metrics;
}

/** The hook is set at once, so that the very next call counts. The code that keeps the counts loads later. */
function measure(store: Store, hooks: Hooks): StoreMetrics {
  let loaded: ApplicationMetrics | undefined;
  const loading = load(store, hooks).then((metrics) => (loaded = metrics));
  // `text` reports a failure.
  loading.catch(ignoreError);
  const count = (observed: Observed, startMs: number, ending: Ending): void => {
    const ms = performance.now() - startMs;
    if (loaded !== undefined) loaded.count(observed, ms, ending);
    else loading.then((metrics) => metrics.count(observed, ms, ending), ignoreError);
  };
  hooks.set("metrics", async (observed, work) => {
    const startMs = performance.now();
    try {
      const result = await work();
      count(observed, startMs, { decision: decisionOf(observed, result) });
      return result;
    } catch (error) {
      count(observed, startMs, { error });
      throw error;
    }
  });
  return { text: async () => (await loading).text() };
}

async function load(store: Store, hooks: Hooks): Promise<ApplicationMetrics> {
  const { ApplicationMetrics: Metrics } = await import("./http.ts");
  const metrics = new Metrics(hooks.jobNames);
  const measured = memberOf(store);
  measured?.observe(metrics.watch(measured.replica, measured.member));
  return metrics;
}
