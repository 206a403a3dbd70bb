import {
  decodeConfState,
  emptyConfState,
  encodeConfState,
  joinChunks,
  type LogIndex,
  type NodeId,
  none,
  RaftError,
} from "@quorate/core";
import {
  decodeMembers,
  decodeRecord,
  encodeMembers,
  encodeMembersDelta,
  encodeRecord,
  type Member,
  type MemberTable,
} from "@quorate/wire";
import { emptyMemberTable, type Membership, memberOf, newMember } from "./table.ts";
import {
  idOf,
  type MemberOrNew,
  type MemberWish,
  type NewMember,
  wishKinds,
} from "../api/member-wish.ts";

/**
 * The encoding of the call that changes members, as protobuf messages:
 *
 *     message ChangeMembers {           message Changed {
 *       uint64 kind = 1;                  uint64 index = 1;
 *       uint64 id = 2;                    raftpb.ConfState confState = 2;
 *       uint64 flags = 3;                 MemberTable table = 3;
 *       MemberTable new = 4;            }
 *       uint64 ifIndex = 5;
 *       raftpb.ConfState set = 6;
 *     }
 *
 * `new` contains the new members, or the member to update; `set` contains the roles of all, ordered by id.
 */

/** A wish, and the configuration to which it applies. */
export interface ChangeMembers {
  readonly wish: MemberWish;
  /**
   * The index of the configuration for which the change is meant. The change is made only if that
   * is still the current one. Undefined for any configuration.
   */
  readonly ifIndex: LogIndex | undefined;
  /** @internal Whether the leader must not extend the timeout. */
  readonly isTimeoutFixed?: boolean | undefined;
  /** @internal Whether the change has already waited for a learner's restore, under an earlier leader. */
  readonly isResumed?: boolean;
}

/** Add the node as a learner. */
const asLearner = 1;
/** An address is given; otherwise it stays the same. */
const hasAddress = 2;
/** A priority is given; otherwise it stays the same, or is that of the replaced member. */
const hasPriority = 4;
/** The flags for `isTimeoutFixed` and `isResumed`, which versions up to 0.5.0 ignore. */
const fixedTimeout = 8;
const resumed = 16;

/** Encodes `change`, whose wish must be valid. Throws `invalid_change` as `goalOf` would. */
export function encodeChangeMembers(change: ChangeMembers): Uint8Array {
  const { wish, ifIndex } = change;
  let id: NodeId = none;
  let flags = 0;
  let news: readonly NewMember[] = [];
  let set: Uint8Array | undefined;
  switch (wish.kind) {
    case "add":
      flags = wish.as === "learner" ? asLearner : 0;
      news = [wish];
      break;
    case "remove":
    case "promote":
    case "demote":
      id = wish.id;
      break;
    case "replace":
      id = wish.id;
      flags = wish.by.priority === undefined ? 0 : hasPriority;
      news = [wish.by];
      break;
    case "set": {
      const { voters, learners = [] } = wish;
      const named = [...voters, ...learners];
      if (new Set(named.map(idOf)).size < named.length) {
        throw new RaftError("invalid_change", "a node is named twice");
      }
      if (voters.length === 0) throw new RaftError("invalid_change", "no voter would be left");
      news = named.filter((member) => typeof member !== "number");
      set = encodeConfState({
        ...emptyConfState,
        voters: voters.map(idOf),
        learners: learners.map(idOf),
      });
      break;
    }
    case "update":
      if (wish.address !== undefined) flags |= hasAddress;
      if (wish.priority !== undefined) flags |= hasPriority;
      news = [{ ...wish, address: wish.address ?? "" }];
      break;
  }
  if (change.isTimeoutFixed === true) flags |= fixedTimeout;
  if (change.isResumed === true) flags |= resumed;
  const members = news
    .map((member) => newMember(member.id, member.address, member.priority))
    .sort((a, b) => a.id - b.id);
  const table = encodeMembersDelta({ set: members, removed: [] });
  return joinChunks(
    encodeRecord([wishKinds.indexOf(wish.kind) + 1, id, flags, table, ifIndex, set]),
  );
}

/** Decodes a `ChangeMembers`, whose wish still has to be validated. Throws `malformed`. */
export function decodeChangeMembers(bytes: Uint8Array): ChangeMembers {
  const fields = decodeRecord(bytes, [
    "number",
    "number",
    "number",
    (reader) => decodeMembers(reader.bytes()),
    "number",
    (reader) => decodeConfState(reader.bytes()),
  ]);
  const [
    kind = 0,
    id = none,
    flags = 0,
    table = emptyMemberTable,
    ifIndex,
    roles = emptyConfState,
  ] = fields;
  return {
    wish: wishOf({ kind: wishKinds[kind - 1], id, flags, table, roles }),
    ifIndex,
    ...((flags & fixedTimeout) !== 0 && { isTimeoutFixed: true }),
    ...((flags & resumed) !== 0 && { isResumed: true }),
  };
}

interface Fields {
  readonly kind: MemberWish["kind"] | undefined;
  readonly id: NodeId;
  readonly flags: number;
  readonly table: MemberTable;
  readonly roles: { readonly voters: readonly NodeId[]; readonly learners: readonly NodeId[] };
}

function wishOf({ kind, id, flags, table, roles }: Fields): MemberWish {
  switch (kind) {
    case "add":
      return {
        kind,
        ...newMemberOf(theOne(table), true),
        as: (flags & asLearner) === 0 ? "voter" : "learner",
      };
    case "remove":
    case "promote":
    case "demote":
      return { kind, id };
    case "replace":
      return { kind, id, by: newMemberOf(theOne(table), (flags & hasPriority) !== 0) };
    case "set": {
      const named = (member: NodeId): MemberOrNew => {
        const found = memberOf(table, member);
        return found === undefined ? member : newMemberOf(found, true);
      };
      return { kind, voters: roles.voters.map(named), learners: roles.learners.map(named) };
    }
    case "update": {
      const member = theOne(table);
      return {
        kind,
        id: member.id,
        address: (flags & hasAddress) === 0 ? undefined : member.address,
        priority: (flags & hasPriority) === 0 ? undefined : member.priority,
      };
    }
    case undefined:
      throw new RaftError("malformed", "the kind of a change of members is unknown");
  }
}

function theOne({ members }: MemberTable): Member {
  const [member, ...others] = members;
  if (member !== undefined && others.length === 0) return member;
  throw new RaftError("malformed", `a change concerns one member, not ${members.length}`);
}

function newMemberOf({ id, address, priority }: Member, hasOwnPriority: boolean): NewMember {
  return { id, address, priority: hasOwnPriority ? priority : undefined };
}

/** A membership, and the log index that it reflects. */
export interface Changed {
  readonly membership: Membership;
  readonly index: LogIndex;
}

/** Encodes the answer: the membership after the change. */
export function encodeChanged({ membership, index }: Changed): Uint8Array {
  const { confState, table } = membership;
  return joinChunks(encodeRecord([index, encodeConfState(confState), encodeMembers(table)]));
}

/** Decodes a `Changed`. Throws `malformed`. */
export function decodeChanged(bytes: Uint8Array): Changed {
  const fields = decodeRecord(bytes, [
    "number",
    (reader) => decodeConfState(reader.bytes()),
    (reader) => decodeMembers(reader.bytes()),
  ]);
  const [index = none, confState = emptyConfState, table = emptyMemberTable] = fields;
  return { membership: { confState, table }, index };
}
