import type { Report } from "../report.ts";
import { type Card, floorStyle } from "./card.ts";
import { settingOf } from "./setting.ts";

const frames = "frames of the group";
/** The beginnings of the names of the figures, one for each line of the chart. */
const costs = [frames, "read and write calls of the leader", "data syncs of the leader"];

/** How many frames, system calls and syncs an entry costs, depending on the number of clients. */
export function loadChart(report: Report): Card | undefined {
  const values = report.figures.flatMap(({ group, name, value, floor }) => {
    const cost = costs.find((each) => name.startsWith(`${each},`));
    if (group !== "counts" || cost === undefined) return [];
    return [{ cost, clients: settingOf({ name }).clients ?? 1, value, floor: floor?.value }];
  });
  if (values.length === 0) return undefined;
  const byCost = { field: "cost", scale: { domain: costs } };
  const logarithmic = {
    type: "quantitative",
    scale: { type: "log", nice: false, padding: 16 },
  } as const;
  return {
    title: "Messages, calls and syncs per committed entry, by load",
    notes: [
      "Three voters, 16 B, each client waits for its answer. Both axes are logarithmic.",
      "The dashed line is the floor of the frames: 2(n−1) for all clients together.",
    ],
    plot: {
      data: { values },
      encoding: {
        x: {
          ...logarithmic,
          field: "clients",
          axis: {
            values: [...new Set(values.map(({ clients }) => clients))],
            labelExpr: "datum.value",
          },
        },
        y: {
          ...logarithmic,
          field: "value",
          title: "per entry",
          axis: { values: [0.001, 0.01, 0.1, 1, 10] },
        },
      },
      layer: [
        { mark: "line", encoding: { color: byCost } },
        { mark: { type: "point", filled: true }, encoding: { color: byCost, shape: byCost } },
        {
          data: {
            values: values.filter(({ cost, floor }) => cost === frames && floor !== undefined),
          },
          mark: { type: "line", ...floorStyle },
          encoding: { y: { field: "floor" } },
        },
      ],
    },
  };
}
