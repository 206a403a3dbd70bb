// An instance without a log waits for as long as it sees one of these:
//
// - a member without a leader, since a group exists;
// - something with another secret, cluster id or service, or with this instance's address, of which it warns;
// - a listed address that is silent;
// - an address that refuses, from a name that has several, since a proxy or a firewall may be refusing for an
//   instance that runs;
// - any other candidate that has been silent for less than 30 s.
//
// A founder withdraws if the proposer has given up, refuses connections, or is silent for 10 s. A founder
// that knows of no commit after 10 s without a leader discards its log, and starts over (member.ts). It keeps
// waiting if the founding may only be slow: it sees a majority of the voters, a founder without a log, or a
// candidate that has been silent for less than 30 s.
//
// Instances announce the newest backup that they find, and wait for one another's first reading for up to the
// duration of a lease. An instance that finds none, as when it lacks a mount, leaves the restore to the
// others. If the claim was released, or there is none, instances may restore after 3 s, even if they are
// fewer than `expect`. Those whose directories last wait for `expect` all the same, since those directories
// may be about to return.
import { at, none } from "@quorate/core";
import { shortOrigin } from "@quorate/runtime";
import { instanceCountMax, times } from "./limits.ts";
import { forbidden, type Loss, type LossStep, logsIn, stepAfterLoss } from "./loss.ts";
import {
  type Announcement,
  announcementsIn,
  electionOf,
  type Founding,
  foundingOf,
  hasMajority,
  joinsIn,
  membersIn,
  otherBackupIn,
  strangerIn,
  unseenIn,
  type View,
  type Wait,
  waitFor,
} from "./view.ts";

/** An instance that has no log, and therefore seeks a group to join or to found. */
export interface Seeker extends Loss {
  readonly own: Announcement;
  readonly accepted: Founding | undefined;
}

/** What an instance without a log does next. */
export type SeekerStep =
  | LossStep
  /** The instance asks `founders` to accept a founding, and starts the group if all of them do. */
  | { readonly kind: "propose"; readonly founders: Founding["founders"] }
  /** The founding that the instance has accepted has taken place, so it writes its own log. */
  | { readonly kind: "begin"; readonly founding: Founding }
  /** The founding that the instance has accepted will not take place, or not with this instance. */
  | { readonly kind: "withdraw" };

/**
 * Decides the next step of an instance without a log. It joins a group if there is one, takes over from a
 * group that has left a log or a backup, and otherwise founds one as soon as nothing suggests that a group
 * exists.
 */
export function stepOfSeeker(seeker: Seeker, view: View): SeekerStep {
  const { own, accepted, policy, target } = seeker;
  const { expect } = policy;
  const hasBackup = target.kind === "read" && target.backup !== undefined;
  const isRestoring = hasBackup && membersIn(view).length === 0;
  // An instance that restores a backup is bound to a founding of its own only in order to keep its origin.
  if (accepted !== undefined && !(isRestoring && accepted.founders.length === 1)) {
    return stepOfFounder(own.token, accepted, view);
  }
  const [join] = joinsIn(view);
  if (join !== undefined) return join;
  if (isRestoring || logsIn(own, view).length > 0) return stepAfterLoss(own, seeker, view);
  const obstacle = obstacleOf(seeker, view);
  if (obstacle !== undefined) return obstacle;
  const founders = [own, ...announcementsIn(view)]
    .map(({ token, address }) => ({ token, address }))
    .toSorted((a, b) => (a.token < b.token ? -1 : 1))
    .slice(0, instanceCountMax);
  if (founders.length < expect) return tooFew(founders.length, expect, view);
  if (view.stillMs < times.still) {
    return waitFor(
      "unsettled",
      30_000,
      "no group is founded while instances keep coming and going",
    );
  }
  const [first = own] = founders;
  if (first.token === own.token) return { kind: "propose", founders };
  return waitFor(
    "proposer",
    10_000,
    `this instance waits for ${first.address} to found the group. The warnings of that instance say ` +
      "what it waits for",
  );
}

