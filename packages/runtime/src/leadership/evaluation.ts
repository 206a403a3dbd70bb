// A leader's evaluation of its group: it gathers the facts (a `Situation`) from which `chooseLeader` in
// `rule.ts` decides whether another voter should lead. It also keeps the list of slow members, and judges
// whether the handover that made this node the leader has helped. It never moves the leadership itself, and
// Raft's safety depends on nothing here: a wrong fact can only cause or delay a change of leader.
//
// As in a load balancer, passive monitoring is combined with active health checks. Unlike there, the active
// checks run only when there is a cause, so a fast or idle group sends no further messages.
//
// - The passive check, `#checkLatencies`, runs once in an election timeout. It reads the latencies of this node's disk,
//   state machine and event loop, and the time that each voter takes to acknowledge.
// - A *health probe* usually lasts 30 s. At each tick of it, the leader asks the voters for their
//   `HealthReport`s, and has them time round trips to one another. It starts when one of those four kinds of
//   latency reaches 40 ms or changes much above that (`schedule.ts`), when a follower says the same of its own,
//   and after a handover for slowness. A shorter one starts when a voter falls behind, or reaches a member that
//   is silent here. Probes are repeated at intervals while anything stays slow.
// - Without a probe, the leader asks for reports while a member is silent or a handover may be due.
//
// A *period* is the window of 5 s by which latencies are summarized. A member is *silent* once it has answered
// nothing for an election timeout, and *unreachable* after `unreachableAfterMsOf`, which is 3 s by default.
//
// A *host* is a process that runs replicas of many groups, and `options.hostHealth` is set only there. Its
// groups take no ticks while they are idle, and so do not notice silence. Instead, the host watches the other
// hosts, and `network.isAway` says that a member's host does not answer.
import {
  isJoint,
  type LogIndex,
  type NodeId,
  none,
  type PeerStatus,
  type Term,
  type Ticks,
} from "@quorate/core";
import type { Bottleneck } from "../api/observations.ts";
import type { ComponentsWith } from "../base/components.ts";
import type { ApplyAnswer } from "../calls/peer-reports.ts";
import { findSlowMembers, type Voters } from "../health/compare.ts";
import { FollowerMonitor } from "../health/followers.ts";
import { periodMs } from "../health/gauge.ts";
import { decodeHealthReport, encodeHealth, type HealthReport } from "../health/messages.ts";
import type { HealthMonitor } from "../health/monitor.ts";
import { unreachableAfterMsOf } from "../health/process.ts";
import { HealthProbeSchedule } from "../health/schedule.ts";
import { isMuchLess } from "../health/stalls.ts";
import { idleLearnerTimeouts, isOneOfMany } from "../time/idle.ts";
import { LazyMap } from "../time/lazy-collections.ts";
import type { LeadershipHistory } from "./history.ts";
import { hasHelped, haveAllReported } from "./rule.ts";
import type { Follower, Situation } from "./situation.ts";

/** The most silent members that one question asks the voters to ping. The value is empirical. */
const silentCountMax = 8;

type UsedComponents = ComponentsWith<"network" | "peers" | "snapshots" | "calls" | "members">;

/**
 * What prompts the leader to consider a handover, apart from the voters' reports: a request for one, a state
 * machine that is behind, or a voter with a higher priority. The fields are passed on to the `Situation`.
 */
export type Triggers = Partial<Pick<Situation, "request" | "apply" | "mayYieldToPriority">>;

/** The latest answer of a voter. */
interface Answer {
  readonly askedAt: number;
  readonly arrivedAt: number;
  /** Whether the voter would ignore a request to take over, for example since it is restoring a snapshot. */
  readonly declines: boolean;
  readonly health: HealthReport | undefined;
}

