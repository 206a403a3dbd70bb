import { type NodeId, quorum } from "@quorate/core";
import type { GroupShadow } from "../checkers/group-shadow.ts";
import type { OneLog } from "../checkers/one-log.ts";

/**
 * Whether `node` may find that its state differs from the group's: either its state was altered, or so many
 * were altered, or restored from such a snapshot, that they are a majority, and nobody can know that they are
 * wrong.
 */
export function mayDiffer<Query, Answer>(
  world: { readonly log: OneLog<Query, Answer>; readonly group: GroupShadow },
  node: NodeId,
): boolean {
  const { strays } = world.log;
  const { voters, votersOutgoing } = world.group.newest;
  const sizes = [voters.length, votersOutgoing.length].filter((size) => size > 0);
  return strays.has(node) || strays.size >= quorum(Math.min(...sizes));
}
