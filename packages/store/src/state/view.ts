import { RaftError } from "@quorate/core";
import { isFounding, restoreOf } from "../admin/restore.ts";
import type { Admin } from "../model/admin.ts";
import type { ByteString } from "../model/bytes.ts";
import { CompactedError } from "../model/compacted-error.ts";
import { type LeaseId, prefixRange, type Revision } from "../model/keys.ts";
import type { HistoryLimits } from "../model/limits.ts";
import type { Keyed } from "../tree/leaf.ts";
import type { Tree } from "../tree/tree.ts";
import type { TimeSlicer, Work } from "../tree/work.ts";
import type { HistoryView } from "./history.ts";
import type { ImplicitLeaseView } from "./implicit-leases.ts";
import type { Version } from "./version.ts";
import type { VersionsView } from "./versions.ts";

/** What the log says about a lease. */
export interface ReplicatedLease {
  readonly key: LeaseId;
  readonly ttlMs: number;
  /**
   * The number of this grant among all grants, which distinguishes the lease from an earlier one
   * with the same id.
   */
  readonly serial: number;
  /**
   * Whether no holder times the lease with its own clock, so that the time of day may be used to
   * end it.
   */
  readonly isUnheld?: boolean | undefined;
  readonly checkpoint?: Checkpoint | undefined;
}

/** All leases have these fields in this order, so that the trees see few shapes. */
export function newLease(
  { key, ttlMs, serial }: ReplicatedLease,
  isUnheld?: boolean,
  checkpoint?: Checkpoint,
): ReplicatedLease {
  return { key, ttlMs, serial, isUnheld, checkpoint };
}

/**
 * A record of how old a lease was at a moment that can be identified after all processes have
 * ended. A renewal removes the checkpoint.
 */
export interface Checkpoint {
  /** The lease had gone at least this many milliseconds without a grant or a renewal. */
  readonly ageMs: number;
  /** A time of day that no majority of the voters had passed when the checkpoint was made. */
  readonly wallMs: number;
  /**
   * The boot id of the leader's machine, whose uptime was `uptimeMs`. Both are 0 if the leader had
   * no `Uptime`.
   */
  readonly boot: number;
  readonly uptimeMs: number;
}

/** Gives the fields of `checkpoint` to a writer or a hash, in the order of the format. */
export function emitCheckpoint(
  { ageMs, wallMs, boot, uptimeMs }: Checkpoint,
  into: { number(value: number): unknown },
): void {
  for (const field of [ageMs, wallMs, boot, uptimeMs]) into.number(field);
}

/**
 * Turns a reading of the group's clock into the checkpoint of a lease that counts from `startMs`. The
 * reading is rounded up. If it is not later than that start, the checkpoint moves to the start.
 */
export function checkpointSince(startMs: number, reading: Checkpoint): Checkpoint {
  const ageMs = reading.ageMs - 1 - startMs;
  const moved = (ms: number): number => Math.min(ms + Math.max(0, -ageMs), Number.MAX_SAFE_INTEGER);
  const { wallMs, boot, uptimeMs } = reading;
  return { ageMs: Math.max(0, ageMs), wallMs: moved(wallMs), boot, uptimeMs: moved(uptimeMs) };
}

/** The format, counters and limits of the store's state. */
export interface StateHead {
  readonly format: number;
  readonly revision: Revision;
  /** The oldest revision that can be read or watched; 0 before the first compaction. */
  readonly compactedRevision: Revision;
  readonly grantCount: number;
  readonly limits: HistoryLimits;
}

type Readable<Item extends Keyed> = Pick<Tree<Item>, "get" | "walk" | "weight">;

/** A read-only view of the store's state. */
export interface View extends StateHead {
  /**
   * The newest version of each key. In the tree's summaries, a version's stamp is its revision, and
   * a tombstone has no weight. For some seconds after a large number of keys have expired at
   * once, the tree may still have their last versions, which reads of the store skip.
   */
  readonly keys: Readable<Version>;
  /** Says what the items of `keys` mean at a revision. @internal */
  readonly versions: VersionsView;
  /** All changes from `compactedRevision` on. */
  readonly history: HistoryView;
  readonly admin: Admin;
  readonly leases: Readable<ReplicatedLease>;
  /** Those of `leases` that were granted, or promoted from implicit ones. @internal */
  readonly granted: Readable<ReplicatedLease>;
  /** The others. @internal */
  readonly implicit: ImplicitLeaseView;
  /** The last reading of the group's clock, whose time is its `ageMs`. @internal */
  readonly clock: Checkpoint | undefined;
  /** How many windows were dropped before their end. @internal */
  readonly droppedCount: number;
  /**
   * One item for each key that has a granted lease. The item's key is the id of the lease followed by that
   * key.
   */
  readonly attachments: Readable<Keyed>;
}

/** What says which revisions a state still has. */
type Kept = Pick<View, "admin" | "compactedRevision">;

/** What `key` is now, if it exists. */
export function currentOf(view: View, key: ByteString): Version | undefined {
  return view.versions.at(view.keys.get(key), Infinity);
}

/** Throws unless `revision` can be read. */
export function checkRevision(view: View, revision: Revision): void {
  if (revision < view.compactedRevision || wasRestoredSince(view.admin, revision)) {
    throw compactedError(view, revision);
  }
  if (revision <= view.revision) return;
  throw new RaftError("future_revision", `the store is only at revision ${view.revision}`);
}

/** The error for `revision`, which is older than the history. */
export function compactedError(view: Kept, revision: Revision): CompactedError {
  return new CompactedError(oldestRevisionOf(view), wasRestoredSince(view.admin, revision));
}

/** Whether the history has all changes after `revision`. */
export function hasChangesAfter(view: Kept, revision: Revision): boolean {
  if (revision + 1 >= oldestRevisionOf(view)) return true;
  return revision + 1 >= view.compactedRevision && !wasRestoredSince(view.admin, revision);
}

/** From this revision on, all can be read. */
export function oldestRevisionOf(view: Kept): Revision {
  return Math.max(view.compactedRevision, restoreOf(view.admin)?.revision ?? 0);
}

/** Whether `revision` is one of an earlier group. */
function wasRestoredSince(admin: Admin, revision: Revision): boolean {
  const restore = restoreOf(admin);
  if (restore === undefined || revision >= restore.revision) return false;
  return !isFounding(restore) || revision > restore.keptRevision;
}

/** The position in the history of the first change at or after `revision`. */
export function positionOf({ history }: View, revision: Revision): number {
  let low = history.start;
  for (let high = history.end; low < high;) {
    const middle = Math.floor((low + high) / 2);
    if (history.revisionAt(middle) < revision) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** The keys that have the lease `id`, in order. */
export function* keysOfLease(view: View, id: LeaseId, slicer: TimeSlicer): Work<ByteString[]> {
  const implicit = view.implicit.get(id);
  if (implicit !== undefined) return [implicit.key];
  const keys: ByteString[] = [];
  for (const some of view.attachments.walk({ from: id, to: prefixRange(id).end })) {
    for (const { key } of some) keys.push(key.slice(id.length));
    if (slicer.spend(some.length / 2)) yield;
  }
  return keys;
}
