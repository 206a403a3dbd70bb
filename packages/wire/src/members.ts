import { isSafe, type LogIndex, type NodeId, none, RaftError } from "@quorate/core";
import { ChunkWriter } from "./chunk-writer.ts";
import { incarnationBytes } from "./handshake.ts";
import { encodeOrigin, isAscending, type Origin, originProblem, readOrigin } from "./origin.ts";
import {
  malformed,
  prefixedBytes,
  ProtoReader,
  tagOf,
  varintBytes,
  wireBytes,
  wireVarint,
} from "./protobuf.ts";
import { decodeRecord, encodeRecord, textField } from "./record.ts";
import { addressBytesMax, addressFlaw, encodeUtf8 } from "./utf8.ts";

/** The highest priority of a member. */
export const priorityMax = 1000;

/** What a group knows about one of its members, besides whether it votes. */
export interface Member {
  /** The id of the member, at least 1. */
  readonly id: NodeId;
  /**
   * The address at which the member can be reached: see `addressFlaw`. Empty if it is not known.
   */
  readonly address: string;
  /**
   * The incarnation of the member's log, which is `incarnationBytes` long. Undefined until it is
   * known.
   */
  readonly incarnation: Uint8Array | undefined;
  /** How strongly the member is preferred as leader, from 0 to `priorityMax`. */
  readonly priority: number;
}

/**
 * All nodes that are or were members of a group. The lists are in ascending order of id, and no id
 * is in both `members` and `removed`.
 */
export interface MemberTable {
  readonly members: readonly Member[];
  /** The ids of removed members. They are never used again. */
  readonly removed: readonly NodeId[];
  /**
   * The removed members that may still be needed, since too few members are known to have learned
   * of their removal.
   */
  readonly leaving: readonly Member[];
  /** The origin of the group. Undefined until its log records one. */
  readonly origin?: Origin | undefined;
  /**
   * The index of the last entry that this group took over from another group, if it was made by a
   * restore or a recovery.
   */
  readonly restoredIndex?: LogIndex | undefined;
  /** The encoded lease record of a group that forms itself. @internal */
  readonly lease?: Uint8Array | undefined;
}

/**
 * A change to a member table. The lists are in ascending order of id, and no id is in both `set`
 * and `removed`.
 */
export interface MembersDelta {
  /** Members to add, or to replace if they are there already. */
  readonly set: readonly Member[];
  /** The ids of members to remove. */
  readonly removed: readonly NodeId[];
  /** The origin of the group, or undefined to leave it as it is. */
  readonly origin?: Origin | undefined;
  /** The new `restoredIndex` of the table, or undefined to leave it as it is. */
  readonly restoredIndex?: LogIndex | undefined;
  /** The new `lease` of the table, or undefined to leave it as it is. @internal */
  readonly lease?: Uint8Array | undefined;
}

const tagMember = tagOf(1, wireBytes);
const tagRemoved = tagOf(2, wireVarint);
const tagLeaving = tagOf(3, wireBytes);
const tagOrigin = tagOf(4, wireBytes);
const tagRestored = tagOf(5, wireVarint);
const tagLease = tagOf(6, wireBytes);
const tableFieldMax = 6;

/**
 * Encodes `table`. An empty table has no bytes. Throws `invalid_argument` if the table breaks the
 * rules of `MemberTable`.
 */
export function encodeMembers(table: MemberTable): Uint8Array {
  const problem = tableProblem(table);
  if (problem !== undefined) throw new RaftError("invalid_argument", problem);
  const members = table.members.map(encodeMember);
  const leaving = table.leaving.map(encodeMember);
  let size = 0;
  for (const member of [...members, ...leaving]) size += 1 + prefixedBytes(member.length);
  for (const id of table.removed) size += 1 + varintBytes(id);
  const origin = table.origin && encodeOrigin(table.origin);
  if (origin !== undefined) size += 1 + prefixedBytes(origin.length);
  const { restoredIndex = none, lease } = table;
  if (restoredIndex !== none) size += 1 + varintBytes(restoredIndex);
  if (lease !== undefined) size += 1 + prefixedBytes(lease.length);
  const writer = new ChunkWriter(size, Number.POSITIVE_INFINITY);
  for (const member of members) {
    writer.field(tagMember, member.length);
    writer.raw(member);
  }
  for (const id of table.removed) writer.field(tagRemoved, id);
  for (const member of leaving) {
    writer.field(tagLeaving, member.length);
    writer.raw(member);
  }
  if (origin !== undefined) {
    writer.field(tagOrigin, origin.length);
    writer.raw(origin);
  }
  if (restoredIndex !== none) writer.field(tagRestored, restoredIndex);
  if (lease !== undefined) {
    writer.field(tagLease, lease.length);
    writer.raw(lease);
  }
  return writer.finish()[0] ?? new Uint8Array(0);
}

