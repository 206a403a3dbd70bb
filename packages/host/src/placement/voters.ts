import { type ConfState, membersOf, type NodeId } from "@quorate/core";
import type { MemberWish } from "@quorate/runtime";

/** How many hosts vote in the catalog's group at most. More would only make its commits wait. */
export const voterCountMax = 5;

/**
 * The next change that gives the catalog's group its voters, as its leader sees it; undefined if it has them.
 */
export function voterChange(
  { voters, learners }: ConfState,
  leader: NodeId,
  isFit: (host: NodeId) => boolean,
): MemberWish | undefined {
  if (voters.length <= voterCountMax) {
    const id = voters.length < voterCountMax ? learners.find(isFit) : undefined;
    return id === undefined ? undefined : { kind: "promote", id };
  }
  const rank = (id: NodeId): number => (id === leader ? 0 : isFit(id) ? 1 : 2);
  const hosts = voters.toSorted((a, b) => rank(a) - rank(b) || a - b);
  const others = [...hosts.slice(voterCountMax), ...learners];
  return { kind: "set", voters: hosts.slice(0, voterCountMax), learners: others };
}

/** The hosts that may get copies: all but those that were added in vain, and so are still without a vote. */
export function hostsToUse(confState: ConfState, isAlive: (host: NodeId) => boolean): NodeId[] {
  const { voters, learners } = confState;
  const lacksVoters = voters.length < voterCountMax;
  return membersOf(confState).filter((id) => !lacksVoters || !learners.includes(id) || isAlive(id));
}
