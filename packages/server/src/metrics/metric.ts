/** What is known of a metric before it has values. */
export interface Metric {
  readonly name: string;
  readonly type: "gauge" | "counter" | "histogram";
  readonly help: string;
  readonly labels: readonly string[];
  /** How the values of several stores or workers become one, if not as `aggregatorOf` says by default. */
  readonly aggregator?: "min" | "max";
  /** For a gauge of states: the labels of the sound one, which is 1 only if it is for all. The others are 1 if they are for any. */
  readonly sound?: Labels;
}

/** The values of labels, by their names. */
export type Labels = Readonly<Record<string, string>>;

/** One line of a scrape. */
export interface Series {
  /** What a histogram adds to its name. */
  readonly suffix?: "_bucket" | "_sum" | "_count" | undefined;
  readonly labels: Labels;
  readonly value: number;
}

/** A metric with its present values. */
export interface Family {
  readonly metric: Metric;
  readonly series: readonly Series[];
}

/** Something that is measured: a store, a replica or a node. Every output reads its metrics from here. */
export interface MetricSource {
  /** All metrics that `read` and `survey` may give. */
  readonly metrics: readonly Metric[];
  /** Whether it has ended, so that only its counts still mean something. */
  isClosed(): boolean;
  read(): readonly Family[];
  /**
   * Resolves within a second with the gauges that take time to read. Other loaded versions of the library
   * call this method, so its name is fixed.
   */
  survey(): Promise<readonly Family[]>;
}

/** A value of a metric, with its labels in the order of their names. */
export type Sample = readonly [value: number, ...labels: string[]];

/** A gauge or a counter that is read from `Figures` at each scrape. */
export interface FigureMetric<Figures> extends Metric {
  readonly type: "gauge" | "counter";
  /** Samples with the same labels are added up. */
  readonly read: (figures: Figures) => readonly Sample[];
}

/** Returns a row of a table of metrics. */
export function gauge<Figures>(
  name: string,
  help: string,
  labels: readonly string[],
  read: (figures: Figures) => readonly Sample[],
): FigureMetric<Figures> {
  return { name, type: "gauge", help, labels, read };
}

/** A gauge of which the lowest value is the one to worry about. */
export function lowest<Figures>(metric: FigureMetric<Figures>): FigureMetric<Figures> {
  return { ...metric, aggregator: "min" };
}

/** Reads the metrics of `table`, which have no values without `figures`. */
export function familiesOf<Figures>(
  table: readonly FigureMetric<Figures>[],
  figures: Figures | undefined,
): Family[] {
  return table.map((metric) => {
    const samples = figures === undefined ? [] : metric.read(figures);
    const series = samples.map(([value, ...values]) => {
      return { labels: labelsOf(metric, values), value };
    });
    return { metric, series: combined(series, () => "sum") };
  });
}

/** Gives `values` the names of the labels of a metric. */
export function labelsOf({ labels }: Metric, values: readonly string[]): Labels {
  return Object.fromEntries(labels.map((label, at) => [label, values[at] ?? ""]));
}

/** A sum of gauges, such as of the ids of leaders, would mean nothing. The names are those of Prometheus's client. */
export function aggregatorOf(
  { type, aggregator, sound }: Metric,
  series?: Series,
): keyof typeof aggregators {
  if (sound !== undefined) {
    const isOther =
      series && Object.keys(sound).some((name) => series.labels[name] !== sound[name]);
    return isOther === true ? "max" : "min";
  }
  return aggregator ?? (type === "gauge" ? "max" : "sum");
}

const aggregators = {
  sum: (one: number, other: number): number => one + other,
  min: (one: number, other: number): number => Math.min(one, other),
  max: (one: number, other: number): number => Math.max(one, other),
};

/** Makes one of all series with the same name and labels, since Prometheus takes each only once. */
export function combined(
  all: readonly Series[],
  aggregator: (series: Series) => keyof typeof aggregators,
): readonly Series[] {
  if (all.length < 2) return all;
  const byKey = new Map<string, Series>();
  for (const series of all) {
    const key = keyOf(series);
    const known = byKey.get(key);
    const value = known && aggregators[aggregator(series)](known.value, series.value);
    byKey.set(key, value === undefined ? series : { ...series, value });
  }
  return [...byKey.values()];
}

/** Tells the series of one metric apart, provided that their labels are in the same order. */
export function keyOf({ suffix, labels }: Series): string {
  return JSON.stringify([suffix, labels]);
}
