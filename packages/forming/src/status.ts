import type { Clock, FormingStatus } from "@quorate/runtime";
import type { Member } from "./member.ts";
import type { Policy } from "./rules/policy.ts";

/** Returns the part of a status that says what would happen if a majority were lost now. */
export function arbiterStatusOf<Query, Answer>(
  member: Member<Query, Answer> | undefined,
  { kind, noArbiter, lossWaitMs }: Policy,
): Pick<FormingStatus, "onLoss" | "arbiter" | "continuesAfterMs"> {
  if (kind === "folders") return { onLoss: "continue", arbiter: { kind } };
  const voters = member?.lease.record.named ?? [];
  if (kind === "target" && voters.length > 0) {
    return {
      onLoss: "continue",
      arbiter: { kind, voters },
      continuesAfterMs: Math.ceil(lossWaitMs),
    };
  }
  const reason =
    noArbiter ??
    member?.roster.noArbiter ??
    "no leader has named its voters in the backup target yet";
  return { onLoss: kind === "order" ? "continue" : "stop", arbiter: { kind: "none", reason } };
}

/** Returns the status of the backups, from what the leader has told `member`. */
export function backupStatusOf<Query, Answer>(
  member: Member<Query, Answer> | undefined,
  clock: Clock,
): Pick<FormingStatus, "backup"> {
  const report = member?.roster.backup;
  if (report === undefined) return {};
  const { savedAt, index, failure } = report;
  const ageMs = savedAt === undefined ? undefined : Math.max(0, Math.floor(clock.wall() - savedAt));
  return { backup: { ageMs, index, failure } };
}
