import type { ConfState, NodeId } from "@quorate/core";

/**
 * Whether the nodes for which `agrees` holds are a majority of the voters, and also of the outgoing voters
 * while the configuration is joint. Does not use the core's own function, which may be what is wrong.
 */
export function isMajority(confState: ConfState, agrees: (id: NodeId) => boolean): boolean {
  return (
    isMost(confState.voters, agrees) &&
    (confState.votersOutgoing.length === 0 || isMost(confState.votersOutgoing, agrees))
  );
}

function isMost(voters: readonly NodeId[], agrees: (id: NodeId) => boolean): boolean {
  return 2 * voters.filter(agrees).length > voters.length;
}
