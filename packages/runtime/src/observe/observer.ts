import { at, type Message, type NodeId, none, type Status } from "@quorate/core";
import type { ComponentsWith } from "../base/components.ts";
import { ElectionMonitor } from "./election-monitor.ts";
import { messageBytes } from "../network/frame-sender.ts";
import { largeMessageBytes } from "../options/frames.ts";
import type { Observations, PeerContact, Strain } from "../api/observations.ts";
import { BottleneckMonitor } from "./bottleneck.ts";
import { Stall } from "../time/stall.ts";
import { LazyMap } from "../time/lazy-collections.ts";

type UsedComponents = ComponentsWith<
  "network" | "state" | "peers" | "calls" | "members" | "leadership"
>;

/** The minimum time for which the longest delay of the event loop is remembered, in milliseconds. */
const lateMemoryMs = 5000;

/** The core's default for `uncommittedBytesMax`, in bytes. */
const uncommittedBytesDefault = 64 * 1024 * 1024;

/** Watches a replica, so that its behaviour can be explained. It changes nothing. */
export class Observer {
  readonly bottlenecks: BottleneckMonitor;
  readonly #components: UsedComponents;
  readonly #elections: ElectionMonitor;
  readonly #leaderless = new Stall();
  readonly #commit = new Stall();
  readonly #apply = new Stall();
  readonly #read = new Stall();
  readonly #full = new Stall();
  /** The state of each follower, as this leader sees it. */
  readonly #peers = new LazyMap<NodeId, Stall>();
  /** For each follower that has stalled, the size of the largest message that it was sent since. */
  readonly #unacknowledged = new LazyMap<NodeId, number>();
  /** The leader that was last heard from, or `none`, and when. */
  #heardLeader: NodeId = none;
  #leaderHeardMs = Number.NEGATIVE_INFINITY;
  #handOver: Observations["handOver"];
  #sampledMs = Number.NEGATIVE_INFINITY;
  /** The longest delay since `sinceMs`, and in the period before that. */
  #late = { sinceMs: 0, worstMs: 0, beforeMs: 0 };

  constructor(components: UsedComponents) {
    this.#components = components;
    this.bottlenecks = new BottleneckMonitor(components);
    this.#elections = new ElectionMonitor(components.clock);
  }

  /** A frame from `from` was accepted. */
  onFrame(from: NodeId): void {
    const { node, clock } = this.#components;
    const now = clock.now();
    this.#components.network.contacts.onHeard(from, node.confState, now);
    if (node.leader !== from) return;
    this.#heardLeader = from;
    this.#leaderHeardMs = now;
  }

