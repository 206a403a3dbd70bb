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

/** A number that tells this group from those before a restore, and from groups of another origin. */
export function epochOf(admin: Admin): Revision {
  return restoreOf(admin)?.revision ?? 0;
}

/** Whether this is the bump with which a group that forms itself begins. It has lost nothing of its own. */
export function isFounding({ index, keptRevision, grantCount }: Restore): boolean {
  return index === 1 && keptRevision === 1 && grantCount === 0;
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

/** The restores up to this index have had their bump, or go without one. */
export function settledIndexOf(admin: Admin): LogIndex {
  return Math.max(restoreOf(admin)?.index ?? 0, Number(admin.notes.get(skippedName)) || 0);
}
