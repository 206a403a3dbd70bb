import { short } from "../figure.ts";
import type { Report } from "../report.ts";
import { type Card, floorStyle, plotWidth } from "./card.ts";
import { settingOf } from "./setting.ts";
import { systemsOf, valuesOf } from "./systems.ts";

/** How long a single client's write takes in the product and in its peers, compared to the minimum. */
export function latencyChart(report: Report): Card | undefined {
  const figures = report.figures.filter(
    ({ group, name, peers = [] }) =>
      group === "latency" && name.startsWith("lone write") && peers.length > 0,
  );
  const medians = figures.filter(({ name }) => name.endsWith("median"));
  const values = medians.flatMap((figure) => {
    const tailName = figure.name.replace("median", "99th percentile");
    const tails = figures.filter(({ name }) => name === tailName).flatMap(valuesOf);
    const panel = { bytes: settingOf(figure).bytes, floor: figure.floor?.value };
    return valuesOf(figure).flatMap(({ name: system, value: median }) => {
      const p99 = tails.find(({ name }) => name === system)?.value;
      return p99 === undefined ? [] : [{ ...panel, system, median, p99, label: short(median) }];
    });
  });
  if (values.length === 0) return undefined;
  const floor = medians[0]?.floor;
  const bySystem = { field: "system", title: null, scale: { domain: systemsOf(medians) } };
  const row = { y: bySystem, color: { ...bySystem, legend: null } };
  return {
    title: "A lone write: median and 99th percentile",
    notes: [
      "From propose to commit with one client, three voters, data sync on.",
      "Filled: median. Hollow: 99th percentile.",
      ...(floor ? [`The dashed line is the floor: ${floor.name}, ${short(floor.value)} ms.`] : []),
    ],
    plot: {
      data: { values },
      facet: { column: { field: "bytes", header: { labelExpr: "datum.value + ' B'" } } },
      spec: {
        width: plotWidth / medians.length - 50,
        height: { step: 28 },
        encoding: {
          x: {
            field: "median",
            type: "quantitative",
            title: "ms, logarithmic",
            axis: { values: [0.1, 0.3, 1, 3, 10, 30, 100, 300], labelExpr: "datum.value" },
            scale: { type: "log", nice: false, padding: 16 },
          },
        },
        layer: [
          { mark: { type: "rule", ...floorStyle }, encoding: { x: { field: "floor" } } },
          { mark: { type: "rule", size: 2 }, encoding: { ...row, x2: { field: "p99" } } },
          { mark: { type: "point", filled: true }, encoding: row },
          { mark: { type: "point", fill: "white" }, encoding: { ...row, x: { field: "p99" } } },
          { mark: { type: "text", dy: -11 }, encoding: { y: bySystem, text: { field: "label" } } },
        ],
      },
    },
  };
}