/** Returns why `seeker` does not accept `founding`, or undefined if it does. */
export function objectionTo(founding: Founding, seeker: Seeker, view: View): string | undefined {
  const { own, accepted, target } = seeker;
  if (target.kind === "read" && target.backup !== undefined) {
    return `its backup target has ${target.backup.name}. Give all instances the same target`;
  }
  if (accepted?.origin === founding.origin) return undefined;
  // A proposer pursues one founding at a time, so its new proposal replaces its earlier one.
  if (accepted !== undefined && at(accepted.founders, 0).token !== at(founding.founders, 0).token) {
    return "it has accepted another founding";
  }
  const tokens = new Set(founding.founders.map(({ token }) => token));
  if (!tokens.has(own.token)) return "it is not the instance that was meant";
  const omitted = announcementsIn(view).find(({ token }) => !tokens.has(token));
  const isWhole = omitted === undefined || tokens.size === instanceCountMax;
  return (
    obstacleOf(seeker, view)?.reason ?? (isWhole ? undefined : `it also sees ${omitted.address}`)
  );
}

function stepOfFounder(token: string, founding: Founding, view: View): SeekerStep {
  const { origin, founders } = founding;
  const members = membersIn(view);
  if (members.some(({ member }) => member.origin === origin)) return { kind: "begin", founding };
  if (members.length > 0) return { kind: "withdraw" };
  const proposer = at(founders, 0);
  if (proposer.token === token) return { kind: "propose", founders };
  const seen = view.probes.find(({ address }) => address === proposer.address);
  const isProposing =
    (seen?.kind === "answered" && seen.announcement.accepted === origin) ||
    (seen?.kind === "silent" && seen.forMs < times.unfinished);
  if (!isProposing) return { kind: "withdraw" };
  return waitFor(
    "proposer",
    10_000,
    `${proposer.address} is founding the group. The warnings of that instance say what it waits for`,
  );
}

/** Returns the reason, if any, that forbids a founding however many instances would take part. */
function obstacleOf({ own, policy }: Seeker, view: View): Wait | undefined {
  const group = leaderlessIn(view);
  if (group !== undefined) return group;
  const stranger = strangerIn(view, "No group is founded while discovery names that address");
  if (stranger !== undefined) return stranger;
  const backup = otherBackupIn(own, view);
  if (backup !== undefined) return backup;
  const mayFound = policy.mayFound || view.undiscovered !== undefined;
  return mayFound ? unseenIn(view, "no new group is founded") : forbidden;
}

/** Returns the wait for a group that is in sight but has no leader. */
function leaderlessIn(view: View): Wait | undefined {
  const members = membersIn(view);
  const [first] = members;
  if (first === undefined) return undefined;
  const able = members.find(({ member }) => hasMajority(member, view));
  if (able !== undefined) return electionOf(able.member.origin);
  if (first.member.confState === undefined) {
    return waitFor(
      "unfinished",
      times.unfinished,
      `this instance waits for ${first.address} to open its log, which may have the newest data. If this ` +
        "lasts, read the warnings of that instance, and check whether it keeps crashing",
    );
  }
  if (first.member.last.index === none) return foundingOf(first.member.origin);
  const group = shortOrigin(first.member.origin);
  return waitFor("leaderless", 5000, `${first.address} belongs to the group ${group}`);
}

function tooFew(count: number, expect: number, { probes }: View): Wait {
  const others = `${probes.length || "no"} other ${probes.length > 1 ? "addresses" : "address"}`;
  return waitFor(
    "too-few",
    5000,
    `this instance sees only ${count} of the ${expect} instances that a new group needs, itself included, ` +
      `so it waits (discovery lists ${others}). Start more instances, or lower QUORATE_EXPECT or the ` +
      "option expect. If they are running, check that discovery also lists instances that are not ready yet",
  );
}
