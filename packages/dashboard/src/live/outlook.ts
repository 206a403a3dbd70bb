// What a loss would cost, for an application's author.
import {
  continueCommand,
  type Cost,
  type FormingStatus,
  formingStatuses,
  type GroupUpdate,
  nextCost,
  nounOf,
  type Viewpoint,
  withOptionNames,
} from "@quorate/runtime";
import { duration } from "./calls/words.ts";
import type { Verdict } from "./verdict.ts";

/** What the next loss would cost, and what the loss of all members would. */
export interface Outlook {
  readonly next: Cost;
  readonly total: Cost;
}

/** What is known of the backups of a group that forms itself. */
export type Backups =
  | { readonly kind: "no-target" | "unknown" }
  | { readonly kind: "none-yet"; readonly isFailing: boolean }
  | {
      readonly kind: "saved";
      readonly ageMs: number;
      /** Whether nothing has been written since. */
      readonly isCurrent: boolean;
      readonly isFailing: boolean;
    };

const inMemory = "A store opened with inMemory loses all data when it stops.";

/** Derives both costs from what the members report. Whatever an older version leaves out is not claimed. */
export function outlookOf(update: GroupUpdate, verdict: Verdict, viewpoint: Viewpoint): Outlook {
  const noun = nounOf(verdict, viewpoint);
  const next = nextCost(update, verdict, viewpoint);
  const ofClient = "This application is a client: its own processes hold none of the data.";
  const total = totalCost(update, verdict, noun);
  return {
    next: viewpoint === "client" ? { ...next, notes: [...next.notes, ofClient] } : next,
    total:
      update.hasStore === false ? { ...total, notes: total.notes.map(withOptionNames) } : total,
  };
}

/** Undefined for a group of fixed members, which makes no backups by itself. */
export function backupsOf(update: GroupUpdate, { forming }: Verdict): Backups | undefined {
  if (forming === undefined) return undefined;
  const { speaker, loss } = forming;
  const backup = speaker.forming?.backup;
  if (backup !== undefined) {
    const { ageMs, index = 0, failure } = backup;
    const isFailing = failure !== undefined;
    if (ageMs === undefined) return { kind: "none-yet", isFailing };
    // Without a leader, the members that do not answer may have later writes.
    const isCurrent = loss !== undefined && index >= speaker.appliedIndex;
    return { kind: "saved", ageMs, isCurrent, isFailing };
  }
  const settings = formingStatuses(update).flatMap(({ recovery }) => recovery ?? []);
  if (settings.some(({ hasBackupTarget }) => hasBackupTarget)) return { kind: "unknown" };
  return { kind: settings.length > 0 || loss !== undefined ? "no-target" : "unknown" };
}

function totalCost(update: GroupUpdate, verdict: Verdict, noun: string): Cost {
  const backups = backupsOf(update, verdict);
  const isOne = update.members.length === 1;
  const settings = formingStatuses(update).flatMap(({ recovery }) => recovery ?? []);
  const isLocal = settings.some((each) => each.isLocal);
  const who = isOne
    ? `the ${noun} is lost with its disk`
    : `all ${noun}s are lost with their disks`;
  const condition = `If ${isLocal ? "the data directory is lost" : who}`;
  const same = isOne || isLocal ? "the same data directory" : "the same data directories";
  const restart = `A restart with ${same} loses nothing.`;
  switch (backups?.kind) {
    case undefined:
      return {
        tone: "muted",
        text: `${condition}, only a snapshot that you have saved yourself is left.`,
        notes: [isOne && update.hasStore !== false ? inMemory : restart],
      };
    case "unknown":
      return {
        tone: "muted",
        text: `${condition}, only a backup is left, and no leader has said whether there is one.`,
        notes: [restart],
      };
    case "no-target":
    case "none-yet": {
      const yet = backups.kind === "none-yet" ? " yet" : "";
      const text = `${condition}, all data is lost, since there is no backup${yet}.`;
      return { tone: "warning", text, notes: [restart] };
    }
    case "saved": {
      const isSure = settings.length > 0 && settings.every((each) => each.mayFound);
      const needsOrder = settings.some(waitsForOrder);
      const from = `from the backup of ${ageInWords(backups.ageMs)} ago`;
      return {
        tone: backups.isFailing ? "warning" : "good",
        text: `${condition}, the group ${isSure && !needsOrder ? "restarts" : "can restart"} ${from}.`,
        notes: [
          backups.isCurrent ? "That backup has every write." : "Later writes would be lost.",
          ...(isSure ? [] : ["QUORATE_MAY_FOUND, or the option mayFound, must allow a new group."]),
          ...(needsOrder
            ? [`Unless the shutdown was graceful, run ${continueCommand} in a new ${noun}.`]
            : []),
        ],
      };
    }
  }
}

/** Whether only a person may replace a group that was killed. Earlier versions report no `onLoss` here. */
function waitsForOrder({
  isLocal,
  onLoss,
  dataDirLasts,
}: NonNullable<FormingStatus["recovery"]>): boolean {
  return !isLocal && (onLoss === "stop" || (onLoss === "auto" && dataDirLasts));
}

/** The age of a backup, which nobody needs to know to less than a second. */
export function ageInWords(ageMs: number): string {
  return duration(1000 * Math.max(1, Math.round(ageMs / 1000)));
}
