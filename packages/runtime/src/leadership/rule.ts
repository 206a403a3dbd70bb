// The policy of who should lead. Raft keeps a leader for as long as it sends heartbeats, however badly it
// serves. `chooseLeader` says when a leader should transfer its leadership (thesis §3.10), and to whom.
// Everything here is pure: `Evaluation` gathers the facts, and `Handover` acts. The successor must still win an
// election, so a wrong decision costs a pause, and never safety.
//
// Each entry of `reasons` finds the followers that would be better in one respect, and `decide` ranks them. A
// needless handover disturbs a healthy group, so most conditions are there to prevent one.
//
// A leader is *loaded* while commands or frames queue. An *exemption* leaves a part of a latency out of a
// comparison: the base latency of links ("distance"), or the links and the event loop altogether ("load"). A
// handover for speed must be a gain both without any exemption and with each one that applies.
//
// A *witness* is a member without a state machine. A *placement* is the plan by which hosts, which run replicas
// of many groups, spread their leaders. `pin` is the call of the state machine that begins a snapshot.
import { assert, at, type LogIndex, type NodeId } from "@quorate/core";
import type { HandoverReason } from "../api/slowness.ts";
import {
  boundOf,
  commonDelayMs,
  type Exemption,
  linkOf,
  hasBandwidthFor,
  type Voter,
  type WriteTimes,
  writeTimesOf,
} from "../health/compare.ts";
import { isMuchLess } from "../health/stalls.ts";
import type { Follower, Situation, HandoverRequest } from "./situation.ts";

/** An event loop lags if it was late this often. A single delay may be a pause that does not recur. */
const lagCount = 3;

/**
 * A state machine is faster if the leader's takes this many times as long for an entry. The value is empirical.
 * `rule.test.ts` fails with four times this value.
 */
const fasterFactor = 4;

/**
 * For how many election timeouts a leader waits for a query or a `pin`, once handovers have not helped. The
 * value is empirical.
 */
const graceTimeouts = 120;

/**
 * A state machine is behind once an entry has waited for this share of an election timeout. The value is
 * empirical. `rule.test.ts` fails with four times this value.
 */
const behindShare = 0.3;

/**
 * For how many milliseconds a loaded leader has the exemption "load", since the next leader would get that load
 * too. The value is empirical, and `rule.test.ts` holds it.
 */
const loadExemptionMs = 60_000;

/** The leader should hand over to the first of `successors` that takes over. */
export interface Decision {
  readonly reason: HandoverReason;
  readonly successors: readonly NodeId[];
  /** Whether no report that is still to come could name a much better one than the first. */
  readonly isFinal: boolean;
}

type Followers = readonly Follower[];

/** Why a leader hands over without a request, the most urgent reason first, and to whom. */
const reasons: readonly (readonly [HandoverReason, (situation: Situation) => Followers])[] = [
  ["disk-stuck", withWorkingDisk],
  ["event-loop-lag", withPunctualLoop],
  ["state-machine", withBetterStateMachine],
  ["unreachable", withWiderReach],
  ["slow", withFasterWrites],
  ["slow", withFreeLink],
  ["priority", withHigherPriority],
];

/** Says who should lead instead of the present leader. Returns undefined if nobody should, or can. */
export function chooseLeader(situation: Situation): Decision | undefined {
  const { request } = situation;
  if (request !== undefined) {
    return decide(situation, request.reason, forRequest(situation, request));
  }
  if (situation.witnessIndex !== undefined) {
    return decide(situation, "priority", withWholeLog(situation, situation.witnessIndex));
  }
  for (const [reason, find] of reasons) {
    const decision = decide(situation, reason, find(situation));
    if (decision !== undefined) return decision;
  }
  return undefined;
}

/**
 * Whether the handover from `former` has helped, which is so if `former` is still slower than the new leader.
 * If `former` recovered as soon as it followed, the load of leading may have been the cause.
 */
export function hasHelped(situation: Situation, former: Follower): boolean {
  const { leader } = situation.voters;
  if (former.health === undefined) return false;
  if (isBehind(situation, former) && !isBehind(situation, leader)) return true;
  if (lateCountOf(former) >= lagCount && lateCountOf(leader) === 0) return true;
  return isFaster(situation, leader, former, "nothing");
}

