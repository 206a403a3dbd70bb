import { type ConfState, isMember, type NodeId, RaftError } from "@quorate/core";
import type { Member } from "@quorate/wire";
import { isRemoved, type Membership, memberOf, newMember } from "./table.ts";
import {
  idOf,
  type MemberOrNew,
  type MemberWish,
  type NewMember,
  validateWish,
} from "../api/member-wish.ts";

/** The result that a wish asks for, however it is reached. */
export interface Goal {
  readonly voters: ReadonlySet<NodeId>;
  readonly learners: ReadonlySet<NodeId>;
  /** What the group must learn about its members, ordered by id: only what the table does not say already. */
  readonly set: readonly Member[];
}

/**
 * The result that `wish` asks for, starting from `membership`, which is not joint. Throws `invalid_change`
 * if it is impossible, and `invalid_argument` if the wish is malformed.
 */
export function goalOf(membership: Membership, wish: MemberWish): Goal {
  validateWish(wish);
  const { confState } = membership;
  switch (wish.kind) {
    case "add":
      return afterAdd(membership, wish, wish.as ?? "voter");
    case "remove":
      if (isRemoved(membership.table, wish.id)) return asItIs(confState);
      checkMember(membership, wish.id);
      return moved(membership, { out: wish.id });
    case "promote":
      checkMember(membership, wish.id);
      return moved(membership, { voter: wish.id });
    case "demote":
      checkMember(membership, wish.id);
      return moved(membership, { learner: wish.id });
    case "replace":
      return afterReplace(membership, wish.id, wish.by);
    case "set":
      return afterSet(membership, wish.voters, wish.learners ?? []);
    case "update":
      return afterUpdate(membership, wish);
  }
}

function afterAdd(membership: Membership, member: NewMember, as: "voter" | "learner"): Goal {
  const { id } = member;
  const set = newcomer(membership, member, new Set());
  if (as === "voter") return moved(membership, { voter: id }, set);
  if (membership.confState.voters.includes(id)) {
    throw invalid(`node ${id} is already a voter: demote it to make it a learner`);
  }
  return moved(membership, { learner: id }, set);
}

function afterReplace(membership: Membership, id: NodeId, by: NewMember): Goal {
  const { confState, table } = membership;
  if (by.id === id) throw invalid(`node ${id} cannot replace itself: ${remedy}`);
  if (isRemoved(table, id)) {
    if (confState.voters.includes(by.id)) return asItIs(confState);
    // The group does not remember whether a removed node had a vote.
    const advice = isMember(confState, by.id)
      ? `and node ${by.id} is a learner: if it is to vote, promote it`
      : `so add node ${by.id} instead`;
    throw invalid(`node ${id}, which is to be replaced, was already removed, ${advice}`);
  }
  if (!isMember(confState, id)) {
    throw invalid(`node ${id}, which is to be replaced, is not a member`);
  }
  if (confState.voters.includes(by.id)) {
    throw invalid(`node ${by.id} is already a voter: remove node ${id} instead`);
  }
  // A learner that has a priority of its own keeps it.
  const own = memberOf(table, by.id)?.priority ?? 0;
  const priority = by.priority ?? (own > 0 ? own : memberOf(table, id)?.priority);
  const set = newcomer(membership, { ...by, priority }, new Set([id]));
  return confState.voters.includes(id)
    ? moved(membership, { voter: by.id, out: id }, set)
    : moved(membership, { learner: by.id, out: id }, set);
}

function afterSet(
  membership: Membership,
  voters: readonly MemberOrNew[],
  learners: readonly MemberOrNew[],
): Goal {
  const named = [...voters, ...learners];
  const staying = new Set(named.map(idOf));
  if (staying.size < named.length) throw invalid("a node is named twice");
  if (voters.length === 0) throw invalid("no voter would be left");
  const going = new Set(
    [...membership.confState.voters, ...membership.confState.learners].filter(
      (id) => !staying.has(id),
    ),
  );
  const set: Member[] = [];
  for (const member of named) {
    if (typeof member === "number") checkMember(membership, member);
    else set.push(...newcomer(membership, member, going, set));
  }
  return {
    voters: new Set(voters.map(idOf)),
    learners: new Set(learners.map(idOf)),
    set: set.sort((a, b) => a.id - b.id),
  };
}

function afterUpdate(membership: Membership, wish: MemberWish & { readonly kind: "update" }): Goal {
  const { id } = wish;
  checkMember(membership, id);
  const before = memberOf(membership.table, id) ?? newMember(id, "");
  const address = wish.address ?? before.address;
  const priority = wish.priority ?? before.priority;
  if (address === before.address && priority === before.priority) {
    return asItIs(membership.confState);
  }
  // A member that keeps its address may share it with the one that it will replace.
  if (address !== before.address) checkAddress(membership, id, address, new Set());
  return { ...asItIs(membership.confState), set: [{ ...before, address, priority }] };
}

/**
 * What the group must learn about `member`: of one that already is a member, only another priority. A new one
 * may take the address of one of `going`.
 */
function newcomer(
  membership: Membership,
  member: NewMember,
  going: ReadonlySet<NodeId>,
  others: readonly Member[] = [],
): Member[] {
  const { confState, table } = membership;
  const { id, address, priority } = member;
  checkNotRemoved(membership, id);
  if (isMember(confState, id)) {
    const known = memberOf(table, id) ?? newMember(id, "");
    if (address === known.address || address === "") {
      return priority === undefined || priority === known.priority ? [] : [{ ...known, priority }];
    }
    const where = known.address === "" ? "at an unknown address" : `at ${known.address}`;
    throw invalid(
      `node ${id} is already a member, ${where}: if it is the same node, ask with this address, or ` +
        "update it first; otherwise choose another id",
    );
  }
  checkAddress(membership, id, address, going, others);
  return [newMember(id, address, priority)];
}

const remedy = "its id cannot be used again for an empty disk, so choose a new one";

function checkNotRemoved({ table }: Membership, id: NodeId): void {
  if (isRemoved(table, id)) throw invalid(`node ${id} was removed: ${remedy}`);
}

function checkMember(membership: Membership, id: NodeId): void {
  checkNotRemoved(membership, id);
  if (!isMember(membership.confState, id)) throw invalid(`node ${id} is not a member`);
}

/** Only a member that is leaving may already have the address. */
function checkAddress(
  { table }: Membership,
  id: NodeId,
  address: string,
  going: ReadonlySet<NodeId>,
  others: readonly Member[] = [],
): void {
  if (address === "") return;
  const holder = [...table.members, ...others].find(
    (member) => member.address === address && member.id !== id && !going.has(member.id),
  );
  if (holder !== undefined) throw invalid(`node ${holder.id} is already at ${address}`);
}

function asItIs({ voters, learners }: ConfState): Goal {
  return { voters: new Set(voters), learners: new Set(learners), set: [] };
}

/** The goal with the named nodes in their new roles, and all others unchanged. */
function moved(
  { confState }: Membership,
  { voter, learner, out }: { voter?: NodeId; learner?: NodeId; out?: NodeId },
  set: readonly Member[] = [],
): Goal {
  const voters = new Set(confState.voters);
  const learners = new Set(confState.learners);
  for (const id of [voter, learner, out]) {
    if (id === undefined) continue;
    voters.delete(id);
    learners.delete(id);
  }
  if (voter !== undefined) voters.add(voter);
  if (learner !== undefined) learners.add(learner);
  if (voters.size === 0) throw invalid("no voter would be left");
  return { voters, learners, set };
}

function invalid(message: string): RaftError {
  return new RaftError("invalid_change", message);
}
