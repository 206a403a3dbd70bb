// Instances that have all lost their data found a group just as they do at a first start. Only something that
// outlives them can tell the two apart: a backup target, or the directory of a local group.
import { presented, RaftError } from "@quorate/core";
import { type FormingEvent, shortOrigin, span } from "@quorate/runtime";

/** What a founder of an empty group knows about the groups before it. */
export type Past =
  /** Nothing outlives the instances, so an earlier group would have left no trace. */
  | "unknown"
  /** The directory of a local group has no log. */
  | "empty-directory"
  /** No group has ever used the backup target. */
  | "unused-target"
  /** A group has claimed the backup target, and has ended before its first backup. */
  | "used-target"
  /** There is a backup target, and the proposer tells what it shows. */
  | "left-to-proposer";

type Founded = FormingEvent & { readonly kind: "founded" };

/**
 * Returns what a founder says about `event`. The `onError` of every founder gets `log_lost` even for what
 * looks like a first start, since a new directory or a changed backup target looks the same.
 */
export function foundingWarning(event: Founded, past: Past): RaftError {
  const founded = `this instance has founded the group ${shortOrigin(event.origin)}`;
  if (event.backup !== undefined) return restoredWarning(founded, event.backup);
  const empty = `${founded} with an empty store`;
  switch (past) {
    case "empty-directory":
    case "unused-target":
    case "left-to-proposer":
      // The proposer, which has the first id, greets for the group.
      return presented(lost(empty), { isEcho: event.id !== 1, isNews: true });
    case "used-target":
      return lost(
        `${empty}. An earlier group has used the same backup target, but ended before it saved its ` +
          "first backup. If that group had stored anything, that data is lost",
      );
    case "unknown":
      return lost(
        `${empty}. If this is the first deploy, all is well. Otherwise all earlier instances were gone ` +
          "at the same time, and their data is lost. Set QUORATE_BACKUP or the option backup to keep " +
          "the data in that case",
      );
  }
}

function restoredWarning(
  founded: string,
  { name, ageMs }: NonNullable<Founded["backup"]>,
): RaftError {
  if (ageMs === undefined) {
    return lost(
      `${founded} from the snapshot ${name} in the backup target. The group has the data of that ` +
        "snapshot, and nothing that was written after it",
    );
  }
  return lost(
    `no earlier instance was left, so ${founded} from a backup that is ${span(ageMs)} old (${name}). ` +
      "Any writes after that backup are lost. There are none if the last instance saved this backup as it " +
      "shut down",
  );
}

function lost(reason: string): RaftError {
  return new RaftError("log_lost", reason);
}
