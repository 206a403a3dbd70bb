import { none } from "@quorate/core";
import type { ReplicaStatus } from "../api/status.ts";
import { joinRemedy, lostMajorityRemedy, nodes } from "./words.ts";
import type { Finding } from "../api/finding.ts";
import type { GroupOrigin, PeerApart } from "../api/observations.ts";
import { tellApart } from "../network/origin.ts";

/**
 * Members that belong to another group of the same name: one finding for each such group. A node that has
 * just started may only have to wait until it is contacted.
 */
export function explainOrigins(status: ReplicaStatus): readonly Finding[] {
  const { apart, leader, runningMs, electionTimeoutMs } = status;
  if (leader === none && runningMs <= 2 * electionTimeoutMs) return [];
  const groups = new Map<string, PeerApart[]>();
  for (const peer of apart) {
    const key = peer.origin?.id ?? "";
    groups.set(key, [...(groups.get(key) ?? []), peer]);
  }
  return Array.from(groups.values(), (peers) => otherGroup(status, peers));
}

function otherGroup({ id, origin, last }: ReplicaStatus, others: readonly PeerApart[]): Finding {
  const [ours, theirs] = tellApart(origin, others[0]?.origin);
  const peers = others.map((peer) => peer.id).sort((a, b) => a - b);
  const [who, verb] = [nodes(peers), peers.length === 1 ? "belongs" : "belong"];
  const isEmpty = last.index === none;
  return {
    code: "different_groups",
    severity: "error",
    message: isEmpty
      ? `Node ${id} has no data, and ${who} already ${verb} to a group ${theirs}. So node ${id} does not ` +
        "begin another one."
      : `Node ${id} belongs to a group ${ours}, and ${who} to one ${theirs}: they only have the same name, ` +
        "and refuse each other.",
    remedy: isEmpty
      ? `If node ${id} had data before, find it: is its volume mounted? If it is lost, replace node ${id} ` +
        `by one with a new id. ${lostMajorityRemedy} ${joinRemedy([id])}`
      : keepRemedy,
    peers,
  };
}

/** What to do about two groups that began apart, whose nodes were meant to be one. */
export const keepRemedy: string =
  "Replace nothing before you know which group has the data that is needed. Was a volume not mounted when " +
  "the other one began? Then stop its nodes, mount it, and start them again. Otherwise, start the nodes of " +
  "the group that is not needed with empty data directories, and let them join.";

/** Names the groups of several nodes by how they began. */
export function describeGroups(
  groups: readonly { readonly origin: GroupOrigin; readonly ids: readonly number[] }[],
): string {
  const [first] = groups;
  return groups
    .map(({ origin, ids }, place) => {
      const other = place === 0 ? groups[1]?.origin : first?.origin;
      return `${nodes(ids)} to one ${tellApart(origin, other)[0]}`;
    })
    .join(", ");
}