/** The evaluation by the leader of one term. What must outlast the term goes into the `LeadershipHistory`. */
export class Evaluation {
  readonly term: Term;
  readonly followers: FollowerMonitor;
  readonly #components: UsedComponents;
  readonly #health: HealthMonitor;
  readonly #history: LeadershipHistory;
  readonly #schedule = new HealthProbeSchedule();
  readonly #answers = new LazyMap<NodeId, Answer>();
  /** The ticks since the last `#checkLatencies`. */
  #ticks: Ticks = 0;
  /** When all voters were last asked for their reports. */
  #askedAt = -Infinity;
  /** What was committed at the last tick, and at the one before. */
  #tickIndex: LogIndex;
  #recentIndex: LogIndex;
  /** The voters that were asked to take over in this term, and did not. */
  #failed: readonly NodeId[] = [];
  /**
   * On a host: a member that has lost contact with this leader, according to a follower. Until `until`, the
   * group keeps taking ticks while that member's host does not answer, so that this leader can notice its
   * silence.
   */
  #suspected: { readonly id: NodeId; readonly until: number } | undefined;
  /** Since when the reports have no longer shown some member as slow that the history lists as slow. */
  #clearedAt = Infinity;
  /** Whether the probe was started that shows if the handover to this leader has helped. */
  #hasProbedAfterHandover = false;
  /** Whether `transferLeadership` has named this node while it was already the leader. */
  #wasNamedLeader = false;

  constructor(components: UsedComponents, health: HealthMonitor, history: LeadershipHistory) {
    const { node } = components;
    this.term = node.term;
    this.followers = new FollowerMonitor(components, health.process);
    this.#components = components;
    this.#health = health;
    this.#history = history;
    this.#tickIndex = node.commitIndex;
    this.#recentIndex = node.commitIndex;
  }

  get isProbing(): boolean {
    return this.#schedule.isRunning;
  }

  /** Whether a group on a host must not go idle. */
  get needsTicks(): boolean {
    const suspected = this.#suspected;
    return (
      suspected !== undefined &&
      this.#components.clock.now() < suspected.until &&
      this.#components.network.isAway(suspected.id)
    );
  }

