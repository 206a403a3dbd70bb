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
import { reachMsOf } from "../health/process.ts";
import { SurveySchedule } from "../health/schedule.ts";
import { isMuchLess } from "../health/stalls.ts";
import { idleLearnerTimeouts, isOneOfMany } from "../time/idle.ts";
import { LazyMap } from "../time/lazy-collections.ts";
import type { LeadershipHistory } from "./history.ts";
import { hasHelped, haveAllReported } from "./rule.ts";
import type { Follower, Situation } from "./situation.ts";

/** The most unreachable members that one question names. */
const lostCountMax = 8;

type UsedComponents = ComponentsWith<"network" | "peers" | "snapshots" | "calls" | "members">;

/** The part of a situation that the leader does not get from its followers. */
export type Occasion = Partial<Pick<Situation, "wish" | "apply" | "isPriorityDue">>;

interface Answer {
  readonly askedAt: number;
  readonly arrivedAt: number;
  readonly declines: boolean;
  readonly health: HealthReport | undefined;
}

/**
 * Gathers the `Situation` for the leader of one term. It asks the voters for reports only while there is a
 * cause: something is slow, a member is silent, or a handover is due.
 */
export class Inquiry {
  readonly term: Term;
  readonly followers: FollowerMonitor;
  readonly #components: UsedComponents;
  readonly #health: HealthMonitor;
  readonly #history: LeadershipHistory;
  readonly #schedule = new SurveySchedule();
  readonly #answers = new LazyMap<NodeId, Answer>();
  /** The ticks since the last `#look`. */
  #ticks: Ticks = 0;
  #askedAt = -Infinity;
  /** What was committed at the last tick, and at the one before. */
  #tickIndex: LogIndex;
  #recentIndex: LogIndex;
  /** The voters that have not taken over. */
  #failed: readonly NodeId[] = [];
  /** A member that has lost this leader, as a follower says, and until when that keeps the ticks going. */
  #missed: { readonly id: NodeId; readonly until: number } | undefined;
  /** Since when the reports have cleared a member that the history has as slow. */
  #clearedAt = Infinity;
  #isOnTrial = false;
  #wasChosen = false;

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

  get isSurveying(): boolean {
    return this.#schedule.isRunning;
  }

  /** Whether a group on a host must not go idle. */
  get needsTicks(): boolean {
    const missed = this.#missed;
    return (
      missed !== undefined &&
      this.#components.clock.now() < missed.until &&
      this.#components.network.isAway(missed.id)
    );
  }

  /** `count` ticks have passed. With `needsReports`, the voters are asked even if no survey is running. */
  onTicks(count: Ticks, needsReports: boolean): void {
    const { options, node, clock } = this.#components;
    this.#recentIndex = this.#tickIndex;
    this.#tickIndex = node.commitIndex;
    this.followers.onTicks(count);
    this.#ticks += count;
    const isLookDue = this.#ticks >= options.electionTimeoutTicks;
    if (isLookDue) this.#look();
    // So few acknowledgements may cross a link which is far too narrow that their times start no survey.
    if (node.confState.voters.some((id) => this.followers.isFallingBehind(id))) {
      this.#schedule.run(periodMs);
    }
    if (this.isSurveying && this.#health.isLoaded()) this.#health.process.onLoaded();
    if (this.isSurveying || needsReports) {
      const isReportDue = clock.now() - this.#askedAt >= reachMsOf(options) / 3;
      this.#ask([...node.confState.voters, ...this.#lost()], isReportDue);
    } else if (isLookDue) {
      const lost = this.#lost();
      // A handover asks at every tick and needs the answers, so they are kept while questions are recent.
      const areAnswersInUse = clock.now() - this.#askedAt < reachMsOf(options) / 3;
      if (lost.length > 0) this.#ask(lost, true);
      else if (!areAnswersInUse) this.#answers.clear();
    }
  }

  /** Asks all voters now, which also tells them the history. With `measures`, they measure their links. */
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
    const lost = this.#lost();
    if (health?.links.some(({ id }) => lost.includes(id)) === true) this.#schedule.run(periodMs);
  }

  /** The follower `from` asks this leader to look at `suspect`. */
  onSuspect(from: NodeId, suspect: NodeId): void {
    const { options, clock } = this.#components;
    if (suspect === from) this.#schedule.run();
    else if (options.handOverWhenSlow) {
      this.#missed = { id: suspect, until: clock.now() + 3 * reachMsOf(options) };
    }
  }

  onDisconnected(id: NodeId): void {
    this.#answers.delete(id);
    this.followers.onDisconnected(id);
  }

  /** Somebody has asked that this node lead. */
  onChosen(): void {
    this.#wasChosen = true;
  }

