// Who votes, and why:
//
// - Three instances vote, and five once five have run for 20 s. So the surge of a deploy changes nothing.
// - Of two instances, the second votes after a minute. The survivor then has every write, but a script or a
//   version that crashes must not take the first instance down. Two newcomers vote beside a single voter
//   without that wait, unless the voter has run for a minute.
// - A learner is promoted after 3 s of health, so that an instance in a crash loop displaces nobody. It need
//   not wait if a voter has gone, if the group has two voters, or if it has one and `expect` is higher.
// - A learner whose version cannot apply the log is not promoted, and counts as behind. So a rollback holds
//   up no change.
// - A voter whose connections are closed, and whose address refuses or is another's, is swapped for a healthy
//   learner at once, since the next kill of a rollout follows within seconds.
// - A voter that is silent, or stores nothing, for 10 s is swapped for a learner. Until then, the voters stay
//   the same. So a dead voter never raises the majority, and a blocked event loop causes no swaps.
// - Without a learner, five voters become three, and three stay. A short split must not leave one voter.
// - If all voters are healthy, one is swapped to spread zones, and then hosts. So the loss of a zone leaves a
//   majority.
// - A learner is removed after 60 s of silence, or 10 s among more than 50 members. So a restart needs no
//   snapshot, and the table of members is bounded.
// - A new leader, or one that was paused, counts silence from then on. It judges only what it has seen.
//
// The leader's answers to reports tell each member how the others are, for findings and metrics.
import { ascending, type NodeId, quorum } from "@quorate/core";
import { instanceCountMax, times } from "./limits.ts";

/** A member, as its leader sees it. */
export interface SeenMember {
  readonly id: NodeId;
  readonly isVoter: boolean;
  readonly isLeader: boolean;
  readonly zone: string;
  readonly host: string;
  readonly name?: string | undefined;
  /** How long the instance has been running as a member, in milliseconds. */
  readonly ageMs: number;
  readonly isConnected: boolean;
  /** Whether the member's connections are closed, and its address refuses or belongs to somebody else. */
  readonly hasEnded: boolean;
  /** Whether the member is connected, and no answer from it has been overdue for an election timeout. */
  readonly isResponsive: boolean;
  /** Whether the member has been behind for an election timeout without storing any entry. */
  readonly isStalled: boolean;
  /** Whether the member has sent a report to this leader. Until then, `isLeaving` is a guess. */
  readonly hasReported: boolean;
  /** For how long this leader has itself observed the member to be silent, in milliseconds. */
  readonly silentMs: number;
  /** For how long the member has been responsive and up to date, in milliseconds. Undefined if it is not. */
  readonly healthyMs: number | undefined;
  readonly isLeaving: boolean;
  /** Whether the member, which is leaving, would rather wait for an instance that has yet to start. */
  readonly awaitsReplacement: boolean;
  /** The address that the member has reported, if any. */
  readonly address?: string | undefined;
  /** The policy that the member has reported. Versions up to 0.4.0 report none. */
  readonly policy: string | undefined;
  /** The checksum of the setting for its backup target that the member has reported, if any. */
  readonly targetSetting?: number | undefined;
  /** Whether the member's data directory outlasts its process, so that it can return with its log. */
  readonly lasts: boolean;
}

/** The configuration that the leader wants, with ids in ascending order. Members not named are removed. */
export interface VoterPlan {
  readonly voters: readonly NodeId[];
  readonly learners: readonly NodeId[];
}

type Members = readonly SeenMember[];

/**
 * Decides which members should be voters and which learners. A voter is never removed directly: it is
 * demoted first, and a later plan may remove it as a learner. The members that the lease record has as
 * `needed` stay, so that they can confirm the leader when they return. `expect` is the option of that name.
 */
export function planVoters(
  members: Members,
  needed: readonly NodeId[] = [],
  expect = 3,
): VoterPlan {
  const voters = wantedVoters(members, expect);
  const goneMs = members.length > instanceCountMax / 2 ? times.dead : times.gone;
  const isGone = ({ isVoter, silentMs, isLeaving, isConnected, lasts }: SeenMember): boolean =>
    !isVoter && (silentMs >= goneMs || (isLeaving && !isConnected && !lasts));
  const learners = members.filter(
    (member) => !voters.includes(member) && (needed.includes(member.id) || !isGone(member)),
  );
  return { voters: idsOf(voters), learners: idsOf(learners) };
}

