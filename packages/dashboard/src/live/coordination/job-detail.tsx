import { punctuated } from "@quorate/core";
import type { JobAttempt, JobStatus } from "@quorate/coordinate";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { mayWriteKey } from "../calls/rights.ts";
import { dateAndTime, duration } from "../calls/words.ts";
import { visibleText } from "../keys/escapes.ts";
import { actionsFor, type JobAction, JobDialog, labels } from "./job-actions.tsx";
import { stateOf } from "./job-state.ts";
import { useList } from "./lists.ts";
import { Moment, Name, Process } from "./parts.tsx";

/** The word for how a job is doing. */
export function StateBadge({ job }: { readonly job: JobStatus }): VNode {
  const { word, tone } = stateOf(job);
  return <span class={`badge ${tone}`}>{word}</span>;
}

interface DetailProps {
  readonly name: string;
  readonly mayWrite: boolean;
  /** Changes after `onChange`, which is called when the viewer has done something to the job. */
  readonly refreshCount: number;
  readonly onChange: () => void;
}

/** One job: its schedule, what is wrong with it, its last runs, and what can be done to it. */
export function JobDetail({ name, mayWrite, refreshCount, onChange }: DetailProps): VNode {
  const { page, error } = useList("jobs", { name, refreshCount });
  const [action, setAction] = useState<JobAction | undefined>(undefined);
  const job = page?.items[0];
  return (
    <section class="card detail job" aria-label="Job">
      <div class="row titled">
        <div class="row">
          <h2>
            <Name name={name} />
          </h2>
          {job && <StateBadge job={job} />}
        </div>
        {mayWrite && job && mayWriteKey(`_quorate/jobs/${encodeURIComponent(name)}/`) && (
          <div class="row">
            {actionsFor(job).map((each) => (
              // One button for both, so that it has the focus again after its dialog.
              <button
                key={each === "resume" ? "pause" : each}
                type="button"
                class="small"
                onClick={() => setAction(each)}
              >
                {labels[each]}…
              </button>
            ))}
          </div>
        )}
      </div>
      {error && (
        <p class="warning">
          This job cannot be read now{page && ", so this may be old"}: {punctuated(error.message)}
        </p>
      )}
      {!page && !error && <p class="muted">Asking the group…</p>}
      {page && !job && <p class="muted">The group knows no job of this name.</p>}
      {page && job && (
        <>
          <Facts job={job} nowMs={page.atMs} />
          <Findings findings={job.findings} />
          <Runs job={job} nowMs={page.atMs} />
        </>
      )}
      {action && <JobDialog {...{ name, action, onChange }} onClose={() => setAction(undefined)} />}
    </section>
  );
}

/** Shows the findings of a job, except those that its runs and its badge already show. */
function Findings({ findings }: Pick<JobStatus, "findings">): VNode {
  const telling = findings.filter(({ code }) => code !== "job_failing" && code !== "job_paused");
  return (
    <>
      {telling.map(({ code, message, remedy }) => (
        <div key={code} class="notice warning">
          <p>{visibleText(message)}</p>
          <p class="muted">
            <b>What to do:</b> {remedy}
          </p>
        </div>
      ))}
    </>
  );
}

interface JobProps {
  readonly job: JobStatus;
  readonly nowMs: number;
}

const processCountMax = 6;

function Facts({ job, nowMs }: JobProps): VNode {
  const { cron, timezone, nextSlot, pausedAt, processes } = job;
  const atMs = pausedAt ?? nextSlot;
  return (
    <dl class="facts">
      <div>
        <dt>Schedule</dt>
        <dd>
          <code>{visibleText(cron)}</code> <small class="muted">{visibleText(timezone)}</small>
        </dd>
      </div>
      <div>
        <dt>{pausedAt === undefined ? "Next slot" : "Paused since"}</dt>
        <dd class="when">{atMs === undefined ? "none" : <Moment atMs={atMs} nowMs={nowMs} />}</dd>
      </div>
      <div>
        <dt>Scheduled by</dt>
        <dd class="row processes">
          {processes.slice(0, processCountMax).map((process) => (
            <Process process={process} />
          ))}
          {processes.length > processCountMax && `and ${processes.length - processCountMax} more`}
          {processes.length === 0 && "no process"}
        </dd>
      </div>
    </dl>
  );
}

function Runs({ job: { requested, running, recent }, nowMs }: JobProps): VNode {
  if (requested.length + running.length + recent.length === 0) {
    return <p class="muted">It has not run yet.</p>;
  }
  return (
    <table class="listing runs" aria-label="Runs, newest first">
      <thead>
        <tr>
          {["Slot", "Outcome", "Took", "Process", "Error or result"].map((title) => (
            <th scope="col">{title}</th>
          ))}
        </tr>
      </thead>
      <tbody>
        {requested.toReversed().map((slot) => (
          <tr key={slot}>
            <th scope="row">{dateAndTime(slot, nowMs)}</th>
            <td colSpan={4} class="muted">
              requested, and waits for a process
            </td>
          </tr>
        ))}
        {[...running.toReversed(), ...recent].map((run) => (
          <Run key={`${run.slot} ${run.attempt}`} run={run} nowMs={nowMs} />
        ))}
      </tbody>
    </table>
  );
}

const tones = { running: "busy", succeeded: "good", failed: "error", lost: "warning" };

function Run({ run, nowMs }: { readonly run: JobAttempt; readonly nowMs: number }): VNode {
  const { slot, attempt, outcome, startedAt, error, result } = run;
  const tookMs = outcome === "running" ? nowMs - startedAt : run.durationMs;
  const notes = [run.isManual && "on request", attempt > 1 && `attempt ${attempt}`].filter(Boolean);
  const said = error ?? (result === undefined ? "" : JSON.stringify(result));
  return (
    <tr>
      <th scope="row" title={`started at ${dateAndTime(startedAt, nowMs)}`}>
        {dateAndTime(slot, nowMs)}
      </th>
      <td>
        <span class={tones[outcome]}>{outcome}</span>{" "}
        <small class="muted">{notes.join(", ")}</small>
      </td>
      <td class="when">{tookMs === undefined ? "–" : duration(tookMs)}</td>
      <td>
        <Process process={run.process} />
      </td>
      <td class="wide">{said !== "" && <bdi class="bytes">{visibleText(said)}</bdi>}</td>
    </tr>
  );
}
