import { isSafe, type NodeId, none, RaftError, shown, shownForNumber } from "@quorate/core";
import { addressFlaw, priorityMax } from "@quorate/wire";

/** A node that is to become a member. */
export interface NewMember {
  /** An id that no node of the group has ever had; at least 1. */
  readonly id: NodeId;
  /**
   * The address at which the other members can reach the node, in the network's notation. It has at
   * most 255 bytes, and is empty if unknown.
   */
  readonly address: string;
  /**
   * The node's priority for becoming leader: an integer from 0 to 1000, where higher is preferred.
   *
   * @default 0, or the priority of the node that it replaces
   */
  readonly priority?: number | undefined;
}

/** An existing member by its id, or a new one. */
export type MemberOrNew = NodeId | NewMember;

/**
 * A desired change to the members of a group. A wish describes the result, and it is not an error
 * if that result already holds. So a wish can be repeated when its outcome is unknown. The exception is
 * a finished `replace` of a learner, which fails with `invalid_change` and changes nothing.
 */
export type MemberWish =
  /**
   * Adds a member: as a `voter` (the default), which starts as a learner, or as a `learner`. An existing
   * learner that is to be a voter is promoted.
   */
  | ({ readonly kind: "add"; readonly as?: "voter" | "learner" | undefined } & NewMember)
  /** Removes a member, for good. */
  | { readonly kind: "remove"; readonly id: NodeId }
  /** Makes a learner a voter. */
  | { readonly kind: "promote"; readonly id: NodeId }
  /** Makes a voter a learner. */
  | { readonly kind: "demote"; readonly id: NodeId }
  /** Replaces `id` with `by` in one change, for example after losing a disk. */
  | { readonly kind: "replace"; readonly id: NodeId; readonly by: NewMember }
  /** Makes these the only members: any that are not named are removed. */
  | {
      readonly kind: "set";
      readonly voters: readonly MemberOrNew[];
      /** The learners that the group should have. @default none */
      readonly learners?: readonly MemberOrNew[] | undefined;
    }
  /** Changes a member's address or priority. What is left out stays as it is. */
  | {
      readonly kind: "update";
      readonly id: NodeId;
      readonly address?: string | undefined;
      readonly priority?: number | undefined;
    };

/** The kinds of wishes. Between nodes, each is sent as its position in this list plus one. */
export const wishKinds: readonly MemberWish["kind"][] = [
  "add",
  "remove",
  "promote",
  "demote",
  "replace",
  "set",
  "update",
];

/** The id that `member` stands for. */
export function idOf(member: MemberOrNew): NodeId {
  return typeof member === "number" ? member : member.id;
}

/** Throws `invalid_argument` if `wish`, which may come from JavaScript or the network, is malformed. */
export function validateWish(wish: MemberWish): void {
  if (typeof wish !== "object" || wish === null) refuse("a wish is an object");
  switch (wish.kind) {
    case "add":
      if (wish.as !== undefined && wish.as !== "voter" && wish.as !== "learner") {
        refuse(`as must be "voter" or "learner": got ${shown(wish.as)}`);
      }
      checkNewMember(wish);
      break;
    case "remove":
    case "promote":
    case "demote":
      checkId(wish.id);
      break;
    case "replace":
      checkId(wish.id);
      checkNewMember(wish.by);
      break;
    case "set":
      checkMembers("voters", wish.voters);
      checkMembers("learners", wish.learners ?? []);
      break;
    case "update":
      checkId(wish.id);
      if (wish.address !== undefined) checkAddress(wish.address);
      checkPriority(wish.priority);
      break;
    default:
      refuse("there is no such wish");
  }
}

function checkMembers(name: string, members: readonly MemberOrNew[]): void {
  if (!isList(members)) refuse(`${name} must be a list`);
  for (const member of members) {
    if (typeof member === "number") checkId(member);
    else checkNewMember(member);
  }
}

/** Whether `list`, which may come from JavaScript, has the type that it should have. */
function isList(list: unknown): boolean {
  return Array.isArray(list);
}

function checkNewMember(member: NewMember): void {
  if (typeof member !== "object" || member === null) refuse("a new member is an id and an address");
  checkId(member.id);
  checkAddress(member.address);
  checkPriority(member.priority);
}

function checkId(id: NodeId): void {
  if (isSafe(id) && id !== none) return;
  refuse(`an id must be an integer of at least 1: got ${shownForNumber(id)}`);
}

function checkAddress(address: string): void {
  const problem = address === "" ? undefined : addressFlaw(address);
  if (problem !== undefined) refuse(`an address ${problem}`);
}

function checkPriority(priority: number | undefined): void {
  if (priority === undefined || (isSafe(priority) && priority <= priorityMax)) return;
  refuse(`a priority must be an integer from 0 to ${priorityMax}: got ${shownForNumber(priority)}`);
}

function refuse(message: string): never {
  throw new RaftError("invalid_argument", message);
}
