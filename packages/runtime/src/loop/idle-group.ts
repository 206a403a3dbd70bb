import {
  type LogIndex,
  membersOf,
  type NodeId,
  none,
  type Status,
  type Term,
  type Ticks,
} from "@quorate/core";
import { type IdlePoint, isSamePoint, type Liveness } from "../api/liveness.ts";
import { spareVoters } from "../base/majority.ts";
import type { TickSchedule } from "../time/idle.ts";
import type { Components } from "./components.ts";
import { tellHeard } from "./tell.ts";

/**
 * Holds the ticks of a replica while its group is idle, so that it has no timer and sends nothing. To the
 * core that is a clock that stands still, which is always safe. It stays live because ticks are held only
 * while they would change nothing:
 *
 * - A leader announces its `IdlePoint` once it has nothing to do.
 * - A follower at that very point announces it, too, and holds its ticks while the leader's stands.
 * - The leader holds its ticks while every member has announced it or is away, and the former are a majority.
 * - A replica without a leader, and without anybody to ask for a vote, holds them until somebody connects.
 *
 * Every *pump* (a pass of the loop over the core's Readys) checks that this is still so, and starts the ticks if not.
 * Only a tick changes what is announced, so a call that is over by then, such as a read, costs the others nothing.
 */
export class IdleGroup implements TickSchedule {
  readonly #timeoutTicks: Ticks;
  readonly #liveness: Liveness;
  readonly #components: Components;
  #announced: IdlePoint | undefined;
  #isHolding = false;
  /** The peers whose announcements stand in for their heartbeats, or for their answers. */
  #vouching: readonly NodeId[] = [];
  /** The term and the end of the log at the last tick. */
  #term: Term = none;
  #lastIndex: LogIndex = none;
  /** The ticks since there last was a leader or a connection. */
  #loneTicks: Ticks = 0;

  constructor(components: Components, liveness: Liveness) {
    this.#timeoutTicks = components.options.electionTimeoutTicks;
    this.#liveness = liveness;
    this.#components = components;
    liveness.watch(() => {
      if (this.#isHolding) components.loop.wake();
    });
  }

  stride(): Ticks {
    if (!this.#isHolding) return 1;
    const [point, before] = [this.#point(), this.#vouching];
    this.#findVouching(point);
    this.#isHolding =
      isSamePoint(point, this.#announced) &&
      // The core may have given up on a peer that returns, and only a tick looks at that.
      this.#vouching.every((peer) => before.includes(peer)) &&
      (point === undefined ? this.#isIsolated() : this.#isSupported(point));
    return this.#isHolding ? Number.POSITIVE_INFINITY : 1;
  }

  onTicks(count: Ticks): Ticks {
    const { id, term, lastIndex, leader } = this.#components.node;
    const hasMoved = term !== this.#term || lastIndex !== this.#lastIndex;
    this.#term = term;
    this.#lastIndex = lastIndex;
    this.#loneTicks = leader !== none || this.#hasContact() ? 0 : this.#loneTicks + count;
    // The heartbeat of this tick tells all what is committed.
    const point = hasMoved ? undefined : this.#point();
    this.#findVouching(point);
    this.#isHolding =
      point === undefined ? this.#isIsolated() : this.#isSupported(point) && this.#mayBegin(point);
    const announced = leader === id || this.#isHolding ? point : undefined;
    if (!isSamePoint(announced, this.#announced)) this.#liveness.announce(announced);
    this.#announced = announced;
    // On a host that is late, messages are late as well, so timeouts stretch with them.
    return this.#isHolding ? 0 : 1;
  }

  /** Resumes the ticks, because something has happened that the next tick must look at. */
  resumeTicks(): void {
    if (!this.#isHolding) return;
    this.#isHolding = false;
    this.#components.loop.wake();
  }

  /** The replica has ended. Its network may stay open for long, if its disk or its state machine hangs. */
  stop(): void {
    this.#vouching = [];
    this.#liveness.announce(undefined);
  }

  /** The core's `status` as it would be with heartbeats. Call this before telling who was heard when. */
  amend(status: Status): Status {
    this.#hear();
    if (status.progress.every(({ id }) => !this.#liveness.isAway(id))) return status;
    const progress = status.progress.map((peer) =>
      this.#liveness.isAway(peer.id) ? { ...peer, recentlyActive: false } : peer,
    );
    return Object.assign(status, { progress });
  }

  #hear(): void {
    for (const peer of this.#vouching) tellHeard(this.#components, peer);
  }

  /** Where this replica stands; undefined if it has no leader, or anything to do. */
  #point(): IdlePoint | undefined {
    const { leader, term, lastIndex: index, appliedIndex } = this.#components.node;
    const isSettled = leader !== none && appliedIndex === index && !this.#isBusy();
    return isSettled ? { leader, term, index } : undefined;
  }

  #findVouching(point: IdlePoint | undefined): void {
    // The silence of those who stop begins now.
    this.#hear();
    if (point === undefined) {
      if (this.#vouching.length > 0) this.#vouching = [];
      return;
    }
    const { id, confState } = this.#components.node;
    const peers = point.leader === id ? membersOf(confState) : [point.leader];
    this.#vouching = peers.filter((peer) => isSamePoint(this.#liveness.pointOf(peer), point));
  }

  #isSupported({ leader }: IdlePoint): boolean {
    const { id, confState } = this.#components.node;
    if (leader !== id) return this.#vouching.includes(leader);
    const supports = (peer: NodeId): boolean => peer === id || this.#vouching.includes(peer);
    const isAccountedFor = (peer: NodeId): boolean => supports(peer) || this.#liveness.isAway(peer);
    return membersOf(confState).every(isAccountedFor) && this.#isMajority(supports);
  }

  /** Whether the core is as a round of heartbeats leaves it. It will stay so. */
  #mayBegin({ leader, index }: IdlePoint): boolean {
    const { id, progress, electionElapsedTicks, pendingReadCount } = this.#components.node.status();
    if (pendingReadCount > 0) return false;
    // Otherwise single ticks, hours apart, would add up to an election timeout.
    if (leader !== id) return 2 * electionElapsedTicks < this.#timeoutTicks;
    return progress.every(
      (peer) =>
        !this.#vouching.includes(peer.id) ||
        (peer.recentlyActive && peer.kind === "replicate" && peer.matchIndex === index),
    );
  }

  /** Whether it has campaigned in vain and can reach nobody. By then, it owes no leader a lease. */
  #isIsolated(): boolean {
    const { id, leader } = this.#components.node;
    if (leader !== none || this.#loneTicks <= 2 * this.#timeoutTicks) return false;
    return !this.#hasContact() && !this.#isBusy() && !this.#isMajority((voter) => voter === id);
  }

  #isMajority(isAmong: (voter: NodeId) => boolean): boolean {
    return spareVoters(this.#components.node.confState, isAmong) >= 0;
  }

  /** Whether any node is connected, member or not. */
  #hasContact(): boolean {
    return this.#components.network.contacts.connected.length > 0;
  }

  /** Whether the group must not go idle. Every module that can need ticks or pumps is asked here. */
  #isBusy(): boolean {
    const { calls, disk, members, gate, leadership } = this.#components;
    return (
      calls.needsTicks ||
      disk.needsTicks ||
      members.isBusy ||
      gate?.isBusy === true ||
      leadership.own.needsTicks
    );
  }
}
