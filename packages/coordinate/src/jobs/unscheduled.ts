import { ignoreError, inSection, RaftError, shown } from "@quorate/core";
import { type AlertOptions, Alerts, type Timer } from "@quorate/runtime";
import type { Connection } from "../front/connection.ts";
import { timeText } from "../locks/time-text.ts";
import type { JobStatus } from "./job.ts";
import { JobReader } from "./status.ts";

/** How often the jobs are read, in milliseconds. */
const pollMs = 30_000;
/**
 * How long a slot must have been due for a warning. This is the default of `lateMsMax`, after which
 * a slot no longer starts.
 */
const overdueMs = 60_000;
/** How many jobs one warning names. */
const namedCountMax = 3;
/**
 * A job must be overdue in two polls in a row, since its processes may be about to start after a stop of the
 * whole group. It is warned of again only if a process has scheduled it in between.
 */
const overdueAlerts: AlertOptions = { isPolled: true, afterCount: 2, clearsAfterMs: pollMs };

/**
 * Warns of jobs whose slots pass while no process schedules them, until the result is cancelled. The work of
 * a job is not stored, so one that was added at run time ends with its process, which cannot know that it is
 * the last. So a member polls its own copy of the keys, whenever `isLeader` says so.
 */
export function warnOfUnscheduledJobs(connection: Connection, isLeader: () => boolean): Timer {
  const { platform } = connection;
  let polledMs = 0;
  const alerts = new Alerts(overdueAlerts, { now: () => polledMs });
  let isCancelled = false;
  const poll = async (): Promise<void> => {
    const jobs = isLeader() ? await overdueJobs(connection).catch(ignoreError) : undefined;
    if (isCancelled) return;
    polledMs += pollMs;
    const news = jobs?.filter(({ name }) => alerts.note(name)) ?? [];
    // A poll without a result does not show that any job has been scheduled again.
    if (jobs === undefined) alerts.clearPending();
    else alerts.sweep();
    timer = nextPoll();
    if (news.length > 0) platform.warn?.(warningOf(news));
  };
  const nextPoll = (): Timer => {
    const next = platform.clock.setTimer(pollMs, () => void poll());
    next.keepAlive?.(false);
    return next;
  };
  let timer = nextPoll();
  return {
    cancel() {
      isCancelled = true;
      timer.cancel();
    },
  };
}

/** Reads the jobs that have an overdue slot and no process. */
async function overdueJobs(connection: Connection): Promise<JobStatus[]> {
  const latest = connection.platform.clock.wall() - overdueMs;
  const found: JobStatus[] = [];
  for await (const jobs of new JobReader(connection).all({
    consistency: "local",
    timeoutMs: pollMs,
  })) {
    found.push(...jobs.filter((job) => job.processes.length === 0 && dueAt(job) <= latest));
  }
  return found;
}

function dueAt({ nextSlot = Infinity, requested }: JobStatus): number {
  return Math.min(nextSlot, ...requested);
}

function warningOf(jobs: readonly JobStatus[]): RaftError {
  const named = jobs
    .slice(0, namedCountMax)
    .map((job) => `job ${shown(job.name)}, which was due at ${timeText(dueAt(job))}`);
  const more = jobs.length > named.length ? `; and ${jobs.length - named.length} more` : "";
  return inSection(
    "a-job-did-not-run",
    new RaftError(
      "unavailable",
      `no process schedules ${named.join("; ")}${more}. A job runs only while a process that has ` +
        "called schedule for it is running: call schedule at every start. If the job is no longer " +
        "needed, run quorate jobs forget NAME",
    ),
  );
}
