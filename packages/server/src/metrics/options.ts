import { shown } from "@quorate/core";
import { refuse } from "@quorate/runtime";
import type { Labels } from "./metric.ts";

/** Where `metricsOf` sends the metrics. Quorate imports neither library, and uses the objects that you pass. */
export interface MetricsOptions {
  /**
   * A registry of `@prometheus-io/client` or of its predecessor `prom-client`, such as their `register`, which
   * then serves Quorate's metrics with its own, in either of its formats. Across the workers of `node:cluster`,
   * counters and histograms are summed, and of a gauge the highest value is shown, or the lowest where a low one
   * means trouble.
   *
   * `registry.resetMetrics()` leaves Quorate's counts alone. After `registry.clear()`, call `metricsOf` again.
   */
  readonly registry?:
    | { registerMetric(metric: object): void; getSingleMetric(name: string): unknown }
    | undefined;
  /**
   * A meter of OpenTelemetry, such as `metrics.getMeter("shop")`, which then exports the metrics under the
   * names that they have in Prometheus. Get the meter after the SDK has started, since an earlier one does
   * nothing. A histogram has only the values from this call on, and appears with the first of them. The SDK
   * cannot end a series, so a gauge that no longer has a value is set to -1.
   */
  readonly meter?:
    | {
        createObservableCounter(name: string, options: object): Observable;
        createObservableGauge(name: string, options: object): Observable;
        createHistogram(
          name: string,
          options: object,
        ): { record(value: number, attributes: Record<string, string>): void };
      }
    | undefined;
  /**
   * Labels for every series, such as `{ store: "sessions" }`, which tell two stores or replicas apart. Without
   * them, the series of both are combined as those of workers are. They apply to the `registry` and the
   * `meter` of this call, and to the `text` of its result.
   *
   * @default none
   */
  readonly labels?: Readonly<Record<string, string>> | undefined;
}

/** An asynchronous instrument of OpenTelemetry. */
interface Observable {
  addCallback(
    callback: (result: {
      observe(value: number, attributes: Record<string, string>): void;
    }) => Promise<void>,
  ): void;
}

/** Throws `invalid_options`. */
export function checkMetricsOptions(options: MetricsOptions): void {
  if (typeof options !== "object" || options === null) {
    refuse(`the options of metricsOf must be an object: got ${shown(options)}`);
  }
  const { registry, meter, ...rest } = options;
  if (hasMethods(options, registryMethods)) refuse("pass the registry as { registry: register }");
  if (hasMethods(options, meterMethods)) refuse("pass the meter as { meter }");
  const unknown = Object.keys(rest).find((name) => name !== "labels");
  if (unknown !== undefined) {
    refuse(`metricsOf has no option ${shown(unknown)}: it takes registry, meter and labels`);
  }
  if (registry !== undefined && !hasMethods(registry, registryMethods)) {
    refuse(
      `registry must be a registry of @prometheus-io/client or prom-client, such as register: got ${shown(registry)}`,
    );
  }
  if (meter !== undefined && !hasMethods(meter, meterMethods)) {
    const wanted = 'a meter of OpenTelemetry, such as metrics.getMeter("shop")';
    refuse(`meter must be ${wanted}: got ${shown(meter)}`);
  }
}

const registryMethods = ["registerMetric", "getSingleMetric"];
const meterMethods = ["createObservableCounter", "createObservableGauge", "createHistogram"];

/**
 * Returns a copy of the option `labels`, sorted by name. Throws `invalid_options` for a label at which
 * Prometheus would drop the whole scrape, such as one that is `taken`.
 */
export function checkedLabels({ labels = {} }: MetricsOptions, taken: readonly string[]): Labels {
  if (typeof labels !== "object" || labels === null || Symbol.iterator in labels) {
    refuse(`labels must be an object, such as { store: "sessions" }: got ${shown(labels)}`);
  }
  const entries = Object.entries(labels).toSorted(([one], [other]) => (one < other ? -1 : 1));
  for (const [name, value] of entries) {
    if (!/^(?!__)[A-Z_a-z]\w*$/.test(name)) {
      const rule = "letters, digits and _, and begin with neither a digit nor __";
      refuse(`the name of a label must consist of ${rule}: got ${shown(name)}`);
    }
    if (name === "le" || taken.includes(name)) {
      refuse(`Quorate's metrics have a label ${shown(name)} already: use another, such as "store"`);
    }
    // To Prometheus, an empty label is the same as none.
    if (typeof value !== "string" || value === "") {
      refuse(`the label ${name} must be a string that is not empty: got ${shown(value)}`);
    }
  }
  return Object.fromEntries(entries);
}

function hasMethods(given: unknown, names: readonly string[]): boolean {
  return names.every((name) => typeof Reflect.get(Object(given), name) === "function");
}