  /** `count` ticks have passed. With `needsReports`, the voters are asked even if no health probe is running. */
  onTicks(count: Ticks, needsReports: boolean): void {
    const { options, node, clock } = this.#components;
    this.#recentIndex = this.#tickIndex;
    this.#tickIndex = node.commitIndex;
    this.followers.onTicks(count);
    this.#ticks += count;
    const isCheckDue = this.#ticks >= options.electionTimeoutTicks;
    if (isCheckDue) this.#checkLatencies();
    // A link that is far too narrow may carry so few acknowledgements that their latencies start no probe.
    if (node.confState.voters.some((id) => this.followers.isFallingBehind(id))) {
      this.#schedule.run(periodMs);
    }
    if (this.isProbing && this.#health.isLoaded()) this.#health.process.onLoaded();
    if (this.isProbing || needsReports) {
      const isReportDue = clock.now() - this.#askedAt >= unreachableAfterMsOf(options) / 3;
      this.#ask([...node.confState.voters, ...this.#silentMembers()], isReportDue);
    } else if (isCheckDue) {
      const silentMembers = this.#silentMembers();
      // A handover asks at every tick and needs the answers, so they are kept while questions are recent.
      const areAnswersInUse = clock.now() - this.#askedAt < unreachableAfterMsOf(options) / 3;
      if (silentMembers.length > 0) this.#ask(silentMembers, true);
      else if (!areAnswersInUse) this.#answers.clear();
    }
  }

  /**
   * Asks all voters for their reports now, and sends them the history. With `measures`, they also ping one
   * another.
   */
  askAll(measures = false): void {
    this.#ask(measures ? this.#components.node.confState.voters : [], true);
  }

  /** `from` has answered a question of this node. Throws `malformed`. */
  onAnswer(from: NodeId, { askedAt, report }: ApplyAnswer): void {
    const health = report?.health && decodeHealthReport(report.health);
    this.followers.onAnswer(from, none, none);
    this.#answers.set(from, {
      askedAt,
      arrivedAt: this.#components.clock.now(),
      declines: report?.canLead === false,
      health,
    });
    // A follower's commands can fill its link to the leader, while nothing waits at the leader.
    if (health?.isLoaded === true) this.#health.process.onLoaded();
    const silentMembers = this.#silentMembers();
    if (health?.links.some(({ id }) => silentMembers.includes(id)) === true) {
      this.#schedule.run(periodMs);
    }
  }

  /**
   * The follower `from` has sent a hint. If `suspect` is that follower, its own latencies have changed.
   * Otherwise `suspect` has asked it for a pre-vote, and so has lost contact with this leader.
   */
  onSuspect(from: NodeId, suspect: NodeId): void {
    const { options, clock } = this.#components;
    if (suspect === from) this.#schedule.run();
    else if (options.handOverWhenSlow) {
      this.#suspected = { id: suspect, until: clock.now() + 3 * unreachableAfterMsOf(options) };
    }
  }

  onDisconnected(id: NodeId): void {
    this.#answers.delete(id);
    this.followers.onDisconnected(id);
  }

  /** `transferLeadership` has named this node, which leads already. Distance alone no longer makes it hand over. */
  onNamedLeader(): void {
    this.#wasNamedLeader = true;
  }

  /**
   * None of `ids` has taken over. Commands wait during each attempt, so handovers that nobody has requested
   * avoid these voters for a while.
   */
  onFailed(ids: readonly NodeId[], wasRequested: boolean): void {
    const { failback } = this.#health.process;
    this.#failed = [...new Set([...this.#failed, ...ids])];
    for (const id of wasRequested ? [] : ids) {
      if (failback.waitMs(id) === 0) failback.onLoss(id, "failure", this.#components.clock.now());
    }
  }

  /** Whether `id` has answered a question that was asked at `since` or later. */
  hasAnswered(id: NodeId, since: number): boolean {
    return (this.#answers.get(id)?.askedAt ?? -Infinity) >= since;
  }

  /** Whether `id` has said that it would ignore a request to take over. */
  declines(id: NodeId): boolean {
    return this.#answers.get(id)?.declines === true;
  }

  /** The input for `chooseLeader`. Answers to questions from before `since` are left out. */
  situation(
    { request, apply, mayYieldToPriority = false }: Triggers,
    since: number = -Infinity,
  ): Situation {
    const components = this.#components;
    const { electionTimeoutMs, handOverWhenSlow } = this.#components.options;
    const { id, progress, confState, commitIndex, persistedIndex } = components.node.status();
    const { process, disk } = this.#health;
    const all = progress.map((peer) => this.#followerOf(peer, since));
    // The list is rotated, so that the groups which leave a slow host do not all choose the same successor.
    const first = process.handoverCount % Math.max(1, all.length);
    const followers = [...all.slice(first), ...all.slice(0, first)];
    const leader = {
      id,
      priority: components.members.priorityOf(id),
      health: this.#health.report(),
    };
    const responsive = all.filter(({ role, isResponsive }) => role === "voter" && isResponsive);
    return {
      voters: { leader, responsive: [leader, ...responsive], count: confState.voters.length },
      followers,
      request,
      slow: this.#history.slow.flatMap((slow) => [slow.id, slow.peer ?? slow.id]),
      commitIndex,
      recentIndex: this.#recentIndex,
      witnessIndex: components.members.isWitness(id) ? components.node.lastIndex : undefined,
      // If the other disks are stuck too, nobody could be elected, and this leader still serves reads. If all
      // disks are slow, each is ahead at times, and the leadership would keep moving. So only a disk that has
      // become slower counts.
      isDiskStuck: disk.hasStalled && commitIndex > persistedIndex,
      apply,
      loadedMs: process.loadedMs,
      // A leader is *loaded* while commands or frames queue because it has more work than it can do. Its slow
      // links and late event loop then do not count as slowness for a minute, but a slow disk or state machine
      // still does. This flag lifts that time limit, and so makes a handover less likely. On a host, the load may
      // be another group's. For 160 minutes after a handover that has not helped, the load is expected to follow
      // the leadership again.
      isLoadExemptionUnlimited:
        components.options.hostHealth !== undefined || this.#history.hasLatelyFailedToHelp,
      wasNamedLeader: this.#wasNamedLeader || this.#history.wasNamedLeader(id, this.term),
      // The next leader would not continue a change of members that this one is making.
      isChangingMembers: isJoint(confState) || components.members.change !== undefined,
      isBackingOff: this.#history.isBackingOff,
      mayYieldToPriority,
      handOverWhenSlow,
      electionTimeoutMs,
      unreachableAfterMs: unreachableAfterMsOf(this.#components.options),
    };
  }

  /** Records in the history who is slow, and whether the handover to this leader has helped. */
  record(situation: Situation): void {
    const { voters, followers, loadedMs } = situation;
    if (!this.isProbing || !haveAllReported(followers)) return;
    this.#recordSlow(voters, loadedMs !== undefined);
    const handover = this.#history.unverifiedHandoverIn(this.term);
    const former = followers.find(({ id }) => id === handover?.from);
    if (handover === undefined || former === undefined || !this.#history.canJudgeHandover) return;
    if (hasHelped(situation, former)) this.#history.onHelped();
  }

  #recordSlow(voters: Voters, isLoaded: boolean): void {
    const before = this.#history.slow;
    // The first reports of a probe have no round trips yet, and are skipped. But if a voter falls behind on a
    // narrow link, the leader may hand over before the next reports, so that voter's round trips are not
    // awaited.
    const hasLinks = voters.responsive.every(
      ({ health, isFallingBehind }) => isFallingBehind === true || health?.links.length !== 0,
    );
    if (!hasLinks && voters.responsive.length > 1) return;
    const slow = findSlowMembers(voters, isLoaded, (id, cause, peer) =>
      before.some((one) => one.id === id && one.cause === cause && one.peer === peer),
    );
    // A member that seems to have recovered stays in the list for one more period. It may only have missed a
    // report, or its slow link may not be measured yet. And in a real recovery, its latencies fall one by one.
    const now = this.#components.clock.now();
    const isAnyCleared = before.some(
      ({ id, cause }) => !slow.some((one) => one.id === id && one.cause === cause),
    );
    this.#clearedAt = isAnyCleared ? Math.min(this.#clearedAt, now) : Infinity;
    if (!isAnyCleared || now - this.#clearedAt >= periodMs) this.#history.setSlow(slow);
    // The probe is extended while some voter would be slow if it were judged by the upper bounds of its
    // latencies. A disk or a state machine is timed by writes, and not by the probe. So it extends the probe
    // only if it has stalled in each period, while its stalls are still too few to tell: then its lower bound
    // (`lowMs`) is far above the same bound without the stalls (`steadyMs`).
    const isDoubted = (id: NodeId, cause: Bottleneck): boolean => {
      if (cause === "network" || cause === "processor") return true;
      const { health } = voters.responsive.find((one) => one.id === id) ?? {};
      const { lowMs = 0, steadyMs = lowMs } = health?.[cause === "disk" ? "disk" : "apply"] ?? {};
      return isMuchLess(steadyMs, lowMs);
    };
    const isInDoubt = findSlowMembers(voters, false, isDoubted).length > slow.length;
    if (isInDoubt) this.#schedule.prolong();
    if (isAnyCleared || slow.length !== before.length) this.#schedule.run(periodMs);
  }

  /** The passive check: starts a health probe if the latencies, or a recent handover, call for one. */
  #checkLatencies(): void {
    const { options, node, clock } = this.#components;
    const now = clock.now();
    const others = node.confState.voters.filter((id) => id !== node.id);
    const theirs = others.map((id) => this.#health.process.acknowledgementsOf(id).latestMs(now));
    // A voter that does not answer must wait anew before it may get the leadership back. A host does this by
    // its links to other hosts instead, since one replica may be down while its host is healthy.
    for (const id of options.hostHealth === undefined ? others : []) {
      if (!this.#isResponsive(id)) this.#health.process.failback.onFailure(id);
    }
    const times = others.length === 0 ? [] : [...this.#health.latestTimes(), ...theirs];
    this.#schedule.checkLatencies(
      this.#ticks * options.tickMs,
      times,
      this.#history.slow.length > 0,
    );
    this.#ticks = 0;
    if (
      this.#hasProbedAfterHandover ||
      this.#history.unverifiedHandoverIn(this.term) === undefined
    ) {
      return;
    }
    this.#hasProbedAfterHandover = true;
    this.#schedule.run();
  }

  /**
   * Asks the voters for their reports, and to time round trips to `pings`. The question is a timed round trip
   * itself. Unless `isReportDue`, it is left out if another group of this host has just measured that link.
   *
   * The question also carries the history (`notice`), and the voters that fall behind (`rateTests`), so that
   * each receiver tests the bandwidth of its own links to those.
   */
  #ask(pings: readonly NodeId[], isReportDue: boolean): void {
    const { node, clock, peers } = this.#components;
    const behind = node.confState.voters.filter((id) => this.followers.isFallingBehind(id));
    const rateTests = behind.length > 0 ? behind : undefined;
    let question: Uint8Array | undefined;
    for (const id of node.confState.voters) {
      if (id === node.id || !this.#components.network.contacts.isConnected(id)) continue;
      if (!this.#health.process.takePing(id) && !isReportDue) continue;
      question ??= encodeHealth({ notice: this.#history.noticeOf(this.term), pings, rateTests });
      peers.reports.ask(id, question);
    }
    if (isReportDue) this.#askedAt = clock.now();
    this.#health.ping(pings);
  }

  /** The silent members, which another voter might still reach. Voters come first. */
  #silentMembers(): readonly NodeId[] {
    if (!this.#components.options.handOverWhenSlow) return [];
    const { voters, learners } = this.#components.node.confState;
    return [...voters, ...learners].filter((id) => this.#isSilent(id)).slice(0, silentCountMax);
  }

  #isResponsive(id: NodeId): boolean {
    const { network } = this.#components;
    return network.contacts.isConnected(id) && !network.isAway(id) && !this.#isSilent(id);
  }

  /** An idle learner of a large group gets fewer heartbeats, so it may be quiet for longer before it is silent. */
  #isSilent(id: NodeId): boolean {
    const { options, node } = this.#components;
    const timeoutCount = isOneOfMany(node.confState, id) ? idleLearnerTimeouts + 1 : 1;
    return this.followers.silentTicks(id) > timeoutCount * options.electionTimeoutTicks;
  }

  #followerOf({ id, isVoter, kind, matchIndex }: PeerStatus, since: number): Follower {
    const components = this.#components;
    const now = components.clock.now();
    const latest = this.hasAnswered(id, since) ? this.#answers.get(id) : undefined;
    const isFresh =
      latest !== undefined && now - latest.arrivedAt <= unreachableAfterMsOf(components.options);
    const answer = isFresh ? latest : undefined;
    const otherRole = isVoter ? "outgoing" : "learner";
    const role = components.node.confState.voters.includes(id) ? "voter" : otherRole;
    return {
      id,
      priority: components.members.priorityOf(id),
      health: answer?.health,
      isFallingBehind: this.followers.isFallingBehind(id),
      neededBytesPerMs: this.followers.neededBytesPerMs(id),
      role: components.members.isWitness(id) ? "witness" : role,
      isResponsive: this.#isResponsive(id),
      silentMs: this.followers.silentTicks(id) * this.#components.options.tickMs,
      isReplicating: kind === "replicate" && components.network.contacts.isConnected(id),
      matchIndex,
      reportAgeMs: answer && now - answer.askedAt,
      declines: answer?.declines === true,
      hasFailed: this.#failed.includes(id),
      mustWait: this.#health.process.failback.waitMs(id) > 0 || this.#history.isBarred(id),
    };
  }
}
