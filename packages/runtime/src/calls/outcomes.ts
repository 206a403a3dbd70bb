import { RaftError } from "@quorate/core";
import type { Applied } from "../api/replica.ts";

/** How many commands have ended in each way. */
export interface Outcomes {
  applied: number;
  notApplied: number;
  unknown: number;
}

/** Counts a command that has ended with `result`. */
export function tally(outcomes: Outcomes, result: Applied | RaftError): void {
  if (!(result instanceof RaftError)) outcomes.applied++;
  else if (result.outcome === "not-applied") outcomes.notApplied++;
  else outcomes.unknown++;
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
