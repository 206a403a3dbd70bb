// The *lease record*: the state in a group's Raft log from which its leader makes claims, and the pure rules by
// which the leader changes it. See docs/internals/forming.md.
//
// A *claim* is a numbered file in the *target*, the directory or bucket with the group's backups. It gives the
// group a lease, during which no other group may start in its place, so the target is the *arbiter*
// (tie-breaker) between groups. A claim *names* the voters that may take over once the lease has expired.
// Without a lease, a leader may serve only while each such voter *confirms* it, or has *waived* (durably given
// up) that right.
//
// So every leader must know whom any claim may name, even if it cannot read the target, and even if a claim of
// an earlier leader arrives there late. The record works like a write-ahead log for that: a voter is committed
// as `needed` before a claim names it, and stays until a later claim has superseded those claims, or it has
// waived. The *round* is the version of the record. Claims carry it. Among the claims of one group it never goes
// back in the target, however late a write lands, unless the group's data directories were rolled back.
//
// The record and `TakeoverRights` are stored as JSON, so the names of their fields are part of the format.
import { ascending, type LogIndex, type NodeId, none, quorum, type Term } from "@quorate/core";
import { times } from "./limits.ts";
import type { Policy } from "./policy.ts";
import type { SeenMember } from "./voters.ts";

/**
 * One leader's term. A group whose data directories were rolled back, as to a snapshot of the disks, uses the
 * numbers of terms again, but not their random ids.
 */
export interface RecordedTerm {
  readonly id: string;
  readonly term: Term;
  /** The index of the term's first entry. */
  readonly from: LogIndex;
}

/**
 * A position in a group's log: the id of a term, and an index that was committed in it. A claim carries the
 * mark of its writer, by which a leader can tell whether its own log is behind the target, or has diverged from
 * it.
 */
export interface Mark {
  readonly id: string;
  readonly index: LogIndex;
}

/**
 * What all leaders of a group know about its claims.
 *
 * Invariant: if a claim is the newest in the target, or can still become that, then each voter that it names
 * is in `needed`, or has waived the claim's round.
 */
export interface LeaseRecord {
  /** The index of the entry that has set this record. */
  readonly round: number;
  /** The voters that claims of this round name. */
  readonly named: readonly NodeId[];
  /** The members that must confirm a leader which has no lease. They include `named`. */
  readonly needed: readonly NodeId[];
  /** The target that the needed members watch. It is absent if nobody is needed, and in records of 0.5.0. */
  readonly home?: Home | undefined;
  /** Present if the group is shutting down as a whole, and so may have released its claim to the next group. */
  readonly closing?: Closing | undefined;
  /** Whether a member may be of version 0.4.0 or earlier, which leaves the record out of its snapshots. */
  readonly isMixed: boolean;
  /** The terms of which the target may have a claim, the latest last. */
  readonly terms: readonly RecordedTerm[];
}

/**
 * The graceful shutdown of a whole group. Once all `voters` have ended, the claim is *released*, which lets the
 * next group start without waiting for the lease. `id` is the round that has set the voters.
 */
export interface Closing {
  readonly id: number;
  readonly voters: readonly NodeId[];
  /** Whether a member of 0.4.0 or earlier is leaving too. Then any of the voters releases the claim. */
  readonly isMixed?: boolean | undefined;
}

/** How a leader recognizes the target in which the needed members were named. */
export interface Home {
  /** The target has had a claim of this round. */
  readonly round: number;
  /** The checksums of the *settings* (paths or URLs) under which members have reached that target. */
  readonly settings: readonly number[];
}

/**
 * A voter that may take a claim over, provided that it still has this address. An instance that runs elsewhere
 * on a clone of the voter's data directory would not have it.
 */
export interface NamedVoter {
  readonly id: NodeId;
  readonly address: string;
}

/** What a claim says about who may take it over. */
export interface TakeoverRights {
  /** The round of the record from which the claim was made, or 0 for the first claim of a group. */
  readonly round: number;
  readonly voters: readonly NamedVoter[];
  /** How many voters the group has, named or not. */
  readonly voterCount: number;
  /** Whether a takeover must wait for an operator's order, even after the lease has expired. */
  readonly waits: boolean;
  /** Whether the target has passed the test of conditional writes, by refusing to create a file twice. */
  readonly isTested: boolean;
  /** How far the writer had applied its log. It is left out beside members of earlier versions. */
  readonly mark?: Mark | undefined;
  /** The voters of the record's `closing` that have ended. */
  readonly closing?: { readonly id: number; readonly ended: readonly NodeId[] } | undefined;
}

