// Puts the metrics of a registry and those that are promised into one form, so that a test can compare them.
import { textOf } from "./page.ts";

/** What a registry of Prometheus's client knows of a metric. */
interface Metric {
  readonly name: string;
}

/** A line for each of Quorate's `metrics`, with its name, labels and type. Sorted. */
export function described(metrics: readonly Metric[]): readonly string[] {
  return metrics
    .filter(({ name }) => name.startsWith("quorate_"))
    .map((metric) => {
      const field = (name: string): string => String(Reflect.get(metric, name));
      const labels = field("labelNames") === "" ? "" : `{${field("labelNames")}}`;
      return `${metric.name}${labels} ${field("type")}`;
    })
    .toSorted();
}

/** The metrics that are promised: of every member, only of hosts, and only of `metricsOf`. */
type Promised = Readonly<Record<"members" | "hosts" | "applications", readonly string[]>>;

/** The lines of `described` for the metrics that are promised. */
export function promisedMetrics(): Promised {
  const sections = textOf("scripts/reference/metrics.txt").split(/^\[\w+\]$/m);
  const [, members = [], hosts = [], applications = []] = sections.map(metricsIn);
  return { members, hosts, applications };
}

/** The lines of `promised` whose metric has no sentence as its help in `text`, an answer of `/metrics`. */
export function withoutHelp(promised: readonly string[], text: string): readonly string[] {
  const explained = new Set(text.match(/(?<=^# HELP )\w+(?= [A-Z\d]\S* .+\.$)/gm));
  return promised.filter((line) => !explained.has(line.replace(/\W.*/, "")));
}

function metricsIn(text: string): readonly string[] {
  return (text.match(/^quorate_.*/gm) ?? []).toSorted();
}
