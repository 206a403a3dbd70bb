import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Report } from "../report.ts";
import { type Card, drawCard } from "./card.ts";
import { coreChart } from "./core-chart.ts";
import { electionChart } from "./election-chart.ts";
import { latencyChart } from "./latency-chart.ts";
import { loadChart } from "./load-chart.ts";
import { overloadChart } from "./overload-chart.ts";
import { throughputChart } from "./throughput-chart.ts";

/** A chart in the documentation, and the function that makes it from a report with the right figures. */
interface Chart {
  readonly file: string;
  readonly cardOf: (report: Report) => Card | undefined;
  /** The options of the benchmark that measures its figures. */
  readonly source: string;
}

const charts: readonly Chart[] = [
  { file: "throughput.svg", cardOf: throughputChart, source: "--peers" },
  { file: "lone-write.svg", cardOf: latencyChart, source: "--peers" },
  { file: "core.svg", cardOf: coreChart, source: "--core" },
  { file: "elections.svg", cardOf: electionChart, source: "--elections" },
  { file: "messages.svg", cardOf: loadChart, source: "--counts" },
  { file: "overload.svg", cardOf: overloadChart, source: "--network" },
];

/** Draws each chart into `directory`, from the first of `reports` that has its figures. */
export async function drawCharts(
  reports: readonly Report[],
  directory: string,
  log: (line: string) => void,
): Promise<void> {
  mkdirSync(directory, { recursive: true });
  for (const { file, cardOf, source } of charts) {
    const path = join(directory, file);
    const report = reports.find((each) => cardOf(each) !== undefined);
    const card = report && cardOf(report);
    if (report === undefined || card === undefined) {
      log(`left out: ${path}: no report has its figures, which ${source} measures`);
    } else {
      writeFileSync(path, await drawCard(card, report));
      log(`drawn: ${path}`);
    }
  }
}
