import { type ConfState, type LogIndex, membersOf, type NodeId, none } from "@quorate/core";
import type { MembersView, MemberView } from "../api/members-view.ts";
import { isOfWitness } from "../network/incarnation.ts";
import { type Membership, memberOf } from "./table.ts";

/** The view of `membership` at `index`. */
export function viewOf({ confState, table }: Membership, index: LogIndex): MembersView {
  const members = membersOf(confState).map((id): MemberView => {
    const { address = "", priority = 0, incarnation } = memberOf(table, id) ?? {};
    const member = { id, role: roleOf(confState, id), address, priority, incarnation };
    return isOfWitness(incarnation) ? { ...member, isWitness: true } : member;
  });
  return { index, confState, members, removed: table.removed };
}

function roleOf({ voters, learners }: ConfState, id: NodeId): MemberView["role"] {
  if (voters.includes(id)) return "voter";
  return learners.includes(id) ? "learner" : "outgoing";
}

/**
 * Whether two memberships look the same to somebody who changes members. Differences in who is leaving, and
 * in which logs members were found to have, do not count.
 */
export function looksAlike(one: Membership, other: Membership): boolean {
  return summaryOf(one) === summaryOf(other);
}

function summaryOf(membership: Membership): string {
  const { confState, members, removed } = viewOf(membership, none);
  const facts = members.map(({ id, address, priority }) => [id, address, priority]);
  return JSON.stringify([confState, facts, removed]);
}
