// What instances do when a group has lost its majority, or all of its instances. Continuing and restoring are
// one procedure: wait, take the claim, and begin from the newest data. See docs/internals/forming.md.
import { none, punctuated } from "@quorate/core";
import { shortOrigin } from "@quorate/runtime";
import {
  hasStandingOrder,
  lapsesInMs,
  names,
  type NewestBackup,
  type Right,
  rightTo,
  type TargetView,
  type WatchedClaim,
} from "./claim.ts";
import { times } from "./limits.ts";
import { isOlder } from "./origin.ts";
import type { Policy } from "./policy.ts";
import { lastClaimIn, mayGiveUpFor, staysApart } from "./claim-history.ts";
import {
  failureAt,
  type Announcement,
  announcementsIn,
  blockedIn,
  electionOf,
  foundingOf,
  hasMajority,
  isOneGroup,
  type Join,
  joinsIn,
  type MemberAnnouncement,
  membersIn,
  otherBackupIn,
  otherIn,
  pausedGroup,
  refusalIn,
  silentIn,
  strangerIn,
  unseenIn,
  type View,
  type Wait,
  waitFor,
} from "./view.ts";

/** What an instance without a leader knows, apart from what the others announce. */
export interface Loss {
  readonly policy: Policy;
  readonly target: TargetView;
  /** Whether the instance has kept its right to the newest claim, in case that names it. */
  readonly mayPromise: boolean;
  readonly isLeaving: boolean;
}

/** The step of beginning a new group from the instance's own log, or from the newest backup. */
export interface TakeOver {
  readonly kind: "take-over";
  readonly from: "log" | "backup";
  /** Whether the new group must win the next claim, should only try to, or has no use for the target. */
  readonly claim: "needed" | "wanted" | "none";
  /** Whether the former group cannot be acknowledging anything. */
  readonly isProven: boolean;
}

/** What an instance does about a group that has no leader. With `promise`, it confirms no leader any more. */
export type LossStep =
  | Wait
  | Join
  | TakeOver
  | { readonly kind: "promise"; readonly round: number };

/** The wait of an instance whose options forbid it to found a group. */
export const forbidden: Wait = waitFor(
  "forbidden",
  5000,
  "no group is in sight, and this instance may not found one, because QUORATE_MAY_FOUND or the " +
    "option mayFound forbids it. If no group exists any more, start the instances once without that " +
    "setting",
);

/** Adds the command that ends `wait`, unless an address refuses this instance, and so may have the group. */
export function withCommand(wait: Wait): Wait {
  if (wait.cause === "refusing") return wait;
  const command =
    'If the other instances are gone for good, run "npx --no-install quorate continue" in any instance, which shows ' +
    "what may be lost";
  const setting =
    wait.cause === "operator"
      ? ". If you cannot run a command there, start one more instance with QUORATE_ON_LOSS=continue"
      : "";
  return { ...wait, reason: `${punctuated(wait.reason)} ${command}${setting}` };
}

/** Whether a person has given the command to this instance, or to one in sight. */
export function isOrderedIn(own: Announcement, view: View): boolean {
  return [own, ...announcementsIn(view)].some(({ isOrdered }) => isOrdered === true);
}

/** Returns the instances, this one included, that have a log with something in it, and no leader. */
export function logsIn(own: Announcement, view: View): MemberAnnouncement[] {
  return membersIn(withOwn(own, view)).filter(
    ({ member }) =>
      member.confState !== undefined && member.leader === undefined && member.last.index !== none,
  );
}

/** Finds a member that may soon have a leader, unless it has been without one for `leaderlessMsMax`. */
export function electorIn(
  own: Announcement,
  view: View,
  leaderlessMsMax: number,
): MemberAnnouncement | undefined {
  return logsIn(own, view).find(
    ({ member }) =>
      member.isReplaced !== true &&
      member.leaderlessMs < leaderlessMsMax &&
      hasMajority(member, withOwn(own, view)),
  );
}

