import { type LogIndex, RaftError } from "@quorate/core";
import type { Clock } from "@quorate/runtime";
import { adminBytes, isBlankAdmin, emitAdmin } from "../admin/fields.ts";
import { checkAdminChange } from "../admin/checks.ts";
import { type AccessRules, blankAdmin } from "../model/admin.ts";
import { endOfKeys, type KeyValue, type LeaseId, type Revision } from "../model/keys.ts";
import { adminBytesMax, type HistoryLimits } from "../model/limits.ts";
import { effortOf, type Version } from "../state/version.ts";
import type { View } from "../state/view.ts";
import { TimeSlicer, sorted, type Work } from "../tree/work.ts";
import { tags } from "./snapshot.ts";
import { Writer } from "./writer.ts";

/** The state of a key after one change. After a delete, `version` is 0. */
export type KeyVersion = Omit<KeyValue, "index">;

/**
 * The contents of a store, without what is specific to one group: log indexes, alarms and notes.
 */
export interface StoreContents {
  readonly revision: Revision;
  /** The oldest revision that can be read or watched; 0 before the first compaction. */
  readonly compactedRevision: Revision;
  readonly access: AccessRules;
  /** Yields the leases in batches, in the order of their ids. */
  leases(): AsyncIterable<readonly { readonly id: LeaseId; readonly ttlMs: number }[]>;
  /**
   * Yields the versions of keys in batches, in the order of their revisions. First come the keys
   * that were put before the compacted revision and were still unchanged at that revision, and then
   * all changes from that revision on.
   */
  versions(): AsyncIterable<readonly KeyVersion[]>;
}

/** The contents of a view. */
export interface ViewContents extends StoreContents {
  /** Whether a key that `version` has put was still the same at `revision`. */
  lasts(version: KeyVersion, revision: Revision): boolean;
}

const all = { from: "", to: endOfKeys };
/** How much work is done before yielding to the event loop, in about microseconds. */
const sliceEffort = 2000;
/** The size at which a chunk is handed out, in bytes. */
const chunkBytes = 64 * 1024;

/**
 * The contents of `view`, which are the same on all members. Making them and walking them yields to the event
 * loop now and then. Of older keys that share a revision, the lowest is first.
 */
export async function contentsOf(view: View, clock: Pick<Clock, "defer">): Promise<ViewContents> {
  const { revision, compactedRevision, history } = view;
  const slicer = new TimeSlicer(sliceEffort, clock);
  const old = await slicer.run(oldKeys(view, slicer));
  return {
    revision,
    compactedRevision,
    access: view.admin.access,
    async *leases() {
      for (const some of view.leases.walk(all)) {
        yield some.map(({ key: id, ttlMs }) => ({ id, ttlMs }));
        if (slicer.spend(4 * some.length)) await slicer.rest();
      }
    },
    async *versions() {
      let some: KeyValue[] = [];
      for (let place = 0; place < old.length + history.end - history.start; place++) {
        const version = old[place] ?? history.at(history.start + place - old.length).after;
        some.push(version.toEntry());
        if (!slicer.spend(2 * effortOf(version))) continue;
        yield some;
        some = [];
        await slicer.rest();
      }
      yield some;
    },
    lasts: ({ key, modRevision }, until) =>
      view.versions.at(view.keys.get(key), until, slicer)?.modRevision === modRevision,
  };
}

function* oldKeys(view: View, slicer: TimeSlicer): Work<Version[]> {
  const { compactedRevision } = view;
  const old: Version[] = [];
  for (const some of view.keys.walk(all)) {
    for (const newest of some) {
      const version = view.versions.at(newest, compactedRevision, slicer);
      if (version !== undefined && version.modRevision < compactedRevision) old.push(version);
    }
    if (slicer.spend(some.length / 4)) yield;
  }
  return yield* sorted(old, (one, other) => one.modRevision - other.modRevision, slicer);
}

/** The log index that stands for a revision from elsewhere. An index has 48 bits, a bumped revision more. */
export function indexFor(revision: Revision): LogIndex {
  return Math.min(revision, 2 ** 47);
}

/**
 * A snapshot of a store with `contents`, whose keys, values and leases must be within the limits. Its own
 * index must not be below `indexFor(contents.revision)`. Rejects with `too_large` or `invalid_argument` if
 * the store could not have the users and roles.
 */
export async function* encodeContents(
  contents: StoreContents,
  limits: HistoryLimits,
): AsyncGenerator<Uint8Array, undefined> {
  const { revision, compactedRevision, access } = contents;
  checkAccess(access);
  let grantCount = 0;
  for await (const some of contents.leases()) grantCount += some.length;
  const writer = new Writer().number(2).number(revision).number(compactedRevision);
  writer.number(grantCount).number(limits.countMax).number(limits.bytesMax);
  const admin = { ...blankAdmin, access };
  if (!isBlankAdmin(admin)) emitAdmin(admin, writer.number(tags.admin));
  let serial = 0;
  for await (const some of contents.leases()) {
    for (const { id, ttlMs } of some) {
      writer.number(tags.lease).lease(id).number(ttlMs).number(++serial);
    }
    if (writer.length >= chunkBytes) yield writer.take();
  }
  const keys = new Set<string>();
  for await (const some of contents.versions()) {
    for (const { key, value, createRevision, modRevision, version, lease } of some) {
      writer.number(modRevision < compactedRevision ? tags.key : tags.change);
      const index = indexFor(modRevision);
      writer.entry({ key, createRevision, modRevision, version, lease, index }, value);
      if (version > 0) keys.add(key);
      else keys.delete(key);
    }
    if (writer.length >= chunkBytes) yield writer.take();
  }
  yield writer.number(tags.end).number(keys.size).take();
}

/** Holds rules to what the changes that lead to them must be like. */
function checkAccess(access: AccessRules): void {
  if (adminBytes({ ...blankAdmin, access }) > adminBytesMax) {
    throw new RaftError("too_large", `users and roles take more than ${adminBytesMax} bytes`);
  }
  for (const [user, { passwordHash = "", roles }] of access.users) {
    checkAdminChange({ kind: "add-user", user, passwordHash });
    for (const role of roles) checkAdminChange({ kind: "grant-role", user, role });
  }
  for (const [role, permissions] of access.roles) {
    checkAdminChange({ kind: "add-role", role });
    // Older versions of etcd took permissions for no keys at all, which can still be taken away.
    for (const range of permissions) checkAdminChange({ kind: "forbid", role, range });
  }
}
