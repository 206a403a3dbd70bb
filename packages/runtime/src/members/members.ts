import {
  assert,
  type ConfChange,
  type Entry,
  isJoint,
  isMember,
  type LogIndex,
  type Message,
  type NodeId,
  none,
  RaftError,
  sameConfState,
  type Term,
} from "@quorate/core";
import type { MemberTable, Origin } from "@quorate/wire";
import type { MemberPlan } from "../api/member-plan.ts";
import type { ApplySurvey } from "../calls/apply-survey.ts";
import type { CallReply, CallBody, ExtendCall } from "../calls/call.ts";
import { isForeign, isOfFounders, isOfWitness } from "../network/incarnation.ts";
import { decodeChangeMembers } from "./codec.ts";
import { MemberOperation, type MemberOperationDeps, type WitnessRules } from "./operation.ts";
import { checkUnchanged, planMembers, retelling } from "./plan.ts";
import { MemberRecorder } from "./recorder.ts";
import {
  contextOf,
  goneOf,
  incarnationOf,
  type Membership,
  membershipAfter,
  peersOf,
  withFewRemoved,
} from "./table.ts";
import type { MemberWish } from "../api/member-wish.ts";
import type { MembersView } from "../api/members-view.ts";
import type { GroupOrigin, MemberChangeReport, PeerApart } from "../api/observations.ts";
import { isSameOrigin, newOrigin, readableOrigin } from "../network/origin.ts";
import type { Clock, Introduction, Peer, Random } from "../api/ports.ts";
import { looksAlike, viewOf } from "./view.ts";
import { LazySet } from "../time/lazy-collections.ts";
import type { CoreOf } from "../api/core.ts";

/** What the table of members works with. */
export interface MembersDeps {
  readonly node: CoreOf<"members">;
  readonly clock: Clock;
  readonly random: Random;
  /** An election timeout, in milliseconds. */
  readonly electionTimeoutMs: number;
  /** Whether ids are given out in order, so that only the last few of the removed need to be remembered. */
  readonly forgetsRemoved?: boolean;
  /** Whether this node can send to another one. */
  isConnected(id: NodeId): boolean;
  /** Whether the process of a node seems to exist, even if it answers nothing. */
  seemsRunning(id: NodeId): boolean;
  /** The index of the last snapshot that this leader has delivered to a node, or `none`. */
  deliveredIndex(id: NodeId): LogIndex;
  /** Whether a node is known to be gone, which a core that takes no ticks has not noticed. */
  isAway?(id: NodeId): boolean;
  /** Why a learner must not become a voter, or that it is too early to say; undefined if it may. */
  checkVoter?(id: NodeId): RaftError | "wait" | undefined;
  /** The rules that a leader follows for the witnesses of its group; undefined if there is none. */
  witnessRules(): WitnessRules | undefined;
  /** Tells how far the state machines of learners have come. */
  readonly survey: Pick<ApplySurvey, "poll">;
  /** Why nothing can be appended now; undefined if something can. */
  refusal(): RaftError | undefined;
  /** The core has new work. */
  wake(): void;
  /**
   * The membership changed: the network must be told about these peers and removed nodes, and the loop about
   * its members.
   */
  onChanged(membership: Membership, peers: readonly Peer[], gone: readonly NodeId[]): void;
  /** The log says where the group began. */
  onOrigin(origin: Origin): void;
  /** This leader has put what it knows about the members into its log. */
  onRecorded(): void;
}

/** What a member said about itself. */
interface SelfReport {
  readonly node: Introduction;
  /** Whether it belongs to another group. */
  readonly isForeign: boolean;
}

/** Codes with which the core refuses a change for the moment, which need not be reported. */
const declining: ReadonlySet<string> = new Set([
  "not_leader",
  "leader_not_ready",
  "change_pending",
  "transferring",
  "busy",
]);

