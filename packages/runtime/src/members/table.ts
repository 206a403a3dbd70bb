import {
  applyConfChange,
  ascending,
  assert,
  type ConfChange,
  type ConfState,
  confStateAfter,
  decodeConfChange,
  type Entry,
  type LogIndex,
  membersOf,
  type NodeId,
  RaftError,
} from "@quorate/core";
import {
  decodeMembers,
  decodeMembersDelta,
  encodeMembersDelta,
  type Member,
  type MembersDelta,
  type MemberTable,
} from "@quorate/wire";
import type { Peer } from "../api/ports.ts";

/**
 * What a group knows about its members, apart from who votes: a plain value that is derived from the log,
 * like the configuration, and is part of snapshots.
 *
 * The context of every configuration change is the whole table as the leader has it at that time. So a
 * single change tells a node that joins with an empty disk everything it needs to know. A context removes
 * nobody: a node that leaves the configuration becomes a tombstone by leaving, at that very entry. But a
 * context proves that the leader that wrote it had applied the removal. Every node that holds such an entry
 * therefore knows that the removal is committed, since it got the entry from a node that knew. Once the
 * entry itself is committed, a majority knows, and the removed node is no longer needed; until then it is
 * *leaving*.
 */

/** The members of a group, and what it knows about them, at one log index. */
export interface Membership {
  readonly confState: ConfState;
  /** Invariant: all of `table.members` are members of `confState`. */
  readonly table: MemberTable;
}

/** The table of a group that knows nothing about its members. */
export const emptyMemberTable: MemberTable = { members: [], removed: [], leaving: [] };

/** The table of a group that starts with the nodes of `addresses`. An empty address means unknown. */
export function newMemberTable(addresses: Iterable<readonly [NodeId, string]>): MemberTable {
  const set = Array.from(addresses, ([id, address]) => newMember(id, address));
  return applyMembersDelta(emptyMemberTable, { set, removed: [] });
}

/** A member whose incarnation is not known yet. */
export function newMember(id: NodeId, address: string, priority = 0): Member {
  return { id, address, incarnation: undefined, priority };
}

/** What `table` says about `id`, or undefined. */
export function memberOf(table: MemberTable, id: NodeId): Member | undefined {
  return table.members.find((member) => member.id === id);
}

/** Whether `id` is a former member. Its id can never be used again. */
export function isRemoved(table: MemberTable, id: NodeId): boolean {
  return table.removed.includes(id);
}

/** The incarnation by which `id` is known, or undefined until the group has learned it. */
export function incarnationOf(table: MemberTable, id: NodeId): Uint8Array | undefined {
  return memberOf(table, id)?.incarnation;
}

/**
 * The table after applying `delta`. Removed nodes stay removed, whatever `delta` sets; nodes that it removes
 * are gone.
 */
export function applyMembersDelta(table: MemberTable, delta: MembersDelta): MemberTable {
  const removed = ascending([...table.removed, ...delta.removed]);
  const members = new Map<NodeId, Member>();
  for (const member of [...table.members, ...delta.set]) {
    if (!removed.includes(member.id)) members.set(member.id, member);
  }
  return {
    members: [...members.values()].sort((a, b) => a.id - b.id),
    removed,
    leaving: table.leaving.filter(({ id }) => !delta.removed.includes(id)),
    origin: delta.origin ?? table.origin,
    // A change that was planned before a restore repeats the earlier index.
    restoredIndex: Math.max(delta.restoredIndex ?? 0, table.restoredIndex ?? 0) || undefined,
    lease: delta.lease ?? table.lease,
  };
}

/** The table after the nodes `ids` have left the configuration: they are removed, and leaving. */
function afterLeaving(table: MemberTable, ids: readonly NodeId[]): MemberTable {
  const left = ids.map((id) => memberOf(table, id) ?? newMember(id, ""));
  return {
    ...applyMembersDelta(table, { set: [], removed: ids }),
    leaving: [...table.leaving, ...left].sort((a, b) => a.id - b.id),
  };
}

