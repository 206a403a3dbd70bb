import type { RaftNode } from "@quorate/core";

/**
 * Lets `node` campaign if it is the only voter. Returns whether to call again: it may not campaign before it
 * has applied the changes of members in its log.
 */
export function campaignIfAlone(node: RaftNode): boolean {
  const { role, voters } = node.status();
  if (role !== "follower" || voters.length !== 1 || voters[0] !== node.id) return false;
  node.campaign();
  return node.role === "follower";
}
