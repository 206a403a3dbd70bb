// Who may take the newest claim of a backup target. See "Taking over" in docs/internals/forming.md.
import type { EntryId, RaftError } from "@quorate/core";
import { shortOrigin } from "@quorate/runtime";
import type { TakeoverRights } from "./lease.ts";
import { driftFactor, renewalCount, times } from "./limits.ts";
import type { Policy } from "./policy.ts";
import type { ClaimId } from "./standing.ts";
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
  /** Undefined if 0.4.0 has written the claim. A damaged one has the lease before it, without the names. */
  readonly lease: TakeoverRights | undefined;
}

/** The newest backup that is not known to be damaged. A person's snapshot has no origin and no age. */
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

/** The right to take a claim. If `isProven`, the former group cannot be acknowledging anything. */
export interface Right {
  readonly kind: "right";
  readonly isProven: boolean;
}

/** An instance that wants a claim, and whether a person has ordered it to take that. */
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
 * Returns how much of its watch an instance may carry over a restart, in milliseconds. The target may have
 * failed in the gap, so the group gets time for one more renewal. For a released claim, an instance waits
 * only in order to find the others, which each process must do anew.
 */
export function carriedMsMax(holdMs: number, policy: Policy): number {
  if (holdMs === 0) return 0;
  return lapsesInMs({ holdMs, forMs: 0 }, policy) - (driftFactor * holdMs) / renewalCount;
}

/** Whether `claim` names the instance that announces itself so. */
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

/** The wait for a claim that only an order can take. The claim records that, so `auto` would come too late. */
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
  return waitFor(cause, 5000, reason);
}

/** A lost race, or a file that has just turned out to be damaged, is usual. All else is warned of at once. */
export function waitForTarget({ code, reason }: RaftError, effect = "no group is founded"): Wait {
  return {
    kind: "wait",
    cause: `backup ${code}`,
    code: code === "busy" ? "unavailable" : code,
    reason: `${effect}, because ${reason}`,
    usualMs: code === "busy" ? 10_000 : 0,
  };
}
