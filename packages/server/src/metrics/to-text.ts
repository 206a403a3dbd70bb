import { labelled } from "./collection.ts";
import type { Family, Labels, MetricSource } from "./metric.ts";

/** Resolves with the metrics of `source` in version 0.0.4 of the text format of Prometheus. */
export async function textOf(source: MetricSource, labels: Labels): Promise<string> {
  const families = [...source.read(), ...(await source.survey())];
  return labelled(families, labels).map(paragraphOf).join("\n");
}

function paragraphOf({ metric: { name, help, type }, series }: Family): string {
  const lines = series.map(({ suffix = "", labels, value }) => {
    const pairs = Object.entries(labels).map(([label, text]) => `${label}=${quoted(text)}`);
    const number = String(value).replace(/^Infinity/, "+Inf");
    return `${name}${suffix}${pairs.length === 0 ? "" : `{${pairs.join()}}`} ${number}\n`;
  });
  return `# HELP ${name} ${help}\n# TYPE ${name} ${type}\n${lines.join("")}`;
}

function quoted(text: string): string {
  return ['"', text.replaceAll(/["\\]/g, "\\$&").replaceAll("\n", "\\n"), '"'].join("");
}