  /** This node received and processed `message`. */
  onMessage(message: Message): void {
    this.#elections.onHeard(message);
    if (message.kind !== "timeout-now") return;
    const { from, term } = message;
    if (term > (this.#handOver?.term ?? 0)) this.#handOver = { from, term };
    // After `timeout-now` the core no longer takes the sender for its leader, so `onFrame` would miss this.
    if (from === this.#heardLeader) this.#leaderHeardMs = this.#components.clock.now();
  }

  onSent(messages: readonly Message[]): void {
    for (let offset = 0; offset < messages.length; offset++) {
      const message = at(messages, offset);
      this.#elections.onSent(message);
      const bytes = this.#unacknowledged.get(message.to);
      if (bytes === undefined) continue;
      this.#unacknowledged.set(message.to, Math.max(bytes, messageBytes(message)));
    }
  }

  /** The size of the largest message that a stalled follower has not acknowledged, or 0. */
  get unacknowledgedBytes(): number {
    return Math.max(0, ...this.#unacknowledged.values());
  }

  /** Whether this node has known no leader for longer than an election usually takes. */
  get lacksLeader(): boolean {
    const { electionTimeoutMs } = this.#components.options;
    return this.#leaderless.lastedMs(this.#components.clock.now()) > 3 * electionTimeoutMs;
  }

  /** Ticks arrived, late by `lateMs`; `isFull` says whether the disk is full. */
  onTicks(lateMs: number, isFull: boolean): void {
    const now = this.#components.clock.now();
    this.bottlenecks.onTicks(lateMs);
    this.#noteLate(lateMs, now);
    this.#full.look(isFull ? true : undefined, now);
    if (this.#components.node.leader !== none) this.#elections.onLed();
    const { electionTimeoutMs } = this.#components.options;
    if (now - this.#sampledMs < electionTimeoutMs / 4) return;
    this.#sampledMs = now;
    this.#sample(this.#components.node.status(), now);
  }

  report(status: Status): Observations {
    const { options, clock, members } = this.#components;
    const { electionTimeoutMs } = options;
    const { proposalCountMax, proposalBytesMax, unpersistedBytesMax, unappliedBytesMax } = options;
    const now = clock.now();
    // Whatever has moved since the last check is not stalled.
    this.#sample(status, now);
    // An idle replica on a host gets no ticks, and must forget old delays all the same.
    this.#noteLate(0, now);
    const leader = this.#heardLeader;
    return {
      runningMs: this.#components.network.contacts.runningMs,
      electionTimeoutMs,
      peers: this.#contactsOf(status, now),
      handOver: this.#handOver,
      leaderHeard: leader === none ? undefined : { leader, agoMs: now - this.#leaderHeardMs },
      election: this.#elections.report(),
      strain: this.#strain(now),
      overload: this.bottlenecks.overload,
      limits: {
        proposalCountMax,
        proposalBytesMax,
        unpersistedBytesMax,
        unappliedBytesMax,
        uncommittedBytesMax: options.raft.uncommittedBytesMax ?? uncommittedBytesDefault,
      },
      memberChange: members.change,
      origin: members.origin,
      apart: members.apart,
    };
  }

  #contactsOf({ confState, id }: Status, now: number): readonly PeerContact[] {
    const { network } = this.#components.options;
    return this.#components.network.contacts
      .report(confState, id, (peer) => this.#peers.get(peer)?.lastedMs(now) ?? 0)
      .map((contact): PeerContact =>
        network.isNarrow(contact.id) ? { ...contact, isNarrow: true } : contact,
      )
      .map((contact) => {
        const unacknowledgedBytes = this.#unacknowledged.get(contact.id) ?? 0;
        return unacknowledgedBytes < largeMessageBytes
          ? contact
          : { ...contact, unacknowledgedBytes };
      })
      .map((contact) => {
        const timing = this.#components.network.promises.differenceOf(contact.id);
        return timing === undefined ? contact : { ...contact, timing };
      });
  }

  #strain(now: number): Strain {
    const { leadership, state, calls } = this.#components;
    const { writingTicks, isStuck } = leadership.own.health.disk;
    return {
      leaderlessMs: this.#leaderless.lastedMs(now),
      commitStalledMs: this.#commit.lastedMs(now),
      applyStalledMs: this.#apply.lastedMs(now),
      runningCall: state.queue.running,
      applyOverloadedMs: this.bottlenecks.applyOverloadedMs,
      isCongested: calls.admission.isCongested,
      commandDelayMs: calls.admission.latencyMs,
      applyBlockedMs: state.pace.repeatedBlockMs,
      readStalledMs: this.#read.lastedMs(now),
      writingMs: writingTicks * this.#components.options.tickMs,
      diskIsStuck: isStuck,
      poolWaitMs: this.#components.options.poolWaitMs?.(),
      awaitsElectionTurn: leadership.turn?.isWaiting,
      diskFullMs: this.#full.lastedMs(now),
      loopLateMs: Math.max(this.#late.worstMs, this.#late.beforeMs),
    };
  }

  #sample(status: Status, now: number): void {
    const { role, leader, last, commitIndex, appliedIndex, persistedIndex, progress } = status;
    this.#leaderless.look(leader === none ? true : undefined, now);
    const hasUncommitted = role === "leader" && last.index > commitIndex;
    this.#commit.look(hasUncommitted ? commitIndex : undefined, now);
    const isApplyDue = Math.min(commitIndex, persistedIndex) > appliedIndex;
    this.#apply.look(isApplyDue ? appliedIndex : undefined, now);
    this.#read.look(this.#components.calls.reads.oldest, now);
    const { electionTimeoutMs } = this.#components.options;
    for (const { id, matchIndex } of progress) {
      const stall = this.#peers.get(id) ?? new Stall();
      this.#peers.set(id, stall);
      stall.look(matchIndex < last.index ? matchIndex : undefined, now);
      // A follower that does not even answer heartbeats has not stalled because a message was too large.
      const isSilent = this.#components.network.contacts.silentMs(id) > 2 * electionTimeoutMs;
      if (isSilent || stall.lastedMs(now) === 0) this.#unacknowledged.delete(id);
      else if (!this.#unacknowledged.has(id)) this.#unacknowledged.set(id, 0);
    }
    if (this.#peers.size === progress.length) return;
    for (const id of this.#peers.keys()) {
      if (progress.some((peer) => peer.id === id)) continue;
      this.#peers.delete(id);
      this.#unacknowledged.delete(id);
    }
  }

  #noteLate(lateMs: number, now: number): void {
    const { sinceMs, worstMs } = this.#late;
    if (now - sinceMs < lateMemoryMs) {
      this.#late.worstMs = Math.max(worstMs, lateMs);
      return;
    }
    // The periods are fixed, so that it makes no difference when somebody asks.
    const periodCount = Math.floor((now - sinceMs) / lateMemoryMs);
    const beforeMs = periodCount === 1 ? worstMs : 0;
    this.#late = { sinceMs: sinceMs + periodCount * lateMemoryMs, worstMs: lateMs, beforeMs };
  }
}
