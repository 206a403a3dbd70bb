import { byRow } from "../network/table.ts";
import { chartedNames } from "../network/targets.ts";
import type { Report } from "../report.ts";
import { type Card, floorStyle } from "./card.ts";

/** How many writes succeed on a narrow link, depending on how many are offered. */
export function overloadChart(report: Report): Card | undefined {
  const values = [...byRow(report.figures)].flatMap(([row, figures]) => {
    const [, system] = /^link,(store|etcd),leader,[^,]+$/.exec(row) ?? [];
    if (system === undefined) return [];
    return {
      system: system === "store" ? "Quorate" : "etcd 3.7",
      offered: figures.get(chartedNames.offered)?.value ?? 0,
      succeeded: figures.get(chartedNames.succeeded)?.value ?? 0,
    };
  });
  if (values.length === 0) return undefined;
  const offeredMax = Math.max(1, ...values.map(({ offered }) => Math.round(offered)));
  const best = [0, 1, offeredMax].map((offered) => ({ offered, succeeded: Math.min(1, offered) }));
  const bySystem = { field: "system", scale: { domain: ["Quorate", "etcd 3.7"] } };
  return {
    title: "Puts that succeed on a narrow link, by offered load",
    notes: [
      "Three voters, links of 20 Mbit/s with round trips of 20 ms. Puts of 16 KiB start at the leader,",
      "and time out after 5 s. Each point is the second half of a run. The dashed line is the best possible.",
    ],
    plot: {
      data: { values },
      encoding: {
        x: {
          field: "offered",
          type: "quantitative",
          title: "offered load, as a multiple of the link's rate",
          scale: { domain: [0, offeredMax] },
          axis: { tickCount: 10 },
        },
        y: {
          field: "succeeded",
          type: "quantitative",
          title: "successes, as a share of the link's rate",
          axis: { format: "%", tickCount: 5 },
        },
      },
      layer: [
        { data: { values: best }, mark: { type: "line", ...floorStyle } },
        { mark: "line", encoding: { color: bySystem } },
        { mark: { type: "point", filled: true }, encoding: { color: bySystem, shape: bySystem } },
      ],
    },
  };
}
