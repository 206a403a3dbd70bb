// What the survivors do when a majority of the voters is gone. docs/internals/forming.md has the argument for
// why a group that continues by itself never acknowledges beside the one that it replaces.
import { shortOrigin } from "@quorate/runtime";
import { times } from "./limits.ts";
import { isOlder } from "./origin.ts";
import {
  announcementsIn,
  electionOf,
  hasMajority,
  isOneGroup,
  type Join,
  joinsIn,
  type MemberAnnouncement,
  membersIn,
  otherIn,
  refusalIn,
  silentIn,
  type View,
  type Wait,
  waitFor,
} from "./view.ts";

/** The durations of a continuation that nobody has asked for, in milliseconds. */
export interface LossTimes {
  /** How long the voters must have been gone. */
  readonly goneMs: number;
  /** How stale an answer of discovery may be. */
  readonly staleMs: number;
  /** How long a group may go on acknowledging after its last assurance. */
  readonly holdMs: number;
}

/**
 * The step of starting a new group from the instance's own log. If `isProven`, the former group cannot be
 * acknowledging anything, and so must give way should it ever return.
 */
export interface Continue {
  readonly kind: "continue";
  readonly isProven: boolean;
}

/**
 * Divides the wait for a lost majority. The last quarter is left for the leases of the former group to run
 * out.
 */
export function lossTimesOf(lossWaitMs: number): LossTimes {
  const goneMs = Math.max(lossWaitMs, times.lossMin);
  return { goneMs, staleMs: goneMs / 2, holdMs: goneMs / 4 };
}

/** Decides the next step of a member that has a log worth keeping, and no leader of its group in sight. */
export function stepWithoutLeader(
  own: MemberAnnouncement,
  lossWaitMs: number,
  view: View,
): Wait | Join | Continue {
  const { origin, leaderlessMs, mayContinue = false } = own.member;
  const isOrdered = [own, ...announcementsIn(view)].some(({ continues }) => continues);
  if (isOrdered && leaderlessMs >= lossWaitMs) {
    const step = deferralOf(own, lossWaitMs, view) ?? silenceIn(view, lossWaitMs);
    return step ?? { kind: "continue", isProven: false };
  }
  const fellows = membersIn(view).filter(({ member }) => isOneGroup(member.origin, origin));
  const everybody = { ...view, probes: [...view.probes, probeOf(own)] };
  if ([own, ...fellows].some(({ member }) => hasMajority(member, everybody))) {
    return electionOf(origin);
  }
  const { goneMs } = lossTimesOf(lossWaitMs);
  const obstacle = obstacleToProof(view, goneMs);
  // A group that discovery no longer names holds back, so a refusal there does not stop the proof.
  const refusal = mayContinue && obstacle === undefined ? undefined : refusalIn(view);
  if (refusal !== undefined) return refusal;
  const lost = `the group ${shortOrigin(origin)} has no leader: a majority of its voters is gone or cut off`;
  if (isOrdered) {
    const next =
      `Unless the majority is back within ${lossWaitMs / 1000} s, the remaining instances continue ` +
      "without it";
    return waitFor("no-majority", 5000, `${lost}. ${next}`);
  }
  if (!mayContinue) return helplessIn(view, origin, lost);
  const proof = obstacle ?? countdownOf(view, goneMs, leaderlessMs);
  if (proof !== undefined) return waitFor("no-majority", 5000, `${lost}. ${proof}`);
  return deferralOf(own, goneMs, view) ?? { kind: "continue", isProven: true };
}

/**
 * Says what prevents the proof that no part of the group runs elsewhere, or returns undefined if that only
 * takes time. Every address that discovery has named in the last `goneMs` must answer, whether or not it was
 * a voter's: the group may have replaced all its voters since this member lost touch.
 */
function obstacleToProof(view: View, goneMs: number): string | undefined {
  const remedy =
    "or, if you accept that the last writes may be lost, start an instance with " +
    "QUORATE_ON_LOSS=continue";
  const listed = view.unreached.find(({ isListed }) => isListed);
  if (listed !== undefined) {
    return (
      `The group continues by itself ${goneMs / 1000} s after discovery has stopped naming ` +
      `${listed.address}, which does not answer. If that instance runs, let the others reach it. If it is ` +
      `gone, take its address out of discovery, or start a new instance at that address; ${remedy}`
    );
  }
  if (view.undiscovered !== undefined || !view.isOwnListed) {
    const fault = view.undiscovered ?? "it does not name this instance";
    return `Only discovery can show that they are gone, and ${fault}. Fix discovery; ${remedy}`;
  }
  return undefined;
}

/** Says how long the proof still takes, or returns undefined if it is complete. */
function countdownOf(view: View, goneMs: number, leaderlessMs: number): string | undefined {
  const absences = view.unreached.map(({ absentMs }) => absentMs);
  // A listed instance may have assured the former group until it answered. That lasts for half of the time.
  const answeredMs = view.leaderlessMs + goneMs / 2;
  const provenMs = Math.min(leaderlessMs, view.watchedMs, answeredMs, ...absences);
  if (provenMs >= goneMs) return undefined;
  const leftMs = goneMs - (provenMs > 0 ? provenMs : Math.min(leaderlessMs, goneMs / 4));
  return (
    "Unless the majority comes back, the group continues by itself in about " +
    `${Math.ceil(leftMs / 1000)} s, perhaps without its last writes`
  );
}

/** Returns the step of a member that leaves the continuation to another, or undefined if it is its own. */
function deferralOf(own: MemberAnnouncement, waitMs: number, view: View): Wait | Join | undefined {
  const [younger] = joinsIn(view);
  if (younger !== undefined) return younger;
  const better = membersIn(view).find((announcement) => goesFirst(announcement, own, waitMs));
  return (
    better &&
    waitFor(
      "better",
      10_000,
      `the majority is lost, and this instance waits for ${better.address} to continue the group`,
    )
  );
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

/** Returns the wait of a member that can do nothing without a person. */
function helplessIn(view: View, origin: string, lost: string): Wait {
  const other = otherIn(view, origin);
  const remedy =
    other === undefined
      ? "Start those voters again with their data directories; or, if you accept that the last writes " +
        "may be lost, start an instance with QUORATE_ON_LOSS=continue"
      : `${other.address} belongs to the group ${shortOrigin(other.member.origin)}: to join that one and ` +
        "give up the data here, start this instance with an empty data directory";
  return waitFor(other === undefined ? "no-majority" : "beside", 5000, `${lost}. ${remedy}`);
}

function probeOf(announcement: MemberAnnouncement): View["probes"][number] {
  return { kind: "answered", announcement, address: announcement.address, forMs: 0 };
}
