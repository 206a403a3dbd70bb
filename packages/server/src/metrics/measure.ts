// The work of `metricsOf`. Only its first call loads this file, so it exports nothing but functions, and has
// nothing that other code needs (scripts/bundle/chunks.ts).
import type { Hooks } from "@quorate/coordinate";
import { processWide } from "@quorate/core";
import type { Host } from "@quorate/host";
import type { ReplicaObserver } from "@quorate/runtime";
import { ApplicationMetrics } from "./application.ts";
import { hostMetrics } from "./host.ts";
import type { MetricSource } from "./metric.ts";
import { checkedLabels, checkMetricsOptions, type MetricsOptions } from "./options.ts";
import { type MeasuredReplica, type MeasuredStore, ReplicaMetrics } from "./replica.ts";
import { addToMeter } from "./to-meter.ts";
import { addToRegistry } from "./to-registry.ts";
import { textOf } from "./to-text.ts";

/** What can be measured of a store, a replica or a host. */
export interface Subject {
  /** The same for every view or wrapper of the subject. */
  readonly identity: object;
  /** Only a store has these. */
  readonly hooks?: Hooks | undefined;
  /** A client has none. */
  readonly member?:
    | {
        readonly replica: MeasuredReplica | Host;
        readonly store?: MeasuredStore | undefined;
        readonly observe: (observer: ReplicaObserver) => void;
      }
    | undefined;
}

interface Measured {
  readonly source: MetricSource;
  /** The result of all calls without labels. */
  readonly plain: { text(): Promise<string> };
}

/** See `metricsOf`. Throws `invalid_options`, and has then changed nothing. */
export function measure(subject: Subject, options: MetricsOptions): Measured["plain"] {
  checkMetricsOptions(options);
  const labels = checkedLabels(options, options.labels === undefined ? [] : takenLabels(subject));
  const all = processWide("measuredSubjects", () => new WeakMap<object, Measured>());
  const measured = all.getOrInsertComputed(subject.identity, () => begin(subject));
  const { source, plain } = measured;
  if (options.registry !== undefined) addToRegistry(options.registry, source, labels);
  if (options.meter !== undefined) addToMeter(options.meter, source, labels);
  return options.labels === undefined ? plain : { text: () => textOf(source, labels) };
}

function begin({ hooks, member }: Subject): Measured {
  const parts: MetricSource[] = [];
  if (hooks !== undefined) {
    const calls = new ApplicationMetrics();
    calls.watch(hooks);
    parts.push(calls);
  }
  if (member !== undefined) {
    const replica = new ReplicaMetrics();
    replica.watch(member.replica, member.store);
    member.observe(replica.observer);
    parts.push(replica);
  }
  const source: MetricSource = {
    metrics: parts.flatMap(({ metrics }) => metrics),
    isClosed: () => parts.some((part) => part.isClosed()),
    read: () => parts.flatMap((part) => part.read()),
    survey: async () => (await Promise.all(parts.map((part) => part.survey()))).flat(),
  };
  return { source, plain: { text: () => textOf(source, {}) } };
}

/** Those of clients and members alike, so that what a client accepts does not fail at a member. */
function takenLabels({ member }: Subject): readonly string[] {
  const ofHost = member !== undefined && "inspector" in member.replica ? hostMetrics : [];
  const all = [...new ApplicationMetrics().metrics, ...new ReplicaMetrics().metrics, ...ofHost];
  return all.flatMap(({ labels }) => labels);
}
