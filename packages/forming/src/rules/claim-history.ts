// Decides which of two Raft groups of one service *gives way* when they meet: its members set their logs aside,
// and join the other. Terms and indexes of different groups cannot be compared, so each group keeps a *claim
// history* instead, a little like the timeline history of PostgreSQL. Members store and announce it, so the
// rules here need no access to the backup target. See "Successors and strangers" in docs/internals/forming.md.
//
// - An *origin* is the unique id of a group.
// - A *claim* is a numbered file in the backup target, by which a group holds a lease. A new group *replaces*
//   another by *taking* its latest claim, that is, by writing the next one.
// - A *child* is a group that an operator has ordered to continue from the log of its *parent*, without a
//   claim. It later *bids* for the parent's claim.
// - *Strangers* are groups that have both used a target and are not related in these ways, such as production
//   and a staging system that was started from its backup. Neither gives way.
//
// A real takeover keeps the old group from writing another claim in that target. So a group that has written a
// later claim than the taken one was not replaced: the takeover happened in a clone of the target.
import { isClaimed, isContinuationOf, prevails } from "./origin.ts";

/**
 * The position of a claim among all claims of its group, in whichever target. The `round`, which is the version
 * of the group's lease record, is compared first, since the `number` of the file starts again in an empty
 * target.
 */
export interface ClaimPlace {
  readonly round: number;
  readonly number: number;
}

/**
 * A claim of the group `origin`, as far as it is known. A damaged claim, and one of 0.4.0, has no round. A
 * takeover by 0.5.0 has recorded only the origin.
 */
export interface ClaimId {
  readonly origin: string;
  readonly round?: number | undefined;
  readonly number?: number | undefined;
}

/**
 * What a member knows of its group's claims. It may be out of date, but is never wrong. In messages and in the
 * state file its key is `standing`, so the fields and variables that hold it have that name too.
 */
export interface ClaimHistory {
  /** The latest claim that a leader of the group is known to have written. */
  readonly confirmed?: ClaimPlace | undefined;
  /** The claims that the group and its predecessors have taken over, the latest last. */
  readonly taken: readonly ClaimId[];
  /** The group's parents, each with its confirmed claim. The list is emptied once the group has a claim itself. */
  readonly parents: readonly ClaimId[];
  /** Whether the group is a child whose leader has found a claim that it may take, and has begun to bid for it. */
  readonly isBidding?: boolean | undefined;
}

/** A group, as one of its members describes it. Versions up to 0.5.0 give only the origin. */
export interface Group {
  readonly origin: string;
  /** The group's claim history. */
  readonly standing?: ClaimHistory | undefined;
  /** Whether the member may acknowledge now, and whether the group's claim holds. */
  readonly isServing?: boolean | undefined;
  readonly hasLease?: boolean | undefined;
}

/** The claim history of a group that has never used a target. */
export const emptyClaimHistory: ClaimHistory = { taken: [], parents: [] };

/** How many predecessors a group remembers. It takes any earlier one for a stranger. The value is empirical. */
export const predecessorCountMax = 64;

/** Whether `one` is known to be a later claim of its group than `other`. */
export function isLater(
  one: Omit<ClaimId, "origin"> | undefined,
  other: Omit<ClaimId, "origin">,
): boolean {
  if (one?.number === undefined || other.number === undefined) return false;
  if (one.round === undefined || other.round === undefined || one.round === other.round) {
    return one.number > other.number;
  }
  return one.round > other.round;
}

/** Finds the claim of `group` among the taken `claims`, unless the group is known to have written a later one. */
export function lastClaimIn(
  claims: readonly ClaimId[],
  { origin, standing }: Group,
): ClaimId | undefined {
  return claims.find((claim) => claim.origin === origin && !isLater(standing?.confirmed, claim));
}

/** Whether `later` has taken the place of `earlier`. */
export function hasReplaced(later: Group, earlier: Group): boolean {
  return lastClaimIn(later.standing?.taken ?? [], earlier) !== undefined;
}

/** Whether `child` has no claim yet, and the other group is its parent, or a child or successor of that parent. */
export function isKinOf(child: Group, { origin, standing = emptyClaimHistory }: Group): boolean {
  return (child.standing?.parents ?? []).some(
    (parent) =>
      parent.origin === origin ||
      standing.parents.some((its) => its.origin === parent.origin) ||
      standing.taken.some((claim) => claim.origin === parent.origin && !isLater(parent, claim)),
  );
}

/** Whether both groups have used a target, and neither follows the other. They never merge. */
export function areStrangers(one: Group, other: Group): boolean {
  const follows = (a: Group, b: Group): boolean => hasReplaced(a, b) || isKinOf(a, b);
  return hasHadClaims(one) && hasHadClaims(other) && !follows(one, other) && !follows(other, one);
}

/**
 * Whether a member of `own` refuses to join `other` even if its own group cannot go on. A group that 0.5.0
 * leads has no confirmed claim, and may be a successor that cannot show it.
 */
export function staysApart(own: Group, other: Group): boolean {
  return (
    hasReplaced(own, other) || (other.standing?.confirmed !== undefined && areStrangers(own, other))
  );
}

/** Whether the members of `own` must join `other` when the two groups meet. */
export function givesWay(own: Group, other: Group): boolean {
  if (hasReplaced(other, own)) return true;
  if (hasReplaced(own, other) || areStrangers(own, other)) return false;
  const isChild = isKinOf(own, other);
  return isChild === isKinOf(other, own) ? prevails(other.origin, own.origin) : isChild;
}

/** Whether `later` has gone on from `earlier`, so that a member of `earlier` without a leader joins it. */
export function hasContinued(later: Group, earlier: Group): boolean {
  const isApart = hasReplaced(earlier, later) || areStrangers(later, earlier);
  return !isApart && isContinuationOf(later.origin, earlier.origin);
}

/**
 * Whether a member of `own` may give up its log for `other` now. A bid of its own group may have succeeded
 * without its knowledge, which only a lease of `other` rules out.
 */
export function mayGiveUpFor(own: Group, { isServing = true, hasLease = true }: Group): boolean {
  return isServing && (hasLease || own.standing?.isBidding !== true);
}

/**
 * Merges the claim history that another member of the group has `told` into a member's `own`. Returns `own`
 * itself if nothing is new.
 */
export function merged(own: ClaimHistory, told: ClaimHistory): ClaimHistory {
  if (own.confirmed !== undefined) return isLater(told.confirmed, own.confirmed) ? told : own;
  const isNews =
    told.confirmed !== undefined ||
    told.parents.length > own.parents.length ||
    (told.isBidding === true && own.isBidding !== true);
  return isNews ? told : own;
}

/** Returns the claim history of a group that continues `parent` without a claim. */
export function claimHistoryAfterOrder({
  origin,
  standing = emptyClaimHistory,
}: Group): ClaimHistory {
  const { confirmed, taken, parents } = standing;
  return { taken, parents: [...parents, { origin, ...confirmed }].slice(-predecessorCountMax) };
}

function hasHadClaims({ origin, standing = emptyClaimHistory }: Group): boolean {
  const isInherited = standing.parents.some(({ number }) => number !== undefined);
  return standing.confirmed !== undefined || isInherited || isClaimed(origin);
}