/** The data from which a new group would begin. */
export interface Newest {
  /** The instance with the newest log. Among instances that all see one another, it is the same for all. */
  readonly log: MemberAnnouncement | undefined;
  /** The newest backup, if it is newer than that log. */
  readonly backup: NewestBackup | undefined;
  /** The newest claim, unless a log in sight is of a group whose last claim the target has never had. */
  readonly claim: WatchedClaim | undefined;
}

/** A log or a backup. */
type Data = Pick<NewestBackup, "origin" | "last">;

/** Compares the logs in sight and the newest backup. */
export function newestIn(own: Announcement, target: TargetView, view: View): Newest {
  const logs = logsIn(own, view);
  const { claim: found, backup } = target.kind === "read" ? target : {};
  const chain = found?.chain ?? [];
  const holders = chain.map(({ origin }) => origin);
  const isRelated = logs.every(({ member }) => lastClaimIn(chain, member) !== undefined);
  const claim = isRelated ? found : undefined;
  const aheadOf = (
    { origin: one = "", last }: Data,
    { origin: other = "", last: its }: Data,
  ): number => {
    if (isOneGroup(one, other)) return last.term - its.term || last.index - its.index;
    const later = isRelated ? holders.indexOf(one) - holders.indexOf(other) : 0;
    return later || (isOlder(other, one) ? 1 : -1);
  };
  const [log] = logs.toSorted(
    (a, b) => aheadOf(b.member, a.member) || (a.token < b.token ? -1 : 1),
  );
  const isNewer =
    log === undefined ||
    (isRelated && backup?.origin !== undefined && aheadOf(backup, log.member) > 0);
  return { log, backup: isNewer ? backup : undefined, claim };
}

/** Decides the next step of an instance that sees no leader to join, but a log or a backup. */
export function stepAfterLoss(own: Announcement, loss: Loss, view: View): LossStep {
  const { log, backup, claim } = newestIn(own, loss.target, view);
  if (log === undefined) return stepWithoutLogs(own, loss, claim, view);
  const { policy } = loss;
  const { origin, leaderlessMs } = log.member;
  const isOrdered = leaderlessMs >= orderDueMs(own, policy, view);
  const elector = electorIn(own, view, isOrdered ? policy.lossWaitMs : Infinity);
  if (elector !== undefined) return electionOf(elector.member.origin);
  const round = claim && promiseOf(own, loss, claim);
  if (round !== undefined) return { kind: "promise", round };
  const right = rightAfterLoss(own, loss, { claim, isOrdered }, view);
  if (right.kind === "wait") return refusalIn(view) ?? explained(right, own, log, view);

  const running = joinsIn(view).find(
    (join) => !isOneGroup(join.origin, origin) && !staysApart(log.member, join),
  );
  if (running !== undefined) {
    return mayGiveUpFor(log.member, running) ? running : pausedGroup(running);
  }
  const opening = membersIn(view).find(({ member }) => member.confState === undefined);
  if (opening !== undefined || log.token !== own.token) return deferralTo(opening ?? log);
  // Members that were stopped together may be starting again, and then need no new group.
  const mayReturn = claim?.holdMs === 0 && leaderlessMs < times.unfinished;
  if (!isOrdered && (mayReturn || loss.isLeaving)) return foundingOf(origin);
  const silence = isOrdered && !isOrderedIn(own, view) ? silenceIn(view, policy) : undefined;
  const need = isOrdered && backup === undefined ? "wanted" : "needed";
  return (
    silence ??
    damageIn(own, loss, view) ?? {
      kind: "take-over",
      from: backup === undefined ? "log" : "backup",
      claim: claim === undefined ? "none" : need,
      isProven: right.isProven,
    }
  );
}

/**
 * Decides the next step if only a backup is left. Of the instances that find it, the one with the lowest
 * token restores it. If they find different backups, a person chooses by giving the order to one of them.
 */
