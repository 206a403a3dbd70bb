// When an instance without a leader may start a new group in the place of one that seems lost, as pure
// functions. See "Taking over" in docs/internals/forming.md.
//
// The former group holds a lease through its *claim*, the newest of the numbered files in its backup *target*.
// To *take* the claim is to write the next one. As in Kubernetes' leader election, an instance trusts no
// timestamp, and times with its own clock for how long the claim stays unchanged. The claim has *lapsed* once
// that exceeds both `lossWaitMs` and the lease with a margin for clock drift. A group that shuts down
// gracefully *releases* its claim, which can then be taken at once.
//
// Unlike with an ordinary lease, a lapse does not prove that the former group has stopped. It may serve without
// its target for as long as all voters that the claim *names* keep confirming its leader. So a takeover is
// *proven* safe only if one of them has stored a *promise* to confirm no leader, and its last confirmation has
// expired. If no named voter is *in sight* (answers probes), enough instances may take over without that proof.
// An operator's *order* (`quorate continue`) waits only for the lease.
import type { EntryId, RaftError } from "@quorate/core";
import { shortOrigin } from "@quorate/runtime";
import type { TakeoverRights } from "./lease.ts";
import { driftFactor, renewalCount, times } from "./limits.ts";
import type { Policy } from "./policy.ts";
import type { ClaimId } from "./claim-history.ts";
import {
  type Announcement,
  announcementsIn,
  refusalIn,
  unseenIn,
  type View,
  type Wait,
  waitFor,
  type Watch,
} from "./view.ts";

/** The newest claim, as an instance without a leader has watched it. */
export interface WatchedClaim extends Watch {
  /** The last claims of the groups that had the target before, followed by this claim. */
  readonly chain: readonly ClaimId[];
  /** How long the claim holds, in milliseconds. It is 0 if the claim was released. */
  readonly holdMs: number;
  /**
   * Who may take the claim over. Undefined if 0.4.0 has written the claim. For a damaged claim, this comes from
   * the claim before it, without the named voters.
   */
  readonly lease: TakeoverRights | undefined;
}

/**
 * The newest backup that is not known to be damaged. A snapshot that an operator has put into the target has no
 * age, and no `origin`, which is the id of the group that saved a backup.
 */
export interface NewestBackup {
  readonly name: string;
  readonly origin: string | undefined;
  readonly ageMs: number | undefined;
  readonly last: EntryId;
}

/** What an instance without a leader knows of its backup target. */
export type TargetView =
  | { readonly kind: "none" | "unread" }
  | { readonly kind: "failing"; readonly error: RaftError; readonly forMs: number }
  | {
      readonly kind: "read";
      readonly claim: WatchedClaim | undefined;
      readonly backup: NewestBackup | undefined;
      /** Why there is no `backup`, if there should be one. */
      readonly damage: RaftError | undefined;
      /** What is wrong with the newest backup, if `backup` is an older one, or there is none. */
      readonly newestDamage?: string | undefined;
    };

/**
 * The right to take a claim. If `isProven`, the former group cannot be acknowledging anything. Otherwise the
 * warning about the takeover says that it may still be running.
 */
export interface Right {
  readonly kind: "right";
  readonly isProven: boolean;
}

/** An instance that wants a claim, and whether an operator has ordered it to take that claim. */
export interface Contender {
  readonly own: Announcement;
  readonly policy: Policy;
  readonly isOrdered: boolean;
}

/** Returns for how much longer `claim` must stay the newest until it has lapsed, in milliseconds. */
export function lapsesInMs(
  { holdMs, forMs }: Pick<WatchedClaim, "holdMs" | "forMs">,
  { lossWaitMs }: Policy,
): number {
  return Math.max(0, Math.max(lossWaitMs, driftFactor * holdMs) - forMs);
}

/**
 * Returns how much of the time for which an instance has watched a claim still counts after its restart, in
 * milliseconds. The target may have failed in the gap, so the group gets time for one more renewal. For a
 * released claim, an instance waits only in order to find the others, which each process must do anew.
 */
export function carriedMsMax(holdMs: number, policy: Policy): number {
  if (holdMs === 0) return 0;
  return lapsesInMs({ holdMs, forMs: 0 }, policy) - (driftFactor * holdMs) / renewalCount;
}

/** Whether a claim names the announced instance as a voter that may take it over. */
export function names({ origin, lease }: WatchedClaim, { address, member }: Announcement): boolean {
  const isIt = (voter: TakeoverRights["voters"][number]): boolean =>
    voter.id === member?.id && voter.address === address;
  return member?.origin === origin && lease?.voters.some(isIt) === true;
}

