import { assert, type NodeId, none, quorum, type RaftError } from "@quorate/core";
import { type InnerHost, innerOf, isOneOfMany, type Replica, Scope } from "@quorate/runtime";
import { Autopilot, notLeading } from "./autopilot.ts";
import type { Gate } from "./lease/gate.ts";
import { MemberLease, type MemberLeaseDeps } from "./lease/member.ts";
import { encodeLeaseMessage } from "./lease/messages.ts";
import { decodeRequest, encodeMessage, type Roster } from "./messages.ts";
import type { InstanceNetwork } from "./network.ts";
import { HealthReporter, type HealthReporterDeps } from "./reporter.ts";
import type { RosterDeps } from "./roster.ts";
import { times } from "./rules/limits.ts";
import type { InstanceMembership } from "./rules/view.ts";

/** What a member needs from its instance. */
export interface MemberDeps
  extends
    Pick<MemberLeaseDeps, "clock" | "random" | "policy" | "gate" | "onClaimDue" | "target">,
    Pick<HealthReporterDeps, "about">,
    RosterDeps {
  address(): string;
  /** Called whenever a leader has answered a report. */
  onReceipt(): void;
  /** Called when a background loop fails with an unexpected error, which ends the instance. */
  readonly onBroken: (error: unknown) => void;
}

/**
 * The state of a member's contact with its leader.
 *
 * - `admitted`: a leader has just given out the id, and has yet to answer a report, so probing is needless.
 *   Without a receipt, the member is out of touch after `times.leaderless`.
 * - `in-touch`: a receipt has arrived within `times.leaderless`. Any receipt leads here.
 * - `out-of-touch`: the instance probes the candidates, and `count` adds up the time. A founder or a
 *   restarted member begins here.
 * - `leaderless`: more than `times.step` has been counted, for which one pause of the process is not enough. A
 *   member that is stopped, or whose group was replaced, stays here.
 */
type Contact = "admitted" | "in-touch" | "out-of-touch" | "leaderless";

/**
 * An instance's life under one node id. The member reports to the leader, and runs the autopilot while it
 * is the leader itself.
 */
export class Member<Query, Answer> {
  readonly replica: Replica<Query, Answer>;
  readonly network: InstanceNetwork;
  readonly reporter: HealthReporter;
  readonly lease: MemberLease;
  readonly gate: Gate;
  readonly #link: InnerHost<Query, Answer>;
  readonly #deps: MemberDeps;
  readonly #scope: Scope;
  #autopilot: Autopilot | undefined;
  #leaderlessMs = 0;
  #countedAt: number;
  #admittedAt = Number.NEGATIVE_INFINITY;

