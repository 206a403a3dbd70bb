import {
  isMember,
  type Message,
  type NodeId,
  none,
  RaftError,
  type Term,
  type Ticks,
} from "@quorate/core";
import type { ComponentsWith } from "../base/components.ts";
import type { HandoverNews, HandoverReason } from "../api/slowness.ts";
import type { LeadershipEnd } from "../api/status.ts";
import type { ApplyAnswer } from "../calls/peer-reports.ts";
import { decodeHealthQuestion, encodeHealth } from "../health/messages.ts";
import { HealthMonitor } from "../health/monitor.ts";
import { leadershipWaits, type Loss } from "../health/waits.ts";
import { Scope } from "../time/scope.ts";
import { ApplyMonitor } from "./apply-monitor.ts";
import { failed, Handover, type TransferReply } from "./handover.ts";
import { LeadershipHistory, slownessReasons } from "./history.ts";
import { Evaluation, type Triggers } from "./evaluation.ts";
import { chooseLeader, type Decision } from "./rule.ts";
import type { HandoverRequest } from "./situation.ts";
import type { CoreOf } from "../api/core.ts";

type UsedComponents = ComponentsWith<
  "network" | "state" | "peers" | "snapshots" | "calls" | "members" | "leadership" | "observer",
  CoreOf<"leadership">
>;

/** A handover waits for the voters' health reports for at most this share of its time. The value is empirical. */
const askingShare = 0.25;

/**
 * Moves the leadership away from this node: on request, or because another voter would lead better. Raft itself
 * replaces only a leader that has stopped sending heartbeats. Data flows in one direction:
 *
 *     HealthMonitor of each voter ──► Evaluation ──situation──► chooseLeader ──decision──► Handover ──► core
 *
 * `chooseLeader`, "the rule", says who should lead. This class says when the rule is asked, and remembers why a
 * leadership ended. The leadership moves only by stepping down or by Raft's transfer (thesis §3.10), so the
 * successor must win an election. A transfer bypasses leases, for which see `hasTransferred`.
 *
 * A *witness* is a member without a state machine, which leads only until another voter can. A *host* is a
 * process that runs replicas of many groups. Its groups take no ticks while they are idle, and its *placement*
 * is the plan of which host should lead each group.
 */
export class Leadership {
  readonly health: HealthMonitor;
  readonly history: LeadershipHistory;
  readonly #applyMonitor: ApplyMonitor;
  readonly #components: UsedComponents;
  /** The latest leader that this node has known, and for how long this node has been leading. */
  #leader: { readonly id: NodeId; readonly term: Term; readonly since: number } | undefined;
  #leadsTicks: Ticks = 0;
  /** Present while this node leads. */
  #evaluation: Evaluation | undefined;
  #handover: Handover | undefined;
  /** The voters that are fit to follow this leader, if a change of members is removing it. */
  #retirement: { readonly term: Term; readonly successors: readonly NodeId[] } | undefined;
  /** The latest term in which a transfer was started. */
  #transferTerm: Term = none;
  /** Why this node gives up the leadership of the latest term in which it has led. */
  #reason: HandoverReason | undefined;
  #lastEnd: LeadershipEnd | undefined;

  constructor(components: UsedComponents) {
    this.#applyMonitor = new ApplyMonitor(components);
    this.#components = components;
    this.health = new HealthMonitor(components);
    this.history = new LeadershipHistory(components.clock);
  }

  /**
   * Whether the core must receive no ticks: a node with a stuck disk could not win an election, and would
   * only disturb the others.
   */
  get isFrozen(): boolean {
    return this.health.disk.isStuck && this.#components.node.role !== "leader";
  }

  /** Whether this leader is handing over, and the core refuses commands. */
  get isTransferring(): boolean {
    return (
      this.#handover?.hasBegun === true && this.#components.node.status().transferTarget !== none
    );
  }

  /**
   * Whether this leader has started a transfer in its current term, successful or not. It must then serve no
   * reads from its lease, since the request to campaign may still be on its way.
   */
  get hasTransferred(): boolean {
    return this.#transferTerm === this.#components.node.term;
  }

