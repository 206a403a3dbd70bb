import { type ErrorCode, presented, RaftError } from "@quorate/core";
import {
  aboutHosts,
  explain,
  type Finding,
  type FindingCode,
  innerOf,
  type Replica,
  type ReplicaStatus,
  sectionOfFinding,
} from "@quorate/runtime";
import type { HostWarnings } from "../copies/warnings.ts";
import { causeOf } from "../observe/summary.ts";
import { placeNamed } from "../observe/words.ts";

/** How long a copy may be in trouble without a warning, and how long it may restore. */
const patienceMs = 10_000;
const restoreMs = 30_000;

/** The findings of a copy that reaches a majority of its group, and has no leader all the same. */
const electionCodes: readonly FindingCode[] = [
  "election_under_way",
  "votes_withheld",
  "log_behind",
];

/**
 * Warns of the disk, the election, the state machine, the background work and the slow members that a copy
 * reports. The copy belongs to the group `name`, or else to the catalog.
 */
export function noteFailing(
  replica: Pick<Replica<never, unknown>, "status">,
  name: string | undefined,
  warnings: HostWarnings,
): void {
  if (name !== undefined && innerOf(replica).mayBeStrained?.() !== true) return;
  const status = replica.status();
  for (const finding of explain(status)) {
    if (finding.code === "member_slow") {
      // The groups of a slow host notice it one after another, so the first speaks for all.
      warnings.noteSlow(causeOf(finding), () =>
        warningOf(finding, "unavailable", `In ${placeNamed(name)}: `),
      );
    }
    const errorCode = warningCodeOf(finding, status, name);
    if (errorCode === undefined) continue;
    const { code, subject = "" } = finding;
    const cause = electionCodes.includes(code)
      ? "election"
      : `${code} ${subject} ${name === undefined}`;
    warnings.note(cause, name, (groups) =>
      warningOf(finding, errorCode, name === undefined ? "" : `In ${groups}: `),
    );
  }
}

function warningOf({ code, message, remedy }: Finding, errorCode: ErrorCode, place: string): Error {
  const error = new RaftError(errorCode, place + aboutHosts(`${message} ${remedy}`));
  return presented(error, { section: sectionOfFinding(code) });
}

/** The code of the warning that a finding deserves by now, if it deserves one. */
function warningCodeOf(
  { code, subject }: Finding,
  { strain, overload }: ReplicaStatus,
  name: string | undefined,
): ErrorCode | undefined {
  const { applyStalledMs, runningCall, leaderlessMs, writingMs } = strain;
  if (code === "log_files_missing") return "storage_failed";
  if (code === "snapshot_failing") return "snapshot_failed";
  if (code === "idempotency_keys_short_lived") return "busy";
  if (code === "overloaded" && (overload?.forMs ?? 0) >= patienceMs) return "busy";
  const isDue =
    code === "apply_blocks" ||
    // All groups share the pool and the links, so the catalog speaks for them.
    ((code === "thread_pool_full" || code === "packets_lost") && name === undefined) ||
    (code === "disk_stuck" && writingMs >= patienceMs) ||
    // `Watch` warns of a catalog without a leader.
    (electionCodes.includes(code) && leaderlessMs >= patienceMs && name !== undefined) ||
    (code === "apply_stalled" &&
      applyStalledMs >= (runningCall === "restore" ? restoreMs : patienceMs)) ||
    // A move has its warning once it is overdue.
    (code === "task_failing" && subject !== "move-copy");
  return isDue ? "unavailable" : undefined;
}