  constructor(
    link: InnerHost<Query, Answer>,
    network: InstanceNetwork,
    deps: MemberDeps & Pick<MemberLeaseDeps, "stored" | "store">,
  ) {
    const { replica, node } = link;
    this.replica = replica;
    this.network = network;
    this.#link = link;
    this.#deps = deps;
    this.#scope = new Scope(deps.clock);
    this.#countedAt = deps.clock.now();
    this.gate = deps.gate;
    this.lease = new MemberLease({
      ...deps,
      link,
      origin: () => network.origin,
      addressOf: (id) => this.addressOf(id),
      isDraining: () => deps.about().isLeaving && deps.about().isStarting !== true,
    });
    this.reporter = new HealthReporter({
      ...deps,
      node,
      about: () => ({ ...this.lease.succession.report, ...deps.about() }),
      ask: (to, request, timeoutMs) => link.ask(to, request, timeoutMs),
      onReceipt: ({ grant, mayGo }, askedAt) => {
        // The gate may belong to the next member by now.
        if (!this.#scope.isRunning) return;
        this.lease.onGrant(grant, askedAt);
        const { instances, mayContinue } = this.reporter.roster;
        this.lease.onRoster(instances, mayGo && mayContinue !== undefined);
        if (!this.isReplaced) this.#leaderlessMs = 0;
        deps.onReceipt();
      },
    });
    network.follow(() => node.confState);
    network.onEnded = () => this.#autopilot?.wake();
    replica.subscribe((event) => {
      if (event.kind === "role-changed") this.#pilot();
      else if (event.kind === "members-changed") this.lease.holder?.wake();
      else if (event.kind === "peer-connected") this.lease.holder?.onConnected(event.peer);
      const isLeader = event.kind === "peer-connected" && event.peer === node.leader;
      if (isLeader) this.lease.onReconnected();
      if (isLeader || event.kind === "leader-changed") this.reporter.hurry();
      else if (event.kind === "members-changed" || event.kind === "peer-disconnected") {
        this.reporter.expectNews();
      }
    });
    this.reporter.run().catch(deps.onBroken);
  }

  get isLeader(): boolean {
    return this.#autopilot !== undefined;
  }

  /** The health of all members. It is current on the leader, and elsewhere as old as the last receipt. */
  get roster(): Roster {
    return this.#autopilot?.roster ?? this.reporter.roster;
  }

  /** Whether the group has a leader, and all members are healthy and staying according to `roster`. */
  get isCalm(): boolean {
    return this.#autopilot?.isCalm ?? (this.reporter.isCalm && this.#link.node.leader !== none);
  }

  /** Whether the connection to `peer` is dispensable, because one end is a learner of a large, calm group. */
  isSpare(peer: NodeId): boolean {
    const { id, confState } = this.#link.node;
    return this.isCalm && (isOneOfMany(confState, id) || isOneOfMany(confState, peer));
  }

  get contact(): Contact {
    if (!this.#scope.isRunning) return "leaderless";
    const { answeredAt } = this.reporter;
    if (this.#deps.clock.now() - (answeredAt ?? this.#admittedAt) < times.leaderless) {
      if (answeredAt === undefined) return "admitted";
      if (!this.isReplaced) return "in-touch";
    }
    return this.#leaderlessMs > times.step ? "leaderless" : "out-of-touch";
  }

  get isInTouch(): boolean {
    return this.contact === "in-touch";
  }

  /** Whether another group has taken the place of this member's. Its leader then counts for nothing. */
  get isReplaced(): boolean {
    return this.gate.isReplaced;
  }

  /** How long ago a leader last answered this member, in milliseconds. Undefined if none has. */
  get outOfTouchMs(): number | undefined {
    const { answeredAt } = this.reporter;
    return answeredAt === undefined ? undefined : Math.ceil(this.#deps.clock.now() - answeredAt);
  }

  /** Whether this member is a voter, according to its own configuration. */
  get isVoter(): boolean {
    const { id, confState } = this.#link.node;
    return confState.voters.includes(id) || confState.votersOutgoing.includes(id);
  }

  /** The peers that this member is connected to. */
  get connected(): readonly NodeId[] {
    return this.#link.connected();
  }

  /** Whether this member is connected to a majority of the voters, counting itself. */
  get reachesMajority(): boolean {
    const { connected } = this;
    const { id, confState } = this.#link.node;
    const reached = confState.voters.filter((voter) => voter === id || connected.includes(voter));
    return reached.length >= quorum(confState.voters.length);
  }

  get membership(): InstanceMembership {
    const { id, leader, commitIndex, confState } = this.#link.node;
    // Founders accept no command before their first commit, and every later entry arrives with a commit
    // index. So a founder that knows of no commit has nothing worth keeping.
    const isUnfounded = commitIndex === none && innerOf(this.#link.replica).restoredIndex?.() === 1;
    const address = this.addressOf(leader);
    return {
      origin: this.network.origin,
      id,
      last: isUnfounded ? { term: none, index: none } : this.replica.status().last,
      // During an election, the member gives its own address, which shows the others that the group is
      // alive.
      leader: this.isInTouch
        ? ((leader === none ? undefined : address) ?? this.#deps.address())
        : undefined,
      leaderlessMs: Math.floor(this.#leaderlessMs),
      isReplaced: this.isReplaced,
      standing: this.lease.succession.standing,
      isServing: this.gate.isOpen,
      hasLease: this.gate.hasLease,
      confState: { voters: confState.voters, votersOutgoing: confState.votersOutgoing },
    };
  }

  /** Returns the best known address of the member `id`, which may be this one. */
  addressOf(id: NodeId): string | undefined {
    return id === this.replica.id ? this.#deps.address() : this.network.addressOf(id);
  }

  /** Records that `leader`, which listens at `address`, has just given this member its id. */
  onAdmitted(leader: NodeId, address: string): void {
    this.#admittedAt = this.#deps.clock.now();
    this.network.seenAt(leader, address);
  }

  /** Adds up the time without a leader. Call this at least once a second. */
  count(): void {
    const now = this.#deps.clock.now();
    if (!this.isInTouch) this.#leaderlessMs += Math.min(now - this.#countedAt, times.step);
    this.#countedAt = now;
  }

  /** On the leader: whether a majority of the voters answers it. */
  get hearsMajority(): boolean {
    const { voters } = this.#link.node.confState;
    const heard = voters.filter((id) => this.#autopilot?.isResponsive(id) === true);
    return heard.length >= quorum(voters.length);
  }

  /** On the leader: whether the member `id` answers it for longer than a process that has died seems to. */
  async keepsHearing(id: NodeId): Promise<boolean> {
    const { clock } = this.#deps;
    const endAt = clock.now() + 1.5 * this.replica.status().electionTimeoutMs;
    while (this.#scope.isRunning && this.#autopilot?.isResponsive(id) === true) {
      if (clock.now() >= endAt) return true;
      await this.#scope.sleep(100);
    }
    return false;
  }

  /** Admits an instance as `Autopilot.admit` does, or refuses if this member is not the leader. */
  async admit(address: string, knownId: NodeId | undefined): Promise<NodeId | RaftError> {
    if (this.isReplaced || this.network.isCut) return notLeading();
    return this.#autopilot?.admit(address, knownId) ?? notLeading();
  }

  async answer(bytes: Uint8Array): Promise<Uint8Array> {
    const request = decodeRequest(bytes);
    if ("kind" in request) return encodeLeaseMessage(await this.lease.answer(request));
    if (this.#autopilot === undefined) throw notLeading();
    return encodeMessage(await this.#autopilot.onReport(request));
  }

  /** Takes no further part in the group, but keeps the replica open for a last backup. */
  end(): void {
    this.lease.end();
    this.network.cut();
  }

  stop(): void {
    this.#scope.stop();
    this.reporter.stop();
    this.lease.succession.stop();
    this.#pilot();
  }

  #pilot(): void {
    const { replica, node, isUnfit, prepareSnapshot } = this.#link;
    const leads = node.role === "leader" && this.#scope.isRunning;
    if (leads && this.#autopilot?.term === node.term) return;
    assert(
      node.term >= (this.#autopilot?.term ?? none),
      "I6: the term of a member never goes back",
    );
    // A former leader knows more than its last receipt has said.
    this.reporter.roster = this.roster;
    this.#autopilot?.stop();
    this.#autopilot = undefined;
    if (!leads) return;
    const autopilot = (this.#autopilot = new Autopilot(
      {
        ...this.#deps,
        ...{ replica, node, isUnfit, prepareSnapshot },
        lease: this.lease,
        memberScope: this.#scope,
        hasEnded: (id) => this.network.hasEnded(id),
      },
      this.reporter.roster,
    ));
    // The autopilot calls the replica, so it must not start while the replica is emitting an event.
    Promise.resolve()
      .then(() => autopilot.run())
      .catch(this.#deps.onBroken);
  }
}
