// This file creates the parts of `leadership/`, and connects them to the other parts.
import { membersOf, type NodeId } from "@quorate/core";
import type { ReplicaStatus } from "../api/status.ts";
import type { DiskGuard } from "../disk/guard.ts";
import { FastFailover } from "../leadership/fast-failover.ts";
import { GracefulShutdown } from "../leadership/graceful-shutdown.ts";
import { LeaderMonitor } from "../leadership/leader-monitor.ts";
import { Leadership, type LeadershipDeps } from "../leadership/leadership.ts";
import type { Members } from "../members/members.ts";
import { memberOf } from "../members/table.ts";
import { smallFrameBytesMax } from "../network/overtaking.ts";
import type { Observer } from "../observe/observer.ts";
import type { SnapshotSender } from "../snapshots/sender.ts";
import { leaderStride } from "../time/idle.ts";
import type { StateParts } from "./state-parts.ts";
import type { Wiring } from "./wiring.ts";

interface Neighbours {
  readonly leadership: Leadership;
  readonly state: StateParts;
  readonly failover: FastFailover;
  readonly members: Members;
  readonly admission: { readonly waitingMs: number };
  readonly sender: Pick<SnapshotSender, "sending">;
  readonly observer: Observer;
  readonly diskGuard: DiskGuard;
  readonly pending: ReplicaStatus["pending"];
}

/** A leader is loaded once commands have had to wait for this long, in milliseconds. */
const loadedMsMin = 3000;

/** Creates the part that transfers leadership, or gives it up. */
export function newLeadership<Query, Answer>(
  wiring: Wiring<Query, Answer, Neighbours>,
): Leadership {
  return new Leadership(wiring.options, new WiredLeadershipDeps(wiring));
}

/** This is a class, since closures would cost each of the thousands of replicas on a host half a kilobyte. */
class WiredLeadershipDeps<Query, Answer> implements LeadershipDeps {
  readonly node: LeadershipDeps["node"];
  readonly clock: LeadershipDeps["clock"];
  readonly host: LeadershipDeps["host"];
  readonly survey: StateParts["survey"];
  readonly lag: StateParts["lag"];
  readonly applyMonitor: StateParts["monitor"];
  readonly #wiring: Wiring<Query, Answer, Neighbours>;

  constructor(wiring: Wiring<Query, Answer, Neighbours>) {
    const { options, opened, parts } = wiring;
    this.node = opened.node;
    this.clock = options.clock;
    this.host = options.hostHealth;
    this.survey = parts.state.survey;
    this.lag = parts.state.lag;
    this.applyMonitor = parts.state.monitor;
    this.#wiring = wiring;
  }

  priorityOf(id: NodeId): number {
    return memberOf(this.#wiring.parts.members.membership.table, id)?.priority ?? 0;
  }

  isConnected(id: NodeId): boolean {
    return this.#wiring.parts.observer.contacts.isConnected(id);
  }

  isAway(id: NodeId): boolean {
    return this.#wiring.options.liveness?.isAway(id) === true;
  }

  isChangingMembers(): boolean {
    return this.#wiring.parts.members.change !== undefined;
  }

  isLeaving(): boolean {
    return this.#wiring.options.instance?.isLeaving?.() === true;
  }

  isDiskFull(): boolean {
    return this.#wiring.loop.isDiskFull();
  }

  isLoaded(): boolean {
    const { options, parts } = this.#wiring;
    if (parts.admission.waitingMs >= loadedMsMin || parts.sender.sending.length > 0) return true;
    return membersOf(this.node.confState).some(
      (id) => (options.network.queuedBytes?.(id) ?? 0) > smallFrameBytesMax,
    );
  }

  wake(): void {
    this.#wiring.loop.wake();
  }

  resume(work: () => void): void {
    this.#wiring.loop.resume(work);
  }
}

/** Creates the part that holds an election as soon as the leader is gone. */
export function newFastFailover<Query, Answer>({
  options,
  opened,
  loop,
  parts,
}: Wiring<Query, Answer, Neighbours>): FastFailover {
  const { node } = opened;
  return new FastFailover(options, {
    node,
    clock: options.clock,
    random: options.random,
    isFrozen: () => parts.leadership.isFrozen || parts.diskGuard.isAtRest,
    wake: () => loop.wake(),
    resume: (work) => loop.resume(work),
  });
}

/** Creates the part that detects that the leader is gone. */
export function newLeaderMonitor<Query, Answer>({
  options,
  opened,
  loop,
  parts,
}: Wiring<Query, Answer, Neighbours>): LeaderMonitor {
  const { node, network } = opened;
  return new LeaderMonitor(options, {
    node,
    network,
    leaderStride: options.instance === undefined ? 1 : leaderStride(options),
    isSilenceUsual: () =>
      options.instance !== undefined && node.confState.learners.includes(node.id),
    onGone: (leader) => parts.failover.onPeerGone(leader),
    resume: (work) => loop.resume(work),
  });
}

/**
 * Creates the part that, before the replica stops, lets another member take over the leadership and
 * lets pending calls finish.
 */
export function newGracefulShutdown<Query, Answer>({
  options,
  parts,
}: Wiring<Query, Answer, Neighbours>): GracefulShutdown {
  const pendingCount = (): number => {
    const { proposals, reads, calls } = parts.pending;
    return proposals + reads + calls;
  };
  return new GracefulShutdown({
    clock: options.clock,
    leadership: parts.leadership,
    pendingCount,
  });
}
