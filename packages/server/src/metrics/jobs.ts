import { Gauge, type Registry } from "prom-client";
import type { JobSurvey } from "../jobs/survey.ts";

/** Adds the metrics of jobs, which have no values while `survey` gives none. Names of jobs are no labels. */
export function addJobMetrics(
  registry: Registry,
  survey: () => Promise<JobSurvey | undefined> | undefined,
): void {
  const jobs: Gauge = new Gauge({
    name: "quorate_jobs",
    help: "Number of scheduled jobs in the group. Every member counts all jobs, so aggregate with max.",
    registers: [registry],
    async collect() {
      const known = await survey();
      if (known === undefined) jobs.remove({});
      else jobs.set(known.jobCount);
    },
  });
  const findings: Gauge = new Gauge({
    name: "quorate_job_findings",
    help: "Number of jobs in the group that have the finding with this code. Aggregate with max.",
    labelNames: ["code"],
    registers: [registry],
    async collect() {
      const known = await survey();
      findings.reset();
      for (const [code, { count }] of known?.found ?? []) findings.set({ code }, count);
    },
  });
}
