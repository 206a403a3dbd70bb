import { ignoreError, orElse } from "@quorate/core";
import {
  aggregatorOf,
  combined,
  type Family,
  type Labels,
  type MetricSource,
  type Series,
} from "./metric.ts";

/** The series of each metric, by its name. */
export type Reading = ReadonlyMap<string, readonly Series[]>;

/**
 * The sources whose metrics go to one output, each with labels of its own. Series that no label tells apart
 * are combined. A source that has closed is let go, and only its last counts stay, so that no sum falls.
 */
export class Collection {
  readonly #sources = new Map<MetricSource, Labels>();
  readonly #wasClosed = new WeakSet<MetricSource>();
  #ofClosed: readonly Family[] = [];
  #reading: Promise<Reading> | undefined;

  /** Adds `source`, or changes its labels if it is there. */
  add(source: MetricSource, labels: Labels): void {
    this.#reading = undefined;
    if (this.#wasClosed.has(source)) return;
    this.#sources.set(source, labels);
    this.#dropClosed();
  }

  /**
   * Never rejects, since that would fail the scrape of the application's own metrics. A registry or a meter
   * asks for each metric by itself, but for all before any promise goes on, so they share one reading.
   */
  read(): Promise<Reading> {
    if (this.#reading !== undefined) return this.#reading;
    queueMicrotask(() => (this.#reading = undefined));
    return (this.#reading = this.#read());
  }

  async #read(): Promise<Reading> {
    this.#dropClosed();
    const ofClosed = this.#ofClosed;
    const ofOpen = await Promise.all(
      Array.from(this.#sources, async ([source, labels]) => {
        const families = attempt(() => source.read(), []);
        return labelled([...families, ...(await source.survey().catch(orElse([])))], labels);
      }),
    );
    const all = merged([...ofClosed, ...ofOpen.flat()]);
    return new Map(all.map(({ metric, series }) => [metric.name, series]));
  }

  #dropClosed(): void {
    for (const [source, labels] of this.#sources) {
      if (!attempt(() => source.isClosed(), false)) continue;
      this.#sources.delete(source);
      this.#wasClosed.add(source);
      const counts = attempt(() => source.read(), []).filter(
        ({ metric }) => aggregatorOf(metric) === "sum",
      );
      this.#ofClosed = merged([...this.#ofClosed, ...labelled(counts, labels)]);
    }
  }
}

/** Gives every series of `families` the `labels` too. */
export function labelled(families: readonly Family[], labels: Labels): readonly Family[] {
  if (Object.keys(labels).length === 0) return families;
  return families.map(({ metric, series }) => ({
    metric,
    series: series.map((one) => ({ ...one, labels: { ...one.labels, ...labels } })),
  }));
}

/** Makes one family of those with the same name. */
function merged(families: readonly Family[]): readonly Family[] {
  const byName = new Map<string, Family>();
  for (const family of families) {
    const { metric, series } = family;
    const known = byName.get(metric.name);
    const both =
      known && combined([...known.series, ...series], (one) => aggregatorOf(metric, one));
    byName.set(metric.name, both === undefined ? family : { metric, series: both });
  }
  return [...byName.values()];
}

function attempt<T>(step: () => T, otherwise: T): T {
  try {
    return step();
  } catch (error) {
    ignoreError(error);
    return otherwise;
  }
}
