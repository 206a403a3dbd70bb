import { type NodeId, none } from "@quorate/core";
import { generationOf, type GroupId, hostOf } from "../api/ids.ts";

/** What a program asks for under one name: a group, or shards. */
export interface GroupSpec {
  readonly name: string;
  /** How many shards there are; 0 for a single group. */
  readonly count: number;
  readonly copies: number;
  /** The hosts that the program has chosen; empty if it leaves that to placement. */
  readonly hosts: readonly NodeId[];
}

/** A name that is in use. Its groups have consecutive ids. */
export interface NameRecord extends GroupSpec {
  readonly first: GroupId;
}

/**
 * One copy of a group.
 *
 *     new ──its host has created its log──► ready ──its host misses that log──► lost
 *
 * A copy takes part in its group only once it is ready, and gets a log only while it is new. The copy of a
 * retired name becomes lost when its host has closed it and deleted its log.
 */
export interface CopyRecord {
  readonly node: NodeId;
  readonly state: "new" | "ready" | "lost";
}

/** A change of a group's members. `from` is `none` if the group grows, and `to` if it shrinks. */
export interface Move {
  readonly from: NodeId;
  readonly to: NodeId;
  /** Whether `to` is to go again, unless it has a vote already. */
  readonly isCancelled: boolean;
}

/** One group. A change replaces the record. */
export interface GroupRecord {
  readonly id: GroupId;
  readonly named: NameRecord;
  /**
   * The generation of the next copy. It counts the placements and the moves so far, and so names the last.
   */
  readonly generation: number;
  /** The first voters; empty until the group is placed. */
  readonly founders: readonly NodeId[];
  /** Whether a majority of these has been ready. Until then, the group can have decided nothing. */
  readonly hasBegun: boolean;
  /** Oldest first, with both ends of the move. */
  readonly copies: readonly CopyRecord[];
  readonly move: Move | undefined;
  /** The host that should lead. */
  readonly leader: NodeId;
  /** The hosts that cannot run a copy, as they say themselves. It also holds the `retirementSignature`. */
  readonly declined: readonly NodeId[];
}

/** Why a host takes no copies. For one that is `leaving`, a group may shrink. */
export type Drain = "drained" | "leaving";

/** The call that is restoring a name. Until it has finished, no program gets the groups of that name. */
export interface Restore {
  /** The host that has the call, and sends the states. */
  readonly host: NodeId;
  /** A random number, by which that host knows its call. */
  readonly token: number;
}

/** Which groups exist, and where their copies are to be. */
export interface CatalogState {
  nextId: GroupId;
  /** In the order of their creation, as are the groups. */
  readonly names: Map<string, NameRecord>;
  readonly groups: Map<GroupId, GroupRecord>;
  readonly drains: Map<NodeId, Drain>;
  /** The names that are being restored, by the ids of their first groups. */
  readonly restores: Map<GroupId, Restore>;
}

/** The longest name, in bytes of UTF-8. */
export const nameBytesMax = 255;
/** The most shards of one name. */
export const shardCountMax = 10_000;
/** The most copies of one group. */
export const copyCountMax = 9;

/** A catalog without groups. */
export function newCatalogState(): CatalogState {
  return { nextId: 1, names: new Map(), groups: new Map(), drains: new Map(), restores: new Map() };
}

/** The ids of the groups of a name. */
export function groupIdsOf({ first, count }: NameRecord): GroupId[] {
  return Array.from({ length: Math.max(1, count) }, (_, shard) => first + shard);
}

/** What people call a group: its name, or that of its shards and its number. */
export function nameOf({ id, named }: GroupRecord): string {
  return named.count === 0 ? named.name : `${named.name}/${id - named.first}`;
}

/** The hosts that hold a copy, or are getting one, ascending. */
export function hostsOf({ copies }: GroupRecord): NodeId[] {
  return [...new Set(copies.map(({ node }) => hostOf(node)))].sort((a, b) => a - b);
}

/** The hosts whose copies vote, or did before the move. */
export function votersOf({ copies, move }: GroupRecord): NodeId[] {
  return copies.filter(({ node }) => node !== move?.to).map(({ node }) => hostOf(node));
}

/** The copy of `host`. It has two while a lost one is replaced: this is the newer. */
export function copyOn({ copies }: GroupRecord, host: NodeId): CopyRecord | undefined {
  return copies.findLast(({ node }) => hostOf(node) === host);
}

/** The copies that the group will have after its move. */
export function stayingOf({ copies, move }: GroupRecord): readonly CopyRecord[] {
  if (move === undefined) return copies;
  const leaving = move.isCancelled ? move.to : move.from;
  return leaving === none ? copies : copies.filter(({ node }) => node !== leaving);
}

/** Whether `state` has yet to give out the id `node` in the group `id`, or the id of that group. */
export function isAhead(state: CatalogState, id: GroupId, node: NodeId): boolean {
  const group = state.groups.get(id);
  return group === undefined ? id >= state.nextId : generationOf(node) >= group.generation;
}

/**
 * Whether the copy `node` has been, and is no more. This never changes again, so it holds however old the
 * state is; of a copy from the future, it is false.
 */
export function isGone(state: CatalogState, id: GroupId, node: NodeId): boolean {
  const group = state.groups.get(id);
  if (group === undefined) return id < state.nextId;
  return generationOf(node) < group.generation && group.copies.every((copy) => copy.node !== node);
}