/** What a leader knows when it decides on the record. */
export interface LeaderFacts {
  readonly policy: Policy;
  readonly term: RecordedTerm;
  /** The round that a new record would have. */
  readonly round: number;
  readonly members: readonly SeenMember[];
  /**
   * What this leader has found out about its target. Unless it is `failing`, it is `untried` while it has no claim
   * of this leader. An `unconditional` target has not passed the test of conditional writes, and so cannot be an
   * arbiter.
   */
  readonly target: "untried" | "working" | "unconditional" | "failing";
  /** Whether a `failing` target may only be slow: the leader is new, and has yet to write a claim. */
  readonly awaitsFirstClaim?: boolean;
  /** Whether the lease holds, which may be that of an earlier leader. */
  readonly hasLease: boolean;
  /** The round of the last claim that this leader has written. */
  readonly writtenRound: number;
  /** The checksums of the settings with which this leader has written, and members have found its claims. */
  readonly settings: readonly number[];
  /** Whether every voter that answers has found a claim of this leader in its own target. */
  readonly isShared: boolean;
  /** The members that have not found such a claim. The target then counts as `failing`. */
  readonly differing: readonly SeenMember[];
  /** The members that have failed to read their target. As leaders, they could not renew the lease. */
  readonly unableToRead: readonly SeenMember[];
  /** For each member that has waived its right, up to which round. */
  readonly waived: ReadonlyMap<NodeId, number>;
  /** Whether the leader has been ready for calls, is shutting down gracefully, and has yet to end. */
  readonly isDraining: boolean;
  /** Whether an operator has ordered the group to serve without its target. */
  readonly isOrdered: boolean;
}

/** The record of a group whose log has none. */
export const emptyRecord: LeaseRecord = {
  round: none,
  named: [],
  needed: [],
  isMixed: true,
  terms: [],
};

/**
 * How many terms a record keeps at most while the target works, so that it also recognizes the claims in a
 * somewhat older clone of the target, and how many more while the target fails. Both values are empirical.
 * `lease.test.ts` fails with four times the value of `usualTermCount`.
 */
const usualTermCount = 16;
const moreTermCount = 16;
/** How many settings for one target a record keeps. The value is empirical. */
const settingCountMax = 32;

/** Returns the record that the leader should commit next, or undefined if `record` can stay. */
export function nextRecord(record: LeaseRecord, facts: LeaderFacts): LeaseRecord | undefined {
  const named = namedAfter(record, facts);
  const mayTakeOver = (id: NodeId): boolean =>
    record.named.includes(id) ||
    Math.max(facts.writtenRound, facts.waived.get(id) ?? none) < record.round;
  const needed = ascending([
    ...named,
    ...(facts.isOrdered ? [] : record.needed.filter(mayTakeOver)),
  ]);
  const [closing, terms] = [closingAfter(record, facts), termsAfter(record, facts)];
  const home = needed.length === 0 ? undefined : homeAfter(record, facts);
  // The entry that clears `isMixed` also gives the record to the members that dropped it before their upgrade.
  const isMixed = facts.members.some(({ hasReported, policy }) =>
    hasReported ? policy === undefined : record.isMixed,
  );
  const isSame =
    isMixed === record.isMixed &&
    named.join() === record.named.join() &&
    needed.join() === record.needed.join() &&
    home === record.home &&
    closing === record.closing &&
    terms === record.terms;
  return isSame ? undefined : { round: facts.round, named, needed, home, closing, isMixed, terms };
}

/** Completes the sentence "the group has no arbiter, because …", or returns undefined if it can have one. */
export function noArbiterIn(facts: LeaderFacts): string | undefined {
  const { policy, target, members, awaitsFirstClaim = false } = facts;
  if (policy.kind !== "target") return policy.noArbiter;
  if (facts.differing.length > 0) return differenceIn(facts);
  if (target === "failing") {
    return awaitsFirstClaim
      ? "its new leader is still waiting for the backup target"
      : "its backup target fails";
  }
  if (target === "unconditional") return "its backup target has no conditional writes";
  // The question to a voter also fails if that has died, and the other voters then need their right to take
  // over.
  const unable = facts.unableToRead.filter((one) => !one.isVoter || isPresent(one));
  if (unable.length > 0) return `${namesOf(unable)} cannot read the backup target`;
  const other = members.find((one) => isPresent(one) && one.policy !== "target");
  if (other === undefined) return undefined;
  return `node ${other.id} has ${other.policy === undefined ? "an earlier version" : "other settings"}`;
}

/** Says which instances have another backup target than the leader, or returns undefined if none has. */
export function differenceIn({ members, differing }: LeaderFacts): string | undefined {
  if (differing.length === 0) return undefined;
  const leader = namesOf(members.filter(({ isLeader }) => isLeader));
  return `the backup target of ${namesOf(differing)} lacks what ${leader} has written to its own`;
}