/**
 * The members of a group, as one of them knows it. On every replica, this follows the log; on the leader, it
 * also makes the requested changes, one at a time, and records what nodes say about themselves.
 */
export class Members {
  readonly #deps: MembersDeps;
  readonly #recorder: MemberRecorder;
  readonly #self: Introduction;
  /** What members last said about themselves, if they say where their group began, or it is another one. */
  readonly #claims = new Map<NodeId, SelfReport>();
  /** The origin that this node gives the group if it leads and nobody knows any. */
  #drawn: Origin | undefined;
  /** The origin that the network knows. */
  #origin: Origin | undefined;
  /** The latest term in which this node, as the leader, recorded what it knows about the members. */
  #recordedIn: Term = none;
  #membership: Membership;
  /** The membership after everything that was committed at the start, and the last such entry. */
  readonly #atStart: { readonly membership: Membership; readonly index: LogIndex };
  /**
   * The latest membership that this node knows of. After a start, that is more than it has applied. The
   * network is told this, and what nodes say is compared with it.
   */
  #latest: Membership;
  /** The last entry that changed the visible membership. Dismissing removed nodes does not count. */
  #changedIndex: LogIndex;
  /** Changes that the state machine has passed, but the core has not been told about. */
  #passed: Entry[] = [];
  #mayHaveWitness = false;
  /** The changes in progress, the oldest first. All but at most one of them wait for learners. */
  readonly #operations = new LazySet<MemberOperation>();

  /**
   * `membership` is that at the core's `appliedIndex`, and `committed` that at its `commitIndex`. `self` is
   * what this node says about itself: when it leads, this is recorded like the news of others.
   */
  constructor(
    { membership, committed }: { readonly membership: Membership; readonly committed: Membership },
    self: Introduction,
    deps: MembersDeps,
  ) {
    assert(
      sameConfState(membership.confState, deps.node.confState),
      "the table of members and the core start from one configuration",
    );
    this.#membership = membership;
    this.#atStart = { membership: committed, index: deps.node.commitIndex };
    this.#latest = committed;
    this.#changedIndex = deps.node.confIndex;
    this.#deps = deps;
    this.#self = self;
    this.#recorder = new MemberRecorder((id) => id === self.id || deps.isConnected(id));
    this.#recorder.onSeen(self);
    this.#mayHaveWitness = isOfWitness(self.incarnation);
  }

  /** The membership according to what has been applied, as needed in a snapshot that is taken now. */
  get membership(): Membership {
    return this.#membership;
  }

  /**
   * Whether this group has just begun, and this leader has not put into its log yet who its founders are.
   * No command may come before that.
   */
  get isBootstrapping(): boolean {
    return this.#isNew() && this.#recordedIn !== this.#deps.node.term;
  }

