// Outlier detection among the voters of a group. Raft tolerates a member that fails, but a leader that is
// merely slow (a gray failure) slows every write. These pure functions judge each voter against its peers, and
// not against a fixed limit. `findSlowMembers` names the outliers for the finding `member_slow`. `writeTimesOf`
// estimates the latency of a write under each possible leader, for `leadership/rule.ts`. A wrong result can
// cost a needless handover, but cannot affect Raft's safety.
//
// Each voter reports *figures*: summaries of its recent latencies, measured in periods of 5 s. A figure has a
// lower bound, `lowMs` (the best of the last three periods), and an upper bound, `highMs` (at least their
// mean). The lower bound of the voter that is judged is compared with the upper bounds of the others, so one
// pause makes nobody slow. Only real writes are timed, and a replay of the log is not.
//
// A *stall* is a run of measurements that take much longer than usual. Equal disks that stall at random each
// have a bad quarter of a minute now and then. So stalls are compared over about five minutes, and count only
// if, with twelve of them left out, they have taken three times as long as those of half of the other voters. A
// stall in every two seconds shows after about 25 s. Links have no such allowance.
//
// A leader is *loaded* while commands or frames queue at it or at a follower. Its links and its event loop are
// then slow because of the work, so their delay may be *exempt*: left out of the comparison.
//
// A host (a process that runs replicas of many groups) measures once for all its groups, except for their state
// machines. At most eight groups leave a slow host in a tick, and an idle group stays until it is used.
import { type NodeId, quorum } from "@quorate/core";
import type { Bottleneck } from "../api/observations.ts";
import type { SlowMember } from "../api/slowness.ts";
import { type HealthReport, type LinkReport, rateTestBytes } from "./messages.ts";
import { areWorse, isMuchLess } from "./stalls.ts";

/** A voter, with its report unless it has not answered or runs 0.6.0 or older. */
export interface Voter {
  readonly id: NodeId;
  readonly priority: number;
  readonly health: HealthReport | undefined;
  /** Whether this voter falls ever further behind, while frames wait for the leader's link to it. */
  readonly isFallingBehind?: boolean | undefined;
  /** The throughput that a link to this voter would need for the voter to keep up with the log. */
  readonly neededBytesPerMs?: number | undefined;
}

/** The voters of a group, as its leader sees them. */
export interface Voters {
  readonly leader: Voter;
  /**
   * The leader itself, and the voters that are connected to it and have answered within about an election
   * timeout.
   */
  readonly responsive: readonly Voter[];
  /** How many voters the group has, whether or not they answer. It determines the size of a majority. */
  readonly count: number;
}

/**
 * Which end of each figure is used. Noise cannot make one voter's `lowMs` exceed another's `highMs` by much.
 */
export type Bound = "lowMs" | "highMs";

/**
 * An exemption: the part of a latency that is not held against a voter. "distance" leaves out the base latency
 * of its links. "load" leaves out the links and the event loop altogether, since a load slows those under any
 * leader.
 */
export type Exemption = "nothing" | "distance" | "load";

/** What a write would take if a certain voter led, in milliseconds. */
export interface WriteTimes {
  /** For a caller at that voter: the time to store the entry on a majority, and to apply it. */
  readonly ownMs: number;
  /** For callers at a majority of the voters. */
  readonly typicalMs: number;
  /** For a caller at the voter that has the slowest link to it. */
  readonly farthestMs: number;
}

/** The resources whose latency a voter measures without any message. */
type Resource = "disk" | "apply" | "loop";

/** What `voter` reports about its link to `id`. */
export function linkOf({ health }: Voter, id: NodeId): LinkReport | undefined {
  return health?.links.find((link) => link.id === id);
}

/**
 * Estimates the latencies of a write under the leadership of `voter`. A disk or a state machine whose figure is
 * unknown counts as the slowest in the group if `unknownAs` is "slow". Callers pass "slow" for the voter that
 * is to be proved faster, and "fast" for the other, so that a lack of measurements proves nothing.
 */
