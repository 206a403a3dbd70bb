import type { JobStatus } from "@quorate/coordinate";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { call, callErrorOf, newWriteId } from "../calls/call.ts";
import { Dialog } from "../calls/dialog.tsx";
import { Name } from "./parts.tsx";

/** What a viewer can do to a job. */
export type JobAction = "run" | "pause" | "resume" | "forget";

/** The label of each. */
export const labels: Readonly<Record<JobAction, string>> = {
  run: "Run now",
  pause: "Pause",
  resume: "Resume",
  forget: "Forget",
};

const texts = {
  run: {
    title: "Run this job now",
    what: "runs once, in one of the processes that schedule it. Its slots stay as they are.",
    done: "The run was requested.",
  },
  pause: {
    title: "Pause this job",
    what: "starts no slot in any process until it is resumed. A run that has begun is not stopped.",
    done: "The job is paused.",
  },
  resume: {
    title: "Resume this job",
    what: "runs again from its next slot. The slots that passed during the pause do not run.",
    done: "The job is resumed.",
  },
  forget: {
    title: "Forget this job",
    what: "leaves the list, with its runs. It comes back if a process schedules it again.",
    done: "The job is forgotten.",
  },
};

/** Returns the actions that make sense for a job in its current state. */
export function actionsFor({ processes, pausedAt, findings }: JobStatus): JobAction[] {
  const isScheduled = processes.length > 0;
  if (findings.some(({ code }) => code === "job_damaged")) return isScheduled ? [] : ["forget"];
  const toggle = pausedAt === undefined ? "pause" : "resume";
  return isScheduled ? ["run", toggle] : [toggle, "forget"];
}

interface JobDialogProps {
  readonly name: string;
  readonly action: JobAction;
  readonly onChange: () => void;
  readonly onClose: () => void;
}

/** Asks before it does `action` to a job. */
export function JobDialog({ name, action, onChange, onClose }: JobDialogProps): VNode {
  const { title, what, done } = texts[action];
  // The other actions are safe to repeat as they are.
  const [headers] = useState(() => ({ "x-quorate-run-id": newWriteId() }));
  const run = async (signal: AbortSignal): Promise<string> => {
    await call(`v1/coordination/jobs/${action}`, signal, { name }, headers)
      .catch((error: unknown) => {
        // A repeated request finds the job forgotten.
        if (action !== "forget" || callErrorOf(error).code !== "key_not_found") throw error;
      })
      .finally(onChange);
    return done;
  };
  return (
    <Dialog action={labels[action]} isDangerous={action === "forget"} {...{ title, run, onClose }}>
      <p>
        <b>
          <Name name={name} />
        </b>{" "}
        {what}
      </p>
    </Dialog>
  );
}
