import { Collection } from "./collection.ts";
import {
  aggregatorOf,
  type Labels,
  type Metric,
  type MetricSource,
  type Series,
} from "./metric.ts";
import type { MetricsOptions } from "./options.ts";

type Registry = NonNullable<MetricsOptions["registry"]>;

/** The property of a registered metric that leads to its collection. All copies of the library use it. */
const collectionKey: unique symbol = Symbol.for("quorate.metricCollection");

/**
 * Lets a registry of Prometheus's client serve the metrics of `source`, together with those of the sources that it
 * has. After `registry.clear()`, it has none.
 */
export function addToRegistry(registry: Registry, source: MetricSource, labels: Labels): void {
  const [collection = new Collection(), ...others] = collectionsIn(registry, source);
  for (const each of [collection, ...others]) each.add(source, labels);
  for (const metric of register(registry, source.metrics, collection)) {
    Object.defineProperty(metric, collectionKey, { value: collection });
  }
}

/** Registers those `metrics` whose names are free, since a registry throws at the others. */
export function register(
  registry: Registry,
  metrics: readonly Metric[],
  collection: Collection,
): readonly object[] {
  const added = metrics
    .filter(({ name }) => registry.getSingleMetric(name) === undefined)
    .map((metric) => new RegisteredMetric(metric, collection));
  for (const metric of added) registry.registerMetric(metric);
  return added;
}

/** A client and a replica have no metric in common, so each has begun a collection, and a member needs both. */
function collectionsIn(registry: Registry, { metrics }: MetricSource): ReadonlySet<Collection> {
  const registered = metrics.map(({ name }) => registry.getSingleMetric(name));
  return new Set(registered.filter(isOurs).map((metric) => metric[collectionKey]));
}

function isOurs(metric: unknown): metric is { readonly [collectionKey]: Collection } {
  return typeof metric === "object" && metric !== null && collectionKey in metric;
}

/** What a registry of Prometheus's client uses of a metric. */
class RegisteredMetric {
  /** For OpenMetrics, the registry cuts `_total` off this field, and adds it to each line again. */
  name: string;
  readonly help: string;
  readonly type: Metric["type"];
  readonly labelNames: readonly string[];
  /** How a `ClusterRegistry` combines the values of the workers of `node:cluster`. */
  readonly aggregator: string;
  readonly #metric: Metric;
  readonly #collection: Collection;

  constructor(metric: Metric, collection: Collection) {
    this.name = metric.name;
    this.#metric = metric;
    this.help = metric.help;
    this.type = metric.type;
    this.labelNames = metric.labels;
    this.aggregator = aggregatorOf(metric);
    this.#collection = collection;
  }

  /**
   * What a worker sends to its primary, which has one aggregator for all series of a metric. A state that any
   * worker can set is left out while it is 0, so that its lowest value is its highest.
   */
  get(): Promise<object> {
    return this.#read(
      (one) => one.value !== 0 || aggregatorOf(this.#metric, one) === this.aggregator,
    );
  }

  /** What a scrape of this registry itself shows. */
  getForPromString(): Promise<object> {
    return this.#read(() => true);
  }

  async #read(isShown: (series: Series) => boolean): Promise<object> {
    const { name, help, type, aggregator } = this;
    const series = (await this.#collection.read()).get(this.#metric.name) ?? [];
    const values = series
      .filter(isShown)
      .map(({ suffix, labels, value }) =>
        suffix === undefined ? { labels, value } : { metricName: name + suffix, labels, value },
      );
    return { name, help, type, aggregator, values };
  }

  /** `registry.resetMetrics()` calls this. The counts stay, since they belong to the store. */
  reset(): void {}
}