/**
 * Whether `leaver` may end once `plan` is in effect. A voter whose data ends with it waits as long as
 * another member may still replace it. A leaver that the lease record has as `needed` waits too, since a
 * leader with another target could never do without it. So do the voters that must commit the record without
 * it.
 */
export function mayGo(
  leaver: SeenMember,
  plan: VoterPlan,
  members: Members,
  needed: readonly NodeId[] = [],
): boolean {
  if (needed.includes(leaver.id)) return false;
  if (plan.voters.includes(leaver.id) && needsLeaver(members, needed)) return false;
  if (leaver.lasts || !plan.voters.includes(leaver.id)) return true;
  if (leaver.awaitsReplacement) return false;
  return !members.some(
    ({ isLeaving, isConnected, hasReported, silentMs }) =>
      !isLeaving && (isConnected || hasReported) && silentMs < times.dead,
  );
}

/** Whether a member that is leaving, and can still waive its right, is among those that are `needed`. */
export function needsLeaver(members: Members, needed: readonly NodeId[]): boolean {
  return members.some(
    ({ id, isLeaving, isResponsive }) => isLeaving && isResponsive && needed.includes(id),
  );
}

/**
 * Whether the member `id` may report that it is ready, after which a rollout ends another instance. So the
 * member must be able to replace a voter, and no learner may be about to become one.
 */
export function mayBeReady(id: NodeId, members: Members, expect = 3): boolean {
  const voters = members.filter(({ isVoter }) => isVoter);
  const healthy = members.filter(isSpare);
  if (![...voters, ...healthy].some((member) => member.id === id)) return false;
  if (healthy.length === 0) return true;
  // A leader that has just restarted hears from its learners one after the other.
  const spares = [...healthy, ...members.filter(isAwaitedLearner)];
  const isGrowing =
    areTooFew(voters, expect) &&
    healthy.some((spare) => mayVoteBeside(voters, spare, spares, voters.length));
  return !isGrowing && voters.every(isAble);
}

function wantedVoters(members: Members, expect: number): Members {
  const voters = members.filter(({ isVoter }) => isVoter);
  const healthy = members.filter(isSpare);
  const going = goingOf(voters, healthy.length);
  const isUrgent = going.length > 0;
  const staying = voters.filter((voter) => !going.includes(voter) && voter.silentMs < times.dead);
  const able = staying.filter(isAble);
  const doubtful = staying.filter((voter) => !able.includes(voter));
  if (staying.length === voters.length && doubtful.length > 0) return voters;

  const proven = healthy.filter(
    (spare) => isUrgent || areTooFew(voters, expect) || isProven(spare),
  );
  const spares = proven.filter((spare) => mayVoteBeside(staying, spare, proven, voters.length));
  const count = wantedVoterCount(voters.length, [...staying, ...spares]);
  const sure = filled(filled([], able, count), spares, count);
  const all = filled(sure, doubtful, count);
  const next = sure.length >= quorum(all.length) ? all : sure;
  if (next.length === 0 || (!isUrgent && next.length < Math.min(3, voters.length))) return voters;
  const isSame = next.length === voters.length && next.every(({ isVoter }) => isVoter);
  return isSame ? spread(voters, spares) : next;
}

/**
 * Whether learners need not prove themselves before they vote. Two voters can lose nobody. Neither can one,
 * as after a takeover, but a service that may run as a single instance has more to fear from newcomers that
 * crash.
 */
function areTooFew({ length }: Members, expect: number): boolean {
  return length === 2 || (length === 1 && expect > 1);
}

/**
 * Returns the voters to demote at once. One that may return is demoted only if a learner can replace it.
 */
