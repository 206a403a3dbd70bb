import { punctuated } from "@quorate/core";
import type { Finding } from "../api/finding.ts";
import type { FormingStatus } from "../api/forming.ts";
import { span } from "./words.ts";

/** Says how old the newest backup is, and whether it has all that is applied at `appliedIndex`. */
export function backupInWords(
  { ageMs, index = 0, failure }: NonNullable<FormingStatus["backup"]>,
  appliedIndex: number,
): string {
  const age = ageMs === undefined ? "none yet" : `${span(ageMs)} old`;
  if (failure !== undefined) return `${age}, and new ones keep failing`;
  return ageMs !== undefined && index >= appliedIndex
    ? `${age}, and nothing has changed since`
    : age;
}

/** Finds backups that keep failing. */
export function explainBackup({ backup }: FormingStatus): readonly Finding[] {
  if (backup?.failure === undefined) return [];
  const [why = "", ...steps] = backup.failure.split(". ");
  const last =
    backup.ageMs === undefined ? "The group has none." : `The last is ${span(backup.ageMs)} old.`;
  return [
    {
      code: "backup_failing",
      severity: "warning",
      message: `Backups keep failing, because ${punctuated(why)} ${last}`,
      remedy:
        steps.map((step) => `${step}.`).join(" ") ||
        "Let every instance list, read, create and remove files in the backup target.",
      peers: [],
    },
  ];
}
