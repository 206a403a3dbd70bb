import type { JobAttempt, JobStatus, Store } from "@quorate/coordinate";
import { withUnknownOutcome } from "@quorate/core";
import { NodeClock } from "@quorate/node";
import { Scope } from "@quorate/runtime";
import type { Command } from "commander";
import { report } from "../keys/lines.ts";
import { type StoreSettings, withStore } from "../keys/with-store.ts";
import { callTimeoutMs } from "../shell/client.ts";
import { CommandError, type Done, exitStatus } from "../shell/exit-status.ts";
import { addClientOptions, integer } from "../shell/options.ts";
import { writeOutput } from "../shell/output.ts";
import { printable, printableJson } from "../shell/printable.ts";
import { timeText } from "./text.ts";

interface Settings extends StoreSettings {
  readonly waitMs?: number;
}

type Action = (store: Store<Uint8Array>, name: string, settings: Settings) => Promise<number>;

/** How often `--wait-ms` looks at the job, in milliseconds. */
const lookMs = 200;

const help = `
  quorate jobs              all jobs
  quorate jobs NAME         one job, with its recent runs
  quorate jobs run NAME     run it once more, now, in one of its processes
  quorate jobs pause NAME   skip its scheduled runs until it is resumed
  quorate jobs resume NAME  let it run again, from its next scheduled time
  quorate jobs forget NAME  delete a job that no process schedules any more

With --wait-ms, run waits for the first attempt. It exits with 0 if the attempt succeeds, 1 if it does not,
and 4 if it has not ended in time.`;

const actions = new Map<string, Action>([
  ["run", run],
  ["pause", pause],
  ["resume", resume],
  ["forget", forget],
]);

/** Adds the command that shows and steers jobs. */
export function addJobs(program: Command, done: Done): void {
  addClientOptions(
    program.command("jobs [action] [name]").addHelpText("after", help),
    callTimeoutMs,
  )
    .usage("[options] [[run|pause|resume|forget] <name>]")
    .description("show the scheduled jobs and their runs; run, pause, resume or forget one")
    .option("--json", "one line of JSON for each job", false)
    .option(
      "--wait-ms <ms>",
      "with run: how long to wait for the job's outcome",
      integer(1, 86_400_000),
    )
    .action(async (first: string | undefined, second: string | undefined, settings: Settings) => {
      const action = second === undefined ? show : actions.get(first ?? "");
      if (action === undefined) {
        throw new CommandError(
          `${printable(first ?? "")} is none of ${[...actions.keys()].join(", ")}`,
        );
      }
      if (settings.waitMs !== undefined && action !== run) {
        throw new CommandError("--wait-ms is only for: quorate jobs run NAME");
      }
      const name = second ?? first;
      done(
        await withStore(settings, (store) =>
          name === undefined ? list(store, settings) : action(store, name, settings),
        ),
      );
    });
}

async function list(store: Store<Uint8Array>, { json }: Settings): Promise<number> {
  const jobs = await store.jobs();
  const lines = jobs.flatMap((job) => (json ? printableJson(job) : linesOf(job)));
  if (lines.length === 0 && !json) lines.push("no job has been scheduled");
  await writeOutput(lines.map((line) => `${line}\n`).join(""));
  return exitStatus.ok;
}

async function show(store: Store<Uint8Array>, name: string, settings: Settings): Promise<number> {
  const job = await store.job(name);
  if (job === undefined) {
    const remedy = actions.has(name)
      ? `give a name: quorate jobs ${name} NAME`
      : "see quorate jobs";
    throw new CommandError(`there is no job ${printable(name)}: ${remedy}`, exitStatus.notFound);
  }
  const earlier = job.recent.slice(1).map((attempt) => `  earlier    ${attemptText(attempt)}`);
  await report(settings, linesOf(job, earlier).join("\n"), job);
  return exitStatus.ok;
}

async function run(store: Store<Uint8Array>, name: string, settings: Settings): Promise<number> {
  const slot = await store.runJob(name);
  if (settings.waitMs === undefined) {
    const text = `asked for a run of ${printable(name)}, with the slot ${timeText(slot)}`;
    await report(settings, text, { name, slot });
    return exitStatus.ok;
  }
  const scope = new Scope(new NodeClock(), undefined, settings.waitMs);
  for (; ; await scope.sleep(lookMs)) {
    const job = await store.job(name).catch((error: unknown) => {
      // The run has been requested, so the command is not safe to repeat.
      throw withUnknownOutcome(error);
    });
    const ended = job?.recent.find((attempt) => attempt.slot === slot);
    if (ended !== undefined) {
      await report(settings, attemptText(ended), { name, ...ended });
      return ended.outcome === "succeeded" ? exitStatus.ok : exitStatus.failed;
    }
    if (!scope.isOverdue()) continue;
    const message = `the run of ${timeText(slot)} has not ended yet, and continues: see quorate jobs`;
    throw new CommandError(message, exitStatus.unknown);
  }
}

async function pause(store: Store<Uint8Array>, name: string, settings: Settings): Promise<number> {
  const job = await store.pauseJob(name);
  const rest = job.running.length > 0 ? "; the current run continues" : "";
  await report(settings, `${printable(name)} is paused${rest}`, job);
  return exitStatus.ok;
}

async function resume(store: Store<Uint8Array>, name: string, settings: Settings): Promise<number> {
  const job = await store.resumeJob(name);
  const rest = job.processes.length === 0 ? ", but no process schedules it" : "";
  await report(settings, `${printable(name)} is resumed; next slot: ${nextText(job)}${rest}`, job);
  return exitStatus.ok;
}

async function forget(store: Store<Uint8Array>, name: string, settings: Settings): Promise<number> {
  await store.forgetJob(name);
  await report(settings, `${printable(name)} is forgotten`, { name });
  return exitStatus.ok;
}

function linesOf(job: JobStatus, earlier: readonly string[] = []): string[] {
  const { name, cron, timezone, running, requested, last, processes, findings } = job;
  return [
    `${printable(name)}: ${printable(cron)} (${printable(timezone)})`,
    `  processes  ${processes.map(printable).join(", ") || "none, so it does not run"}`,
    `  last       ${last === undefined ? "none" : attemptText(last)}`,
    ...earlier,
    ...running.map((attempt) => `  now        ${attemptText(attempt)}`),
    ...requested.map((slot) => `  asked for  ${timeText(slot)}`),
    `  next       ${nextText(job)}`,
    ...findings
      .filter(({ severity }) => severity !== "info")
      .map(({ severity, code, message }) => `  ${severity.padEnd(10)} ${code}: ${message}`),
  ];
}

function nextText({ nextSlot, pausedAt }: JobStatus): string {
  if (pausedAt !== undefined) return `none: paused since ${timeText(pausedAt)}`;
  return nextSlot === undefined ? "none" : timeText(nextSlot);
}

function attemptText(attempt: JobAttempt): string {
  const detail = attempt.result === undefined ? attempt.error : JSON.stringify(attempt.result);
  return [
    `${timeText(attempt.slot)} ${attempt.outcome} on ${printable(attempt.process)}`,
    attempt.isManual === true ? " on request" : "",
    attempt.attempt > 1 ? ` in attempt ${attempt.attempt}` : "",
    attempt.durationMs === undefined ? "" : ` after ${Math.round(attempt.durationMs)} ms`,
    detail === undefined ? "" : `: ${printable(detail)}`,
  ].join("");
}