/** Returns the right to take `claim`, or what the instance must wait for. */
export function rightTo(claim: WatchedClaim, contender: Contender, view: View): Right | Wait {
  const { policy, isOrdered } = contender;
  if (claim.holdMs === 0) return { kind: "right", isProven: true };
  if (claim.isUnused === true || (isOrdered && claim.forMs >= claim.holdMs)) {
    return { kind: "right", isProven: false };
  }
  if (isOrdered) return held(claim, claim.holdMs - claim.forMs);
  const waits = policy.waits || claim.lease?.waits === true;
  if (waits && !hasStandingOrder(contender.own, view)) return reservedForOperator(claim);
  const leftMs = lapsesInMs(claim, policy);
  if (leftMs > 0) return held(claim, leftMs);
  if (claim.promisedMs === undefined) {
    return doubtAbout(claim, contender, view) ?? { kind: "right", isProven: false };
  }
  const confirmedMs = driftFactor * times.confirmation - claim.promisedMs;
  return confirmedMs > 0 ? held(claim, confirmedMs) : { kind: "right", isProven: true };
}

/** Whether this instance, or one in sight, was started with `onLoss: "continue"` or has been given the order. */
export function hasStandingOrder(own: Announcement, view: View): boolean {
  return [own, ...announcementsIn(view)].some(({ continues }) => continues);
}

/**
 * Returns the wait for a claim that only an operator's order can take. The claim itself records that condition,
 * so a change to `onLoss: "auto"` would come too late.
 */
function reservedForOperator({ origin, holdMs, forMs }: WatchedClaim): Wait {
  const group = `the group ${shortOrigin(origin)}`;
  if (forMs < holdMs) {
    return claimWait(
      `${group} has lately used the backup target. If it is still running, let the instances reach one ` +
        "another's port. Otherwise start its voters again with their data directories",
      "held",
    );
  }
  return claimWait(
    `${group} has not released the backup target, and its voters may have writes that nobody else has. ` +
      "Only a person may give those up, because QUORATE_ON_LOSS is or was stop, which is the default, " +
      "QUORATE_DATA_DIR_LASTS is or was set, or its instances had different targets. To lose nothing, " +
      "start its voters again with their data directories",
    "operator",
  );
}

/** Returns why the group of a lapsed claim may still be running, although no voter has promised anything. */
function doubtAbout(claim: WatchedClaim, { own, policy }: Contender, view: View): Wait | undefined {
  const all = [own, ...announcementsIn(view)];
  const named = all.find((one) => names(claim, one));
  if (named !== undefined) {
    return claimWait(
      `${named.address} may not continue the group, so the other voters may be serving without it. Usually ` +
        "it has given up its right, as voters do while the backup target fails or when they leave",
    );
  }
  const count = Math.min(policy.expect, claim.lease?.voterCount ?? Infinity);
  if (all.length < count) {
    return claimWait(
      `no voter that may continue the group ${shortOrigin(claim.origin)} answers, and only ${all.length} ` +
        `of the ${count} instances are running that may replace it. Start more instances`,
    );
  }
  return refusalIn(view) ?? unseenIn(view, "the group is not replaced");
}

/** Returns the wait for a claim whose group may still be serving for `leftMs`. */
function held({ origin }: WatchedClaim, leftMs: number): Wait {
  const seconds = Math.ceil(leftMs / 1000);
  return claimWait(
    `the group ${shortOrigin(origin)} has lately used the backup target, and may still be running. If it ` +
      `has stopped, the instances in sight can take over by themselves in about ${seconds} s. ` +
      "Otherwise let the instances reach one another's port",
    "held",
  );
}

function claimWait(reason: string, cause = "claim"): Wait {
  // The user is warned once the wait has lasted this many milliseconds. The value is empirical.
  return waitFor(cause, 5000, reason);
}

/**
 * Returns the wait that an error of the target causes. `busy` means a lost race, or a file that has just turned
 * out to be damaged, and usually passes. Any other error is warned of at once.
 */
export function waitForTarget({ code, reason }: RaftError, effect = "no group is founded"): Wait {
  return {
    kind: "wait",
    cause: `backup ${code}`,
    code: code === "busy" ? "unavailable" : code,
    reason: `${effect}, because ${reason}`,
    usualMs: code === "busy" ? 10_000 : 0,
  };
}
