import { ignoreError, processWide } from "@quorate/core";
import { Collection } from "./collection.ts";
import type { Histogram, ValueListener } from "./instruments.ts";
import { keyOf, type Labels, type Metric, type MetricSource, type Series } from "./metric.ts";
import type { MetricsOptions } from "./options.ts";

type Meter = NonNullable<MetricsOptions["meter"]>;

/**
 * The last value of a gauge whose series has ended, such as the lag of a peer at a former leader. The SDK
 * repeats the last value for ever, which would keep an alert firing. Some gauges alarm at 0, and JSON has no
 * NaN.
 */
const ended = -1;

/** Lets a meter of OpenTelemetry export the metrics of `source`, together with those of its other sources. */
export function addToMeter(meter: Meter, source: MetricSource, labels: Labels): void {
  const all = processWide("meterOutputs", () => new WeakMap<Meter, MeterOutput>());
  all.getOrInsertComputed(meter, () => new MeterOutput(meter)).add(source, labels);
}

/** The instruments have the names that Prometheus knows, so that the same alerts work. */
class MeterOutput {
  readonly #meter: Meter;
  readonly #collection = new Collection();
  /** The names of the counters and gauges that the meter has. */
  readonly #observed = new Set<string>();
  readonly #listeners = new WeakMap<Histogram, ValueListener>();

  constructor(meter: Meter) {
    this.#meter = meter;
  }

  add(source: MetricSource, labels: Labels): void {
    this.#collection.add(source, labels);
    for (const metric of source.metrics) {
      if (isHistogram(metric)) this.#record(metric, labels);
      else if (!this.#observed.has(metric.name)) this.#observe(metric);
    }
  }

  #record(histogram: Histogram, added: Labels): void {
    const instrument = this.#meter.createHistogram(histogram.name, {
      ...optionsOf(histogram),
      advice: { explicitBucketBoundaries: [...histogram.buckets] },
    });
    const listener: ValueListener = (value, labels) => {
      try {
        instrument.record(value, { ...labels, ...added });
      } catch (error) {
        // No call of the store may fail because it is measured.
        ignoreError(error);
      }
    };
    histogram.listeners.delete(this.#listeners.get(histogram) ?? listener);
    histogram.listeners.add(listener);
    this.#listeners.set(histogram, listener);
  }

  #observe(metric: Metric): void {
    const { name, type } = metric;
    const instrument =
      type === "gauge"
        ? this.#meter.createObservableGauge(name, optionsOf(metric))
        : this.#meter.createObservableCounter(name, optionsOf(metric));
    let before: readonly Series[] = [];
    instrument.addCallback(async (result) => {
      const series = (await this.#collection.read()).get(name) ?? [];
      for (const { value, labels } of series) result.observe(value, labels);
      if (type !== "gauge") return;
      const keys = new Set(series.map(keyOf));
      for (const one of before) if (!keys.has(keyOf(one))) result.observe(ended, one.labels);
      before = series;
    });
    this.#observed.add(name);
  }
}

/** Another copy of the library may have made the metric. */
function isHistogram(metric: Metric): metric is Histogram {
  return metric.type === "histogram";
}

/** The name ends with the unit already, so an exporter for Prometheus has nothing to add. */
function optionsOf({ name, help }: Metric): { description: string; unit: string } {
  const word = /_(seconds|bytes)(?:_total)?$/.exec(name)?.[1];
  return { description: help, unit: word === undefined ? "" : word === "seconds" ? "s" : "By" };
}