export function writeTimesOf(
  voter: Voter,
  voters: Voters,
  bound: Bound,
  exemption: Exemption,
  unknownAs: "fast" | "slow",
): WriteTimes {
  const others = othersOf(voter, voters);
  const tripMs = (other: Voter): number => roundTripMs(voter, other, voters, bound, exemption);
  const knownMs = (one: Voter, resource: Resource): number =>
    one.health?.[resource].isUnknown === true && unknownAs === "slow"
      ? Math.max(...voters.responsive.map((each) => resourceMs(each, resource, voters, bound)))
      : resourceMs(one, resource, voters, bound);
  const diskMs = (one: Voter): number => knownMs(one, "disk");
  const majorityMs = ofMajority(
    others.map((other) => tripMs(other) + diskMs(other)),
    voters,
  );
  const loopMs = exemption === "load" ? 0 : resourceMs(voter, "loop", voters, bound);
  // A leader applies only what its own disk has. A late loop is already part of the other times.
  const ownMs = Math.max(diskMs(voter), majorityMs, loopMs) + knownMs(voter, "apply");
  const trips = others.map(tripMs);
  return {
    ownMs,
    typicalMs: ownMs + ofMajority(trips, voters),
    farthestMs: ownMs + Math.max(0, ...trips),
  };
}

/** Causes before their effects: a blocking state machine delays the event loop, which delays all else. */
const causes: readonly Bottleneck[] = ["state-machine", "processor", "disk", "network"];

const figureNames = { "state-machine": "apply", processor: "loop", disk: "disk" } as const;

/** A late event loop can explain a latency of up to this multiple of its own delay. The value is empirical. */
const delayCountMax = 4;

/**
 * Finds the voters and links that are much slower than the others. A voter is judged by its `lowMs`, so that
 * noise does not make it an outlier. One for which `isSuspect` holds, usually since it was found slow before,
 * is judged by its `highMs`. That is hysteresis: it takes more to become slow than to stay so.
 */
export function findSlowMembers(
  voters: Voters,
  isLeaderLoaded: boolean,
  isSuspect: (id: NodeId, cause: Bottleneck, peer?: NodeId) => boolean,
): SlowMember[] {
  const known = voters.responsive.filter(({ health }) => health !== undefined);
  const slow = known.flatMap((voter) => {
    const exemption = exemptionOf(voter, voters, isLeaderLoaded);
    const slower = causes.flatMap((cause) => {
      const others = known.filter((other) => other !== voter && isKnown(other, cause, voters));
      const othersMs = medianOf(
        others.map((one) => timeOf(one, cause, voters, "highMs", "nothing")),
      );
      const bound = boundOf(isSuspect(voter.id, cause));
      const isSlow = isMuchLess(othersMs, timeOf(voter, cause, voters, bound, exemption));
      const ms = timeOf(voter, cause, voters, "highMs", "nothing");
      const judgedMs = timeOf(voter, cause, voters, bound, "nothing");
      return isSlow ? { member: { id: voter.id, cause, ms, othersMs }, judgedMs } : [];
    });
    // A loop that is much later than the others may be blocked by the state machine, so it explains nothing.
    const isLate = slower.some(({ member }) => member.cause === "processor");
    const found = slower
      .filter(({ judgedMs }) => isLate || judgedMs > commonDelayMs(voters))
      .map(({ member }) => member);
    return found.find(({ ms }) => found.every((other) => other.ms <= delayCountMax * ms)) ?? [];
  });
  const healthy = known.filter(
    (voter) =>
      !slow.some(({ id }) => id === voter.id) && !(voter === voters.leader && isLeaderLoaded),
  );
  const links = healthy.flatMap((voter) =>
    healthy
      .filter(({ id }) => id > voter.id)
      .flatMap(
        (peer) => slowLinkOf(voter, peer, voters, isSuspect(voter.id, "network", peer.id)) ?? [],
      ),
  );
  const narrow = isLeaderLoaded
    ? healthy.flatMap((voter) => narrowLinkOf(voter, voters) ?? [])
    : [];
  return [...slow, ...links, ...narrow];
}

