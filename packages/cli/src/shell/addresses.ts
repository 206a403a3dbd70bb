import { type NodeId, shown } from "@quorate/core";
import { type Address, formatAddress, parseAddress } from "@quorate/node";
import type { MemberOrNew } from "@quorate/runtime";
import { splitList } from "./options.ts";

/** Parses nodes in the form `1=host:port,2=host:port`. Throws a `RangeError` or an `invalid_options`. */
export function parseCluster(text: string): ReadonlyMap<NodeId, Address> {
  const cluster = new Map<NodeId, Address>();
  for (const member of splitList(text)) {
    const [, id = "", rest = ""] = /^([^=]*)=(.*)$/.exec(member) ?? [];
    if (id === "") throw new RangeError(`member is ${shown(member)}, must be id=host:port`);
    const node = parseNodeId(id);
    if (cluster.has(node)) throw new RangeError(`node ${node} is named twice`);
    cluster.set(node, parseAddress(rest));
  }
  return cluster;
}

/** Formats `cluster` so that `parseCluster` can read it. */
export function formatCluster(cluster: ReadonlyMap<NodeId, Address>): string {
  return [...cluster].map(([id, address]) => `${id}=${formatAddress(address)}`).join(",");
}

/** Parses a node id. Throws a `RangeError` unless it is a safe integer of at least 1. */
export function parseNodeId(text: string): NodeId {
  const id = /^\d{1,16}$/.test(text) ? Number(text) : 0;
  if (id >= 1 && Number.isSafeInteger(id)) return id;
  throw new RangeError(`id is ${shown(text)}, must be an integer of at least 1`);
}

/**
 * Parses the address of a node, at which others can reach it. Throws a `RangeError` or an `invalid_options`.
 */
export function parsePeerAddress(text: string): string {
  const address = parseAddress(text);
  if (address.port > 0) return formatAddress(address);
  throw new RangeError(`address is ${shown(text)}, must have a port of at least 1`);
}

/**
 * Parses members in the form `1,2,3=host:port`: those with an address may be new. Throws a `RangeError` or
 * an `invalid_options`.
 */
export function parseMembers(text: string): readonly MemberOrNew[] {
  const members = splitList(text).map((member) => {
    const mark = member.indexOf("=");
    if (mark < 0) return parseNodeId(member);
    return {
      id: parseNodeId(member.slice(0, mark)),
      address: parsePeerAddress(member.slice(mark + 1)),
    };
  });
  const repeated = repeatedMember(members);
  if (repeated !== undefined) throw new RangeError(`node ${repeated} is named twice`);
  return members;
}

/** The first member that is listed twice in `members`, or undefined. */
export function repeatedMember(members: readonly MemberOrNew[]): NodeId | undefined {
  const ids = members.map((member) => (typeof member === "number" ? member : member.id));
  return ids.find((id, at) => ids.indexOf(id) < at);
}