  /** Whether this node leads a group of one: nobody relies on it to go on. */
  get isAlone(): boolean {
    const { node } = this.#components;
    const { voters, votersOutgoing, learners } = node.confState;
    return voters.length + votersOutgoing.length + learners.length === 1 && node.role === "leader";
  }

  /** Whether `observe` has nothing to do until the core's role, term, leader or configuration changes. */
  get isSettled(): boolean {
    return (
      this.#handover === undefined &&
      this.#retirement === undefined &&
      !this.#components.members.mayHaveWitness
    );
  }

  /** Whether a group on a host must not go idle. */
  get needsTicks(): boolean {
    if (this.#handover?.isOver === false || this.health.disk.writingTicks > 0) return true;
    return this.#evaluation !== undefined && (this.#evaluation.needsTicks || this.#isOutranked);
  }

  /** Why this node last stopped being leader; undefined if it never was one. */
  get lastEnd(): LeadershipEnd | undefined {
    return this.#lastEnd;
  }

  // Handovers on request.

  /**
   * Transfers leadership to `to`, or to the best voter if that is `none`. Replies with the id of the new
   * leader once it is known, or with `transfer_failed`. Throws `not_leader`, `transferring` if a handover is
   * in progress, and `invalid_argument` if `to` cannot lead.
   *
   * Returns a function that drops `reply`; the handover continues.
   */
  transfer(to: NodeId, reply: TransferReply): () => void {
    const { id, term, leader, confState } = this.#components.node;
    const evaluation = this.#leading();
    if (evaluation === undefined) {
      throw new RaftError("not_leader", `node ${id} is not the leader of term ${term}`, { leader });
    }
    if (to !== none && this.#components.members.isWitness(to)) {
      throw new RaftError(
        "invalid_argument",
        `node ${to} is a witness, which has no state to lead with`,
      );
    }
    if (to === id) {
      evaluation.onNamedLeader();
      const offer = this.#handover?.reason === "placement" ? this.#handover : undefined;
      if (offer?.hasBegun === false) offer.end(failed("this node was asked to lead"));
      reply(to);
      return () => {};
    }
    if (this.#isHandingOver) {
      const target = this.#components.node.status().transferTarget;
      throw new RaftError("transferring", `node ${id} is handing leadership over`, {
        leader: target,
      });
    }
    const request = { reason: "requested" } as const;
    const successors = to === none ? successorsFor(evaluation, request) : [to];
    // Without a successor the core would choose one, and it might choose a witness.
    if (
      successors.length === 0 &&
      confState.voters.some((voter) => this.#components.members.isWitness(voter))
    ) {
      throw failed("no other voter with state can take over now");
    }
    const handover = new Handover(request.reason, this.#components, evaluation);
    if (successors.length > 1) handover.ask(request, askingShare * this.#timeoutMs);
    else handover.begin(successors);
    this.#keep(handover);
    handover.replies.add(reply);
    return () => handover.replies.delete(reply);
  }

  /** Hands over to `to`, where a host's placement wants the leader, if the rule agrees. Always resolves. */
  offer(to: NodeId): Promise<void> {
    const evaluation = this.#leading();
    if (evaluation === undefined || this.#isHandingOver) return Promise.resolve();
    const handover = this.#keep(new Handover("placement", this.#components, evaluation));
    handover.ask({ reason: "placement", to }, this.#timeoutMs);
    return this.#awaitEnd(handover, 5 * this.#timeoutMs);
  }

  /**
   * Lets another node take over before this replica closes. Returns undefined if it does not lead, nobody
   * can take over, or `timeoutMs` is 0. Otherwise the promise always resolves: when another node leads, when
   * none will, or after `timeoutMs` milliseconds. Close nothing before that.
   */
  handOver(timeoutMs: number): Promise<void> | undefined {
    const evaluation = this.#leading();
    if (timeoutMs === 0 || evaluation === undefined) return undefined;
    const request = { reason: "shutting-down" } as const;
    const successors = successorsFor(evaluation, request);
    const running = this.#isHandingOver ? this.#handover : undefined;
    if (running?.hasBegun !== true && successors.length === 0) return undefined;
    const handover =
      running ?? this.#keep(new Handover(request.reason, this.#components, evaluation));
    handover.reason = request.reason;
    if (handover.hasBegun) {
      this.#reason = request.reason;
      handover.fallBackOn(successors);
    } else if (successors.length === 1) handover.begin(successors);
    else handover.ask(request, askingShare * Math.min(timeoutMs, this.#timeoutMs));
    return this.#awaitEnd(handover, timeoutMs);
  }

  /**
   * Stops being leader at once, if it is one, and returns the message that asks the voter with the longest log
   * to campaign. Unlike a handover, this commits nothing more, and does not wait for that voter to catch up.
   */
  abdicate(): readonly Message[] {
    const { node, members, network } = this.#components;
    const evaluation = this.#leading();
    if (evaluation === undefined) return [];
    const { id: from, term, confState, progress } = node.status();
    const preferred = successorsFor(evaluation, { reason: "shutting-down" }).toReversed();
    const [successor] = progress
      .filter(({ id }) => id !== from && confState.voters.includes(id))
      .filter(({ id }) => !members.isWitness(id) && network.contacts.isConnected(id))
      .toSorted(
        (a, b) => b.matchIndex - a.matchIndex || preferred.indexOf(b.id) - preferred.indexOf(a.id),
      );
    this.resign("shutting-down");
    return successor === undefined ? [] : [{ kind: "timeout-now", from, to: successor.id, term }];
  }

  /** Stops being leader, if it is one, and asks nobody to take over. */
  resign(reason: "removed" | "shutting-down" | undefined): void {
    if (this.#leading() === undefined) return;
    this.#reason = reason;
    this.#components.node.stepDown();
    this.#components.loop.wake();
  }

  /**
   * Returns the `messages` of the core as they are to be sent. A leader that a change has removed steps down
   * by itself, and the core picks a successor by its log alone. If the rule prefers others, the request goes
   * to one of them.
   */
  redirect(messages: readonly Message[]): readonly Message[] {
    if (this.#retirement === undefined || this.#evaluation !== undefined) return messages;
    const { term, successors } = this.#retirement;
    this.#retirement = undefined;
    return messages.map((message) =>
      message.kind === "timeout-now" && message.term === term && !successors.includes(message.to)
        ? { ...message, to: successors[0] ?? message.to }
        : message,
    );
  }

  // Events of the replica.

  /**
   * `count` ticks have passed, late by `lateMs`. Called even if `isFrozen`, but not while the disk is full:
   * a leader with a full disk falls silent instead.
   */
  onTicks(count: Ticks, lateMs: number): void {
    const { options, node } = this.#components;
    const evaluation = this.#leading();
    this.health.onTicks(count, lateMs, this.history.isSlow(node.id));
    const apply = this.#applyMonitor.onTicks(count);
    if (evaluation === undefined) return;
    this.history.onLeading(node.id, evaluation.term);
    if (this.#isHandingOver) this.#handover?.onTicks(count);
    this.#leadsTicks += count;
    const settledTicks = leadershipWaits.afterElectionTimeouts * options.electionTimeoutTicks;
    const mayYieldToPriority = this.#leadsTicks > settledTicks && this.#isOutranked;
    const hasCause = mayYieldToPriority || apply !== undefined || this.health.isBlocked;
    evaluation.onTicks(count, hasCause);
    if (hasCause || evaluation.isProbing) this.#considerHandover({ apply, mayYieldToPriority });
  }

  /** The core may have changed. Call this before reporting a new role. See also `isSettled`. */
  observe(): void {
    this.#handover?.observe();
    if (this.#handover?.isOver === true) this.#handover = undefined;
    const evaluation = this.#leading();
    const { node } = this.#components;
    if (node.leader !== none && node.term !== this.#leader?.term) this.#onNewLeader();
    if (evaluation === undefined) return;
    if (node.confState.voters.includes(node.id)) {
      // Commands wait while a witness leads, so it does not wait for a tick.
      if (this.#components.members.isWitness(node.id)) this.#considerHandover({});
      return;
    }
    if (this.#retirement?.term !== node.term) evaluation.askAll();
    this.#planRetirement(evaluation);
  }

  onSent(messages: readonly Message[]): void {
    this.#evaluation?.followers.onSent(messages);
  }

  /** The core has taken `message`. */
  onMessage(message: Message): void {
    if (message.kind === "pre-vote") this.health.onCampaign(message.from);
    else this.#evaluation?.followers.onMessage(message);
  }

  /**
   * Handles a `HealthQuestion`. Returns this node's encoded `HealthReport`, unless the sender is unknown or has
   * only sent a hint. Throws `malformed`.
   */
  onQuestion(from: NodeId, question: Uint8Array): Uint8Array | undefined {
    const { node } = this.#components;
    if (!isMember(node.confState, from) && from !== node.leader) return undefined;
    const { notice, pings = [], rateTests = [], suspect } = decodeHealthQuestion(question);
    if (suspect !== undefined) {
      this.#leading()?.onSuspect(from, suspect);
      this.#components.loop.wake();
      return undefined;
    }
    if (notice !== undefined && notice.term <= node.term) this.history.onNotice(notice);
    this.health.ping(pings);
    this.health.testRates(rateTests);
    return encodeHealth(this.health.report());
  }

  /** `from` has answered a `HealthQuestion` of this node. Throws `malformed`. */
  onAnswer(from: NodeId, answer: ApplyAnswer): void {
    const evaluation = this.#leading();
    if (evaluation === undefined) return;
    evaluation.onAnswer(from, answer);
    if (this.#retirement?.term === evaluation.term) this.#planRetirement(evaluation);
    if (this.#isHandingOver) this.#handover?.review();
    // The rule is asked now, since before the next tick a hosted group may go idle, or the loop block again.
    else if (this.#components.options.hostHealth !== undefined || this.health.isBlocked) {
      this.#considerHandover({});
    }
  }

  onDisconnected(peer: NodeId): void {
    this.#evaluation?.onDisconnected(peer);
    this.#handover?.review();
  }

  /** A handover is about to ask a successor. Called before the request to campaign can leave. */
  onAttempt(news: HandoverNews): void {
    this.#transferTerm = news.term;
    this.#reason = news.reason;
    this.history.onAttempt(news);
  }

  /** Nobody has taken over, and this node goes on leading `term`. */
  onGivenUp(term: Term): void {
    this.#reason = undefined;
    this.history.onFailed(term);
  }

  /**
   * This node has stopped being leader. Returns the reason, which `lastEnd` has from now on. `isFull` says
   * whether its disk is full.
   */
  onEnded(isFull: boolean): LeadershipEnd | undefined {
    this.#lastEnd = endOf(this.#components.node.status().stepDownReason, this.#reason, isFull);
    return this.#lastEnd;
  }

  /** Tells everyone who is waiting that it is over. */
  stop(error: RaftError): void {
    this.#handover?.end(error);
    this.health.process.cancelSample();
  }

  get #timeoutMs(): number {
    return this.#components.options.electionTimeoutMs;
  }

  get #isHandingOver(): boolean {
    return this.#handover?.isOver === false && this.#handover.term === this.#components.node.term;
  }

  /** Whether a connected voter, whose host answers, has a higher priority than this node. */
  get #isOutranked(): boolean {
    const { node, members, network } = this.#components;
    const own = members.priorityOf(node.id);
    return node.confState.voters.some(
      (id) =>
        members.priorityOf(id) > own && network.contacts.isConnected(id) && !network.isAway(id),
    );
  }

  /**
   * Returns the evaluation of the current term, which it begins if need be, or undefined if this node does not
   * lead.
   */
  #leading(): Evaluation | undefined {
    const { role, term } = this.#components.node;
    if (role !== "leader") this.#evaluation = undefined;
    else if (this.#evaluation?.term !== term) {
      this.#evaluation = new Evaluation(this.#components, this.health, this.history);
      this.#reason = undefined;
      this.#leadsTicks = 0;
    }
    return this.#evaluation;
  }

  /**
   * Notes how the former leader has lost the leadership, which may delay a failback to it. Every voter does
   * this, since any may lead next.
   */
  #onNewLeader(): void {
    const { options, node, clock } = this.#components;
    const { failback } = this.health.process;
    const former = this.#leader;
    this.#leader = { id: node.leader, term: node.term, since: clock.now() };
    if (former === undefined || former.id === node.leader) return;
    const news = this.history.lastHandover;
    const reason = news?.from === former.id && news.term >= former.term ? news.reason : undefined;
    // Such a handover goes only to a healthy voter, so the new leader is taken off the list of slow members.
    if (reason === "priority" || reason === "placement") this.history.clearSlow(node.leader);
    const loss = lossOf(reason);
    // A leader that a change of members has removed steps down without a handover, but has not failed.
    if (loss === undefined || !node.confState.voters.includes(former.id)) return;
    if (loss === "slowness") this.history.onReplacedAsSlow(former.id);
    // A host's failback delays apply to all its groups, whereas a state machine belongs to one.
    if (reason === "state-machine" && options.hostHealth !== undefined) return;
    failback.onLoss(former.id, loss, former.since);
  }

  /** Asks the rule whether this leader should hand over, and does so. */
  #considerHandover(triggers: Triggers): void {
    const evaluation = this.#leading();
    if (evaluation === undefined || this.#isHandingOver) return;
    const situation = evaluation.situation(triggers);
    evaluation.record(situation);
    const decision = chooseLeader(situation);
    if (decision !== undefined) this.#carryOut(evaluation, decision);
  }

  #carryOut(evaluation: Evaluation, { reason, successors }: Decision): void {
    const { node } = this.#components;
    const [first = none] = successors;
    if ((reason === "slow" || reason === "unreachable") && !this.health.process.admitHandover()) {
      return;
    }
    if (reason === "state-machine" && !node.confState.voters.includes(first)) {
      // This node has yet to apply the promotion of that voter, so it can only step down. It does not
      // campaign before it has applied that change, and the others elect a leader.
      node.stepDown();
      return;
    }
    this.#keep(new Handover(reason, this.#components, evaluation)).begin(successors);
  }

  #planRetirement(evaluation: Evaluation): void {
    this.#retirement = {
      term: evaluation.term,
      successors: successorsFor(evaluation, { reason: "removed" }),
    };
  }

  #keep(handover: Handover): Handover {
    this.#handover?.end(failed("another transfer was started in a newer term"));
    this.#handover = handover;
    return handover;
  }

  #awaitEnd({ replies }: Handover, timeoutMs: number): Promise<void> {
    return new Scope(this.#components.clock).within<void>(timeoutMs, (resolve) => {
      const reply = (): void => resolve();
      replies.add(reply);
      return () => replies.delete(reply);
    });
  }
}

function successorsFor(evaluation: Evaluation, request: HandoverRequest): readonly NodeId[] {
  return chooseLeader(evaluation.situation({ request }))?.successors ?? [];
}

/** The kind of loss for a leader that has handed over for `reason`, or was replaced without a handover. */
function lossOf(reason: HandoverReason | undefined): Loss | undefined {
  if (reason === undefined || reason === "unreachable" || reason === "disk-stuck") return "failure";
  return slownessReasons.includes(reason) ? "slowness" : undefined;
}

/** Why a leadership has ended, given what the core says and why the leader has handed over, if it has. */
function endOf(
  end: LeadershipEnd | undefined,
  reason: HandoverReason | undefined,
  isFull: boolean,
): LeadershipEnd | undefined {
  if (end === "no-quorum" || end === "removed") return end;
  switch (reason) {
    case undefined:
      return end === "newer-term" && isFull ? "disk-full" : end;
    case "shutting-down":
    case "removed":
    case "disk-stuck":
    case "event-loop-lag":
      return reason;
    default:
      return "transferred";
  }
}