/**
 * Whether `behind` falls behind only because its link to the leader has too little bandwidth, so that it might
 * keep up if `third` led. If the leader's link to `third` has a queue too, the load is the cause. If the link
 * between these two has one, `behind` is. That link is idle, so a rate test (one round trip with a large
 * payload) must have shown that it carries 1.5 times the throughput of the log.
 *
 * Without that test, a member whose links are all narrow would cause two handovers in vain.
 *
 * A narrow link whose follower keeps up, but sends large commands, goes unnoticed. That follower's round trips
 * are long, but so they are on an equal link if it sends bursts (`narrow-links.test.ts`). Only the bandwidths
 * of the links would tell the two apart, and voters do not report those.
 */
export function hasBandwidthFor(third: Voter, behind: Voter, { leader }: Voters): boolean {
  const [full, busy, idle] = [
    linkOf(leader, behind.id),
    linkOf(leader, third.id),
    linkOf(third, behind.id),
  ];
  if (full === undefined || busy === undefined || idle === undefined) return false;
  const carriedMs = (idle.rateTestMs ?? Infinity) - idle.distanceMs;
  if (!(1.5 * (behind.neededBytesPerMs ?? 0) * carriedMs < rateTestBytes)) return false;
  // On a link that stays full, queueing delay looks like base latency. So only the base latency that both other
  // links have is left out.
  const distanceMs = Math.min(busy.distanceMs, idle.distanceMs);
  return isMuchLess(Math.max(busy.highMs, idle.highMs) - distanceMs, full.highMs - distanceMs);
}

/**
 * Reports the leader's link to `voter` if it cannot carry the entries which the leader's other links do carry.
 * The exemption for load does not cover such a link.
 */
function narrowLinkOf(voter: Voter, voters: Voters): SlowMember | undefined {
  if (voter.isFallingBehind !== true) return undefined;
  const third = voters.responsive.find((one) => hasBandwidthFor(one, voter, voters));
  if (third === undefined) return undefined;
  const { leader } = voters;
  const tripMs = (to: Voter): number => roundTripMs(leader, to, voters, "highMs", "nothing");
  const [id, peer] = [Math.min(leader.id, voter.id), Math.max(leader.id, voter.id)];
  return { id, cause: "network", peer, ms: tripMs(voter), othersMs: tripMs(third) };
}

/** The bound for a voter that is judged. Those with which it is compared always count with `highMs`. */
export function boundOf(isSuspect: boolean): Bound {
  return isSuspect ? "highMs" : "lowMs";
}

/**
 * The exemption with which `voter` is judged. An operator who sets different priorities knows where the voters
 * are, so distance alone then makes no voter slow.
 */
function exemptionOf(
  voter: Voter,
  { leader, responsive }: Voters,
  isLeaderLoaded: boolean,
): Exemption {
  if (voter !== leader) return voter.priority < leader.priority ? "distance" : "nothing";
  if (isLeaderLoaded) return "load";
  return responsive.some(({ priority }) => priority < leader.priority) ? "distance" : "nothing";
}

function isKnown(voter: Voter, cause: Bottleneck, voters: Voters): boolean {
  if (cause === "network") return linkedOf(voter, voters).length >= quorum(voters.count) - 1;
  return voter.health?.[figureNames[cause]].isUnknown !== true;
}

/** A link is slow if a detour through a third voter would be much faster. Distance cannot explain that. */
function slowLinkOf(
  a: Voter,
  b: Voter,
  voters: Voters,
  isSuspect: boolean,
): SlowMember | undefined {
  const tripMs = (from: Voter, to: Voter, bound: Bound): number =>
    roundTripMs(from, to, voters, bound, "nothing");
  const third = voters.responsive.find(
    (c) =>
      linkOf(a, c.id) !== undefined &&
      linkOf(b, c.id) !== undefined &&
      isMuchLess(tripMs(a, c, "highMs") + tripMs(b, c, "highMs"), tripMs(a, b, boundOf(isSuspect))),
  );
  if (third === undefined) return undefined;
  const othersMs = Math.max(tripMs(a, third, "highMs"), tripMs(b, third, "highMs"));
  const ms = tripMs(a, b, "highMs");
  return tripMs(a, b, boundOf(isSuspect)) > commonDelayMs(voters)
    ? { id: a.id, cause: "network", peer: b.id, ms, othersMs }
    : undefined;
}