function goingOf(voters: Members, spareCount: number): Members {
  const forGood = voters.filter(({ isLeaving, lasts }) => isLeaving && !lasts);
  const others = voters.filter((voter) => !forGood.includes(voter));
  const returning = [
    ...others.filter(({ hasEnded }) => hasEnded),
    ...others.filter(({ hasEnded, isLeaving }) => isLeaving && !hasEnded),
  ];
  return [...forGood, ...returning.slice(0, Math.max(0, spareCount - forGood.length))];
}

/**
 * Whether `spare`, which is one of `spares`, may vote beside the voters that are `staying`. A single voter
 * must not come to depend on a newcomer, which may be a script or a version that crashes. Two newcomers
 * together are taken unless the voter has proved itself alone, since the group can then lose either.
 */
function mayVoteBeside(
  staying: Members,
  spare: SeenMember,
  spares: Members,
  voterCount: number,
): boolean {
  const [single, second] = staying;
  if (single === undefined || second !== undefined || single.isLeaving) return true;
  if (spare.ageMs >= times.seasoned) return true;
  return spares.length >= 2 && (voterCount > 1 || single.ageMs < times.seasoned);
}

/**
 * Returns how many voters the group should have. Only long-running instances count towards growing to five,
 * so that the extra instances during a deploy change nothing.
 */
function wantedVoterCount(voterCount: number, available: Members): number {
  const counted = voterCount >= 5 ? available : available.filter(isLasting);
  return counted.length >= 5 ? 5 : 3;
}

/** Returns `chosen`, filled up to `count` members with the best of `candidates`. */
function filled(chosen: Members, candidates: Members, count: number): Members {
  const result = [...chosen];
  while (result.length < count) {
    let best: SeenMember | undefined;
    for (const one of candidates) {
      if (!result.includes(one) && (best === undefined || compare(result, one, best) < 0)) {
        best = one;
      }
    }
    if (best === undefined) break;
    result.push(best);
  }
  return result;
}

/** Returns a negative number if `a` is a better addition to the voters `chosen` than `b`. */
function compare(chosen: Members, a: SeenMember, b: SeenMember): number {
  return (
    closeness(a, chosen) - closeness(b, chosen) ||
    Number(b.isLeader) - Number(a.isLeader) ||
    b.ageMs - a.ageMs ||
    a.id - b.id
  );
}

/** Swaps one of `voters` for a learner if all voters are healthy and the swap spreads them better. */
function spread(voters: Members, spares: Members): Members {
  if (!voters.every((voter) => isProven(voter) && !voter.isLeaving)) return voters;
  let best = voters;
  for (const out of voters.toSorted((a, b) => Number(a.isLeader) - Number(b.isLeader))) {
    const rest = voters.filter((voter) => voter !== out);
    const next = filled(rest, spares.filter(isLasting), voters.length);
    if (next.length === voters.length && crowding(next) < crowding(best)) best = next;
  }
  return best;
}

/**
 * Scores how badly `voters` are spread, by counting the pairs that share a zone or a machine. One pair in a
 * zone weighs more than any number of pairs on a machine.
 */
function crowding(voters: Members): number {
  return voters.reduce((sum, one, place) => sum + closeness(one, voters.slice(0, place)), 0);
}

/** Returns what one member adds to the `crowding` of `others`. */
function closeness({ zone, host }: SeenMember, others: Members): number {
  let sum = 0;
  for (const other of others) {
    sum += (other.zone === zone ? 100 : 0) + (other.host === host ? 1 : 0);
  }
  return sum;
}

function isSpare({ isVoter, isLeaving, healthyMs }: SeenMember): boolean {
  return !isVoter && !isLeaving && healthyMs !== undefined;
}

function isAwaitedLearner({ isVoter, hasReported, hasEnded, silentMs }: SeenMember): boolean {
  return !isVoter && !hasReported && !hasEnded && silentMs < times.proven;
}

function isAble({ isResponsive, isStalled }: SeenMember): boolean {
  return isResponsive && !isStalled;
}

function isProven({ healthyMs = 0 }: SeenMember): boolean {
  return healthyMs >= times.proven;
}

function isLasting({ ageMs }: SeenMember): boolean {
  return ageMs >= times.lasting;
}

function idsOf(members: Members): readonly NodeId[] {
  return ascending(members.map(({ id }) => id));
}
