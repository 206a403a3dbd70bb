import { peerRatioOf } from "../figure.ts";
import type { Report } from "../report.ts";
import { type Card, colors, plotWidth } from "./card.ts";
import { settingOf } from "./setting.ts";
import { systemsOf } from "./systems.ts";

/** How many entries the product's core commits for each entry of another core, in the same time. */
export function coreChart(report: Report): Card | undefined {
  const figures = report.figures.filter(
    ({ group, name, unit, peers = [] }) =>
      group === "throughput" &&
      name.startsWith("core only,") &&
      unit === "entries/processor s" &&
      peers.length > 0,
  );
  if (figures.length === 0) return undefined;
  const values = figures.flatMap((figure) => {
    const { voters = 0, bytes = 0, perReady = 0 } = settingOf(figure);
    const setting = `${voters} voters, ${bytes} B, ${perReady} per Ready`;
    return (figure.peers ?? []).map((peer) => {
      const ratio = Number(peerRatioOf(figure, peer).toPrecision(3));
      return { setting, peer: peer.name, ratio, label: `${ratio}×`, labelAt: Math.max(1, ratio) };
    });
  });
  const domain = systemsOf(figures).slice(1);
  const color = { field: "peer", scale: { domain, range: colors.slice(1) } };
  return {
    title: "The core beside other cores: entries per second of processor time",
    notes: [
      "Quorate's rate divided by the other's: right of 1×, Quorate commits more.",
      "All voters run in one thread, with their logs in memory.",
    ],
    plot: {
      data: { values },
      width: plotWidth - 200,
      height: { step: 12 },
      encoding: {
        x: {
          type: "quantitative",
          title: "ratio, logarithmic",
          scale: { type: "log", nice: false, padding: 40 },
          axis: {
            values: [0.1, 0.2, 0.5, 1, 2, 5, 10, 20, 50, 100],
            labelExpr: "datum.value + '×'",
          },
        },
        y: { field: "setting", sort: null, title: null },
        yOffset: { field: "peer", scale: { domain } },
      },
      layer: [
        { mark: "bar", encoding: { x: { field: "ratio" }, x2: { datum: 1 }, color } },
        {
          mark: { type: "text", align: "left", dx: 4, aria: false },
          encoding: { x: { field: "labelAt" }, text: { field: "label" } },
        },
      ],
    },
  };
}
