// Decides which hosts vote in the *catalog*, the Raft group that records where all other groups run. Every
// host is a member of it, but only a few vote, and the others are learners.
import { type ConfState, membersOf, type NodeId } from "@quorate/core";
import type { MemberWish } from "@quorate/runtime";

/** How many hosts vote in the catalog's group at most. More would only slow its commits. */
export const voterCountMax = 5;

/**
 * Returns the next change of members towards `voterCountMax` voters, or undefined if none is needed or
 * possible. Only a host that `isFit` is promoted. Of too many voters, the leader and the fit ones stay.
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

/**
 * Returns the hosts on which groups may be placed. While the catalog lacks voters, a learner that is not
 * alive is left out: it was added but has not come up, or it would have been promoted.
 */
export function hostsToUse(confState: ConfState, isAlive: (host: NodeId) => boolean): NodeId[] {
  const { voters, learners } = confState;
  const lacksVoters = voters.length < voterCountMax;
  return membersOf(confState).filter((id) => !lacksVoters || !learners.includes(id) || isAlive(id));
}
