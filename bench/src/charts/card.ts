import { parse, View } from "vega";
import { compile, type Config, type TopLevelSpec } from "vega-lite";
import { type Report, sourceOf } from "../report.ts";

/** A chart, without the style that all charts share. */
export interface Card {
  readonly title: string;
  /** The lines below the title. */
  readonly notes: readonly string[];
  /** The data and how it is drawn, in Vega-Lite. */
  readonly plot: TopLevelSpec;
}

/** The width that the panels of a chart share, in pixels. */
export const plotWidth = 720;

/** The colours of Okabe and Ito, which colour-blind readers can distinguish. The first is Quorate's. */
export const colors: string[] = ["#0072b2", "#e69f00", "#009e73", "#cc79a7", "#56b4e9", "#d55e00"];

const grey = "#59636e";

/** The style of a line that shows the best possible value. */
export const floorStyle: { color: string; strokeDash: number[] } = {
  color: grey,
  strokeDash: [4, 3],
};

const config: Config = {
  // With a background of its own, a chart is legible on a dark page too.
  background: "white",
  padding: 24,
  font: "Helvetica, Arial, sans-serif",
  view: { stroke: null, continuousWidth: plotWidth, continuousHeight: 280 },
  range: { category: colors },
  title: {
    anchor: "start",
    fontSize: 17,
    offset: 16,
    subtitleColor: grey,
    subtitlePadding: 8,
    subtitleLineHeight: 17,
  },
  axis: {
    gridColor: "#e4e8ec",
    labelColor: grey,
    labelFontSize: 11,
    labelLimit: 0,
    titleColor: grey,
    titleFontWeight: "normal",
  },
  header: { title: null, labelFontSize: 12, labelFontWeight: "bold" },
  legend: { title: null, orient: "top", columns: 3, labelFontSize: 12, labelLimit: 0 },
  point: { size: 70, opacity: 1 },
  text: { fontSize: 10, color: grey },
};

/** Renders a chart as the text of an SVG file, with a line on the machine that measured the report. */
export async function drawCard({ title, notes, plot }: Card, report: Report): Promise<string> {
  const subtitle = [...notes, sourceOf(report)];
  const { spec } = compile({ ...plot, title: { text: title, subtitle } }, { config });
  return `${await new View(parse(spec), { renderer: "none" }).toSVG()}\n`;
}
