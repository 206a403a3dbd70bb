import type { RaftError } from "@quorate/core";

/** How many commands have ended in each way. */
export interface Outcomes {
  applied: number;
  notApplied: number;
  unknown: number;
}

/** Counts `count` commands that have failed with `error`, or else were applied. */
export function tally(outcomes: Outcomes, error: RaftError | undefined, count = 1): void {
  if (error === undefined) outcomes.applied += count;
  else if (error.outcome === "unknown") outcomes.unknown += count;
  else outcomes.notApplied += count;
}

/** The codes that mean that another node, or the same one a little later, may accept the command. */
export const retryable: ReadonlySet<string> = new Set([
  "not_leader",
  "leader_not_ready",
  "transferring",
  "disk_full",
  // The leader was closed while the command waited there. The code does not refer to this replica.
  "closed",
]);

/** The codes with which a leader reports that it accepted a command, and then lost its leadership. */
export const losses: ReadonlySet<string> = new Set(["leadership_lost", "superseded", "stopped"]);
