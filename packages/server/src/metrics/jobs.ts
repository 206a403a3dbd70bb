import type { JobScan } from "../jobs/scan.ts";
import { type FigureMetric, gauge } from "./metric.ts";

/** The metrics of all jobs of a group. Names of jobs are no labels, since a scraper may not read keys. */
export const scanMetrics: readonly FigureMetric<JobScan>[] = [
  gauge(
    "quorate_jobs",
    "Number of scheduled jobs in the group. Every member counts all jobs, so aggregate with max.",
    [],
    ({ jobCount }) => [[jobCount]],
  ),
  gauge(
    "quorate_job_findings",
    "Number of jobs in the group that have the finding with this code. Aggregate with max.",
    ["code"],
    ({ found }) => Array.from(found, ([code, { count }]) => [count, code]),
  ),
];