/** How many removed ids a group remembers that gives them out in order. */
const removedCountMax = 32;

/** `membership` with only the highest of its removed ids, and those that are still leaving. */
export function withFewRemoved({ confState, table }: Membership): Membership {
  const oldest = table.removed.at(-removedCountMax) ?? 0;
  const isKept = (id: NodeId): boolean =>
    id >= oldest || table.leaving.some((member) => member.id === id);
  return { confState, table: { ...table, removed: table.removed.filter(isKept) } };
}

/**
 * The context for a change that makes the group know its members as in `table`. The table's lease record is
 * not repeated, since a change that was planned earlier must not undo a later one. `lease` replaces it.
 */
export function contextOf(table: MemberTable, lease?: Uint8Array): Uint8Array {
  const { members: set, removed, origin, restoredIndex } = table;
  return encodeMembersDelta({ set, removed, origin, restoredIndex, lease });
}

/**
 * The membership after applying the `conf-change` entry with `data` at `index` to `before`. Throws
 * `malformed` or `invalid_change` for an entry that no leader of this group can have appended.
 */
export function membershipAfter(
  before: Membership,
  data: Uint8Array,
  index?: LogIndex,
): Membership {
  const { context } = decodeConfChange(data).change;
  return membershipIn(before, confStateAfter(before.confState, data, index), context);
}

/**
 * The membership after applying `change` to `before`. Throws `invalid_change` if the change is not possible.
 */
export function membershipChanged(before: Membership, change: ConfChange): Membership {
  return membershipIn(before, applyConfChange(before.confState, change), change.context);
}

/** The membership after `before`, given the configuration `confState` and the `context` of the change. */
function membershipIn(before: Membership, confState: ConfState, context: Uint8Array): Membership {
  const told = applyMembersDelta(before.table, deltaOf(context));
  const present = new Set(membersOf(confState));
  const known = ascending([...membersOf(before.confState), ...told.members.map(({ id }) => id)]);
  const left = known.filter((id) => !present.has(id) && !isRemoved(told, id));
  const table = afterLeaving(told, left);
  assert(
    table.members.every(({ id }) => present.has(id)),
    "I15: the table has only members of the configuration",
  );
  assert(
    before.table.removed.every((id) => isRemoved(table, id)),
    "no change brings a removed node back",
  );
  return { confState, table };
}

/**
 * Returns the membership at `endIndex`, by applying the changes in `entries` to `start`, which is
 * the membership at `startIndex`.
 */
export function foldMembership(
  start: Membership,
  startIndex: LogIndex,
  entries: Iterable<Entry>,
  endIndex: LogIndex,
): Membership {
  let membership = start;
  for (const { kind, index, data } of entries) {
    if (kind !== "conf-change" || index <= startIndex || index > endIndex) continue;
    membership = membershipAfter(membership, data, index);
  }
  return membership;
}

/** What `context` says about members: nothing, if another implementation wrote something else there. */
function deltaOf(context: Uint8Array): MembersDelta {
  try {
    return decodeMembersDelta(context);
  } catch (error) {
    if (error instanceof RaftError && error.code === "malformed") return { set: [], removed: [] };
    throw error;
  }
}

/** The membership in a snapshot: its configuration, and its encoded table. Throws `malformed`. */
export function restoredMembership(confState: ConfState, members: Uint8Array): Membership {
  return { confState, table: decodeMembers(members) };
}

/** Members and nodes that are leaving, apart from `self`, in the form that the network needs. */
export function peersOf({ confState, table }: Membership, self: NodeId): Peer[] {
  const members = membersOf(confState).map((id) => memberOf(table, id) ?? newMember(id, ""));
  return [...members, ...table.leaving]
    .filter(({ id }) => id !== self)
    .map(({ id, address, incarnation }) => ({ id, address, incarnation }));
}

/** Removed nodes that are no longer needed, in the form that the network needs. */
export function goneOf({ removed, leaving }: MemberTable): NodeId[] {
  return removed.filter((id) => !leaving.some((member) => member.id === id));
}
