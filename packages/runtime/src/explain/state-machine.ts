import type { Finding } from "../api/finding.ts";
import type { ReplicaStatus } from "../api/status.ts";
import { span } from "./words.ts";

/** What is wrong with a state machine that still runs: it is too slow, or a step of its schema has failed. */
export function explainStateMachine({
  id,
  strain,
  electionTimeoutMs,
  failedStep,
}: ReplicaStatus): readonly Finding[] {
  const { applyBlockedMs = 0, applyOverloadedMs = 0, applyStalledMs } = strain;
  const findings: Finding[] = [];
  if (failedStep !== undefined) {
    findings.push({
      code: "step_failed",
      severity: "error",
      message: `The deploy is not complete, and its new commands are refused, since ${failedStep}.`,
      remedy: "Edit the step and deploy again, or correct the data and then restart a member.",
    });
  }
  if (applyBlockedMs >= electionTimeoutMs) {
    findings.push({
      code: "apply_blocks",
      severity: "warning",
      message:
        `Calls of apply or query in the state machine of node ${id} have repeatedly blocked its ` +
        `event loop for ${span(applyBlockedMs)}, and others wait only ` +
        `${span(electionTimeoutMs)} for a leader.`,
      remedy: "Split that work into several commands, move it to a worker thread, or raise tickMs.",
    });
  }
  if (applyOverloadedMs > electionTimeoutMs && applyStalledMs <= electionTimeoutMs) {
    findings.push({
      code: "apply_slow",
      severity: "warning",
      message:
        `Commands have been arriving faster than the state machine of node ${id} applies them for ` +
        `${span(applyOverloadedMs)}. They wait, and fail as busy if their time runs out.`,
      remedy:
        "Write less at a time, or make apply faster, for example with one transaction for each call.",
    });
  }
  return findings;
}
