import { none } from "@quorate/core";
import { times } from "./limits.ts";
import { type Loss, type LossStep, stepAfterLoss } from "./loss.ts";
import { givesWay, hasContinued, mayGiveUpFor, staysApart } from "./claim-history.ts";
import {
  awaitsFounder,
  foundingOf,
  hasMajority,
  type InstanceMembership,
  isOneGroup,
  joinsIn,
  type MemberAnnouncement,
  silentIn,
  outranks,
  strangerIn,
  twinsIn,
  type View,
} from "./view.ts";

/** What an instance with a log does next. */
export type MemberStep =
  | { readonly kind: "stay" }
  /** The log is empty and the group is gone, so the instance deletes the log and starts over. */
  | { readonly kind: "discard" }
  /** Another instance runs under the same id, so this one sets its log aside and starts over. */
  | { readonly kind: "resign" }
  | LossStep;

/** Decides the next step of a running member, which stays with its group if it can. */
export function stepOfMember(own: MemberAnnouncement, loss: Loss, view: View): MemberStep {
  const { origin, leader, leaderlessMs, last, isReplaced = false } = own.member;
  const joins = joinsIn(view);
  const others = joins.filter(
    (join) => !isOneGroup(join.origin, origin) && mayGiveUpFor(own.member, join),
  );
  const prevailing = others.find(
    (join) => (isReplaced && !staysApart(own.member, join)) || givesWay(own.member, join),
  );
  if (prevailing !== undefined) return prevailing;
  const twins = twinsIn(view, own).filter(({ member }) => member.confState !== undefined);
  if (twins.some((twin) => outranks(twin, own))) return { kind: "resign" };
  // Only a leader keeps probing. A follower's results may be stale: before it was connected, it may have
  // taken the fixed members of its own group for strangers.
  const consequence = "The process at that address cannot join this group";
  const stranger = leader === own.address ? strangerIn(view, consequence) : undefined;
  if (leader !== undefined) return stranger ?? { kind: "stay" };

  // By asking a leader of its own group, the instance learns whether it is still a member.
  const same = joins.find((join) => isOneGroup(join.origin, origin));
  if (same !== undefined && !isReplaced) return same;
  const successor = others.find((join) => hasContinued(join, own.member));
  if (successor !== undefined && leaderlessMs >= times.leaderless) return successor;
  if (last.index === none) {
    return isDeserted(own.member, view) ? { kind: "discard" } : foundingOf(origin);
  }
  return stepAfterLoss(own, loss, view);
}

/**
 * Whether the group of a member with an empty log will never get a leader. A timeout alone does not show
 * that. If founders start over too soon, one that has seen their first commit is left without a majority.
 */
function isDeserted(membership: InstanceMembership, view: View): boolean {
  if (membership.leaderlessMs < times.unfinished || hasMajority(membership, view)) return false;
  return !awaitsFounder(membership.origin, view) && silentIn(view) === undefined;
}