// The reasons. Each function returns the followers that qualify as successors for its reason.

function forRequest(situation: Situation, request: HandoverRequest): Followers {
  const all = candidatesOf(situation);
  switch (request.reason) {
    case "requested":
    case "shutting-down":
      return all;
    case "removed": {
      // The core knows best which voter has learnt of the change, so its choice stands if all are healthy.
      const well = all.filter(
        (one) => !isBehind(situation, one) && !situation.slow.includes(one.id),
      );
      const hasWitness = situation.followers.some(({ role }) => role === "witness");
      if (well.length === all.length && !hasWitness) return [];
      const fit = well.filter(
        (one) => one.role === "voter" && isAble(one) && one.matchIndex >= situation.recentIndex,
      );
      return fit.length === 0 && hasWitness ? all : fit;
    }
    case "placement":
      return all.filter(
        (one) => one.id === request.to && mayBePreferred(situation, one, "nothing"),
      );
  }
}

/** Any voter with state outranks a witness, once it has caught up. */
function withWholeLog(situation: Situation, lastIndex: LogIndex): Followers {
  return candidatesOf(situation).filter(({ matchIndex }) => matchIndex >= lastIndex);
}

function withWorkingDisk(situation: Situation): Followers {
  if (!situation.isDiskStuck) return [];
  return candidatesOf(situation).filter(({ matchIndex }) => matchIndex >= situation.commitIndex);
}

function withPunctualLoop(situation: Situation): Followers {
  const lateCount = lateCountOf(situation.voters.leader);
  if (lateCount < lagCount || situation.isBackingOff) return [];
  return candidatesOf(situation).filter(
    (one) => isAble(one) && lagCount * lateCountOf(one) <= lateCount,
  );
}

/**
 * The successor must have applied further, so a command that hangs everywhere moves the leadership at most
 * once to each other voter. Calls that are slow everywhere end at different entries, so the leader must also
 * have waited much longer than the successor waits, and than a call of the successor takes.
 */
function withBetterStateMachine(situation: Situation): Followers {
  const { apply, followers, voters, isBackingOff } = situation;
  const waitMs = voters.leader.health?.applyWaitMs ?? 0;
  const isInGrace = isBackingOff && waitMs < graceTimeouts * situation.electionTimeoutMs;
  if (apply === undefined || (apply.mayRecurAtSuccessor && isInGrace)) return [];
  return apply.ahead.flatMap(({ id, wasAhead, entryMs }) =>
    followers.filter((one) => {
      if (one.id !== id) return false;
      const isFarAhead = apply.isStalled && wasAhead;
      const ownMs = Math.max(one.health?.apply.highMs ?? 0, one.health?.applyWaitMs ?? 0);
      if (isFarAhead && fasterFactor * ownMs <= waitMs) return true;
      return !isBackingOff && apply.isOverloaded && fasterFactor * entryMs < apply.entryMs;
    }),
  );
}

/** For a partial partition: the voters that reach a member which is unreachable for the leader. */
function withWiderReach(situation: Situation): Followers {
  const { followers, voters, unreachableAfterMs } = situation;
  const unreachable = followers.filter(
    ({ id, isResponsive, silentMs }) =>
      !isResponsive && silentMs >= unreachableAfterMs && linkOf(voters.leader, id) === undefined,
  );
  return alternativesOf(situation).filter((one) =>
    unreachable.some(({ id }) => {
      const { reachedMs = 0, silentMs = 0 } = linkOf(one, id) ?? {};
      // A member that has just returned, or just died, answers one voter and not another for a moment. So it
      // must have answered this voter for most of `unreachableAfterMs`, and until well after the leader lost it.
      return (
        reachedMs >= (2 / 3) * unreachableAfterMs &&
        silentMs + (one.reportAgeMs ?? 0) < unreachableAfterMs / 2
      );
    }),
  );
}

