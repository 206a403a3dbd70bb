import {
  assert,
  type ConfChange,
  type Entry,
  isJoint,
  isMember,
  type LogIndex,
  membersOf,
  type Message,
  type NodeId,
  none,
  RaftError,
  sameConfState,
  type Term,
} from "@quorate/core";
import { encodeMembers, type MemberTable, type Origin } from "@quorate/wire";
import type { Entries } from "../base/resources.ts";
import type { ComponentsWith } from "../base/components.ts";
import type { MemberPlan } from "../api/member-plan.ts";
import type { CallReply, CallBody, ExtendCall } from "../calls/call.ts";
import { isForeign, isOfFounders, isOfWitness } from "../network/incarnation.ts";
import { decodeChangeMembers } from "./codec.ts";
import { MemberOperation } from "./operation.ts";
import { checkUnchanged, planMembers, retelling } from "./plan.ts";
import { MemberRecorder } from "./recorder.ts";
import {
  contextOf,
  foldMembership,
  goneOf,
  incarnationOf,
  memberOf,
  type Membership,
  membershipAfter,
  peersOf,
  withFewRemoved,
} from "./table.ts";
import type { MemberWish } from "../api/member-wish.ts";
import type { MembersView } from "../api/members-view.ts";
import type { GroupOrigin, MemberChangeReport, PeerApart } from "../api/observations.ts";
import { isSameOrigin, newOrigin, readableOrigin } from "../network/origin.ts";
import type { Introduction } from "../api/ports.ts";
import { looksAlike, viewOf } from "./view.ts";
import { LazySet } from "../time/lazy-collections.ts";
import type { CoreOf } from "../api/core.ts";

type UsedComponents = ComponentsWith<
  "network" | "peers" | "snapshots" | "calls" | "gate" | "members" | "witnesses",
  CoreOf<"members">