  /**
   * A founder that already belongs to a group, while this node has not received anything yet: there is
   * nothing to found. Either that group will contact this node, or one of the two has lost its disk, or they
   * were never meant to be one group.
   */
  get founded(): Introduction | undefined {
    if (!this.#isNew() || this.#deps.node.lastIndex !== none) return undefined;
    return [...this.#claims.values()].find(({ node }) => node.origin !== undefined)?.node;
  }

  /** Whether `message` asks for votes for a node without a log, which would begin another group. */
  isFutile(message: Message): boolean {
    const isCandidacy = message.kind === "pre-vote" || message.kind === "request-vote";
    return isCandidacy && message.last.index === none && this.founded !== undefined;
  }

  /** Where the group began; undefined until the log says so. */
  get origin(): GroupOrigin | undefined {
    const { origin } = this.#membership.table;
    return origin && readableOrigin(origin);
  }

  /** The members that turned out to belong to another group, or to one that this node has never been in. */
  get apart(): readonly PeerApart[] {
    return [...this.#claims.values()].flatMap(({ node: { id, origin }, isForeign: is }) =>
      is ? [{ id, origin: origin && readableOrigin(origin) }] : [],
    );
  }

  /** False unless this node has ever heard of a witness. Much cheaper than `isWitness`. */
  get mayHaveWitness(): boolean {
    return this.#mayHaveWitness;
  }

  /** Whether node `id` is known to be a witness, by the log or by what it has said itself. */
  isWitness(id: NodeId): boolean {
    if (!this.#mayHaveWitness) return false;
    return isOfWitness(incarnationOf(this.#latest.table, id) ?? this.#recorder.incarnationOf(id));
  }

  /** Tells the network about the members. Called once, before the network is opened. */
  start(): void {
    this.#tell();
  }

  /** Whether this node is a founder, and nothing on its disk says yet which logs the founders have. */
  get isFirst(): boolean {
    const { confState, table } = this.#latest;
    if (confState.voters.length < 2) return false;
    return table.members.every(({ incarnation }) => incarnation === undefined);
  }

  /** The first members, and the logs of those that this node is connected with. */
  founders(): MemberTable {
    return this.#recorder.informed(this.#membership);
  }

  /** `founders` was written down: it is what this node starts with. */
  onFounded(founders: MemberTable): void {
    this.#membership = { ...this.#membership, table: founders };
    this.#onChanged();
  }

  /** The members, according to what has been applied here. */
  view(): MembersView {
    return viewOf(this.#membership, this.#deps.node.appliedIndex);
  }

  /** The change in progress; undefined if there is none. */
  get change(): MemberChangeReport | undefined {
    return [...this.#operations].find(({ isOver }) => !isOver)?.report;
  }

  /**
   * Plans the steps for `wish`. Throws `invalid_change`, `invalid_argument`, or `configuration_changed` if
   * the configuration is not the one at `ifIndex`.
   */
  plan(wish: MemberWish, ifIndex?: LogIndex): MemberPlan {
    checkUnchanged(this.#changedIndex, ifIndex);
    return planMembers(this.#membership, wish, this.#deps.node.leader);
  }

  /** The method with which a leader changes members. Throws `malformed`, or `change_pending`. */
  perform(payload: Uint8Array, reply: CallReply, extend: ExtendCall): CallBody {
    const asked = decodeChangeMembers(payload);
    if (![...this.#operations].reverse().every((each) => each.giveWay(asked.wish))) {
      throw new RaftError("change_pending", "another change of members is in progress");
    }
    const { node, clock, electionTimeoutMs, survey } = this.#deps;
    const deps: MemberOperationDeps = {
      node,
      clock,
      electionTimeoutMs,
      survey,
      extend,
      isTurnTaken: () => [...this.#operations].some(({ hasTurn }) => hasTurn),
      deliveredIndex: (id) => this.#deps.deliveredIndex(id),
      seemsRunning: (id) => this.#deps.seemsRunning(id),
      membership: () => this.#informed(),
      changedIndex: () => this.#changedIndex,
      isAway: (id) => this.#deps.isAway?.(id) === true,
      isForeign: (id) => this.#isForeign(id),
      checkVoter: (id) => this.#deps.checkVoter?.(id),
      witnessRules: () => this.#deps.witnessRules(),
      refusal: () => this.#deps.refusal(),
      wake: () => this.#deps.wake(),
    };
    const operation = new MemberOperation(asked, deps, reply);
    this.#operations.add(operation);
    operation.advance();
    return operation;
  }

  /** Does what `InnerHost.proposeLease` describes. */
  proposeLease(lease: Uint8Array, restoredIndex?: LogIndex): boolean {
    const { confState, table } = this.#membership;
    if (isJoint(confState) || this.#deps.refusal() !== undefined) return false;
    const told = { ...table, restoredIndex: restoredIndex ?? table.restoredIndex };
    const change = { ...retelling(confState, told), context: contextOf(told, lease) };
    if (!this.#propose(change)) return false;
    this.#deps.wake();
    return true;
  }

  /** Whether this leader is changing the members, or has something to record. */
  get isBusy(): boolean {
    const { table } = this.#membership;
    if (this.#operations.size > 0) return true;
    if (this.#deps.node.role !== "leader" || !this.#recorder.hasNews(table)) return false;
    const isUnfinished = table.origin === undefined || table.leaving.length > 0;
    return isUnfinished || this.#recorder.informed(this.#membership) !== table;
  }

  /** A node connected, and said this about itself. */
  onPeerSeen(node: Introduction): void {
    this.#claims.delete(node.id);
    if (node.origin !== undefined) this.#claim({ node, isForeign: false });
    this.#recorder.onSeen(node);
    this.#mayHaveWitness ||= isOfWitness(node.incarnation);
    this.#deps.wake();
  }

  /** The group of a node began elsewhere. This is remembered if the node has the id of a member. */
  onForeignSeen(node: Introduction): void {
    this.#claim({ node, isForeign: true });
  }

  /** A connection to `peer` was made, which answered with the log `incarnation`, if that is known. */
  onConnected(peer: NodeId, incarnation?: Uint8Array): void {
    this.#recorder.onConnected(peer, incarnation);
  }

  /** `entries` were applied to the state machine; the core has not been told yet. */
  onEntriesApplied(entries: readonly Entry[]): void {
    for (const entry of entries) if (entry.kind === "conf-change") this.#passed.push(entry);
  }

  /** The core was told that everything up to here is applied. */
  onApplied(): void {
    if (this.#passed.length === 0) return;
    for (const { data, index } of this.#passed) {
      const after = membershipAfter(this.#membership, data, index);
      if (!looksAlike(this.#membership, after)) this.#changedIndex = index;
      this.#membership = this.#deps.forgetsRemoved === true ? withFewRemoved(after) : after;
    }
    this.#passed = [];
    this.#onChanged();
  }

  /** A snapshot was restored, and the core was told: this is the membership in it. */
  onRestored({ confState, table }: Membership): void {
    // Earlier versions take snapshots without an origin.
    const origin = table.origin ?? this.#membership.table.origin;
    this.#membership = { confState, table: { ...table, origin } };
    this.#changedIndex = this.#deps.node.confIndex;
    this.#passed = [];
    this.#onChanged();
  }

  /** Does what can be done now. Called after the core has changed, and at least once per tick. */
  observe(): void {
    if (this.#membership.table.origin === undefined) this.#recallOrigin();
    for (const operation of this.#operations) {
      operation.advance();
      if (operation.isOver) this.#operations.delete(operation);
    }
    // A change that waits for a learner must not delay the dismissal of removed nodes, or the first commands.
    const isUrgent = this.#membership.table.leaving.length > 0 || this.isBootstrapping;
    if (this.#operations.size === 0 || isUrgent) this.#record();
  }

  /** Whether node `id` came with the log of another group. */
  #isForeign(id: NodeId): boolean {
    if (this.#claims.get(id)?.isForeign === true) return true;
    const { table } = this.#membership;
    const incarnation = incarnationOf(table, id) ?? this.#recorder.incarnationOf(id);
    const others = table.members.flatMap((member) =>
      member.id === id || member.incarnation === undefined ? [] : [member.incarnation],
    );
    return incarnation !== undefined && isForeign(incarnation, [this.#self.incarnation, ...others]);
  }

  /** Whether nothing has been applied yet that says who the members are. */
  #isNew(): boolean {
    return this.#membership.table.origin === undefined && this.#deps.node.confIndex === none;
  }

  #claim(claim: SelfReport): void {
    const { id } = claim.node;
    if (isMember(this.#membership.confState, id)) this.#claims.set(id, claim);
  }

  /** The membership, with everything that this node could record about it if it led. */
  #informed(): Membership {
    const table = this.#recorder.informed(this.#membership, this.#beginning());
    return { ...this.#membership, table };
  }

  /** Where the group began: what the log says, or another member knows, or else what this node draws. */
  #beginning(): Origin {
    const { confState, table } = this.#membership;
    const { voters } = confState;
    const isFirst = (): boolean => this.#isNew() || isOfFounders(this.#self.incarnation, voters);
    this.#drawn ??= newOrigin(this.#deps.random, isFirst() ? voters : []);
    return table.origin ?? this.#toldOrigin() ?? this.#drawn;
  }

  /** Where the group began, according to a member that is known by its log. */
  #toldOrigin(): Origin | undefined {
    const { table } = this.#membership;
    return [...this.#claims.values()].find(
      ({ node, isForeign: is }) => !is && incarnationOf(table, node.id) !== undefined,
    )?.node.origin;
  }

  /** Earlier versions leave the origin out of their snapshots, and a leader records it only once. */
  #recallOrigin(): void {
    const { role, appliedIndex } = this.#deps.node;
    if (this.#isNew() || role === "leader" || appliedIndex < this.#atStart.index) return;
    const origin = this.#toldOrigin();
    if (origin === undefined) return;
    this.#membership = { ...this.#membership, table: { ...this.#membership.table, origin } };
    this.#onChanged();
  }

  #onChanged(): void {
    const { confIndex, appliedIndex } = this.#deps.node;
    // The core already has a newer configuration, from a snapshot that the state machine is about to get.
    if (confIndex > appliedIndex) return;
    assert(
      sameConfState(this.#membership.confState, this.#deps.node.confState),
      "the table of members and the core have one configuration",
    );
    const before = this.#latest;
    const { membership, index } = this.#atStart;
    this.#latest = appliedIndex < index ? membership : this.#membership;
    this.#recorder.onChanged(before, this.#latest);
    for (const id of this.#claims.keys()) {
      if (!isMember(this.#latest.confState, id)) this.#claims.delete(id);
    }
    this.#tell();
    // At once: what is applied is done, even if leadership is lost before the next check.
    for (const operation of this.#operations) operation.advance();
  }

  #tell(): void {
    const peers = peersOf(this.#latest, this.#deps.node.id);
    this.#mayHaveWitness ||= peers.some(({ incarnation }) => isOfWitness(incarnation));
    this.#deps.onChanged(this.#membership, peers, goneOf(this.#latest.table));
    const { origin } = this.#latest.table;
    if (origin === undefined) return;
    if (this.#origin !== undefined && isSameOrigin(origin, this.#origin)) return;
    this.#origin = origin;
    this.#deps.onOrigin(origin);
  }

  /** Records news about members, if this node leads and there is no other change to make. */
  #record(): void {
    const { node, clock } = this.#deps;
    const { confState, table: known } = this.#membership;
    if (node.role !== "leader" || isJoint(confState) || !this.#recorder.hasNews(known)) return;
    const now = clock.now();
    if (!this.#recorder.isDue(known, now) || this.#deps.refusal() !== undefined) return;
    const beginning = this.#beginning();
    // The core would refuse, at every event until the first entry is committed.
    if (this.isBootstrapping && node.commitIndex === none) return;
    const table = this.#recorder.take(this.#membership, now, beginning);
    if (table === undefined) return;
    if (!this.#propose(retelling(confState, table))) {
      // What a node said about itself can wait, but commands and removed nodes cannot.
      if (known.leaving.length === 0 && !this.isBootstrapping) this.#recorder.onTried(now);
      return;
    }
    this.#recorder.onTried(now);
    this.#recordedIn = node.term;
    this.#deps.onRecorded();
  }

  /** Appends `change`, or returns false if the core refuses it for the moment. */
  #propose(change: ConfChange): boolean {
    try {
      this.#deps.node.proposeChange(change);
      return true;
    } catch (error) {
      if (error instanceof RaftError && declining.has(error.code)) return false;
      throw error;
    }
  }
}
