import { none } from "@quorate/core";
import { shortOrigin } from "@quorate/runtime";
import { times } from "./limits.ts";
import { isContinuationOf, isOlder } from "./origin.ts";
import {
  awaitsFounder,
  announcementsIn,
  electionOf,
  foundingOf,
  hasMajority,
  isOneGroup,
  type Join,
  joinsIn,
  type MemberAnnouncement,
  membersIn,
  silentIn,
  type InstanceMembership,
  strangerIn,
  type View,
  type Wait,
  waitFor,
} from "./view.ts";

/** What an instance with a log does next. */
export type MemberStep =
  | Wait
  | Join
  | { readonly kind: "stay" }
  /** The log is empty and the group is gone, so the instance deletes the log and starts over. */
  | { readonly kind: "discard" }
  /** The majority is lost, so the instance starts a new group from its own log. */
  | { readonly kind: "continue" };

/**
 * Decides the next step of a running member, which stays with its group if it can. `lossWaitMs` is how long
 * it must be leaderless before it may continue without the majority.
 */
export function stepOfMember(own: MemberAnnouncement, lossWaitMs: number, view: View): MemberStep {
  const { origin, leader, leaderlessMs, last } = own.member;
  const joins = joinsIn(view);
  const older = joins.find(
    (join) => !isOneGroup(join.origin, origin) && isOlder(join.origin, origin),
  );
  if (older !== undefined) return older;
  // Only a leader keeps probing. A follower's results may be stale: before it was connected, it may have
  // taken the fixed members of its own group for strangers.
  const stranger = leader === own.address ? strangerIn(view, "It is left out") : undefined;
  if (leader !== undefined) return stranger ?? { kind: "stay" };

  // By asking a leader of its own group, the instance learns whether it is still a member.
  const same = joins.find((join) => isOneGroup(join.origin, origin));
  if (same !== undefined) return same;
  const successor = joins.find((join) => isContinuationOf(join.origin, origin));
  if (successor !== undefined && leaderlessMs >= times.leaderless) return successor;
  if (last.index === none) {
    return isDeserted(own.member, view) ? { kind: "discard" } : foundingOf(origin);
  }
  const continues = [own, ...announcementsIn(view)].some((announcement) => announcement.continues);
  if (!continues || leaderlessMs < lossWaitMs) {
    if (hasMajority(own.member, view)) return electionOf(origin);
    return lostMajority(origin, continues ? lossWaitMs : undefined, otherIn(view, origin));
  }
  const [younger] = joins;
  if (younger !== undefined) return younger;
  const better = membersIn(view).find((announcement) => goesFirst(announcement, own, lossWaitMs));
  if (better === undefined) return silenceIn(view, lossWaitMs) ?? { kind: "continue" };
  return waitFor(
    "better",
    10_000,
    `the majority is lost, and ${better.address} is to continue the group`,
  );
}

/**
 * Decides the next step of a member of the group `origin` that restarted `waitedMs` ago, and has yet to
 * open its log. It first checks whether the group was continued without it. Otherwise returning voters
 * would revive the old group, which wins as the older one, and all writes to the continued group would be
 * lost.
 */
export function stepOfReturner(
  origin: string,
  waitedMs: number,
  view: View,
): Wait | Join | { readonly kind: "stay" } {
  const joins = joinsIn(view);
  if (joins.some((join) => isOneGroup(join.origin, origin))) return { kind: "stay" };
  const successor = joins.find((join) => isContinuationOf(join.origin, origin));
  if (successor !== undefined) return successor;
  if (waitedMs >= times.returning || view.probes.every(({ kind }) => kind !== "silent")) {
    return { kind: "stay" };
  }
  return waitFor("returning", 10_000, "it is asking the others what has become of its group");
}

/** Finds an instance in sight that belongs to a group other than `origin`. */
export function otherIn(view: View, origin: string): MemberAnnouncement | undefined {
  return membersIn(view).find(({ member }) => !isOneGroup(member.origin, origin));
}

/**
 * Whether the group of a member with an empty log will never get a leader. A timeout alone does not show
 * that. If founders start over too soon, one that has seen their first commit is left without a majority.
 */
function isDeserted(membership: InstanceMembership, view: View): boolean {
  if (membership.leaderlessMs < times.unfinished || hasMajority(membership, view)) return false;
  return !awaitsFounder(membership.origin, view) && silentIn(view) === undefined;
}

/**
 * Whether `other` rather than `own` should continue the group. Among survivors that all see one another,
 * exactly one defers to nobody.
 */
function goesFirst(
  other: MemberAnnouncement,
  own: MemberAnnouncement,
  lossWaitMs: number,
): boolean {
  const [theirs, ours] = [other.member, own.member];
  if (!isOneGroup(theirs.origin, ours.origin)) {
    // The other instance may have continued the group a moment ago, and be about to lead it.
    return theirs.leaderlessMs < lossWaitMs || isOlder(ours.origin, theirs.origin);
  }
  const ahead = theirs.last.term - ours.last.term || theirs.last.index - ours.last.index;
  return ahead > 0 || (ahead === 0 && other.token < own.token);
}

/** Waits for a candidate that has only just fallen silent, since it may be a survivor with a better log. */
function silenceIn(view: View, lossWaitMs: number): Wait | undefined {
  const waitMs = Math.min(times.silentCandidate, lossWaitMs / 2);
  const silent = silentIn(view, waitMs);
  if (silent === undefined) return undefined;
  return waitFor(
    "silent",
    5000,
    `the majority is lost, but ${silent.address} does not answer, and may have later writes: the group ` +
      `continues once that has been silent for ${waitMs / 1000} s`,
  );
}

function lostMajority(
  origin: string,
  lossWaitMs: number | undefined,
  other?: MemberAnnouncement,
): Wait {
  const lost = `the group ${shortOrigin(origin)} has no leader: a majority of its voters is gone or cut off`;
  if (lossWaitMs !== undefined) {
    const next = `Unless it is back within ${lossWaitMs / 1000} s, the others continue without it`;
    return waitFor("no-majority", 5000, `${lost}. ${next}`);
  }
  const remedy =
    other === undefined
      ? "Bring them back with their data; or accept a loss of writes, and start an instance with " +
        "QUORATE_ON_LOSS=continue"
      : `${other.address} belongs to the group ${shortOrigin(other.member.origin)}: to join that one and ` +
        "give up the data here, start this instance with an empty data directory";
  return waitFor(other === undefined ? "no-majority" : "beside", 5000, `${lost}. ${remedy}`);
}