function stepWithoutLogs(
  own: Announcement,
  loss: Loss,
  claim: WatchedClaim | undefined,
  view: View,
): LossStep {
  const { policy } = loss;
  const isOrdered = isOrderedIn(own, view);
  const others = announcementsIn(view);
  const difference = otherBackupIn(own, view);
  if (difference !== undefined && own.isOrdered !== true) {
    const choice =
      'Or run "npx --no-install quorate continue" in the instance whose backup is to be restored';
    return { ...difference, reason: `${difference.reason}. ${choice}` };
  }
  const right = claim && rightTo(claim, { own, policy, isOrdered }, view);
  if (!isOrdered) {
    const stranger = strangerIn(view, "No group is founded while discovery names that address");
    if (stranger !== undefined) return stranger;
    // A group may have gone on without the target since it released the claim, and be about to answer.
    const isFresh = claim === undefined || (claim.holdMs === 0 && claim.forMs < times.unfinished);
    const unseen = isFresh ? unseenIn(view, "no new group is founded") : undefined;
    const obstacle = policy.mayFound ? (unseen ?? lastingIn(view, policy)) : forbidden;
    if (obstacle !== undefined) return withCommand(obstacle);
  }
  if (right?.kind === "wait") return withCommand(right);
  // Instances that keep coming and going must not hold up a claim that has been watched for long.
  const stillMs = Math.max(view.stillMs, claim?.forMs ?? 0);
  if (stillMs < lookingMs(others, policy)) {
    return waitFor(
      "unsettled",
      30_000,
      "it is looking for other instances before it restores a backup",
    );
  }
  const first = others.find(({ token, backup }) => token < own.token && backup !== "");
  if (first !== undefined && difference === undefined) return deferralTo(first);
  const isProven = right?.isProven === true;
  return (
    damageIn(own, loss, view) ?? { kind: "take-over", from: "backup", claim: "needed", isProven }
  );
}

/** Waits for an order if the newest backup is damaged, since the old directories may still have its writes. */
function damageIn(own: Announcement, { policy, target }: Loss, view: View): Wait | undefined {
  const damage = target.kind === "read" ? target.newestDamage : undefined;
  if (damage === undefined || !policy.waits || hasStandingOrder(own, view)) return undefined;
  const reason =
    `the newest backup is damaged, and older data may lack its writes: ${punctuated(damage)} To lose ` +
    "nothing, start the voters again with their data directories, or repair that file and restart";
  return withCommand(waitFor("operator", 0, reason));
}

/** Returns for how long the same `others` must have been in sight before an instance restores a backup. */
function lookingMs(others: readonly Announcement[], { expect, holdMs }: Policy): number {
  // An instance that has yet to read its target may find another backup there.
  if (others.some(({ backup }) => backup === undefined)) return holdMs;
  return others.length + 1 < expect ? times.fewer : times.still;
}

/** Returns for how long the best log must have been without a leader until an order takes effect. */
function orderDueMs(own: Announcement, { lossWaitMs }: Policy, view: View): number {
  if (isOrderedIn(own, view)) return times.step;
  return hasStandingOrder(own, view) ? lossWaitMs : Infinity;
}

/** Returns the round for which this instance should make its promise now, if any. */
function promiseOf(own: Announcement, loss: Loss, claim: WatchedClaim): number | undefined {
  const { policy, mayPromise, isLeaving } = loss;
  const isEntitled = policy.kind === "target" && mayPromise && !isLeaving && names(claim, own);
  const isDue = claim.promisedMs === undefined && lapsesInMs(claim, policy) === 0;
  return isEntitled && isDue ? claim.lease?.round : undefined;
}

