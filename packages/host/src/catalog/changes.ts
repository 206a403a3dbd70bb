import { assert, type NodeId, none, quorum, unreachable } from "@quorate/core";
import { type GroupId, hostOf, nodeIdOf } from "../api/ids.ts";
import { isRetired } from "./retirement.ts";
import {
  type CatalogState,
  copyOn,
  type CopyRecord,
  type Drain,
  groupIdsOf,
  type GroupRecord,
  type GroupSpec,
  type Restore,
} from "./state.ts";

/** The group that a change is meant for, and the generation that it must still have. */
interface Unchanged {
  readonly group: GroupId;
  readonly generation: number;
}

/** A change to one group. */
export type GroupChange =
  /** Gives a group that has not begun new founders. `leader` is one of `hosts`. */
  | ({
      readonly kind: "place";
      readonly hosts: readonly NodeId[];
      readonly leader: NodeId;
    } & Unchanged)
  /** Begins to move the copy `from` to the host `host`. One of them may be `none`. */
  | ({ readonly kind: "move"; readonly from: NodeId; readonly host: NodeId } & Unchanged)
  | ({ readonly kind: "cancel" } & Unchanged)
  /** The group has carried out the move, or has made sure that it never will. */
  | ({ readonly kind: "moved" | "undone" } & Unchanged)
  | { readonly kind: "ready" | "lost"; readonly group: GroupId; readonly node: NodeId }
  | {
      readonly kind: "lead" | "decline" | "accept";
      readonly group: GroupId;
      readonly host: NodeId;
    };

/**
 * A change to the catalog. One that does not fit the state has no effect, so it may be late or repeated. The
 * rules of placement are not here: they may differ between versions, and this must not.
 */
export type Change =
  | GroupChange
  | ({ readonly kind: "create" } & GroupSpec)
  /** Like `create`, for groups that begin with a state. The hosts in `declined` cannot run them. */
  | ({ readonly kind: "restore"; readonly declined: readonly NodeId[] } & GroupSpec & Restore)
  /** Ends the restore of the name whose first group is `group`. Only the first of these two has an effect. */
  | { readonly kind: "finish"; readonly group: GroupId }
  | { readonly kind: "abandon"; readonly group: GroupId }
  /** Frees the name whose first group is `group`, and forgets its groups. */
  | { readonly kind: "remove"; readonly group: GroupId }
  | { readonly kind: "drain"; readonly host: NodeId; readonly drain: Drain | undefined };

/** Applies `change`, and returns the groups that it has added, changed, retired or removed. */
export function applyChange(state: CatalogState, change: Change): readonly GroupId[] {
  if (change.kind === "create") return create(state, change);
  if (change.kind === "restore") return restore(state, change);
  if (change.kind === "finish") return finish(state, change.group);
  if (change.kind === "abandon") {
    return state.restores.has(change.group) ? remove(state, change.group) : [];
  }
  if (change.kind === "remove") return remove(state, change.group);
  if (change.kind === "drain") {
    if (change.drain === undefined) state.drains.delete(change.host);
    else state.drains.set(change.host, change.drain);
    return [];
  }
  const group = state.groups.get(change.group);
  if (group === undefined) return [];
  if ("generation" in change && change.generation !== group.generation) return [];
  const changed = changedGroup(state, group, change);
  if (changed === undefined) return [];
  assert(changed.generation >= group.generation, "the id of a copy is never given out again");
  assert(!group.hasBegun || changed.hasBegun, "a group that has begun stays so");
  assert(
    !group.hasBegun || changed.founders === group.founders,
    "a group that has begun keeps its founders",
  );
  const wasRetired = isRetired(state, group.named);
  state.groups.set(group.id, changed);
  return isRetired(state, group.named) === wasRetired ? [group.id] : groupIdsOf(group.named);
}

function create(
  state: CatalogState,
  { name, count, copies, hosts }: GroupSpec,
  declined: readonly NodeId[] = [],
): GroupId[] {
  if (state.names.has(name)) return [];
  const named = { name, count, copies, hosts, first: state.nextId };
  const ids = groupIdsOf(named);
  state.names.set(name, named);
  state.nextId += ids.length;
  for (const id of ids) {
    state.groups.set(id, {
      id,
      named,
      generation: 0,
      founders: [],
      hasBegun: false,
      copies: [],
      move: undefined,
      leader: none,
      declined,
    });
  }
  return ids;
}

function restore(state: CatalogState, change: Change & { kind: "restore" }): GroupId[] {
  const ids = create(state, change, change.declined);
  const [first] = ids;
  if (first !== undefined) state.restores.set(first, { host: change.host, token: change.token });
  return ids;
}