/** The voters under which writes would be much faster, even with each exemption that the leader has. */
function withFasterWrites(situation: Situation): Followers {
  const { voters, wasNamedLeader, loadedMs, isLoadExemptionUnlimited, isBackingOff } = situation;
  if (isBackingOff) return [];
  const { leader } = voters;
  return alternativesOf(situation).filter((one) => {
    const exemptions: Exemption[] = ["nothing"];
    if (wasNamedLeader || leader.priority > one.priority) exemptions.push("distance");
    if (loadedMs !== undefined && (loadedMs < loadExemptionMs || isLoadExemptionUnlimited)) {
      exemptions.push("load");
    }
    return exemptions.every((exemption) => isFaster(situation, one, leader, exemption));
  });
}

/** A voter that falls behind on its link to this leader may be able to follow another. */
function withFreeLink(situation: Situation): Followers {
  const { voters, slow, isBackingOff } = situation;
  const behind = voters.responsive.filter(({ isFallingBehind }) => isFallingBehind === true);
  if (behind.length === 0 || isBackingOff) return [];
  return alternativesOf(situation).filter(
    (one) =>
      behind.every((other) => hasBandwidthFor(one, other, voters)) &&
      !slow.includes(one.id) &&
      !isFaster(situation, voters.leader, one, "nothing"),
  );
}

function withHigherPriority(situation: Situation): Followers {
  const { voters, recentIndex, mayYieldToPriority } = situation;
  if (!mayYieldToPriority) return [];
  // A voter that has yet to report, or to measure its links, is not passed over for a lower priority.
  const isAwaited = (one: Follower): boolean =>
    one.isResponsive && (one.reportAgeMs === undefined || one.health?.links.length === 0);
  const best = candidatesOf(situation)
    .filter((one) => one.priority > voters.leader.priority && one.matchIndex >= recentIndex)
    .toSorted((a, b) => b.priority - a.priority)
    .find((one) => isAwaited(one) || mayBePreferred(situation, one, "distance"));
  return best === undefined || isAwaited(best) ? [] : [best];
}

// What the reasons have in common.

/**
 * Ranks the followers that qualify, the best first. The order is lexicographic: each criterion below counts
 * only among followers that are equal in those above it.
 */
function decide(
  situation: Situation,
  reason: HandoverReason,
  found: Followers,
): Decision | undefined {
  if (found.length === 0) return undefined;
  const flaws: readonly ((one: Follower) => boolean | number)[] = [
    (one) => !one.isResponsive,
    (one) => one.declines || one.health?.isDiskBlocked === true,
    (one) => one.reportAgeMs === undefined,
    (one) => one.hasFailed,
    (one) => isBehind(situation, one),
    (one) => one.role !== "voter" || one.health?.isLeaving === true,
    (one) => situation.slow.includes(one.id) || lateCountOf(one) >= lagCount,
    (one) => one.matchIndex < situation.recentIndex,
  ];
  const ranks: typeof flaws = [
    ...flaws,
    (one) => one.health?.applyWaitMs ?? 0,
    (one) => -Math.min(one.matchIndex, situation.commitIndex),
    (one) => -one.priority,
  ];
  const sorted = found.toSorted((a, b) =>
    ranks.reduce((order, flaw) => order || Number(flaw(a)) - Number(flaw(b)), 0),
  );
  const first = at(sorted, 0);
  assert(first.id !== situation.voters.leader.id, "a leader does not succeed itself");
  const mayBeBetter = ({ reportAgeMs, matchIndex, priority }: Follower): boolean =>
    reportAgeMs === undefined &&
    (Math.min(matchIndex, situation.commitIndex) > first.matchIndex || priority > first.priority);
  const isFinal = !flaws.some((flaw) => Boolean(flaw(first))) && !found.some(mayBeBetter);
  return { reason, successors: sorted.map(({ id }) => id), isFinal };
}

/** The followers that can be asked to take over at all. */
function candidatesOf({ followers }: Situation): Followers {
  return followers.filter(
    ({ role, isReplicating }) => (role === "voter" || role === "outgoing") && isReplicating,
  );
}

