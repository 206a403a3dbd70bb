import type { JobAttempt, JobStatus } from "@quorate/coordinate";
import type { Command } from "commander";
import { callTimeoutMs } from "../shell/client.ts";
import { type Done, exitStatus } from "../shell/exit-status.ts";
import { addClientOptions } from "../shell/options.ts";
import { writeOutput } from "../shell/output.ts";
import { printable, printableJson } from "../shell/printable.ts";
import { type StoreSettings, withStore } from "./with-store.ts";

/** Adds the command that lists jobs. */
export function addJobs(program: Command, done: Done): void {
  addClientOptions(program.command("jobs"), callTimeoutMs)
    .description("print the scheduled jobs, with their last run and next slot")
    .option("--json", "one line of JSON for each job", false)
    .action(async (settings: StoreSettings) => {
      const jobs = await withStore(settings, (store) => store.jobs());
      const lines = settings.json ? jobs.map((job) => printableJson(job)) : jobs.flatMap(linesOf);
      if (lines.length === 0 && !settings.json) lines.push("no job has been scheduled");
      await writeOutput(lines.map((line) => `${line}\n`).join(""));
      done(exitStatus.ok);
    });
}

function linesOf({
  name,
  cron,
  timezone,
  nextSlot,
  running,
  last,
  processes,
}: JobStatus): string[] {
  return [
    `${name}: ${cron} (${timezone})`,
    `  processes  ${processes.join(", ") || "none, so it does not run"}`,
    `  last       ${last === undefined ? "none" : attemptText(last)}`,
    ...running.map((attempt) => `  now        ${attemptText(attempt)}`),
    `  next       ${nextSlot === undefined ? "none" : new Date(nextSlot).toJSON()}`,
  ].map((line) => printable(Buffer.from(line)));
}

function attemptText(run: JobAttempt): string {
  const detail = run.error ?? JSON.stringify(run.result);
  return [
    `${new Date(run.slot).toJSON()} ${run.outcome} on ${run.process}`,
    run.attempt > 1 ? ` in attempt ${run.attempt}` : "",
    run.durationMs === undefined ? "" : ` after ${run.durationMs} ms`,
    detail === undefined ? "" : `: ${detail}`,
  ].join("");
}