>;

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
  readonly #components: UsedComponents;
  readonly #recorder: MemberRecorder;
  /** What this node says about itself. When it leads, this is recorded like the news of others. */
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

  /** `membership` is that at the core's `appliedIndex`, and `read` has the entries of the log. */
  constructor(components: UsedComponents, membership: Membership, read: Entries) {
    const { options, node, log, network } = components;
    const self = { id: options.id, address: options.address, incarnation: log.incarnation };
    const committed = foldMembership(membership, node.appliedIndex, read, node.commitIndex);
    assert(
      sameConfState(membership.confState, node.confState),
      "the table of members and the core start from one configuration",
    );
    this.#membership = membership;
    this.#atStart = { membership: committed, index: node.commitIndex };
    this.#latest = committed;
    this.#changedIndex = node.confIndex;
    this.#components = components;
    this.#self = self;
    this.#recorder = new MemberRecorder((id) => id === self.id || network.contacts.isConnected(id));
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
    return this.#isNew() && this.#recordedIn !== this.#components.node.term;
  }

  /**
   * A founder that already belongs to a group, while this node has not received anything yet: there is
   * nothing to found. Either that group will contact this node, or one of the two has lost its disk, or they
   * were never meant to be one group.
   */
  get founded(): Introduction | undefined {
    if (!this.#isNew() || this.#components.node.lastIndex !== none) return undefined;
    return [...this.#claims.values()].find(({ node }) => node.origin !== undefined)?.node;
  }

  /**
   * Whether this node has no log, and helps to begin none, since several founders are witnesses. It knows only
   * of those that have connected, so a majority that starts before the second witness still founds the group.
   */
  get refusesFounding(): boolean {
    const { lastIndex, confState } = this.#components.node;
    if (lastIndex !== none || !this.#isNew() || this.founded !== undefined) return false;
    return confState.voters.filter((id) => this.isWitness(id)).length > 1;
  }

  /**
   * Whether `message` asks for votes for a node without a log, which would begin another group, or one with
   * too many witnesses.
   */
  isFutile(message: Message): boolean {
    if (this.#components.node.lastIndex !== none) return false;
    const isCandidacy = message.kind === "pre-vote" || message.kind === "request-vote";
    if (!isCandidacy || message.last.index !== none) return false;
    return this.founded !== undefined || this.refusesFounding;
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

  /** Returns the members of the core's configuration that are known to be witnesses; undefined if none is. */
  witnesses(): readonly NodeId[] | undefined {
    if (!this.#mayHaveWitness) return undefined;
    const ids = membersOf(this.#components.node.confState).filter((id) => this.isWitness(id));
    return ids.length === 0 ? undefined : ids;
  }

  /** Returns the members of the core's configuration that have a state machine, which a witness has not. */
  withState(): readonly NodeId[] {
    return membersOf(this.#components.node.confState).filter((id) => !this.isWitness(id));
  }

  /** The priority of `id` for becoming leader; 0 for a witness, and if it is unknown. */
  priorityOf(id: NodeId): number {
    if (this.isWitness(id)) return 0;
    return memberOf(this.#membership.table, id)?.priority ?? 0;
  }

  /**
   * Returns an error if the learner `id` must not become a voter, "wait" if that is not known yet, and
   * undefined if it may become one.
   */
  checkVoter(id: NodeId): RaftError | "wait" | undefined {
    const { gate, peers } = this.#components;
    return gate?.checkVoter(id) ?? peers.companions[0].checkVoter(id);
  }

  /** Returns the member table at the applied index, as a snapshot has it. */
  encodedTable(): Uint8Array {
    return encodeMembers(this.#membership.table);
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
    return viewOf(this.#membership, this.#components.node.appliedIndex);
  }

  /** The last entry that visibly changed the membership; at most the core's `appliedIndex`. */
  get changedIndex(): LogIndex {
    return this.#changedIndex;
  }

  /** Whether any change in progress `hasTurn`. */
  get isTurnTaken(): boolean {
    return [...this.#operations].some(({ hasTurn }) => hasTurn);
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
    return planMembers(this.#membership, wish, this.#components.node.leader);
  }

  /**
   * The method with which a leader changes members. Throws `malformed`, `change_pending`, or a witness's
   * refusal.
   */
  perform(payload: Uint8Array, reply: CallReply, extend: ExtendCall): CallBody {
    this.#components.loop.resumeTicks();
    const refusal = this.#components.witnesses.own?.refusal();
    if (refusal !== undefined) throw refusal;
    const asked = decodeChangeMembers(payload);
    if (![...this.#operations].reverse().every((each) => each.giveWay(asked.wish))) {
      throw new RaftError("change_pending", "another change of members is in progress");
    }
    const operation = new MemberOperation(asked, this.#components, reply, extend);
    this.#operations.add(operation);
    operation.advance();
    return operation;
  }

  /** Does what `InnerHost.proposeLease` describes. */
  proposeLease(lease: Uint8Array, restoredIndex?: LogIndex): boolean {
    const { confState, table } = this.#membership;
    if (isJoint(confState) || this.#components.calls.admission.refusal() !== undefined) {
      return false;
    }
    const told = { ...table, restoredIndex: restoredIndex ?? table.restoredIndex };
    const change = { ...retelling(confState, told), context: contextOf(told, lease) };
    if (!this.#propose(change)) return false;
    this.#components.loop.wake();
    return true;
  }

  /** Whether this leader is changing the members, or has something to record. */
  get isBusy(): boolean {
    const { table } = this.#membership;
    if (this.#operations.size > 0) return true;
    if (this.#components.node.role !== "leader" || !this.#recorder.hasNews(table)) return false;
    const isUnfinished = table.origin === undefined || table.leaving.length > 0;
    return isUnfinished || this.#recorder.informed(this.#membership) !== table;
  }

  /** A node connected, and said this about itself. */
  onPeerSeen(node: Introduction): void {
    this.#claims.delete(node.id);
    if (node.origin !== undefined) this.#claim({ node, isForeign: false });
    this.#recorder.onSeen(node);
    this.#mayHaveWitness ||= isOfWitness(node.incarnation);
    this.#components.loop.wake();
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
    assert(
      this.#passed.length === 0,
      "I15: the changes of a batch take effect before the next batch",
    );
    for (const entry of entries) if (entry.kind === "conf-change") this.#passed.push(entry);
  }

  /** The membership at `index`, within `entries`, whose changes have yet to take effect. */
  membershipWithin(entries: readonly Entry[], index: LogIndex): Membership {
    return foldMembership(this.#membership, this.#components.node.appliedIndex, entries, index);
  }

  /** The core was told that everything up to here is applied. */
  onApplied(): void {
    if (this.#passed.length === 0) return;
    for (const { data, index } of this.#passed) {
      assert(
        index <= this.#components.node.appliedIndex,
        "I15: a change takes effect only once it is applied",
      );
      const after = membershipAfter(this.#membership, data, index);
      if (!looksAlike(this.#membership, after)) this.#changedIndex = index;
      // A group that forms itself gives out ids in order, so it need remember only the last few of the
      // removed.
      this.#membership =
        this.#components.options.instance === undefined ? after : withFewRemoved(after);
    }
    this.#passed = [];
    this.#onChanged();
  }

  /** A snapshot was restored, and the core was told: this is the membership in it. */
  onRestored({ confState, table }: Membership): void {
    // Earlier versions take snapshots without an origin.
    const origin = table.origin ?? this.#membership.table.origin;
    this.#membership = { confState, table: { ...table, origin } };
    this.#changedIndex = this.#components.node.confIndex;
    this.#passed = [];
    this.#onChanged();
  }

  /** Does what can be done now. Called after the core has changed, and at least once per tick. */
  observe(): void {
    if (this.#operations.size === 0 && !this.#recorder.hasNews(this.#membership.table)) return;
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
  isForeign(id: NodeId): boolean {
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
    return this.#membership.table.origin === undefined && this.#components.node.confIndex === none;
  }

  #claim(claim: SelfReport): void {
    const { id } = claim.node;
    if (isMember(this.#membership.confState, id)) this.#claims.set(id, claim);
  }

  /** The membership, with everything that this node could record about it if it led. */
  informed(): Membership {
    const table = this.#recorder.informed(this.#membership, this.#beginning());
    return { ...this.#membership, table };
  }

  /** Where the group began: what the log says, or another member knows, or else what this node draws. */
  #beginning(): Origin {
    const { confState, table } = this.#membership;
    const { voters } = confState;
    const isFirst = (): boolean => this.#isNew() || isOfFounders(this.#self.incarnation, voters);
    this.#drawn ??= newOrigin(this.#components.options.random, isFirst() ? voters : []);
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
    const { role, appliedIndex } = this.#components.node;
    if (this.#isNew() || role === "leader" || appliedIndex < this.#atStart.index) return;
    const origin = this.#toldOrigin();
    if (origin === undefined) return;
    this.#membership = { ...this.#membership, table: { ...this.#membership.table, origin } };
    this.#onChanged();
  }

  #onChanged(): void {
    const { confIndex, appliedIndex } = this.#components.node;
    // The core already has a newer configuration, from a snapshot that the state machine is about to get.
    if (confIndex > appliedIndex) return;
    assert(
      sameConfState(this.#membership.confState, this.#components.node.confState),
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

  /** Tells the network, the other modules and the listeners who the members are. */
  #tell(): void {
    const { options, node, events, network, snapshots, peers } = this.#components;
    const { confState, table } = this.#membership;
    const addressed = peersOf(this.#latest, node.id);
    this.#mayHaveWitness ||= addressed.some(({ incarnation }) => isOfWitness(incarnation));
    options.network.setPeers(addressed);
    options.network.setRemoved(goneOf(this.#latest.table));
    for (const peer of table.removed) {
      snapshots.sender.forget(peer);
      peers.forget(peer);
    }
    network.contacts.onMembers(confState);
    events.emit({ kind: "members-changed", index: node.confIndex, confState });
    const { origin } = this.#latest.table;
    if (origin === undefined) return;
    if (this.#origin !== undefined && isSameOrigin(origin, this.#origin)) return;
    this.#origin = origin;
    options.network.setOrigin(origin);
  }

  /** Records news about members, if this node leads and there is no other change to make. */
  #record(): void {
    const { node, clock, calls, loop } = this.#components;
    const { confState, table: known } = this.#membership;
    if (node.role !== "leader" || isJoint(confState) || !this.#recorder.hasNews(known)) return;
    const now = clock.now();
    if (!this.#recorder.isDue(known, now) || calls.admission.refusal() !== undefined) return;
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
    calls.proposals.retry();
    loop.wake();
  }

  /** Appends `change`, or returns false if the core refuses it for the moment. */
  #propose(change: ConfChange): boolean {
    try {
      this.#components.node.proposeChange(change);
      return true;
    } catch (error) {
      if (error instanceof RaftError && declining.has(error.code)) return false;
      throw error;
    }
  }
}