/**
 * Decodes a member table. The result does not refer to `bytes`, so the caller may change them.
 * Throws `malformed` if they are invalid.
 */
export function decodeMembers(bytes: Uint8Array): MemberTable {
  const reader = new ProtoReader(bytes);
  const members: Member[] = [];
  const removed: NodeId[] = [];
  const leaving: Member[] = [];
  let origin: Origin | undefined;
  let restoredIndex: LogIndex = none;
  let lease: Uint8Array | undefined;
  while (reader.more) {
    const tag = reader.tag();
    if (tag === tagMember || tag === tagLeaving) {
      (tag === tagMember ? members : leaving).push(readMember(reader));
    } else if (tag === tagRemoved) {
      removed.push(reader.number());
    } else if (tag === tagOrigin) {
      origin = readOrigin(reader);
    } else if (tag === tagRestored) {
      restoredIndex = reader.number();
    } else if (tag === tagLease) {
      lease = Uint8Array.from(reader.bytes());
    } else {
      reader.skipUnknown(tag, tableFieldMax);
    }
  }
  const table = {
    members,
    removed,
    leaving,
    ...(origin && { origin }),
    ...(restoredIndex !== none && { restoredIndex }),
    ...(lease && { lease }),
  };
  const problem = tableProblem(table);
  if (problem !== undefined) throw malformed(problem);
  return table;
}

/**
 * Encodes `delta` as the context of a configuration change. A delta that changes nothing has no
 * bytes. Throws `invalid_argument` if the delta breaks the rules of `MembersDelta`.
 */
export function encodeMembersDelta(delta: MembersDelta): Uint8Array {
  const { set: members, removed, origin, restoredIndex, lease } = delta;
  return encodeMembers({ members, removed, leaving: [], origin, restoredIndex, lease });
}

/**
 * Decodes a change to a member table. The result does not refer to `bytes`, so the caller may
 * change them. Throws `malformed` if they are invalid.
 */
export function decodeMembersDelta(bytes: Uint8Array): MembersDelta {
  const { members: set, leaving: _, ...rest } = decodeMembers(bytes);
  return { set, ...rest };
}

function encodeMember({ id, address, incarnation, priority }: Member): Uint8Array {
  const chunks = encodeRecord([
    id,
    address === "" ? undefined : encodeUtf8(address, addressBytesMax),
    incarnation,
    priority === 0 ? undefined : priority,
  ]);
  return chunks[0] ?? new Uint8Array(0);
}

/** Reads the fields of the open member, up to its end. */
function readMember(reader: ProtoReader): Member {
  const fields = decodeRecord(reader.bytes(), [
    "number",
    textField(addressBytesMax),
    "bytes",
    "number",
  ]);
  const [id = none, address = "", incarnation, priority = 0] = fields;
  return { id, address, incarnation: incarnation?.slice(), priority };
}

function tableProblem(table: MemberTable): string | undefined {
  const { members, removed, leaving, origin, restoredIndex = none } = table;
  if (!isSafe(restoredIndex)) return "restoredIndex must be an index of the log";
  const ids = members.map(({ id }) => id);
  const leavingIds = leaving.map(({ id }) => id);
  if (![ids, removed, leavingIds].every(isAscending)) {
    return "the ids of members must be at least 1, ascending, each once";
  }
  if (leavingIds.some((id) => !removed.includes(id))) return "a node leaves that was not removed";
  const present = new Set(ids);
  if (removed.some((id) => present.has(id))) return "a member was removed";
  for (const member of [...members, ...leaving]) {
    const problem = memberProblem(member);
    if (problem !== undefined) return problem;
  }
  return originProblem(origin);
}

function memberProblem({ id, address, incarnation, priority }: Member): string | undefined {
  const problem = address === "" ? undefined : addressFlaw(address);
  if (problem !== undefined) return `the address of node ${id} ${problem}`;
  if (incarnation !== undefined && incarnation.length !== incarnationBytes) {
    return `an incarnation has ${incarnationBytes} bytes, not ${incarnation.length}`;
  }
  if (!isSafe(priority) || priority > priorityMax) {
    return `the priority of node ${id} must be from 0 to ${priorityMax}: got ${priority}`;
  }
  return undefined;
}