/** The followers to which a leader that still works may hand over for better speed or connectivity. */
function alternativesOf(situation: Situation): Followers {
  const { handOverWhenSlow, isChangingMembers, followers } = situation;
  if (!handOverWhenSlow || isChangingMembers) return [];
  if (!haveAllReported(followers)) return [];
  return candidatesOf(situation).filter(
    (one) =>
      one.health !== undefined &&
      !(one.hasFailed && one.mustWait) &&
      isHealthy(situation, one) &&
      losesNobody(situation, one),
  );
}

/** Whether every voter that the leader reaches has answered, so that voters can be compared. */
export function haveAllReported(followers: Followers): boolean {
  return followers.every(
    ({ role, isResponsive, reportAgeMs }) =>
      role !== "voter" || !isResponsive || reportAgeMs !== undefined,
  );
}

/**
 * Whether a priority or a placement may choose `one`. It must have no reason to hand the leadership on to any
 * voter, or three priorities could pass it round in a circle.
 */
function mayBePreferred(situation: Situation, one: Follower, exemption: Exemption): boolean {
  const { voters, slow, handOverWhenSlow, isChangingMembers } = situation;
  if (isChangingMembers || one.mustWait || !isHealthy(situation, one)) return false;
  if (!handOverWhenSlow || one.health === undefined) return true;
  if (!losesNobody(situation, one)) return false;
  const exemptions: readonly Exemption[] = ["nothing", exemption];
  const isBetter = (other: Voter): boolean =>
    other.id !== one.id &&
    other.health !== undefined &&
    exemptions.every((each) => isFaster(situation, other, one, each, slow.includes(one.id)));
  return !voters.responsive.some(isBetter);
}

/**
 * Whether writes would be much faster under `fast` than under `slow`. `slow` is judged by the lower bounds of
 * its latencies, unless it `isSuspect`: already known as slow.
 */
function isFaster(
  { voters, loadedMs }: Situation,
  fast: Voter,
  slow: Voter,
  exemption: Exemption,
  isSuspect = false,
): boolean {
  const before = writeTimesOf(slow, voters, boundOf(isSuspect), exemption, "fast");
  const after = writeTimesOf(fast, voters, "highMs", exemption, "slow");
  // If all event loops are late, they alone can delay both round trips of a write, so no voter is faster.
  if (before.farthestMs <= 2 * commonDelayMs(voters)) return false;
  if (isGain(after, before)) return true;
  // The rest checks for a single slow link. Under load it may only be full, as the next leader's would be.
  if (loadedMs !== undefined && slow === voters.leader) return false;
  // If the farthest voter is far from the next leader too, all its links are slow, and no handover helps.
  if (isMuchLess(after.typicalMs, after.farthestMs)) return false;
  return isMuchLess(after.farthestMs, before.farthestMs) && !isGain(before, after);
}

function isGain(after: WriteTimes, before: WriteTimes): boolean {
  return isMuchLess(after.ownMs, before.ownMs) || isMuchLess(after.typicalMs, before.typicalMs);
}

/** Whether `one` reaches every member that the leader reaches. */
function losesNobody({ followers }: Situation, one: Follower): boolean {
  return followers.every(({ id, role, isResponsive }) => {
    if (id === one.id || !isResponsive) return true;
    if (role === "voter") return linkOf(one, id) !== undefined;
    return one.health?.unconnected.includes(id) === false;
  });
}

/**
 * Whether `one` can take over, is not leaving, and has neither an event loop nor a state machine far worse than
 * the leader's.
 */
function isHealthy(situation: Situation, one: Follower): boolean {
  const { leader } = situation.voters;
  const isLagging = lateCountOf(one) >= lagCount * Math.max(1, lateCountOf(leader));
  const isLast = isBehind(situation, one) && !isBehind(situation, leader);
  return isAble(one) && one.health?.isLeaving !== true && !isLagging && !isLast;
}

function isAble({ isResponsive, reportAgeMs, declines, health }: Follower): boolean {
  return isResponsive && reportAgeMs !== undefined && !declines && health?.isDiskBlocked !== true;
}

function isBehind({ electionTimeoutMs }: Situation, { health }: Voter): boolean {
  return (health?.applyWaitMs ?? 0) >= behindShare * electionTimeoutMs;
}

function lateCountOf({ health }: Voter): number {
  return health?.lateCount ?? 0;
}
