import type { Report } from "../report.ts";
import { type Card, floorStyle } from "./card.ts";
import { settingOf } from "./setting.ts";

/** The longest time on the axis, in election timeouts; the few longer elections are mentioned, not drawn. */
const longestShown = 3.5;

/** How long elections take: the share that is over after a given time. */
export function electionChart(report: Report): Card | undefined {
  const figures = report.figures.filter(
    ({ name, quantiles = [] }) => name.includes("simulated") && quantiles.length > 1,
  );
  if (figures.length === 0) return undefined;
  const longest = Math.max(...figures.flatMap(({ quantiles = [] }) => quantiles));
  const end = Math.min(longestShown, Math.ceil(2 * longest) / 2);
  const [, count = "?"] = /(\d+) elections/.exec(figures[0]?.name ?? "") ?? [];
  const values = figures.flatMap(({ name, quantiles = [] }) => {
    const size = `${settingOf({ name }).voters ?? "?"} voters`;
    return quantiles.map((time, index) => ({ size, time, share: index / (quantiles.length - 1) }));
  });
  const bySize = { field: "size", sort: null };
  return {
    title: "From the leader's death to the first commit of the next leader",
    notes: [
      `${count} simulated elections; a message takes T/100. The longest took ${longest.toFixed(1)} T.`,
      "The vertical line is at 1 T, the shortest timeout of a follower.",
    ],
    plot: {
      layer: [
        {
          data: { values: values.filter(({ time }) => time <= end) },
          mark: "line",
          encoding: {
            x: {
              field: "time",
              type: "quantitative",
              title: "election timeouts (T)",
              scale: { domain: [0.75, end], nice: false },
            },
            y: {
              field: "share",
              type: "quantitative",
              title: "elections that are over",
              axis: { format: "%" },
            },
            color: bySize,
            strokeDash: bySize,
          },
        },
        {
          data: { values: [{}] },
          mark: { type: "rule", ...floorStyle },
          encoding: { x: { datum: 1 } },
        },
      ],
    },
  };
}
