import { type Family, type Labels, labelsOf, type Metric, type Series } from "./metric.ts";

/** From a tenth of a millisecond to ten seconds. */
export const secondsBuckets: readonly number[] = [
  0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 10,
];

/** A metric that counts events as they happen. */
export abstract class Instrument<Tally> implements Metric {
  abstract readonly type: "counter" | "histogram";
  readonly name: string;
  readonly help: string;
  readonly labels: readonly string[];
  readonly #tallies = new Map<string, { readonly labels: Labels; readonly tally: Tally }>();

  constructor(name: string, help: string, labels: readonly string[] = []) {
    this.name = name;
    this.help = help;
    this.labels = labels;
  }

  /**
   * Returns the series with these values of the labels, which is shown from now on. Call this before its
   * first event if you can, since Prometheus sees no increase in a series that was not there before.
   */
  of(...values: string[]): Tally {
    const key = values.join("\n");
    let known = this.#tallies.get(key);
    if (known === undefined) {
      const labels = labelsOf(this, values);
      this.#tallies.set(key, (known = { labels, tally: this.newTally(labels) }));
    }
    return known.tally;
  }

  remove(...values: string[]): void {
    this.#tallies.delete(values.join("\n"));
  }

  read(): Family {
    if (this.labels.length === 0) this.of();
    const all = [...this.#tallies.values()];
    return {
      metric: this,
      series: all.flatMap(({ labels, tally }) => this.seriesOf(labels, tally)),
    };
  }

  protected abstract newTally(labels: Labels): Tally;
  protected abstract seriesOf(labels: Labels, tally: Tally): readonly Series[];
}

/** A number of events, or of bytes, that only grows. */
export class Counter extends Instrument<{ count: number }> {
  readonly type = "counter";

  protected newTally(): { count: number } {
    return { count: 0 };
  }

  protected seriesOf(labels: Labels, { count }: { count: number }): readonly Series[] {
    return [{ labels, value: count }];
  }
}

/** Is told each value of a histogram. Must not throw. */
export type ValueListener = (value: number, labels: Labels) => void;

/** How values, such as durations, are distributed. */
export class Histogram extends Instrument<Distribution> {
  readonly type = "histogram";
  /** The upper bounds, in ascending order. */
  readonly buckets: readonly number[];
  /** OpenTelemetry cannot read a histogram on request, so it must be given each value. */
  readonly listeners: Set<ValueListener> = new Set();

  constructor(name: string, help: string, buckets: readonly number[], labels?: readonly string[]) {
    super(name, help, labels);
    this.buckets = buckets;
  }

  protected newTally(labels: Labels): Distribution {
    return new Distribution(this, labels);
  }

  protected seriesOf(labels: Labels, { counts, sum }: Distribution): readonly Series[] {
    let count = 0;
    const buckets = [...this.buckets, "+Inf"].map((bound, at): Series => {
      count += counts[at] ?? 0;
      return { suffix: "_bucket", labels: { le: String(bound), ...labels }, value: count };
    });
    return [
      ...buckets,
      { suffix: "_sum", labels, value: sum },
      { suffix: "_count", labels, value: count },
    ];
  }
}

/** The values that one series of a histogram has been given. */
export class Distribution {
  /** How many values fell into each bucket, and last how many were above all. */
  readonly counts: Float64Array;
  sum = 0;
  readonly #histogram: Histogram;
  readonly #labels: Labels;

  constructor(histogram: Histogram, labels: Labels) {
    this.counts = new Float64Array(histogram.buckets.length + 1);
    this.#histogram = histogram;
    this.#labels = labels;
  }

  observe(value: number): void {
    const { buckets, listeners } = this.#histogram;
    let at = 0;
    while (value > (buckets[at] ?? Infinity)) at++;
    this.counts[at] = (this.counts[at] ?? 0) + 1;
    this.sum += value;
    if (listeners.size > 0) for (const listener of listeners) listener(value, this.#labels);
  }
}