/** Returns the right to go on from a log in sight, or why there is none. */
function rightAfterLoss(
  own: Announcement,
  { policy, target }: Loss,
  { claim, isOrdered }: { readonly claim: WatchedClaim | undefined; readonly isOrdered: boolean },
  view: View,
): Right | Wait {
  const wait = (reason: string): Wait => waitFor("no-majority", 5000, reason);
  if (target.kind === "unread") return wait("this instance is reading the backup target");
  const right = claim && rightTo(claim, { own, policy, isOrdered }, view);
  // A single failure must not hide a group that renews its claim, or a newer backup.
  if (isOrdered && target.kind === "failing" && target.forMs < policy.holdMs) {
    return wait(
      `it continues without its backup target once that has failed for ${policy.holdMs / 1000} s`,
    );
  }
  if (isOrdered) return right ?? { kind: "right", isProven: false };
  if (orderDueMs(own, policy, view) < Infinity) {
    return wait(
      `unless the majority is back within ${policy.lossWaitMs / 1000} s, the remaining instances ` +
        "continue without it",
    );
  }
  if (right !== undefined && claim?.holdMs === 0) return lastingIn(view, policy) ?? right;
  if (right !== undefined && claim?.lease?.isTested === true) return right;
  const fault =
    target.kind === "failing" ? target.error.reason : "its backup target is no arbiter for it";
  return wait(
    `it does not continue by itself, because ${punctuated(policy.noArbiter ?? fault)} If you ` +
      "can, start the missing voters again with their data directories",
  );
}

/** Waits for `expect` instances if their directories last, since those are about to return. */
function lastingIn(view: View, { dataDirLasts, expect }: Policy): Wait | undefined {
  const count = announcementsIn(view).length + 1;
  if (!dataDirLasts || count >= expect) return undefined;
  const reason = `only ${count} of ${expect} instances run, and QUORATE_DATA_DIR_LASTS is set`;
  return waitFor("claim", 5000, `${reason}. Start the others`);
}

/** Puts in front of `wait` what has happened to the group of `log`. */
function explained(wait: Wait, own: Announcement, log: MemberAnnouncement, view: View): Wait {
  const { origin, isReplaced = false } = own.member ?? log.member;
  const group = `the group ${shortOrigin(origin)}`;
  const lost = isReplaced
    ? `${group} has been replaced by another, which this instance does not reach`
    : `${group} has no leader: a majority of its voters is gone or cut off${blockedIn(view)}`;
  const other = own.member && otherIn(view, origin);
  if (other?.member.leader !== undefined && other.member.isServing !== false) {
    return waitFor(
      "beside",
      5000,
      `${lost}. ${other.address} belongs to the group ${shortOrigin(other.member.origin)}: to join that ` +
        "one and give up the data here, start this instance with an empty data directory",
    );
  }
  const reason = `${lost}. ${wait.reason.charAt(0).toUpperCase()}${wait.reason.slice(1)}`;
  const usual = own.member === undefined ? "leaderless" : "no-majority";
  // A wait that outlasts the claim is news, and gets a warning of its own.
  const isUsual = wait.cause === "held" || wait.cause === "no-majority";
  const lasting = wait.cause === "operator" ? wait.cause : "claim";
  return withCommand(waitFor(isUsual ? usual : lasting, 5000, reason));
}

function deferralTo({ address }: Announcement): Wait {
  return waitFor(
    "better",
    15_000,
    `the majority is lost, and this instance waits for ${address} to continue the group. The warnings of ` +
      "that instance say what it waits for",
  );
}

/** Waits for a candidate that has only just fallen silent, since it may be a survivor with a better log. */
function silenceIn(view: View, { lossWaitMs }: Policy): Wait | undefined {
  const waitMs = Math.min(times.silentCandidate, lossWaitMs / 2);
  const silent = silentIn(view, waitMs);
  if (silent === undefined) return undefined;
  return waitFor(
    "silent",
    5000,
    `the majority is lost, but ${silent.address} does not answer, and may have later writes: the group ` +
      `continues once that has been silent for ${waitMs / 1000} s${failureAt(view, silent.address)}`,
  );
}

function withOwn(announcement: Announcement, view: View): View {
  const own = { kind: "answered", announcement, address: announcement.address, forMs: 0 } as const;
  return { ...view, probes: [own, ...view.probes] };
}
