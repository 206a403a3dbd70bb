import type { NodeId } from "@quorate/core";
import type { MemberPlan } from "../api/member-plan.ts";
import { type Calls, methods } from "../calls/calls.ts";
import { decodeChanged, encodeChangeMembers } from "./codec.ts";
import { type MemberWish, type NewMember, validateWish } from "../api/member-wish.ts";
import type { Members } from "./members.ts";
import type { MembersView } from "../api/members-view.ts";
import type { ChangeOptions, ReplicaMembers } from "../api/replica.ts";
import { viewOf } from "./view.ts";
import { checkIfIndex } from "../options/call.ts";

/** The calls from which all others follow. */
export interface MembersSource extends Pick<ReplicaMembers, "list"> {
  plan(wish: MemberWish, options: Pick<ChangeOptions, "ifIndex">): MemberPlan;
  change(wish: MemberWish, options: ChangeOptions): Promise<MembersView>;
}

/** The membership calls of the replica with these components. `timeoutMs` is the default timeout of a change. */
export function membersCallsOf(members: Members, calls: Calls, timeoutMs: number): MembersCalls {
  return new MembersCalls({
    list: () => members.view(),
    plan: (wish, { ifIndex }) => members.plan(wish, ifIndex),
    change: async (wish, options) => {
      const { ifIndex, isTimeoutFixed } = options;
      const payload = encodeChangeMembers({ wish, ifIndex, isTimeoutFixed });
      const answer = await calls.submit(methods.changeMembers, payload, options, timeoutMs);
      const { membership, index } = decodeChanged(answer);
      return viewOf(membership, index);
    },
  });
}

/** The members of a group, as a replica offers them to its users. */
export class MembersCalls implements ReplicaMembers {
  readonly #source: MembersSource;

  constructor(source: MembersSource) {
    this.#source = source;
  }

  list(): MembersView {
    return this.#source.list();
  }

  plan(wish: MemberWish, options: Pick<ChangeOptions, "ifIndex"> = {}): MemberPlan {
    checkIfIndex(options);
    return this.#source.plan(wish, options);
  }

  add(member: Parameters<ReplicaMembers["add"]>[0], options?: ChangeOptions): Promise<MembersView> {
    return this.change({ ...member, kind: "add" }, options);
  }

  remove(id: NodeId, options?: ChangeOptions): Promise<MembersView> {
    return this.change({ kind: "remove", id }, options);
  }

  promote(id: NodeId, options?: ChangeOptions): Promise<MembersView> {
    return this.change({ kind: "promote", id }, options);
  }

  demote(id: NodeId, options?: ChangeOptions): Promise<MembersView> {
    return this.change({ kind: "demote", id }, options);
  }

  replace(id: NodeId, by: NewMember, options?: ChangeOptions): Promise<MembersView> {
    return this.change({ kind: "replace", id, by }, options);
  }

  set(
    members: Parameters<ReplicaMembers["set"]>[0],
    options?: ChangeOptions,
  ): Promise<MembersView> {
    return this.change({ ...members, kind: "set" }, options);
  }

  update(
    member: Parameters<ReplicaMembers["update"]>[0],
    options?: ChangeOptions,
  ): Promise<MembersView> {
    return this.change({ ...member, kind: "update" }, options);
  }

  async change(wish: MemberWish, options: ChangeOptions = {}): Promise<MembersView> {
    validateWish(wish);
    checkIfIndex(options);
    return this.#source.change(wish, options);
  }
}