/** Returns the names by which people know these instances. */
function namesOf(members: readonly SeenMember[]): string {
  return members.map(({ id, name, address }) => name ?? address ?? `node ${id}`).join(" and ");
}

/** Whether `mark` is a position in the history of the log that has `record`. */
export function knows({ terms }: LeaseRecord, mark: Mark): boolean {
  const place = terms.findIndex(({ id }) => id === mark.id);
  return place >= 0 && mark.index < (terms[place + 1]?.from ?? Infinity);
}

/**
 * Returns the mark for a member's applied index. If the member's term is not in the record, the mark is the
 * beginning of the last term that is.
 */
export function markOf(
  { terms }: LeaseRecord,
  node: { readonly term: Term; readonly appliedIndex: LogIndex },
): Mark | undefined {
  const last = terms.at(-1);
  return last && { id: last.id, index: node.term === last.term ? node.appliedIndex : last.from };
}

/**
 * Returns the voters that the next record names. A name is added only once the target is known to work and to
 * be shared, but stays through a silence shorter than `times.unnamed`.
 */
function namedAfter({ named }: LeaseRecord, facts: LeaderFacts): readonly NodeId[] {
  const { policy, target, members, isOrdered } = facts;
  if (policy.kind !== "target" || isOrdered || noArbiterIn(facts) !== undefined) return [];
  const mayAdd =
    target === "working" &&
    facts.isShared &&
    members.every(({ isResponsive, hasReported }) => hasReported || !isResponsive);
  const fit = members.filter(
    ({ isVoter, isLeaving, hasEnded, silentMs }) =>
      isVoter && !isLeaving && !hasEnded && silentMs < times.unnamed,
  );
  const chosen = fit.filter((one) => named.includes(one.id) || (mayAdd && isPresent(one)));
  return ascending(chosen.map(({ id }) => id));
}

function homeAfter(
  { home }: LeaseRecord,
  { settings, writtenRound }: LeaderFacts,
): Home | undefined {
  const known = home?.settings ?? [];
  const all = [...new Set([...known, ...settings])];
  if (all.length === known.length) return home;
  return { round: home?.round ?? writtenRound, settings: all.slice(-settingCountMax) };
}

/**
 * Returns the `closing` of the next record. A closing begins when all members that answer are leaving. A listed
 * leader that is still draining keeps it while nobody stays, and can simply remove it when a member stays, unless
 * it `isMixed`. In any other case the leader must assume that the claim was released: it empties the list, and
 * removes the closing only after it has written a new claim.
 */
function closingAfter(record: LeaseRecord, facts: LeaderFacts): LeaseRecord["closing"] {
  const { closing } = record;
  const { policy, members, round, isDraining } = facts;
  if (!policy.hasTarget || facts.isOrdered) return undefined;
  if (closing === undefined) {
    const voters = members.filter(({ isVoter }) => isVoter);
    const ids = voters.filter((one) => one.isLeader || isPresent(one)).map(({ id }) => id);
    const nobodyStays = members.every(({ isLeaving, isResponsive }) => isLeaving || !isResponsive);
    const canRelease =
      facts.hasLease && facts.target !== "failing" && ids.length >= quorum(voters.length);
    if (!isDraining || !nobodyStays || !canRelease) return undefined;
    const isMixed = members.some((one) => isPresent(one) && one.policy === undefined);
    return { id: round, voters: ids, ...(isMixed && { isMixed }) };
  }
  if (isDraining && members.some(({ id, isLeader }) => isLeader && closing.voters.includes(id))) {
    if (!members.some((one) => isPresent(one) && !one.isLeaving)) return closing;
    // A claim that all voters must release still holds while one of them has yet to end.
    if (closing.isMixed !== true) return undefined;
  }
  if (closing.voters.length > 0) return { id: round, voters: [] };
  return facts.writtenRound >= closing.id ? undefined : closing;
}

/** While the target fails, the first terms stay, since the newest claim is of one of them. */
function termsAfter({ terms }: LeaseRecord, facts: LeaderFacts): LeaseRecord["terms"] {
  const { policy, term, writtenRound } = facts;
  if (!policy.hasTarget) return terms;
  if (terms.at(-1)?.id === term.id) {
    return writtenRound !== none && terms.length >= usualTermCount
      ? terms.slice(-usualTermCount / 2)
      : terms;
  }
  const later = [...terms.slice(usualTermCount), term];
  return [...terms.slice(0, usualTermCount), ...later.slice(-moreTermCount)];
}

function isPresent({ isResponsive, hasReported }: SeenMember): boolean {
  return isResponsive && hasReported;
}
