import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { drawCharts } from "../charts/draw-charts.ts";
import { readReport } from "../report.ts";
import { fill } from "./fill.ts";
import { steps } from "./steps.ts";
import { pages } from "./tables.ts";

/** Writes the tables and charts from the reports in `dir`. If a figure is missing, nothing is written. */
export async function writePages(dir: string, allowsQuick: boolean): Promise<void> {
  const pathOf = (step: string): string => join(dir, `${step}.json`);
  const absent = Object.keys(steps).filter((step) => !existsSync(pathOf(step)));
  if (absent.length > 0) {
    throw new Error(`${dir} lacks reports: run --page --only ${absent.join(",")}`);
  }
  const reports = new Map(Object.keys(steps).map((step) => [step, readReport(pathOf(step))]));
  const filled = pages.map((path) => ({
    path,
    text: fill(readFileSync(path, "utf8"), reports, allowsQuick),
  }));
  for (const { path, text } of filled) {
    writeFileSync(path, text);
    console.log(`written: ${path}`);
  }
  await drawCharts([...reports.values()], "docs/charts", console.log);
}
