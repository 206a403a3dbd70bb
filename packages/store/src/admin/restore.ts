import type { LogIndex } from "@quorate/core";
import type { Admin, AdminChange } from "../model/admin.ts";
import type { Revision } from "../model/keys.ts";

// These are notes, and not fields of the state, so that a group which is held at format 2 can have them too.

const bumpedName = "restore/bumped";
const skippedName = "restore/skipped";

/** The latest restore or recovery after which the revision was bumped. */
export interface Restore {
  /** The last entry that was taken over from the old group. */
  readonly index: LogIndex;
  /** The revision before the bump, and after it. Any between them is of a write that was lost. */
  readonly keptRevision: Revision;
  readonly revision: Revision;
  /** The grants up to this one were made by the old group. */
  readonly grantCount: number;
}

/** Undefined for a store that was never restored. */
export function restoreOf({ notes }: Admin): Restore | undefined {
  const text = notes.get(bumpedName);
  if (text === undefined) return undefined;
  const [index = 0, keptRevision = 0, revision = 0, grantCount = 0] = text.split(" ").map(Number);
  return { index, keptRevision, revision, grantCount };
}

/** `admin` with a record of `restore`, whatever its size. */
export function withRestore(admin: Admin, restore: Restore): Admin {
  const text = [restore.index, restore.keptRevision, restore.revision, restore.grantCount].join(
    " ",
  );
  return { ...admin, notes: new Map(admin.notes).set(bumpedName, text) };
}

/** The change which records that the restore at `index` goes without a bump. Every version can apply it. */
export function skipOf(index: LogIndex): AdminChange {
  return { kind: "note", name: skippedName, text: String(index) };
}

/** Whether the restore at `index` has had its bump, or goes without one. */
export function isSettled(admin: Admin, index: LogIndex): boolean {
  return (restoreOf(admin)?.index ?? 0) >= index || Number(admin.notes.get(skippedName)) >= index;
}