/**
 * The longest time that can be explained by the delay which all known event loops have in common. While no
 * loop is known, any time can be.
 */
export function commonDelayMs({ responsive }: Voters): number {
  const known = responsive
    .flatMap(({ health }) => health?.loop ?? [])
    .filter((one) => !one.isUnknown);
  return delayCountMax * Math.min(...known.map(({ highMs }) => highMs));
}

function timeOf(
  voter: Voter,
  cause: Bottleneck,
  voters: Voters,
  bound: Bound,
  exemption: Exemption,
): number {
  switch (cause) {
    case "disk":
      return resourceMs(voter, "disk", voters, bound);
    case "state-machine":
      return resourceMs(voter, "apply", voters, bound);
    case "processor":
      return exemption === "load" ? 0 : resourceMs(voter, "loop", voters, bound);
    case "network":
      return ofMajority(
        linkedOf(voter, voters).map((other) => roundTripMs(voter, other, voters, bound, exemption)),
        voters,
      );
  }
}

/** The latency of one resource of `voter`. Stalls count in a `lowMs` only if chance cannot explain them. */
function resourceMs(voter: Voter, resource: Resource, voters: Voters, bound: Bound): number {
  const figure = voter.health?.[resource];
  if (figure === undefined) return 0;
  if (bound === "highMs" || !mayStallByChance(voter, resource, voters)) return figure[bound];
  return figure.steadyMs ?? figure.lowMs;
}

/** Whether the stalls of a voter are like those of most other voters, or too few to tell. */
function mayStallByChance(voter: Voter, resource: Resource, voters: Voters): boolean {
  const own = voter.health?.[resource];
  if (own?.watchedMs === undefined) return false;
  const others = othersOf(voter, voters)
    .flatMap(({ health }) => health?.[resource] ?? [])
    .filter(({ isUnknown }) => isUnknown !== true);
  return 2 * others.filter((other) => areWorse(own, other)).length < others.length;
}

function roundTripMs(
  from: Voter,
  to: Voter,
  voters: Voters,
  bound: Bound,
  exemption: Exemption,
): number {
  const link = linkOf(from, to.id) ?? linkOf(to, from.id);
  if (link === undefined || exemption === "load") return 0;
  // A pause of an event loop delays its round trips. If the pause is not held against it, neither are they.
  const isExplainedBy = (end: Voter): boolean => {
    const { lowMs = 0, steadyMs = lowMs, highMs = 0 } = end.health?.loop ?? {};
    const hasPaused = isMuchLess(steadyMs, highMs) && link.lowMs <= delayCountMax * highMs;
    return hasPaused && mayStallByChance(end, "loop", voters);
  };
  const isExplained = bound === "lowMs" && [from, to].some(isExplainedBy);
  const ms = isExplained ? Math.min(link.lowMs, link.distanceMs) : link[bound];
  return Math.max(0, ms - (exemption === "distance" ? link.distanceMs : 0));
}

function othersOf(voter: Voter, { responsive }: Voters): readonly Voter[] {
  return responsive.filter(({ id }) => id !== voter.id);
}

/** The other voters to which `voter` has lately measured a round trip. */
function linkedOf(voter: Voter, voters: Voters): readonly Voter[] {
  return othersOf(voter, voters).filter(({ id }) => linkOf(voter, id) !== undefined);
}

/** The time by which enough of a voter's peers have answered to make a majority with it. */
function ofMajority(times: readonly number[], { count }: Voters): number {
  return times.toSorted((a, b) => a - b)[quorum(count) - 2] ?? 0;
}

/** The lower median, or infinity if there is nothing to compare with. */
function medianOf(times: readonly number[]): number {
  return times.toSorted((a, b) => a - b)[(times.length - 1) >> 1] ?? Infinity;
}
