import type { Report } from "../report.ts";
import { type Card, plotWidth } from "./card.ts";
import { systemsOf, valuesOf } from "./systems.ts";

/** The write throughput of many clients, for the product and its peers. */
export function throughputChart(report: Report): Card | undefined {
  const figures = report.figures.filter(
    ({ group, name, unit, peers = [] }) =>
      group === "throughput" &&
      name.startsWith("whole,") &&
      unit === "entries/s" &&
      peers.length > 0,
  );
  if (figures.length === 0) return undefined;
  const values = figures.flatMap((figure) =>
    valuesOf(figure).map(({ name: system, value, spread: [least, most] = [value, value] }) => ({
      load: figure.name.replace(/.*voters, /, ""),
      system,
      value,
      least,
      most,
    })),
  );
  const bySystem = { field: "system", scale: { domain: systemsOf(figures) } };
  return {
    title: "Committed entries per second, by clients and size",
    notes: [
      "Three processes on one machine, data sync on, clients that wait for each answer.",
      "A bar is the median of the rounds, and the thin line is their range.",
    ],
    plot: {
      data: { values },
      width: plotWidth,
      encoding: {
        x: { field: "load", sort: null, title: null, axis: { labelAngle: 0 } },
        xOffset: bySystem,
        y: { type: "quantitative", title: "entries/s", axis: { format: "~s", tickCount: 5 } },
      },
      layer: [
        { mark: "bar", encoding: { y: { field: "value" }, color: bySystem } },
        { mark: "rule", encoding: { y: { field: "least" }, y2: { field: "most" } } },
      ],
    },
  };
}