/** Every founder must have its log, since one that is still new would afterwards get an empty one. */
function finish(state: CatalogState, first: GroupId): GroupId[] {
  const named = state.groups.get(first)?.named;
  if (named === undefined || !state.restores.has(first)) return [];
  const ids = groupIdsOf(named);
  const isWhole = (group: GroupRecord | undefined): boolean =>
    group?.hasBegun === true && group.copies.every((copy) => copy.state === "ready");
  if (!ids.every((id) => isWhole(state.groups.get(id)))) return [];
  state.restores.delete(first);
  return ids;
}

function remove(state: CatalogState, first: GroupId): GroupId[] {
  const named = state.groups.get(first)?.named;
  if (named?.first !== first) return [];
  const ids = groupIdsOf(named);
  state.names.delete(named.name);
  state.restores.delete(first);
  for (const id of ids) state.groups.delete(id);
  return ids;
}

/** The record after `change`; undefined if it has no effect. */
function changedGroup(
  state: CatalogState,
  group: GroupRecord,
  change: GroupChange,
): GroupRecord | undefined {
  const { declined, move } = group;
  // A restore sends its state once, to the first founders.
  const isFixed = state.restores.has(group.named.first) && group.founders.length > 0;
  if (isFixed && (change.kind === "place" || change.kind === "move")) return undefined;
  switch (change.kind) {
    case "place":
      if (change.hosts.some((host) => state.drains.has(host))) return undefined;
      return group.hasBegun ? undefined : placed(group, change.hosts, change.leader);
    case "move":
      return state.drains.has(change.host) ? undefined : moving(group, change.from, change.host);
    case "cancel":
      if (move === undefined || move.to === none || move.isCancelled) return undefined;
      // The group hears of a copy only once it is ready.
      if (stateOf(group, move.to) === "new") return without(group, move.to);
      return { ...group, move: { ...move, isCancelled: true } };
    case "moved":
      return move && without(group, move.from);
    case "undone":
      return move?.isCancelled === true ? without(group, move.to) : undefined;
    case "ready":
      return stateOf(group, change.node) === "new" ? ready(group, change.node) : undefined;
    case "lost":
      if (stateOf(group, change.node) !== "ready") return undefined;
      return { ...group, copies: withState(group, change.node, "lost") };
    case "lead":
      if (group.leader === change.host || copyOn(group, change.host) === undefined) {
        return undefined;
      }
      return { ...group, leader: change.host };
    case "decline":
      if (declined.includes(change.host)) return undefined;
      return { ...group, declined: [...declined, change.host] };
    case "accept":
      if (!declined.includes(change.host)) return undefined;
      return { ...group, declined: declined.filter((host) => host !== change.host) };
    default:
      return unreachable(change);
  }
}

function placed(group: GroupRecord, hosts: readonly NodeId[], leader: NodeId): GroupRecord {
  const founders = hosts.map((host) => nodeIdOf(host, group.generation));
  const copies = founders.map((node): CopyRecord => ({ node, state: "new" }));
  return { ...group, generation: group.generation + 1, founders, copies, leader };
}

function moving(group: GroupRecord, from: NodeId, host: NodeId): GroupRecord | undefined {
  if (!group.hasBegun || group.move !== undefined) return undefined;
  if (from !== none && stateOf(group, from) === undefined) return undefined;
  const generation = group.generation + 1;
  if (host === none) {
    if (from === none || group.copies.length === 1) return undefined;
    return { ...group, generation, move: { from, to: none, isCancelled: false } };
  }
  const there = copyOn(group, host);
  if (there !== undefined && (there.node !== from || there.state !== "lost")) return undefined;
  const to = nodeIdOf(host, group.generation);
  const copies: CopyRecord[] = [...group.copies, { node: to, state: "new" }];
  return { ...group, generation, copies, move: { from, to, isCancelled: false } };
}

/** Ends the move without the copy `node`. If that should lead, the newest one does. */
function without(group: GroupRecord, node: NodeId): GroupRecord {
  const copies = group.copies.filter((copy) => copy.node !== node);
  const hosts = copies.map((copy) => hostOf(copy.node));
  const leader = hosts.includes(group.leader) ? group.leader : (hosts.at(-1) ?? none);
  return { ...group, copies, move: undefined, leader };
}

function ready(group: GroupRecord, node: NodeId): GroupRecord {
  const copies = withState(group, node, "ready");
  // One that is lost may have voted.
  const count = copies.filter(({ state }) => state !== "new").length;
  return { ...group, copies, hasBegun: group.hasBegun || count >= quorum(group.founders.length) };
}

function stateOf({ copies }: GroupRecord, node: NodeId): CopyRecord["state"] | undefined {
  return copies.find((copy) => copy.node === node)?.state;
}

function withState(
  { copies }: GroupRecord,
  node: NodeId,
  state: CopyRecord["state"],
): CopyRecord[] {
  return copies.map((copy) => (copy.node === node ? { node, state } : copy));
}