  /**
   * None of `ids` has taken over. Commands wait during each attempt, so handovers that nobody has requested
   * avoid these voters for a while.
   */
  onFailed(ids: readonly NodeId[], wasRequested: boolean): void {
    const { waits } = this.#health.process;
    this.#failed = [...new Set([...this.#failed, ...ids])];
    for (const id of wasRequested ? [] : ids) {
      if (waits.waitMs(id) === 0) waits.onLoss(id, "failure", this.#components.clock.now());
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

  /** The situation now. Answers to questions from before `since` are left out. */
  situation(
    { wish, apply, isPriorityDue = false }: Occasion,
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
    const reached = all.filter(({ role, isReached }) => role === "voter" && isReached);
    return {
      voters: { leader, reached: [leader, ...reached], count: confState.voters.length },
      followers,
      wish,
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
      isLoadExplained:
        components.options.hostHealth !== undefined || this.#history.hasLatelyFailedToHelp,
      wasChosen: this.#wasChosen || this.#history.wasChosen(id, this.term),
      // The next leader would not continue a change of members that this one is making.
      isChangingMembers: isJoint(confState) || components.members.change !== undefined,
      isBackingOff: this.#history.isBackingOff,
      isPriorityDue,
      handOverWhenSlow,
      electionTimeoutMs,
      reachMs: reachMsOf(this.#components.options),
    };
  }

  /** Records in the history who is slow, and whether the handover to this leader has helped. */
  record(situation: Situation): void {
    const { voters, followers, loadedMs } = situation;
    if (!this.isSurveying || !haveAllReported(followers)) return;
    this.#recordSlow(voters, loadedMs !== undefined);
    const handover = this.#history.unprovenIn(this.term);
    const former = followers.find(({ id }) => id === handover?.from);
    if (handover === undefined || former === undefined || !this.#history.isTrialOver) return;
    if (hasHelped(situation, former)) this.#history.onHelped();
  }

  #recordSlow(voters: Voters, isLoaded: boolean): void {
    const before = this.#history.slow;
    // The first reports of a survey have no links yet. A leader hands over for a narrow link before the next.
    const hasLinks = voters.reached.every(
      ({ health, isFallingBehind }) => isFallingBehind === true || health?.links.length !== 0,
    );
    if (!hasLinks && voters.reached.length > 1) return;
    const slow = findSlowMembers(voters, isLoaded, (id, cause, peer) =>
      before.some((one) => one.id === id && one.cause === cause && one.peer === peer),
    );
    // A member that seems to have recovered stays in the list for one more period. It may only have missed a
    // report, or its slow link may not be measured yet. And in a real recovery, its figures fall one by one.
    const now = this.#components.clock.now();
    const isAnyCleared = before.some(
      ({ id, cause }) => !slow.some((one) => one.id === id && one.cause === cause),
    );
    this.#clearedAt = isAnyCleared ? Math.min(this.#clearedAt, now) : Infinity;
    if (!isAnyCleared || now - this.#clearedAt >= periodMs) this.#history.setSlow(slow);
    // A disk or a state machine is timed by writes. It prolongs a survey only if it has stalled in each
    // period, while its stalls are still too few to tell.
    const isDoubted = (id: NodeId, cause: Bottleneck): boolean => {
      if (cause === "network" || cause === "processor") return true;
      const { health } = voters.reached.find((one) => one.id === id) ?? {};
      const { lowMs = 0, steadyMs = lowMs } = health?.[cause === "disk" ? "disk" : "apply"] ?? {};
      return isMuchLess(steadyMs, lowMs);
    };
    const isInDoubt = findSlowMembers(voters, false, isDoubted).length > slow.length;
    if (isInDoubt) this.#schedule.prolong();
    if (isAnyCleared || slow.length !== before.length) this.#schedule.run(periodMs);
  }

  /** Decides whether a survey is needed. */
  #look(): void {
    const { options, node, clock } = this.#components;
    const now = clock.now();
    const others = node.confState.voters.filter((id) => id !== node.id);
    const theirs = others.map((id) => this.#health.process.acknowledgementsOf(id).latestMs(now));
    // A host judges other hosts by their links, since one copy may be down while its host is well.
    for (const id of options.hostHealth === undefined ? others : []) {
      if (!this.#isReached(id)) this.#health.process.waits.onFailure(id);
    }
    const times = others.length === 0 ? [] : [...this.#health.latestTimes(), ...theirs];
    this.#schedule.look(this.#ticks * options.tickMs, times, this.#history.slow.length > 0);
    this.#ticks = 0;
    if (this.#isOnTrial || this.#history.unprovenIn(this.term) === undefined) return;
    this.#isOnTrial = true;
    this.#schedule.run();
  }

  /**
   * Asks the voters for their reports, and for round trips to `pings`. The question is a round trip itself.
   * Unless `isReportDue`, it is left out if another group of this host has just measured that link.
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

  /** The members that another voter might reach although this leader does not. Voters come first. */
  #lost(): readonly NodeId[] {
    if (!this.#components.options.handOverWhenSlow) return [];
    const { voters, learners } = this.#components.node.confState;
    return [...voters, ...learners].filter((id) => this.#isSilent(id)).slice(0, lostCountMax);
  }

  #isReached(id: NodeId): boolean {
    const { network } = this.#components;
    return network.contacts.isConnected(id) && !network.isAway(id) && !this.#isSilent(id);
  }

  #isSilent(id: NodeId): boolean {
    const { options, node } = this.#components;
    const timeoutCount = isOneOfMany(node.confState, id) ? idleLearnerTimeouts + 1 : 1;
    return this.followers.silentTicks(id) > timeoutCount * options.electionTimeoutTicks;
  }

  #followerOf({ id, isVoter, kind, matchIndex }: PeerStatus, since: number): Follower {
    const components = this.#components;
    const now = components.clock.now();
    const latest = this.hasAnswered(id, since) ? this.#answers.get(id) : undefined;
    const isFresh = latest !== undefined && now - latest.arrivedAt <= reachMsOf(components.options);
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
      isReached: this.#isReached(id),
      silentMs: this.followers.silentTicks(id) * this.#components.options.tickMs,
      isReplicating: kind === "replicate" && components.network.contacts.isConnected(id),
      matchIndex,
      reportAgeMs: answer && now - answer.askedAt,
      declines: answer?.declines === true,
      hasFailed: this.#failed.includes(id),
      mustWait: this.#health.process.waits.waitMs(id) > 0 || this.#history.isBlamed(id),
    };
  }
}
